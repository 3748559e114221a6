using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Placement;

/// <summary>
/// Bundles: the containers are spread like instances, all else follows them (scheduler.md, "Remote nodes and bundles").
/// </summary>
internal sealed partial class CloneAssigner
{
    public Node? AssignBundle(Resource bundle)
    {
        if (bundle.IsAssigned || bundle.IsAssigning)
        {
            return null;
        }

        bundle.IsAssigning = true;
        BundleOptions options = bundle.Bundle!;
        LogBundle(bundle);
        foreach (Colocation c in ColocationLists.With(bundle))
        {
            assigner.Assign(c.Primary, null);
        }

        AssignInstances(bundle, Sort(bundle, [.. bundle.Instances]));
        foreach (BundleReplica replica in options.Replicas)
        {
            Node? host = replica.Container.Assigned;
            if (replica.Address is { } address)
            {
                assigner.Assign(address, host);
            }

            if (replica.Connection is { } connection)
            {
                if (host is { IsRemote: true, Connection: { } below })
                {
                    // The guest node's connection runs on the cluster node that runs its host's connection.
                    Follow(connection, below);
                }

                assigner.Assign(connection, host);
            }
        }

        if (options.Inner is { } inner)
        {
            inner.Scores.AddAll(-Score.Infinity);
            foreach (BundleReplica replica in options.Replicas)
            {
                Node guest = replica.Connection!.Connects!;
                inner.Scores[guest] = 0;
                replica.Child!.Scores[guest] = Score.Infinity;
            }

            Assign(inner);
        }

        bundle.IsAssigning = false;
        bundle.IsAssigned = true;
        return null;
    }

    private static void Follow(Resource connection, Resource below)
    {
        var together = new Colocation
        {
            Id = "#connection-with-host", Dependent = connection, Primary = below, Score = Score.Infinity,
        };
        ColocationLists.Insert(connection.With, together, byPrimary: true);
        ColocationLists.Insert(below.WithThis, together, byPrimary: false);
    }

    public void LogBundle(Resource resource)
    {
        assigner.Log("pcmk__bundle_assign", resource);
        foreach (Resource child in resource.Children)
        {
            LogBundle(child);
        }
    }
}
