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
/// <param name="MinLevel">The lowest severity number sent. More severe messages are sent with this one.</param>
/// <param name="Length">The maximum length of a line.</param>
public sealed record LogTargetConfig(
    string Address, string Format, int Facility, int MaxLevel, int MinLevel, int Length, SourcePlace Place)
{
    /// <summary>The name of the target's log-profile, or null if it has none.</summary>
    public string? Profile { get; init; }

    /// <summary>The name after <c>backend@</c>, or null for other targets.</summary>
    public string? Backend => Address.Split('@', 2) is ["backend", var name] ? name : null;

    /// <summary>The <c>sample</c> option, or null if every message is sent.</summary>
    public Logging.LogSampling? Sampling { get; init; }
}
