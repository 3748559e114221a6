using System.Globalization;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Actions;

/// <summary>Compares recorded definitions with the configuration (scheduler.md, "Changed definitions").</summary>
internal sealed class Digests(Cluster cluster, ActionFactory actions, OrderingTable orders, Fencing fencing)
{
    public void Check() => Check(late: false);

    /// <summary>
    /// Compares the resources that the first check left out, because one of their parameters depends on the placement.
    /// </summary>
    public void CheckLate() => Check(late: true);

    private void Check(bool late)
    {
        foreach (History history in cluster.Histories.Where(h => NeedsCheck(h, late)).OrderBy(h => h.Node.Index))
        {
            Node node = history.Node;
            Resource leaf = history.Resource;
            if (!node.Available && !node.Maintenance)
            {
                continue;
            }

            if (leaf.Removed)
            {
                if (!leaf.IsInClone || leaf.IsLeafOfUnique)
                {
                    // A guest node whose virtual machine is unknown may still be up, so its connection's history stays.
                    if (leaf is { Managed: true, Connects: not { IsMachineUnknown: true } })
                    {
                        CleanUp(leaf, node, optional: false);
                    }
                }
                else if (cluster.Find(history.Id) is { IsLeaf: true, Removed: false } named
                    && AgentChanged(history, named))
                {
                    // This surplus clone instance has the id of a configured resource that uses another agent.
                    CleanUp(named, node, optional: false);
                }

                continue;
            }

            bool active = leaf.ActiveOn.Contains(node);
            if (AgentChanged(history, leaf))
            {
                if (active)
                {
                    actions.Plan(leaf, "stop", node, optional: false);
                    leaf.StartPending = true;
                    UnfenceAgain(leaf, node, "Device definition changed");
                }

                CleanUp(leaf, node, optional: false);
            }

            if (active)
            {
                CheckOperations(history);
            }
        }
    }

    private readonly FailCounts _failCounts = new(cluster);

    /// <summary>
    /// Filters out most histories of a large cluster, which only record that a resource does not run on a node.
    /// </summary>
    private static bool NeedsCheck(History history, bool late) => late == history.Resource.Parameters.DependsOnHost
        && (history.Resource.Removed || history.Resource.ActiveOn.Contains(history.Node)
            || AgentChanged(history, history.Resource));

    private static bool AgentChanged(History history, Resource leaf) =>
        history.Class != leaf.Class || history.Type != leaf.Type
        || (leaf.Class == "ocf" && history.Provider != (leaf.Provider ?? ""));

    private void CleanUp(Resource leaf, Node node, bool optional)
    {
        if (leaf.Failed || !node.Online || node.Unclean)
        {
            return;
        }

        PlannedAction delete = actions.Plan(leaf, "delete", node, optional);
        if (!optional)
        {
            delete.Optional = false;
        }

        orders.Add(leaf, "stop", leaf, "delete", OrderKinds.Sequence);
        orders.Add(leaf, "delete", leaf, "start", OrderKinds.Sequence);
    }

    private void CheckOperations(History history)
    {
        Resource leaf = history.Resource;
        // A clone instance may have a second history on the node, which records that nothing ran under another instance
        // number.
        if ((history.StopIndex > history.StartIndex && (leaf.Managed || leaf.Blocked))
            || (leaf.IsInClone && history.Entries is [{ IsProbe: true, Rc: 7 }]))
        {
            return;
        }

        for (int i = Math.Max(0, history.StartIndex); i < history.Entries.Count; i++)
        {
            HistoryEntry entry = history.Entries[i];
            if (entry is { Status: OpStatus.Pending, IsProbe: true })
            {
                continue;
            }

            if (entry.IntervalMs > 0)
            {
                if (leaf.Maintenance || history.Node.Maintenance)
                {
                    Cancel(history, entry);
                }
                else if (leaf.Operations.Find(entry.Task, entry.IntervalMs, enabledOnly: true) is not null)
                {
                    CheckEntry(history, entry);
                }
                else
                {
                    if (cluster.Options.CancelRemoved)
                    {
                        Cancel(history, entry);
                    }

                    ForgetFailures(leaf, history.Node);
                }
            }
            else if (entry.IsProbe || entry.Task is "start" or "promote" or "migrate_from"
                || entry.Digest == OperationDigest.Outdated)
            {
                CheckEntry(history, entry);
            }
        }
    }

    private void Cancel(History history, HistoryEntry entry)
    {
        PlannedAction cancel = actions.Cancel(
            history.Resource, entry.Task, entry.IntervalMs, history.Node, entry.CallId);
        orders.Add(OrderSide.Of(history.Resource, "stop"), OrderSide.Of(cancel), OrderKinds.Sequence);
    }

    private void CheckEntry(History history, HistoryEntry entry)
    {
        DigestVerdict verdict = DigestComparer.Compare(cluster, history.Resource, history.Node, entry);
        if (verdict == DigestVerdict.Same)
        {
            return;
        }

        Resource leaf = history.Resource;
        Node node = history.Node;
        switch (verdict)
        {
            case DigestVerdict.Reschedule:
                PlannedAction recurring = actions.Plan(
                    leaf, entry.Task, entry.Status == OpStatus.Pending ? null : node,
                    optional: !(entry.DigestSpoilt && FailsMildly(leaf, entry)), entry.IntervalMs);
                recurring.Reschedule = true;
                recurring.Expired = entry.DigestSpoilt;
                break;
            case DigestVerdict.Reload:
                Reload(leaf, node);
                break;
            default:
                bool restartsByStart = entry.IntervalMs == 0
                    && entry.Task is "monitor" or "promote" or "demote" or "migrate_from";
                string task = restartsByStart ? "start" : entry.Task;

                // The node is not decided yet. The start gets the one that the placement chooses.
                PlannedAction required = actions.Plan(leaf, task, null, optional: false, entry.IntervalMs);
                required.GiveReason(ActionReason.DefinitionChange);
                UnfenceAgain(leaf, node, "Device parameters changed");
                break;
        }

        ForgetFailures(leaf, node);
    }

    /// <summary>
    /// Returns whether a failure of the operation costs a restart at most. Pacemaker reschedules an expired monitor
    /// even on a node that the resource leaves, where the monitor then finds nothing. Buoy does the same only in this
    /// case.
    /// </summary>
    private bool FailsMildly(Resource leaf, HistoryEntry entry) =>
        leaf.MultipleActive is MultipleActive.StopStart or MultipleActive.StopUnexpected
        && OnFailPolicy.Of(cluster, leaf, entry.Task, entry.IntervalMs)
            is OnFail.Ignore or OnFail.Demote or OnFail.Restart;

    /// <summary>Clears the fail count, because the failures belong to the previous definition.</summary>
    private void ForgetFailures(Resource leaf, Node node)
    {
        if (_failCounts.Own(leaf, node, effective: true).Count > 0)
        {
            actions.ClearFailCount(leaf, node, "action definition changed");
        }
    }

    /// <summary>Plans to unfence the node again, because its fence device has changed.</summary>
    private void UnfenceAgain(Resource leaf, Node node, string reason)
    {
        if (cluster.NeedsUnfencing && cluster.FencingOn && leaf.IsFenceDevice)
        {
            fencing.Plan(node, optional: false, reason, "on");
        }
    }

    private void Reload(Resource leaf, Node node)
    {
        if (!leaf.Managed || leaf.Failed)
        {
            return;
        }

        if (leaf.StartPending)
        {
            actions.Plan(leaf, "stop", node, optional: false);
            return;
        }

        PlannedAction reload = actions.Plan(leaf, "reload-agent", node, optional: false);
        reload.GiveReason(ActionReason.DefinitionChange);
        orders.Add(OrderSide.Of(reload), OrderSide.Of(leaf, "stop"), OrderKinds.Sequence | OrderKinds.Cancels);
        orders.Add(OrderSide.Of(reload), OrderSide.Of(leaf, "demote"), OrderKinds.Sequence | OrderKinds.Cancels);
    }
}
