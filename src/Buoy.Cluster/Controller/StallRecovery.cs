using System.Globalization;
using System.Xml.Linq;
using Buoy.Cluster.Controller.Transitions;

namespace Buoy.Cluster.Controller;

/// <summary>What a daemon does after it was stalled, when the others may have taken its resources over.</summary>
internal sealed class StallRecovery(
    ControllerContext context, ViewState state, InFlightOperations inFlight, OperationRunner runner,
    TransitionDispatcher dispatcher, ActionReceiver actions)
{
    /// <summary>How many ms this daemon has stalled since it last synchronised with the others.</summary>
    public long StalledMs { get; private set; }

    /// <summary>
    /// Stalls of this daemon before this time have been resolved with the others. Reporting such a stall again would
    /// make this node yield to one that stalled later.
    /// </summary>
    public long SleepsCountFrom { get; private set; } = long.MinValue;

    public void Note(long sleptMs) => StalledMs = Math.Max(StalledMs, sleptMs);

    /// <summary>The stops that this node offers in its state message.</summary>
    /// <param name="own">This node's element of the status.</param>
    public List<InFlight> Offer(XElement? own)
    {
        if (StalledMs > 0 && own is not null)
        {
            return StallResolution.Stops(own, runner.LastOrders, context.Options, dispatcher.NextNumber());
        }

        return [];
    }

    /// <summary>
    /// Makes a node that stalled stop the resources that others have taken over, so that the others' instances keep
    /// running. The DC waits for these stops. Otherwise each resource that runs twice would be stopped everywhere and
    /// started again.
    /// </summary>
    public void CarryOutYields(SortedDictionary<uint, StateMessage> states)
    {
        foreach (var (id, yields) in StallResolution.Due(states, context.Cib, inFlight.All))
        {
            foreach (var stop in yields)
            {
                // The stop cancels a monitor, so its first result would be awaited in vain.
                actions.VoidRecurring(stop.Node, stop.Action.Resource!.Id, null);
                inFlight.Add(stop);
                context.Log(new LogEvent.StalledNodeStops(stop.Node, stop.Action.Resource!.Id));
                if (id == context.NodeId)
                {
                    string[] key = stop.TransitionKey.Split(':', 4);
                    runner.Execute(new ActionMessage(state.View!.RingId.Seq, state.View.RingId.Rep, key[3],
                        int.Parse(key[1], CultureInfo.InvariantCulture), stop.Action,
                        RecordedDigest.Of(stop.Action.Attributes, 0)));
                }
            }
        }

        if (states.Count != 1)
        {
            StalledMs = 0;
        }

        if (states.Count > 1 && state.KnownNodeIds().All(states.ContainsKey))
        {
            SleepsCountFrom = context.Now.Ms;
        }
    }
}
