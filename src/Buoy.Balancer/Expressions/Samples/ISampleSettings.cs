namespace Buoy.Balancer.Expressions.Samples;

/// <summary>The configuration settings that expressions need.</summary>
internal interface ISampleSettings
{
    /// <summary>tune.bufsize.</summary>
    int BufferSize { get; }

    /// <summary>tune.maxrewrite: the part of the buffer that a received message leaves free.</summary>
    int RewriteRoom { get; }

    /// <summary>
    /// Whether samples show only as much of a body as fits into a buffer beside the headers and
    /// <see cref="RewriteRoom"/>.
    /// </summary>
    bool CutsBodies { get; }

    /// <summary>tune.ssl.capture-buffer-size.</summary>
    int CapturedHello { get; }
}

/// <summary>The running balancer, as seen through <see cref="SampleScope.Running"/>.</summary>
internal interface IRunningBalancer
{
    /// <summary>Null unless the balancer is a candidate.</summary>
    Trials.CandidateTrace? Trace => null;

    /// <summary>Counts and logs what was given to <see cref="SampleScope.Fail"/>.</summary>
    void ReportFailure(int proxy, string reason);
}
