using System.Xml.Linq;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller.Transitions;

/// <summary>
/// Starts that failed for a reason that nobody knows. Only another try tells whether it is gone, and a try must cost
/// nothing: the DC looks what the scheduler would do if the failure were forgotten, whenever the cluster has nothing
/// else to do. Where anything that runs would have to stop or move for it, the failure stands.
/// </summary>
internal sealed class StartRetries(IClusterScheduler scheduler)
{
    private readonly SortedSet<(string Node, string Resource)> _open = [];

    /// <summary>The node would try the resource again.</summary>
    public void Add(string node, string resource) => _open.Add((node, resource));

    /// <summary>Those whose try costs nothing now; they are handed out once.</summary>
    public List<(string Node, string Resource)> Due(CibReplica cib, DateTimeOffset now)
    {
        _open.RemoveWhere(r => StatusWriter.FindNodeByName(cib.Status, r.Node) is not { } node
            || !MayBeForgotten(node, r.Resource));
        var due = _open.Where(r => CostsNothing(cib.Root, r.Node, r.Resource, now)).Take(1).ToList();
        _open.ExceptWith(due);
        return due;
    }

    /// <summary>A failure of the resource is on record, and what it left behind is not for a person to see.</summary>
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
            // What cannot be foreseen is not tried.
            return false;
        }

        return actions.Exists(a => a.Task == "start" && IsTried(a))
            && !actions.Exists(a => a.Task is "stop" or "demote" or "migrate_to" or "stonith" && !IsTried(a));

        bool IsTried(GraphAction a) => a.Node == node && a.Resource?.Id == resource;
    }
}
