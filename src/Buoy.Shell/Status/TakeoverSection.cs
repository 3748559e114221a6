using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Status;

/// <summary>Floating IPs whose standby would take over later than the configuration allows, and why.</summary>
public static class TakeoverSection
{
    /// <summary>Prints the section below the status of a running cluster, unless no takeover is delayed.</summary>
    public static void Print(TextWriter o, ICibSource source, ControlConnection connection)
    {
        if (SlowTakeovers.Delayed(ProtectionSection.Ask(source, connection)) is not { Count: > 0 } delayed)
        {
            return;
        }

        o.Write("\nSlow Failover:\n");
        foreach (var t in delayed)
        {
            o.Write($"  * {t.Resource}: {SlowTakeovers.Wait(t)}: {t.Obstacle}\n");
        }
    }
}
