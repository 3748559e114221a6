using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Placement;

/// <summary>
/// Colocates resources with the containers they run in, and bans certain resources from remote nodes (scheduler.md,
/// "Remote nodes and bundles").
/// </summary>
internal static class ContainerPlacement
{
    /// <summary>
    /// The score that colocates a bundle's connection with its container. It is finite because the container may run on
    /// a remote node, which cannot host connections.
    /// </summary>
    private const int ConnectionInBundle = 10000;

    public static void Apply(Cluster cluster, ColocationReader colocations)
    {
        foreach (Resource leaf in cluster.AllLeafs().Where(l => l.Managed).ToArray())
        {
            if (leaf.IsFenceDevice || leaf.Connects is not null || (leaf.Guest is not null && leaf.InBundle is null))
            {
                // Fence devices are not banned from a remote node that is only listed and has no connection resource.
                Ban(leaf, node => node.IsRemote && (node.Connection is not null || !leaf.IsFenceDevice));
            }

            if (leaf.Container is not { } container)
            {
                continue;
            }

            if (leaf.Connects is null && container.Guest is { } guest)
            {
                Ban(leaf, node => node != guest);
                continue;
            }

            int score = leaf.InBundle is not null ? ConnectionInBundle : Score.Infinity;
            colocations.Add("#resource-with-container", "#uname", score, leaf, container, null, null, true);
        }

        foreach (BundleReplica replica in cluster.Resources.SelectMany(r => r.Bundle?.Replicas ?? []))
        {
            if (replica.Address is { } address)
            {
                colocations.Add(
                    "#ip-with-container", "#uname", Score.Infinity, address, replica.Container, null, null, true);
            }
        }
    }

    private static void Ban(Resource leaf, Func<Node, bool> from)
    {
        foreach ((Node node, _) in leaf.Scores.Entries.ToArray())
        {
            if (from(node))
            {
                leaf.Scores[node] = -Score.Infinity;
            }
        }
    }
}
