using System.Xml.Linq;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Breaks a tie in favour of the node that answers for an address already. A holder that crashed may be back before the
/// cluster has decided. Then the address runs nowhere, and the first node by name would get it: a second outage.
/// </summary>
/// <param name="node">This node. It is the DC then, unless a third one has been a member for longer.</param>
/// <param name="provisional">The address resources that it answers for early.</param>
public sealed class EarlyPreference(ISchedulerSeam scheduler, string node, Func<IReadOnlyList<string>> provisional)
    : ISchedulerSeam
{
    /// <inheritdoc/>
    public Transition Compute(XElement cib, DateTimeOffset now)
    {
        var preferences = provisional().Where(address => EarlyPolicy.HolderOf(cib, address) is null)
            .Select(address => new XElement("rsc_location", new XAttribute("id", "early-takeover-" + address),
                new XAttribute("rsc", address), new XAttribute("node", node), new XAttribute("score", 1)))
            .ToList();
        if (preferences.Count > 0)
        {
            cib = new XElement(cib);
            cib.Element("configuration")?.Element("constraints")?.Add(preferences);
        }

        return scheduler.Compute(cib, now);
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> UnsupportedFeatures(XElement cib) => scheduler.UnsupportedFeatures(cib);

    /// <inheritdoc/>
    public string? Explain(XElement cib, DateTimeOffset now, string resource) => scheduler.Explain(cib, now, resource);
}
