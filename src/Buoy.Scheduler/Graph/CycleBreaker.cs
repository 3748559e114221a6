using Buoy.Scheduler.Model;
using Buoy.Scheduler.Placement;

namespace Buoy.Scheduler.Graph;

/// <summary>
/// Removes cycles from a transition, so that it can finish (scheduler.md, "Circles"). Some cycles are broken by
/// dropping an input of an action. Others need another plan, and this class remembers what the next run must avoid.
/// </summary>
internal sealed class CycleBreaker
{
    private readonly HashSet<string> _notMigrating = new(StringComparer.Ordinal);
    private readonly HashSet<(string Resource, string Node)> _keptOff = [];

    /// <summary>Makes a new run avoid what led the earlier runs into a cycle.</summary>
    public void Prepare(Cluster cluster)
    {
        foreach (string id in _notMigrating)
        {
            cluster.Find(id)?.AllowMigrate = false;
        }

        foreach ((string id, string name) in _keptOff)
        {
            if (cluster.Find(id) is { } resource && cluster.NodeByName(name) is { } node)
            {
                KeepOff(cluster, resource, node);
            }
        }
    }

    /// <summary>Removes the cycles from a graph. Returns false if that takes another run.</summary>
    public bool TryBreakCycles(Cluster cluster, List<Synapse> synapses)
    {
        var circles = new CycleDetector(cluster, synapses);
        Cut(_ => IsForRemote);
        if (Learn(_notMigrating, circles.All.SelectMany(Migrating))
            || Learn(_keptOff, circles.All.SelectMany(TooEarly)))
        {
            return false;
        }

        Cut(AgainstTheWayDown);
        if (circles.All.Count > 0)
        {
            LeaveOut(cluster, circles, synapses);
        }

        return true;

        void Cut(Func<PlannedAction[], Func<PlannedAction, PlannedAction, bool>> needless)
        {
            foreach (PlannedAction[] circle in circles.All)
            {
                HashSet<PlannedAction> inside = [.. circle];
                Func<PlannedAction, PlannedAction, bool> isNeedless = needless(circle);
                foreach (PlannedAction then in circle)
                {
                    then.GraphInputs = [.. then.GraphInputs.Select(circles.Input)
                        .Where(first => !inside.Contains(first) || !isNeedless(first, then)).Select(a => a.Id)];
                    synapses[then.SynapseId] = synapses[then.SynapseId] with { Inputs = then.GraphInputs };
                }
            }

            if (circles.All.Count != 0)
            {
                circles = new CycleDetector(cluster, synapses);
            }
        }
    }

    private static void KeepOff(Cluster cluster, Resource resource, Node node)
    {
        Locations.AddTo(resource, node, -Score.Infinity);
        cluster.Notes?.Add(resource, node, -Score.Infinity, $"{node.Name} is ordered after it");
        // A new connection would restart the monitors of resources that have left the node by then.
        foreach (PlannedAction monitor in
            resource.Leafs().SelectMany(l => l.Actions).Where(a => a.IntervalMs > 0 && a.Node == node))
        {
            monitor.Runnable = false;
        }
    }

    /// <summary>Adds the found items to the known ones. Returns whether any was new.</summary>
    private static bool Learn<T>(HashSet<T> known, IEnumerable<T> found)
    {
        int before = known.Count;
        known.UnionWith(found);
        return known.Count > before;
    }

    /// <summary>
    /// Returns whether an input only serves to probe a remote node first, or to connect to it before a resource stops
    /// elsewhere. Such an input is dropped in a cycle.
    /// </summary>
    private static bool IsForRemote(PlannedAction first, PlannedAction then) =>
        first is { Task: "monitor", IntervalMs: 0, Node.IsRemote: true }
        || (first is { Task: "start", Resource.Connects: { } remote } && then.Task == "stop" && then.Node != remote);

    private static IEnumerable<string> Migrating(PlannedAction[] circle) =>
        circle.Where(a => a.Task == "migrate_from").Select(a => a.Resource!.Id);

    /// <summary>
    /// Returns the resources, each with its remote node, that are ordered to start before that node comes up, or to
    /// stop after it goes down.
    /// </summary>
    private static IEnumerable<(string, string)> TooEarly(PlannedAction[] circle)
    {
        HashSet<(string, Node?)> held = [.. circle.Select(a => (a.Task, NodeHeldBy(a)))];
        held.ExceptWith(circle.Where(a => a.IsFencing).Select(a => ("stop", a.Node)));
        return circle.Where(a => a is { Task: "start" or "stop", Node: not null } && held.Contains((a.Task, a.Node)))
            .Select(a => ((a.Resource!.InBundle ?? a.Resource.Top).Id, a.Node!.Name));
    }

    /// <summary>
    /// Returns a test for the inputs that contradict the shutdown of a remote node. Whatever the constraints say, a
    /// remote node's resources stop before its connection does, and the resources of a fenced guest node count as
    /// stopped only when its virtual machine has stopped.
    /// </summary>
    private static Func<PlannedAction, PlannedAction, bool> AgainstTheWayDown(PlannedAction[] circle)
    {
        HashSet<Node?> fenced = [.. circle.Where(a => a.IsFencing).Select(a => a.Node)];
        HashSet<Node?> emptied = [.. circle.Where(a => a.Task == "stop").Select(a => a.Node).Except(fenced)];
        bool GivesUp(PlannedAction action, HashSet<Node?> nodes) =>
            action.Task == "stop" && NodeHeldBy(action) is { } node && nodes.Contains(node);
        return (first, then) => NodeHeldBy(first) != NodeHeldBy(then)
            && ((GivesUp(first, emptied) && then.Task is "stop" or "demote") || GivesUp(then, fenced));
    }

    /// <summary>The remote node whose connection or machine the action is about.</summary>
    private static Node? NodeHeldBy(PlannedAction action) => action.Resource?.Connects ?? action.Resource?.Guest;

    /// <summary>
    /// Removes the actions of the remaining cycles, and all that wait for them. Constraints that contradict each other
    /// all stay in force, so none of these actions can run.
    /// </summary>
    private static void LeaveOut(Cluster cluster, CycleDetector circles, List<Synapse> synapses)
    {
        foreach (PlannedAction[] circle in circles.All)
        {
            cluster.Problems.Add(
                "error: Leaving out actions that wait for each other, and all that comes after them: "
                + string.Join(", ", circle.OrderBy(a => a.Id).Select(a => a.Name).Distinct())
                + "; expected orders that do not contradict each other");
        }

        foreach (PlannedAction action in circles.Stuck)
        {
            action.Runnable = false;
            action.InGraph = false;
            action.SynapseId = -1;
            action.GiveReason(ActionReason.Circle, overwrite: true);
        }

        synapses.RemoveAll(s => circles.Stuck.Contains(s.Action.Planned!));
        for (int i = 0; i < synapses.Count; i++)
        {
            synapses[i] = synapses[i] with { Id = i };
            synapses[i].Action.Planned!.SynapseId = i;
        }
    }
}
