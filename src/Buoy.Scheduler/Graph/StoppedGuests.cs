using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Graph;

/// <summary>
/// Finds guest nodes that were stopped and stay stopped, but whose histories still list resources that have been
/// recovered elsewhere (scheduler.md, "Coming to rest"). Nothing could correct such a history, so the recovery would be
/// repeated for ever.
/// </summary>
internal sealed class StoppedGuests
{
    private readonly HashSet<string> _names = new(StringComparer.Ordinal);

    /// <summary>The guest nodes whose histories the next run ignores.</summary>
    public IReadOnlySet<string> Names => _names;

    /// <summary>Returns whether the plan relies on the history of such a guest node that was not known yet.</summary>
    public bool Find(Cluster cluster)
    {
        int known = _names.Count;
        _names.UnionWith(cluster.Nodes
            .Where(n => n is { NeedsReset: true, Container: { ActiveOn.Count: 0, Assigned: null } machine }
                && n.Active.Exists(l => l.ActiveOn.Count > 1) && WasStopped(cluster, machine))
            .Select(n => n.Name));
        return _names.Count > known;
    }

    /// <summary>
    /// Returns whether a node has recorded a stop of the virtual machine. That nobody has seen it run is not enough.
    /// </summary>
    private static bool WasStopped(Cluster cluster, Resource machine) =>
        cluster.Histories.Exists(h => h.Resource == machine && h.StopIndex > h.StartIndex);
}
