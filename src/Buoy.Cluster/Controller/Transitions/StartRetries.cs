using System.Xml.Linq;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller.Transitions;

/// <summary>
/// Retries starts that failed for an unknown reason. Only another attempt shows whether the cause is gone, and an
/// attempt must not disturb anything. So whenever the cluster is idle, the DC computes what the scheduler would do if
/// the failure were cleared. If any running resource would have to stop or move, the failure stays.
/// </summary>
internal sealed class StartRetries(IClusterScheduler scheduler)
{
    private readonly SortedSet<(string Node, string Resource)> _open = [];

    /// <summary>Registers a resource that a node would like to try again.</summary>
    public void Add(string node, string resource) => _open.Add((node, resource));

    /// <summary>
    /// Returns at most one retry that would disturb nothing at present, and removes it from the list.
    /// </summary>
    public List<(string Node, string Resource)> Due(CibReplica cib, DateTimeOffset now)
    {
        _open.RemoveWhere(r => StatusWriter.FindNodeByName(cib.Status, r.Node) is not { } node
            || !MayBeForgotten(node, r.Resource));
        var due = _open.Where(r => CostsNothing(cib.Root, r.Node, r.Resource, now)).Take(1).ToList();
        _open.ExceptWith(due);
        return due;
    }

    /// <summary>
    /// Returns whether the resource has a recorded failure, and no failed stop that an operator must look into.
    /// </summary>
    public static bool MayBeForgotten(XElement node, string resource) =>
        StatusWriter.HasFailed(node, resource) && !StatusWriter.CannotStop(node, resource);

    private bool CostsNothing(XElement cib, string node, string resource, DateTimeOffset now)
    {
        var trial = new XElement(cib);
        var state = StatusWriter.FindNodeByName(trial.Element("status")!, node)!;
        bool known = StatusWriter.IsKnownSinceFailure(state, resource);
        _ = StatusWriter.ClearFailCounts(state, resource) | StatusWriter.ClearLastFailure(state, resource);
        if (!known)
        {
            StatusWriter.FindResource(state, resource)?.Remove();
        }

        List<GraphAction> actions;
        try
        {
            actions = [.. scheduler.Compute(trial, now).Synapses.Select(static s => s.Action)
                .Where(static a => a.Kind != ActionKind.Pseudo)];
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // If the scheduler fails, the effect of a retry is unknown, so none is made.
            return false;
        }

        return actions.Exists(a => a.Task == "start" && IsTried(a))
            && !actions.Exists(a => a.Task is "stop" or "demote" or "migrate_to" or "stonith" && !IsTried(a));

        bool IsTried(GraphAction a) => a.Node == node && a.Resource?.Id == resource;
    }
}
