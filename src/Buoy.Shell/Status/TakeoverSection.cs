using Buoy.Control;
using Buoy.Service.Verdicts;

namespace Buoy.Shell.Status;

/// <summary>Floating IPs whose standby would take over later than the configuration allows, and why.</summary>
public static class TakeoverSection
{
    /// <summary>Prints the section below the status of a running cluster, unless no takeover is delayed.</summary>
    public static void Print(TextWriter o, MembershipReport? ring)
    {
        if (SlowTakeovers.Delayed(ring) is not { Count: > 0 } delayed)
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
