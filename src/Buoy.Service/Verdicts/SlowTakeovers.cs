using System.Globalization;
using Buoy.Control;
using static Buoy.Service.Verdicts.Finding;

namespace Buoy.Service.Verdicts;

/// <summary>Floating IPs whose standby would take over later than the configuration allows.</summary>
public static class SlowTakeovers
{
    public static IReadOnlyList<TakeoverReport> Delayed(MembershipReport? ring) =>
        [.. (ring?.Takeovers ?? []).Where(static t => t is { Obstacle: not null, IsConfigured: false })];

    public static string Wait(TakeoverReport t)
    {
        if (t.Kind == TakeoverObstacle.NoTarget)
        {
            return $"{t.Node} would not take over";
        }

        return string.Create(CultureInfo.InvariantCulture, $"{t.Node} would take over after {t.Ms / 1000.0:0.0#} s");
    }

    internal static IEnumerable<Finding> Of(ClusterOverview o) =>
        from t in Delayed(o.Facts.Membership)
        let isKnown = t.Kind is TakeoverObstacle.NoTarget or TakeoverObstacle.NoBalancer
            && o.Takeover.All(static f => f.Forecast is Forecast.Impossible or Forecast.FollowsRole)
        where !isKnown
        select Warning(Reason.SlowFailover, $"A failover of {o.AddressOf(t.Resource)} would be slow", $"{Wait(t)}.",
            Advice(t.Kind)) with { Quote = t.Obstacle };

    private static string? Advice(TakeoverObstacle obstacle) => obstacle switch
    {
        TakeoverObstacle.NoHeartbeats => "Open UDP port 5415 in the firewall of each node.",
        TakeoverObstacle.NoNeighbour => "Give the nodes a gateway that responds to ARP or neighbour discovery.",
        _ => null,
    };
}
