using Buoy.Control;
using Buoy.Features.Clocks;

namespace Buoy.Features.Holds;

/// <summary>The copy of the pauses that <see cref="HoldHost"/> keeps for the probes. Any thread may read it.</summary>
internal sealed class PausedSites(ClockHost clock)
{
    private volatile PausedSite[] _sites = [];

    /// <summary>The pauses that have not ended by the cluster's time.</summary>
    public List<PausedSite> InForce => [.. _sites.Where(site => !(site.Until <= clock.Time))];

    public bool Pauses(Probe probe) => _sites.Length > 0 && new HoldsReport(InForce, 0, []).Pauses(probe);

    public void Replace(IEnumerable<PausedSite> sites) => _sites = [.. sites];
}
