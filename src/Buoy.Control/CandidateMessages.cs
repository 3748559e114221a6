using System.Text.Json.Serialization;

namespace Buoy.Control;

/// <summary>The request that <c>buoy explain URL</c> sends to a candidate.</summary>
public sealed record UrlRequest(string Url)
{
    /// <summary>The client's address. Null stands for one that no rule should know.</summary>
    public string? From { get; init; }

    /// <summary>The address to which the client connects. Null: a floating IP, or what the port is bound to.</summary>
    public string? To { get; init; }

    public string? Method { get; init; }

    public IReadOnlyList<string>? Headers { get; init; }

    public IReadOnlyList<string>? FloatingIps { get; init; }
}

/// <summary>One node's requests of a probe.</summary>
/// <param name="Sources">The addresses from which that node's probes have connected.</param>
public sealed record ProbeOrigin(string Node, Probe Probe, IReadOnlyList<string> Sources);

/// <summary>What candidates are to find out: the way of one URL, or else how two sets of files differ.</summary>
/// <param name="Arguments">The balancer's options.</param>
public sealed record CandidateJob(IReadOnlyList<string> Arguments)
{
    /// <summary>The index of the files that stand in for those on the disk, or null.</summary>
    public string? Tree { get; init; }

    public UrlRequest? Url { get; init; }

    /// <summary>As <see cref="Tree"/>, for the files that are being served.</summary>
    public string? ServedTree { get; init; }

    /// <summary>The cluster's socket of the balancer that has the recent requests.</summary>
    public string? SampleSocket { get; init; }

    public IReadOnlyList<ProbeOrigin>? Probes { get; init; }
}

/// <summary>The worst comes first.</summary>
public enum DifferenceKind
{
    Handshake,
    LostPort,
    Denial,
    Redirect,
    Backend,
    Path,
    LostDenial,
}

/// <summary>Requests that the new files treat differently, in the same way and for the same cause.</summary>
/// <param name="Effect">Follows "would", as in "get 403 in place of backend api".</param>
/// <param name="Cause">Names the line. Empty if no rule decides.</param>
/// <param name="Weight">The number of recent requests that it concerns.</param>
/// <param name="Places">Hosts with the first segment of the path, the most frequent first.</param>
public sealed record RequestDifference(
    DifferenceKind Kind, string Effect, string Cause, double Weight, IReadOnlyList<string> Places,
    IReadOnlyList<string> Probes);

/// <summary>A setting that no replay shows, and that the new files change in the same way in some places.</summary>
/// <param name="Places">The first few of <paramref name="PlaceCount"/> sections or servers.</param>
/// <param name="IsSuspect">It is a new time below a second without a unit, which needs a yes.</param>
public sealed record SettingChange(
    string Name, string Before, string After, IReadOnlyList<string> Places, int PlaceCount, bool IsSuspect);

/// <summary>A probe that only the new files fail, by the balancer's own response or handshake.</summary>
public sealed record BrokenProbe(string Node, Probe Probe, ProbeResult Result);

/// <param name="Problem">Why no candidate could tell anything. Null if they have.</param>
public sealed record CandidateReport(string? Problem = null)
{
    /// <summary>The problem is a crash, so the balancer may crash in the same way.</summary>
    public bool HasCrashed { get; init; }

    /// <summary>The problem is that a candidate has run, and has exited or used up its time or memory.</summary>
    public bool HasFailed { get; init; }

    /// <summary>The number of the sample's addresses that the served files serve.</summary>
    public int ServedAddresses { get; init; }

    /// <summary>Those of them that the new files would mostly refuse. A ban of one or two does not count.</summary>
    public int AddressesTurnedAway { get; init; }

    public UrlExplanation? Explanation { get; init; }

    /// <summary>The number of requests in the sample for which both candidates had a result.</summary>
    public int Requests { get; init; }

    /// <summary>The number of recent requests that those stand for.</summary>
    public double Weight { get; init; }

    /// <summary>The number of requests in the sample for which a candidate had no result.</summary>
    public int Undecided { get; init; }

    /// <summary>The number of requests in the sample that were beyond the limit of a trial.</summary>
    public int Unasked { get; init; }

    public IReadOnlyList<SettingChange>? Settings { get; init; }

    public int Probes { get; init; }

    public bool IsSampleOff { get; init; }

    public IReadOnlyList<RequestDifference>? Differences { get; init; }

    public IReadOnlyList<BrokenProbe>? BrokenProbes { get; init; }
}

/// <summary>The output of <c>buoy explain URL --json</c>, so no property is ever renamed.</summary>
/// <param name="Result">forwarded, responded, no_server, closed, no_handshake, no_listener, loop or unknown.</param>
/// <param name="Frontend">The first one, if the request passes several.</param>
/// <param name="Backend">The last one.</param>
/// <param name="Request">The lines that the server would get. Null unless an HTTP request is forwarded.</param>
/// <param name="Response">The lines of the balancer's own response, without its body.</param>
/// <param name="Caveats">What took part, and acts otherwise in a live balancer.</param>
public sealed record UrlExplanation(
    string From, string To, ExplainedCertificate? Certificate, string? Frontend, IReadOnlyList<ExplainedStep> Steps,
    string? Backend, string Result, int? Status, IReadOnlyList<string>? Request, IReadOnlyList<string>? Response,
    IReadOnlyList<string> Caveats)
{
    /// <summary>What a client of HTTP/2 gets, if that is something else.</summary>
    public UrlExplanation? Http2 { get; init; }
}

/// <param name="File">Null for a certificate that the balancer has generated.</param>
/// <param name="Fault">Why a client would refuse it, if its names or dates say so.</param>
public sealed record ExplainedCertificate(
    string? File, IReadOnlyList<string> Names, DateTimeOffset NotAfter, string? Fault)
{
    /// <summary>ACME renews it, so the live balancer may have a later one than the file.</summary>
    public bool Acme { get; init; }

    /// <summary>The file or its key is missing, so the names and the date are not those of the real one.</summary>
    public bool StandIn { get; init; }
}

/// <param name="Kind">frontend, rule or backend.</param>
/// <param name="Text">The section's name, or the rule's line.</param>
public sealed record ExplainedStep(string Kind, string Text, string? File = null, int? Line = null);

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(CandidateJob))]
[JsonSerializable(typeof(CandidateReport))]
public sealed partial class CandidateJson : JsonSerializerContext;
