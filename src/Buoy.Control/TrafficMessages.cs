using System.Text.Json.Serialization;
using Buoy.Metrics.Traffic;

namespace Buoy.Control;

/// <summary>Asks what clients have got in some minutes. The body of <see cref="ControlCommand.Traffic"/>.</summary>
public sealed record TrafficQuery(DateTimeOffset From, DateTimeOffset To)
{
    /// <summary>The name of a site, or null for all.</summary>
    public string? Site { get; init; }

    /// <summary>The name of a backend, or null for all.</summary>
    public string? Backend { get; init; }

    public bool WithServers { get; init; }

    /// <summary>The length of each of <see cref="TrafficAnswer.Series"/>, or 0 for no series.</summary>
    public int StepSeconds { get; init; }
}

// The records below are the output of buoy traffic --json, so no property is ever renamed.

public sealed record Period(DateTimeOffset From, DateTimeOffset To)
{
    [JsonIgnore]
    public TimeSpan Length => To - From;

    public static Period Of(TimeRange range) =>
        new(DateTimeOffset.FromUnixTimeSeconds(range.From), DateTimeOffset.FromUnixTimeSeconds(range.To));
}

/// <param name="Connections">Those in TCP mode.</param>
/// <param name="Statuses">The responses with 1xx to 5xx.</param>
/// <param name="MedianMs">An upper bound, as <paramref name="P95Ms"/> is. Null without clients.</param>
public sealed record TrafficFigures(
    string Name, long Requests, long Connections, long Failed, IReadOnlyList<long> Statuses, long? MedianMs,
    long? P95Ms, long MaxMs, IReadOnlyList<Period> Incidents)
{
    /// <summary>The share of the clients that were served, times the share of the time in which a node served.
    /// </summary>
    public double? Availability { get; init; }

    /// <summary>The requests that got the page of a paused site. They are in no other figure.</summary>
    public long Planned { get; init; }

    [JsonIgnore]
    public long Total => Requests + Connections;
}

/// <param name="Total">Requests and TCP connections.</param>
public sealed record TrafficPoint(DateTimeOffset At, long Total, long Failed, long? MedianMs, long? P95Ms);

/// <summary>Who has failed clients, and how. Site, backend and server are empty where they are not known.</summary>
public sealed record TrafficFailure(string Site, string Backend, string Server, RequestOutcome Cause, long Count)
{
    public int? Status { get; init; }

    /// <summary>The method and the first segment of the path of one such request.</summary>
    public string? Example { get; init; }

    public static TrafficFailure Of(RequestEnd end, long count) =>
        new(end.Site, end.Backend, end.Server, end.Outcome, count) { Status = end.Status > 0 ? end.Status : null };

    /// <summary>Returns a sentence without its full stop.</summary>
    public string Describe()
    {
        string backend = Backend == "" ? "a backend" : $"backend {Backend}";
        string server = Server == "" ? $"a server of {backend}" : Server;
        string status = $"{Status?.ToString(provider: null) ?? "an error"}";
        string text = Cause switch
        {
            RequestOutcome.ClientError or RequestOutcome.ServerError => $"{server} responded with {status}",
            RequestOutcome.Denied when Status is null => "the balancer closed the connection",
            RequestOutcome.Denied or RequestOutcome.RuleError => $"the balancer itself responded with {status}",
            RequestOutcome.HandshakeFailed => "the TLS handshake or the PROXY header failed",
            RequestOutcome.ClientTimeout => "a time-out for the client ended the connection",
            RequestOutcome.Cut => $"the connection to {server} timed out or ended early",
            RequestOutcome.NoBackend => "no backend with servers was chosen",
            RequestOutcome.NoServer => $"{backend} had no server up",
            RequestOutcome.QueueTimeout => $"clients waited in vain in the queue of {backend}",
            RequestOutcome.ConnectFailed => $"{server} refused the connection, or its TLS handshake failed",
            RequestOutcome.ConnectTimeout => $"{server} did not accept the connection in time",
            RequestOutcome.NoResponse => $"{server} closed the connection without a response",
            RequestOutcome.ResponseTimeout => $"{server} did not respond within timeout server",
            RequestOutcome.InvalidResponse => $"the response of {server} was invalid, or a rule refused it",
            RequestOutcome.ResponseCut => $"{server} closed the connection in the middle of a response",
            RequestOutcome.Killed => $"the balancer ended the requests to {server}, by a command or after a check",
            _ => "the balancer lacked a resource, or failed itself",
        };
        return Example is null ? text : $"{text}, as for {Example}";
    }
}

/// <summary>A commit or a failover.</summary>
/// <param name="Kind">commit or failover. A planned move counts as the latter.</param>
public sealed record TrafficEvent(DateTimeOffset At, string Kind, string Text);

/// <summary>What clients have got. The lists are in the order of their clients, the most first.</summary>
/// <param name="From">It is later than what was asked for if the history begins later.</param>
/// <param name="Outages">The times in which no node has served.</param>
public sealed record TrafficAnswer(
    DateTimeOffset From, DateTimeOffset To, TrafficFigures All, IReadOnlyList<TrafficFigures> Sites,
    IReadOnlyList<TrafficFigures> Backends, IReadOnlyList<TrafficFigures> Servers,
    IReadOnlyList<TrafficFailure> Failures, IReadOnlyList<Period> Outages)
{
    public IReadOnlyList<TrafficPoint>? Series { get; init; }

    public IReadOnlyList<TrafficEvent>? Events { get; init; }
}

/// <summary>A site, backend or server that fails far more of its clients than it used to, or than its siblings.
/// </summary>
/// <param name="Since">In seconds since 1970.</param>
/// <param name="Total">The requests and connections of the last minute, or since then.</param>
/// <param name="UsualPercent">Null if it has had too few clients before.</param>
public sealed record FailingTraffic(
    SubjectKind Kind, string Name, long Since, long Failed, long Total, double? UsualPercent, TrafficFailure Cause)
{
    /// <summary>The usual share is that of the other servers of its backend.</summary>
    public bool IsBesideSiblings { get; init; }
}

/// <summary>Clients that were served before a commit, and are not since.</summary>
/// <param name="Site">Null if it concerns all sites together.</param>
/// <param name="Count">The number of the <paramref name="Total"/> requests that have ended so.</param>
public sealed record ClientJump(
    OutcomeKind Kind, string? Site, int Count, int Total, int Addresses, double PercentBefore, TrafficFailure Cause)
{
    public string Describe()
    {
        string to = Site is null ? "" : $" to {Site}";
        string verb = Kind switch
        {
            OutcomeKind.Refused => "were refused",
            OutcomeKind.Cut => "were cut off",
            _ => "failed",
        };
        string from = Addresses == 1 ? "1 address" : $"{Addresses} addresses";
        return $"{Count} of {Total} requests of real clients{to} {verb}, from {from}, and {PercentBefore:0.#} % "
            + $"before: {Cause.Describe()}";
    }
}

/// <summary>How real clients judge a commit.</summary>
/// <param name="MinMs">They are watched at least so long, because some faults need time.</param>
/// <param name="ExpectsDenials">The balancer's own refusals are intended.</param>
public sealed record ClientTerms(int MinMs, bool ExpectsDenials);

/// <summary>What the clients of one node's new balancer have got so far.</summary>
/// <param name="IsOpen">More clients are worth waiting for.</param>
public sealed record ClientVerdict(bool IsOpen, ClientJump? Jump = null);

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(TrafficQuery))]
[JsonSerializable(typeof(TrafficAnswer))]
[JsonSerializable(typeof(ClientTerms))]
[JsonSerializable(typeof(ClientVerdict))]
public sealed partial class TrafficJson : JsonSerializerContext;
