using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Cluster.Controller.Fitness;

/// <summary>What the checks of a floating IP say of a service that the cluster does not run.</summary>
public static class ServiceChecks
{
    /// <summary>
    /// A check that counts against this node has failed there. A drain would then keep clients on a sick service,
    /// because only the built-in balancer can send them away.
    /// </summary>
    public static bool ForbidDrain(XElement cib, string address, string? node)
    {
        string[] zeros = [.. cib.Elements("status").Elements("node_state")
            .Where(state => (string?)state.Attribute("uname") == node).SelectMany(NodeLack.AttributesOf)
            .Where(static a => a.Value == "0").Select(static a => a.Key)];
        if (zeros is [])
        {
            return false;
        }

        var all = new CibResources(cib);
        var ids = all.Find(address)?.Element.AncestorsAndSelf().Attributes("id").Select(static a => a.Value) ?? [];
        var failed = from location in cib.Elements("configuration").Elements("constraints").Elements("rsc_location")
                     where ids.Contains((string?)location.Attribute("rsc"))
                     from rule in location.Elements("rule")
                     from test in rule.Elements("expression")
                     let check = (string?)test.Attribute("attribute") ?? ""
                     where zeros.Contains(check) && all.Find(check) is { Provider: "buoy", Type: "Check" }
                         && HoldsForZero(test) == ((string?)rule.Attribute("score"))?.StartsWith('-')
                     select check;
        return failed.Any() && !all.Primitives.Any(static p => p.IsBalancer);
    }

    private static bool? HoldsForZero(XElement test) =>
        ((string?)test.Attribute("operation"), (string?)test.Attribute("value")) switch
        {
            ("eq" or "lte", "0") or ("ne" or "lt", "1") => true,
            ("eq" or "gte", "1") or ("ne" or "gt", "0") => false,
            _ => null,
        };
}
