using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Resolves the resources that ran on a node whose daemon stalled, and that others have taken over meanwhile. Both
/// nodes would claim them in the next view.
/// </summary>
internal static class StallResolution
{
    /// <summary>Returns a stop for each resource that the node runs according to its history.</summary>
    /// <param name="own">The node's <c>node_state</c>.</param>
    /// <param name="lastOrders">The last action for each resource, with its parameters.</param>
    /// <param name="transition">The transition number to use in the stops' transition keys.</param>
    public static List<InFlight> Stops(XElement own, IReadOnlyDictionary<string, GraphAction> lastOrders,
        ControllerOptions options, int transition)
    {
        var stops = new List<InFlight>();
        foreach (var (id, order) in lastOrders.Where(o => LrmHistory.RanLast(own, o.Key))
            .OrderBy(static o => o.Key, StringComparer.Ordinal))
        {
            var stop = order with
            {
                Id = stops.Count, Task = "stop", Key = $"{id}_stop_0", InternalKey = null, IntervalMs = 0, TargetRc = 0,
                Node = options.NodeName, Attributes = order.Attributes,
            };
            stops.Add(new InFlight(string.Create(CultureInfo.InvariantCulture,
                $"{stop.Id}:{transition}:0:{options.TransitionUuid}"), options.NodeName, stop));
        }

        return stops;
    }

    /// <summary>
    /// Returns the offered stops whose resource another member reports as running or starting. The result is the same
    /// on every member.
    /// </summary>
    public static List<(uint Node, List<InFlight> Stops)> Due(
        SortedDictionary<uint, StateMessage> states, CibReplica cib, IReadOnlyCollection<InFlight> inFlight)
    {
        var all = states.Values.Select(s => (s.Name, Said: s, State: StatusWriter.FindNodeByName(cib.Status, s.Name)!))
            .ToList();
        var failed = states.Values.SelectMany(static s => s.FailedStarts).ToHashSet();
        var due = new List<(uint, List<InFlight>)>();
        foreach (var (id, s) in states.Where(static s => s.Value.Yields.Count > 0))
        {
            var awake = all.Where(a => GivesWay(s, a.Said)).ToList();
            var stops = s.Yields.Where(y => y.Action.Resource is { } r
                && MustYield(r)
                && awake.Any(a => LrmHistory.RanLast(a.State, r.Id) || IsStarting(a.Name, r.Id))).ToList();
            if (stops.Count > 0)
            {
                due.Add((id, stops));
            }
        }

        return due;

        bool MustYield(GraphResource r) => !MayRunTwice(cib, r.Id) && !FollowsEpochs(r.Type);

        bool IsStarting(string node, string resource) => inFlight.Any(f => f.Node == node
            && f.Action.Task == "start" && !failed.Contains(f.TransitionKey) && f.Action.Resource?.Id == resource);
    }

    /// <summary>
    /// Returns whether a stalled node must yield to another. If both stalled, the one that answers ARP for a floating
    /// IP took over last, and wins. If that does not decide it, the one that stalled longer yields, since on a busy
    /// machine every daemon is briefly late now and then.
    /// </summary>
    private static bool GivesWay(StateMessage sleeper, StateMessage other)
    {
        if (other.SleptMs > 0 && other.Speaks != sleeper.Speaks)
        {
            return other.Speaks;
        }

        return other.SleptMs < sleeper.SleptMs;
    }

    /// <summary>
    /// Returns whether the floating IP's epochs decide where this kind of resource stays. They show where the clients
    /// are, as after any split brain.
    /// </summary>
    private static bool FollowsEpochs(string type) => type is "IPaddr2" or "haproxy";

    /// <summary>
    /// Returns true for an instance of a clone or a bundle, and for a resource that is not configured.
    /// </summary>
    private static bool MayRunTwice(CibReplica cib, string resource) =>
        cib.Configuration.Descendants("primitive").FirstOrDefault(p =>
            p.Id == resource) is not { } p
        || p.Ancestors().Any(static a => a.Name.LocalName is "clone" or "master" or "bundle");
}
