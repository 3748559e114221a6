using System.Xml.Linq;
using Buoy.Linux;
using Buoy.Scheduler;
using Buoy.Service.Placing;

namespace Buoy.Cluster.Controller;

/// <summary>The scheduler that production uses.</summary>
public sealed class ClusterScheduler : IClusterScheduler
{
    /// <inheritdoc/>
    public Transition Compute(XElement cib, DateTimeOffset now) =>
        Scheduler.Scheduler.Compute(cib, now, PosixRegex.Match);

    /// <inheritdoc/>
    public IReadOnlyList<string> UnsupportedFeatures(XElement cib) => Buoy.Scheduler.UnsupportedFeatures.Find(cib);

    /// <inheritdoc/>
    public string? Explain(XElement cib, DateTimeOffset now, string resource) =>
        Buoy.Scheduler.Explaining.Explain.Text(
            new PlacementExplainer(PlacementFacts.Of(cib, now, PosixRegex.Match), PosixRegex.Match).Of(resource));
}
