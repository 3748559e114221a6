using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller;

/// <summary>
/// What becomes of resources that ran on a node whose daemon stood still, and that others have taken over meanwhile.
/// Both would claim them in the next view.
/// </summary>
internal static class StallResolution
{
    /// <summary>Stops of all that the node runs, as far as its history tells.</summary>
    /// <param name="own">Its node state.</param>
    /// <param name="lastOrders">By resource, with its parameters.</param>
    /// <param name="transition">Their number in transition keys.</param>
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
    /// Those whose resource another member runs, or starts, by its own account. The same on every member.
    /// </summary>
    public static List<(uint Node, List<InFlight> Stops)> Due(
        SortedDictionary<uint, StateMessage> states, CibReplica cib, IReadOnlyCollection<InFlight> inFlight)
    {
        var all = states.Values.Select(s => (s.Name, Said: s, State: StatusWriter.FindNodeByName(cib.Status, s.Name)!))
            .ToList();
        var failed = states.Values.SelectMany(static s => s.FailedStarts ?? []).ToHashSet();
        bool areCurrent = states.Values.All(static s => s.Protocol > ClusterProtocol.Second);
        var due = new List<(uint, List<InFlight>)>();
        foreach (var (id, s) in states.Where(static s => s.Value.Yields is { Count: > 0 }))
        {
            var awake = all.Where(a => GivesWay(s, a.Said)).ToList();
            var stops = s.Yields!.Where(y => y.Action.Resource is { } r && !MayRunTwice(cib, r.Id)
                && !(areCurrent && FollowsEpochs(r.Type)) && awake.Any(a => LrmHistory.RanLast(a.State, r.Id)
                || inFlight.Any(f => f.Node == a.Name && f.Action.Task == "start" && !failed.Contains(f.TransitionKey)
                    && f.Action.Resource?.Id == r.Id))).ToList();
            if (stops.Count > 0)
            {
                due.Add((id, stops));
            }
        }

        return due;
    }

    /// <summary>
    /// Of two that slept, the one that answers for an address has taken over last. Where that tells nothing, the one
    /// that slept longer was taken over from: on a busy machine everybody is late now and then.
    /// </summary>
    private static bool GivesWay(StateMessage sleeper, StateMessage other)
    {
        if (other.SleptMs > 0 && other.Speaks != sleeper.Speaks)
        {
            return other.Speaks;
        }

        return other.SleptMs < sleeper.SleptMs;
    }

    /// <summary>The floating IP's epochs say where the clients are, as after any split brain.</summary>
    private static bool FollowsEpochs(string type) => type is "IPaddr2" or "haproxy";

    /// <summary>Instances of a clone or a bundle.</summary>
    private static bool MayRunTwice(CibReplica cib, string resource) =>
        cib.Configuration.Descendants("primitive").FirstOrDefault(p =>
            p.Id == resource) is not { } p
        || p.Ancestors().Any(static a => a.Name.LocalName is "clone" or "master" or "bundle");
}
