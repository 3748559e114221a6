using System.Xml.Linq;
using Buoy.Scheduler;
using Buoy.Service.Placing;

namespace Buoy.Cluster.Controller;

/// <summary>Gives the controller a <see cref="Placement"/> in place of the scheduler's own plan.</summary>
public sealed class PlacingScheduler(
    IClusterScheduler scheduler, Func<string, uint?> serverOf, Func<string, string?>? balancerOf = null)
        : IClusterScheduler
{
    public Transition Compute(XElement cib, DateTimeOffset now) => Placement.Of(new(cib, now, scheduler.Compute)
    {
        ServerOf = serverOf, BalancerOf = address => balancerOf?.Invoke(address),
    }).Transition;

    public IReadOnlyList<string> UnsupportedFeatures(XElement cib) => scheduler.UnsupportedFeatures(cib);

    public string? Explain(XElement cib, DateTimeOffset now, string resource) => scheduler.Explain(cib, now, resource);
}
