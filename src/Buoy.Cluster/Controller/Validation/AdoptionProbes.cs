using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler;
using Buoy.Service.Placing;

namespace Buoy.Cluster.Controller.Validation;

/// <summary>
/// The fallback transition while the scheduler fails. A restarted daemon adopts its floating IPs and balancers when it
/// probes them, and until then nobody renews their leases. A probe starts and moves nothing, and the adoption checks
/// for another owner as it does after any restart. Other resources keep running without a daemon.
/// </summary>
internal static class AdoptionProbes
{
    private const int NotRunning = 7;

    public static Transition Plan(XElement cib)
    {
        var probes =
            from p in new CibResources(cib).Primitives
            where (p.IsBuiltInFloatingIp || p.IsBalancer) && IsPlain(p)
            from node in cib.Elements("status").Elements("node_state")
            where (string?)node.Attribute("crmd") == "online" && StatusWriter.FindResource(node, p.Id) is null
            select new GraphAction
            {
                Id = 0, Kind = ActionKind.Resource, Task = "monitor", Key = $"{p.Id}_monitor_0", TargetRc = NotRunning,
                Node = node.NodeName, NodeId = node.Id,
                Resource = new(p.Id, null, p.Class, p.Provider, p.Type),
                Attributes = p.Parameters.ToDictionary(static v => v.Key, static v => v.First().Value),
            };
        return new() { Synapses = [.. probes.Select(static (a, i) => new Synapse(i, 0, a with { Id = i + 1 }, []))] };
    }

    /// <summary>
    /// Returns whether a resource can be probed without the scheduler. Only the scheduler can choose among several
    /// values of a parameter, or number the instances of a clone.
    /// </summary>
    private static bool IsPlain(CibPrimitive p)
    {
        bool hasFixedValues = p.Parameters.All(
            static values => values.All(v => !v.HasRule && v.Value == values.First().Value));
        return hasFixedValues && p.Element.Ancestors().All(IsPlainParent);

        bool IsPlainParent(XElement parent) => parent.Name.LocalName is not ("master" or "bundle")
            && (parent.Name != "clone" || (p.IsBalancer && !EarlyTakeoverRules.IsSpecial(parent)));
    }
}
