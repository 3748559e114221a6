using Buoy.Cib;
using Buoy.Scheduler.Actions;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Placement;

/// <summary>
/// Implements the cluster option <c>shutdown-lock</c>: resources that ran on a cleanly shut down node wait for it to
/// return, for at most <c>shutdown-lock-limit</c> (scheduler.md, "Shutdown locks").
/// </summary>
internal sealed class ShutdownLocks(Cluster cluster, ActionFactory actions)
{
    private long Limit => cluster.Options.ShutdownLockLimitMs / 1000;

    /// <summary>
    /// Restores a lock recorded in the operation history. An expired lock is deleted from the history.
    /// </summary>
    public void Restore(Resource leaf, Node node, long since)
    {
        if (!IsLockable(leaf))
        {
            return;
        }

        if (IsOver(since))
        {
            Forget(leaf, node);
            return;
        }

        leaf.LockedTo = node;
        leaf.LockTime = since;
    }

    /// <summary>Bans locked resources from all other nodes.</summary>
    public void Apply()
    {
        foreach (Resource leaf in cluster.AllLeafs().Where(IsLockable).ToArray())
        {
            if (leaf.LockedTo is { } old && leaf.ActiveOn.Count > 0)
            {
                Forget(leaf, old);
                leaf.LockedTo = null;
            }

            if (leaf.ActiveOn is [{ ShuttingDown: true, Unclean: false } leaving]
                && Values.Number(leaving.Transient.GetValueOrDefault("shutdown")) is { } since)
            {
                leaf.LockedTo = leaving;
                leaf.LockTime = since;
            }

            if (leaf.LockedTo is null)
            {
                continue;
            }

            cluster.Notes?.Add(
                leaf, null, -1, $"it waits for {leaf.LockedTo.Name}, which was shut down with it (shutdown-lock)");
            if (Limit > 0)
            {
                cluster.RecheckAt(CibTime.FromUnix(leaf.LockTime + (Limit + 1.0)));
            }

            foreach (Node node in cluster.Nodes)
            {
                if (node != leaf.LockedTo)
                {
                    leaf.Scores[node] = -Score.Infinity;
                }
            }
        }
    }

    private static bool IsLockable(Resource leaf) =>
        leaf is { IsLeaf: true, IsFenceDevice: false, Connects: null, IsInClone: false, InBundle: null };

    private bool IsOver(long since) => Limit > 0 && cluster.Now.ToUnixTimeSeconds() - Limit > since;

    private void Forget(Resource leaf, Node node)
    {
        PlannedAction delete = actions.Plan(leaf, "lrm_delete", node, optional: false);
        delete.ByCluster = true;
    }
}
