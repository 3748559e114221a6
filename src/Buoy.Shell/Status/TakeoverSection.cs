using System.Globalization;
using Buoy.Control;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Status;

/// <summary>Floating IPs whose standby would take over later than the configuration allows, and why.</summary>
public static class TakeoverSection
{
    /// <summary>The section below the status of a running cluster. Nothing is printed while all is well.</summary>
    public static void Print(TextWriter o, ICibSource source, ControlConnection connection)
    {
        if (Delayed(ProtectionSection.Ask(source, connection)) is not { Count: > 0 } delayed)
        {
            return;
        }

        o.Write("\nSlow Failover:\n");
        foreach (var t in delayed)
        {
            o.Write($"  * {t.Resource}: {Wait(t)}: {t.Obstacle}\n");
        }
    }

    public static IReadOnlyList<TakeoverReport> Delayed(MembershipReport? ring) =>
        [.. (ring?.Takeovers ?? []).Where(static t => t is { Obstacle: not null, IsConfigured: false })];

    public static string Wait(TakeoverReport t) =>
        t.Obstacle?.StartsWith(TakeoverReport.NoTarget, StringComparison.Ordinal) == true
            ? $"{t.Node} would not take over"
            : string.Create(CultureInfo.InvariantCulture, $"{t.Node} would take over after {t.Ms / 1000.0:0.0#} s");
}
