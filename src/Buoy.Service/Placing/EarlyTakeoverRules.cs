using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service.Placing;

/// <summary>
/// Whether the configuration lets a floating IP move before the cluster has decided. Only the built-in balancer may be
/// tied to it: two that forward connections do little harm, and two that write do.
/// </summary>
public static class EarlyTakeoverRules
{
    public const string Parameter = "early_takeover";

    /// <summary>Each node foresees what the cluster would do, after every change, on its loop.</summary>
    private const int MaxResources = 500;

    /// <summary>What in the configuration forbids it; null: nothing.</summary>
    public static string? Refusal(XElement cib, string address, out string balancer) =>
        Refusal(cib, new CibResources(cib), new ResourceDependencies(cib).Of(address), out balancer);

    public static bool IsWanted(CibPrimitive? p) => p is { IsBuiltInFloatingIp: true } && IsOn(p, Parameter);

    /// <summary>The parameter is not off, in the spellings that the agent takes.</summary>
    public static bool IsOn(CibPrimitive p, string parameter) =>
        p.Value(parameter) is not { } value || CibBoolean.OfParameter(value) == true;

    /// <summary>
    /// It is part of a plain clone that the user has declared to have no data. Being a clone is not enough: two
    /// primaries of a database are one too.
    /// </summary>
    public static bool IsStateless(CibPrimitive? p) => p is { IsBuiltInFloatingIp: false, IsCloudAgent: false }
        && !IsBuiltInBalancer(p) && p.Element.Ancestors("clone").Any(static clone => !IsSpecial(clone))
        && CibBoolean.IsTrue(p.Meta("stateless"));

    public static bool IsBuiltInBalancer(CibPrimitive p) => p.IsBalancer && p.Value("binpath") is null;

    public static string? Refusal(
        XElement cib, CibResources resources, IReadOnlySet<string> tied, out string balancer)
    {
        balancer = "";
        if (ClusterProperties.Fences(cib) || ClusterProperties.DependsOnRule(cib, ClusterProperties.FencingEnabled))
        {
            return "fencing is on: a failover waits until the lost node is fenced";
        }

        if (resources.Primitives.Count > MaxResources)
        {
            return $"there are more than {MaxResources} resources";
        }

        var balancers = new List<string>();
        foreach (string id in tied)
        {
            var primitive = resources.Find(id);
            if (primitive is { Class: "ocf", Provider: "buoy", Type: "Check" } || IsStateless(primitive))
            {
                continue;
            }

            if (primitive is not null && IsBuiltInBalancer(primitive))
            {
                balancers.Add(id);
            }
            else if (primitive is not { IsBuiltInFloatingIp: true })
            {
                if (primitive is { IsCloudAgent: true })
                {
                    return $"{id} moves it, and only the cluster runs that agent";
                }

                return $"{id} is tied to it, and may write";
            }

            // A plain clone of the balancer is a standby that the cluster has started.
            if (primitive.Element.Ancestors().Any(a => a.Name.LocalName is "master" or "bundle"
                || (a.Name == "clone" && (!(balancers.Contains(id) || primitive.IsSharedFloatingIp) || IsSpecial(a)))))
            {
                return $"{id} is part of a clone";
            }
        }

        balancer = balancers is [var one] ? one : "";
        return balancers.Count > 1 ? "several balancers are tied to it" : null;
    }

    public static bool IsSpecial(XElement clone) => clone.Elements("meta_attributes").Elements("nvpair")
        .Any(static p => p.NameAttribute is "promotable" or "globally-unique"
            && !CibBoolean.IsFalse(p.ValueAttribute));
}
