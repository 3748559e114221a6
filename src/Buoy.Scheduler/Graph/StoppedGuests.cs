namespace Buoy.Scheduler;

/// <summary>
/// Finds guests that were switched off and stay off, but whose histories still name what has been recovered elsewhere
/// (scheduler.md, "Coming to rest"). Nothing could correct such a history, so the recovery would be repeated for ever.
/// </summary>
internal sealed class StoppedGuests
{
    private readonly HashSet<string> _names = new(StringComparer.Ordinal);

    /// <summary>The guests whose histories another run does not read.</summary>
    public IReadOnlySet<string> Names => _names;

    /// <summary>Whether the plan rests on such a history.</summary>
    public bool Find(Cluster cluster)
    {
        int known = _names.Count;
        _names.UnionWith(cluster.Nodes
            .Where(n => n is { NeedsReset: true, Container: { ActiveOn.Count: 0, Assigned: null } machine }
                && n.Active.Exists(l => l.ActiveOn.Count > 1) && WasStopped(cluster, machine))
            .Select(n => n.Name));
        return _names.Count > known;
    }

    /// <summary>That nobody has seen it run is not enough: a node must have stopped it.</summary>
    private static bool WasStopped(Cluster cluster, Resource machine) =>
        cluster.Histories.Exists(h => h.Resource == machine && h.StopIndex > h.StartIndex);
}
