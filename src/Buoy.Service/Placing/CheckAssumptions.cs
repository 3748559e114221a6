using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service.Placing;

/// <summary>A check on a node that runs a resource, where the check's result must not stop that resource.</summary>
/// <param name="Node">The node's state in the CIB.</param>
internal sealed record CheckedResource(string Resource, XElement Node, string Check);

/// <summary>
/// Results of checks that the scheduler is given in place of the real ones. That overrides a location rule without
/// knowing what it says. fitness.md, "Your own service", has the two cases.
/// </summary>
internal static class CheckAssumptions
{
    /// <summary>What runs on a node where a check that its location rules name has no result yet.</summary>
    public static List<CheckedResource> WithoutResult(XElement cib, CibResources resources) =>
    [
        .. from location in cib.Elements("configuration").Elements("constraints").Elements("rsc_location")
           from check in location.Descendants("expression").Attributes("attribute").Select(static a => a.Value)
           where resources.Find(check) is { IsCheck: true }
           from placed in resources.Primitives
           where placed.IsWithin(location.ResourceRef)
           from node in LrmHistory.OwnersOf(cib, placed.Id)
           where !NodeImpairment.AttributesOf(node).ContainsKey(check)
           select new CheckedResource(placed.Id, node, check),
    ];

    /// <summary>The floating IPs that run on a node where a marked check of their service has failed.</summary>
    public static List<CheckedResource> WithoutService(XElement cib, CibResources resources) =>
    [
        .. from impairment in NodeImpairment.Certain(cib)
           where impairment.Check is not null
               && resources.Find(impairment.Resource) is { IsSharedFloatingIp: false }
               && !resources.Primitives.Any(p => HandlesFault(p, impairment.Check))
           from node in LrmHistory.OwnersOf(cib, impairment.Resource)
           where node.NodeName == impairment.Node
           select new CheckedResource(impairment.Resource, node, impairment.Check!),
    ];

    /// <summary>A copy of the CIB in which these checks have this result; the CIB itself if there are none.</summary>
    public static XElement With(XElement cib, List<CheckedResource> checks, string result)
    {
        if (checks.Count == 0)
        {
            return cib;
        }

        var copy = new XElement(cib);
        foreach (var (id, check) in checks.Select(static c => (c.Node.Id, c.Check)).Distinct())
        {
            var state = copy.Elements("status").Elements("node_state").First(s => s.Id == id);
            NodeState.Set(state, check, result);
        }

        return copy;
    }

    /// <summary>Such a command often restarts the service, and runs only once the floating IP has stopped.</summary>
    private static bool HandlesFault(CibPrimitive notify, string check) =>
        notify is { Provider: "buoy", Type: "Notify" } && notify.Value("on_fault") is not null
        && (notify.Value("checks") ?? "").Split(' ').Contains(check);
}
