using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Graph;

/// <summary>
/// Finds clones that make others restart though none of their instances starts or stops (scheduler.md, "Coming to
/// rest"). The start that was planned turns out to be impossible, and would be planned again in every transition.
/// </summary>
internal sealed class NeedlessRestarts
{
    private readonly HashSet<string> _clones = new(StringComparer.Ordinal);

    /// <summary>Applies the findings of the earlier runs to a new run.</summary>
    public void Prepare(Cluster cluster)
    {
        foreach (string id in _clones)
        {
            cluster.Find(id)?.StartsNothing = true;
        }
    }

    /// <summary>Returns whether the plan has new needless restarts, which another run will leave out.</summary>
    public bool Find(Cluster cluster)
    {
        int known = _clones.Count;
        _clones.UnionWith(cluster.Resources
            .Where(r => r.Clone is not null && !Changes(r).Any() && r.Actions.Exists(RestartsOthers))
            .Select(r => r.Id));
        return _clones.Count > known;
    }

    private static bool RestartsOthers(PlannedAction done)
    {
        if (done is not { Optional: false, Runnable: true } || (done.Confirms ?? done.Task) != "running")
        {
            return false;
        }

        return done.Outputs.Exists(o =>
            o.Has(OrderKinds.NeedThen) && o.Then.Resource is { } other && Changes(other).Any(IsCausedRestart));

        bool IsCausedRestart(PlannedAction a) =>
            a.Task == "start" && a.Resource!.ActiveOn.Contains(a.Node!) && a.Cause == ActionReason.Required(done);
    }

    /// <summary>The starts and stops that will happen.</summary>
    private static IEnumerable<PlannedAction> Changes(Resource resource) => resource.Leafs().Where(l => l.Managed)
        .SelectMany(l => l.Actions).Where(a => a is { Task: "start" or "stop", Optional: false, Runnable: true });
}
