using System.Net;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Logging;

/// <summary>A <c>log</c> line's target.</summary>
/// <param name="Address">
/// Path of a Unix datagram socket, <c>host:port</c> for UDP, <c>stdout</c>, <c>stderr</c>, <c>fd@N</c>,
/// <c>ring@NAME</c>.
/// </param>
/// <param name="Format">rfc3164, rfc5424, short, raw, timed, iso, priority, local; empty = not given.</param>
/// <param name="Facility">0 (kern) … 23 (local7).</param>
/// <param name="MaxLevel">Highest severity number sent, 0 (emerg) … 7 (debug).</param>
/// <param name="MinLevel">Lowest severity number sent as itself.</param>
/// <param name="Length">Longest line.</param>
public sealed record LogTargetConfig(
    string Address, string Format, int Facility, int MaxLevel, int MinLevel, int Length, SourcePlace Place)
{
    /// <summary>The name of its log-profile; null = none.</summary>
    public string? Profile { get; init; }

    /// <summary>The name behind <c>backend@</c>; null for other targets.</summary>
    public string? Backend => Address.Split('@', 2) is ["backend", var name] ? name : null;

    /// <summary><c>sample</c>; null = every message.</summary>
    public Logging.LogSampling? Sampling { get; init; }
}
