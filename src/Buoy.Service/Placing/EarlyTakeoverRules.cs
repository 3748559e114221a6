using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service.Placing;

/// <summary>
/// Decides whether the configuration allows an early takeover, in which a floating IP moves before the cluster has
/// decided. The rules are applied in this order, 3 to 5 to each resource in turn:
/// 1. Refuse if fencing is on, or if a rule could turn it on.
/// 2. Refuse if there are more than <see cref="MaxResources"/> primitives.
/// 3. Of the resources that groups or constraints tie to the floating IP, ignore checks and stateless clones.
/// 4. Refuse if any other of them is neither a built-in floating IP nor the built-in balancer. Two balancers that
///    forward connections at once do little harm, but two services that write do.
/// 5. Refuse if one of them is in a bundle or a clone, except for a plain clone of the balancer or of a shared floating
///    IP.
/// 6. Refuse if more than one balancer is tied to the floating IP. Otherwise allow it.
/// </summary>
public static class EarlyTakeoverRules
{
    public const string Parameter = "early_takeover";

    /// <summary>
    /// The limit exists because each node predicts the cluster's decision after every change, on its event loop.
    /// </summary>
    private const int MaxResources = 500;

    /// <summary>Returns why the configuration forbids an early takeover, or null if it allows one.</summary>
    public static string? Refusal(XElement cib, string address, out string balancer) =>
        Refusal(cib, new CibResources(cib), new ResourceDependencies(cib).Of(address), out balancer);

    public static bool IsWanted(CibPrimitive? p) => p is { IsBuiltInFloatingIp: true } && IsOn(p, Parameter);

    /// <summary>Whether a parameter is unset or true, in any spelling that the agent accepts.</summary>
    public static bool IsOn(CibPrimitive p, string parameter) =>
        p.Value(parameter) is not { } value || CibBoolean.OfParameter(value) == true;

    /// <summary>
    /// Whether a resource is part of a plain clone that the user has declared stateless. Being a clone is not enough,
    /// because a database with two primaries is a clone too.
    /// </summary>
    public static bool IsStateless(CibPrimitive? p) => p is { IsBuiltInFloatingIp: false, IsCloudAgent: false }
        && !IsBuiltInBalancer(p) && p.Element.Ancestors("clone").Any(static clone => !IsSpecial(clone))
        && CibBoolean.IsTrue(p.Meta("stateless"));

    public static bool IsBuiltInBalancer(CibPrimitive p) => p.IsBalancer && p.Value("binpath") is null;

    /// <summary>Returns why the configuration forbids an early takeover, or null if it allows one.</summary>
    /// <param name="tied">The ids of the resources that groups or constraints tie to the floating IP.</param>
    /// <param name="balancer">The id of the tied balancer. Empty if there is none, or after a refusal.</param>
    public static string? Refusal(
        XElement cib, CibResources resources, IReadOnlySet<string> tied, out string balancer)
    {
        balancer = "";

        // Step 1: fencing.
        if (ClusterProperties.Fences(cib) || ClusterProperties.DependsOnRule(cib, ClusterProperties.FencingEnabled))
        {
            return "fencing is on: a failover waits until the lost node is fenced";
        }

        // Step 2: the number of resources.
        if (resources.Primitives.Count > MaxResources)
        {
            return $"there are more than {MaxResources} resources";
        }

        var balancers = new List<string>();
        foreach (string id in tied)
        {
            // Step 3: checks and stateless clones do not matter.
            var primitive = resources.Find(id);
            if (primitive is { Class: "ocf", Provider: "buoy", Type: "Check" } || IsStateless(primitive))
            {
                continue;
            }

            // Step 4: only the built-in balancer and built-in floating IPs may be tied to it.
            bool isBalancer = primitive is not null && IsBuiltInBalancer(primitive);
            if (primitive is null || (!isBalancer && !primitive.IsBuiltInFloatingIp))
            {
                if (primitive is { IsCloudAgent: true })
                {
                    return $"{id} moves it, and only the cluster runs that agent";
                }

                return $"{id} is tied to it, and may write";
            }

            // Step 5: bundles and clones.
            if (primitive.Element.Ancestors().Any(parent => IsForbiddenParent(parent, primitive, isBalancer)))
            {
                return $"{id} is part of a clone";
            }

            if (isBalancer)
            {
                balancers.Add(id);
            }
        }

        // Step 6: at most one balancer.
        if (balancers.Count > 1)
        {
            return "several balancers are tied to it";
        }

        balancer = balancers is [var one] ? one : "";
        return null;
    }

    /// <summary>Whether a clone is promotable or globally unique. Any other clone is called plain here.</summary>
    public static bool IsSpecial(XElement clone) => clone.Elements("meta_attributes").Pairs()
        .Any(static p => p.Name is "promotable" or "globally-unique" && !CibBoolean.IsFalse(p.Value));

    private static bool IsForbiddenParent(XElement parent, CibPrimitive primitive, bool isBalancer)
    {
        if (parent.Name.LocalName is "master" or "bundle")
        {
            return true;
        }

        if (parent.Name != "clone")
        {
            return false;
        }

        // A plain clone of the balancer only means that the cluster has started it on the passive nodes too.
        bool mayBeCloned = isBalancer || primitive.IsSharedFloatingIp;
        return !mayBeCloned || IsSpecial(parent);
    }
}
