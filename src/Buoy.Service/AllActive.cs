using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service;

/// <summary>
/// Describes an active/active cluster. Either the nodes share a routed floating IP, or the balancer is a clone with
/// floating IPs of the same address family that need not run on the same node.
/// </summary>
/// <param name="Shared">The floating IPs that all nodes have.</param>
/// <param name="Single">
/// The floating IPs that one node has at a time. If there is also a shared one, they are return addresses.
/// </param>
public sealed record AllActive(IReadOnlyList<CibPrimitive> Shared, IReadOnlyList<CibPrimitive> Single)
{
    /// <summary>The maximum number of nodes that can forward a shared address's packets to each other.</summary>
    public const int MaxSharingNodes = 8;

    /// <summary>Returns null if the cluster is active/passive.</summary>
    public static AllActive? Of(XElement cib)
    {
        var resources = new CibResources(cib).Primitives;
        var addresses = resources.Where(static p => p.IsBuiltInFloatingIp).ToLookup(static p => p.IsSharedFloatingIp);
        if (addresses[true].Any())
        {
            return new([.. addresses[true]], [.. addresses[false]]);
        }

        if (resources.FirstOrDefault(static p => p.IsBalancer && p.Element.Ancestors("clone").Any()) is not { } clone)
        {
            return null;
        }

        var tied = new ResourceDependencies(cib).Of(clone.Id);
        var colocations = new ResourceDependencies(cib, onOneNode: true);
        List<CibPrimitive> served = [.. addresses[false].Where(p => tied.Contains(p.Id))];
        var families = served.GroupBy(static p => p.Value("ip")?.Contains(':'));
        if (!families.Any(same => same.DistinctBy(p => colocations.Of(p.Id)).Count() > 1))
        {
            return null;
        }

        return new([], served);
    }
}
