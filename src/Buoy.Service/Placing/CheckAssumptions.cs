using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service.Placing;

/// <summary>A check on a node that runs a resource, where the check's result must not stop that resource.</summary>
/// <param name="Node">The node's node_state element.</param>
internal sealed record CheckedResource(string Resource, XElement Node, string Check);

/// <summary>
/// Gives the scheduler assumed check results in place of the real ones. This overrides a location rule without having
/// to interpret it. fitness.md, "Your own service", has the two cases.
/// </summary>
internal static class CheckAssumptions
{
    /// <summary>
    /// Returns the resources that run on a node where a check named in their location rules has no result yet.
    /// </summary>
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

    /// <summary>
    /// Returns the floating IPs that run on a node where a check with <c>service-of</c> has failed for them.
    /// </summary>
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

    /// <summary>
    /// Returns a copy of the CIB in which these checks have this result, or the CIB itself if there are no checks.
    /// </summary>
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

    /// <summary>
    /// Whether a notify resource has an <c>on_fault</c> command for the check. Such a command often restarts the
    /// service, and runs only after the floating IP has stopped.
    /// </summary>
    private static bool HandlesFault(CibPrimitive notify, string check) =>
        notify is { Provider: "buoy", Type: "Notify" } && notify.Value("on_fault") is not null
        && (notify.Value("checks") ?? "").Split(' ').Contains(check);
}
