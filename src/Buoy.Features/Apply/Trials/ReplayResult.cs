using System.Text;
using Buoy.Balancer.Trials;
using Buoy.Control;
using Buoy.Http;

namespace Buoy.Features.Apply.Trials;

internal enum ReplayEnd
{
    /// <summary>The candidate took too long, or its result depends on bytes that the sample does not have.</summary>
    Unknown,
    NoListener,
    NoHandshake,
    Closed,
    Loop,

    /// <summary>The request has reached a backend that has no server in the files.</summary>
    NoServer,

    /// <summary>The balancer has responded by itself.</summary>
    Responded,
    Forwarded,
}

/// <summary>What a candidate has done with one request.</summary>
internal sealed record ReplayResult(ReplayEnd End)
{
    public ExplainedCertificate? Certificate { get; init; }

    public bool IsHttp2 { get; init; }

    public IReadOnlyList<ExplainedStep> Steps { get; init; } = [];

    public IReadOnlyList<ActedRule> Rules { get; init; } = [];

    /// <summary>The last backend, and the addresses of its servers.</summary>
    public string? Backend { get; init; }

    public string Servers { get; init; } = "";

    /// <summary>The lines that the server would get, with one character for each byte.</summary>
    public IReadOnlyList<string>? Request { get; init; }

    /// <summary>The lines of the balancer's own response, with one character for each byte.</summary>
    public IReadOnlyList<string>? Response { get; init; }

    public IReadOnlyList<string> Caveats { get; init; } = [];

    public int? Status => Response?[0].Split(' ') is [_, var code, ..] && int.TryParse(code, out int n) ? n : null;

    /// <summary>A query is left out, because rules put times and unique ids there.</summary>
    public string? Location => Response?.FirstOrDefault(
        static line => line.StartsWith("location:", StringComparison.OrdinalIgnoreCase))?.Split('?')[0][9..].Trim();

    /// <summary>The path that the server would get. Null if it gets no HTTP request.</summary>
    public string? Path => Request?[0].Split(' ', 2)[^1].Split('?')[0] is { } target
        ? Encoding.Latin1.GetString(new TargetParts(Encoding.Latin1.GetBytes(target)).OriginForm) : null;

    public bool IsServed => End == ReplayEnd.Forwarded || (End == ReplayEnd.Responded && Status < 400);

    public ActedRule? LastRule(RuleEffect effect) => Rules.LastOrDefault(rule => rule.Effect == effect);
}
