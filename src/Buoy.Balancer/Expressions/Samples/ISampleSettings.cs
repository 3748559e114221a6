namespace Buoy.Balancer.Expressions.Samples;

/// <summary>What expressions themselves need of the configuration.</summary>
internal interface ISampleSettings
{
    /// <summary>tune.bufsize.</summary>
    int BufferSize { get; }

    /// <summary>tune.maxrewrite: what a message that is received leaves free of the buffer.</summary>
    int RewriteRoom { get; }

    /// <summary>Samples show only as much of a body as fits a buffer beside its head and that room.</summary>
    bool CutsBodies { get; }

    /// <summary>tune.ssl.capture-buffer-size.</summary>
    int CapturedHello { get; }
}

/// <summary>What runs, for <see cref="SampleScope.Running"/>.</summary>
internal interface IRunningBalancer
{
    /// <summary>Counts and logs what was given to <see cref="SampleScope.Fail"/>.</summary>
    void ReportFailure(int proxy, string reason);
}
