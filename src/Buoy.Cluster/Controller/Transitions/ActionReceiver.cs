using System.Globalization;
using Buoy.Cluster.Controller.Fencing;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller.Transitions;

/// <summary>
/// On every member: takes the DC's orders. An agent's operation runs on the node that it names. What needs no agent
/// changes the status in the same way everywhere.
/// </summary>
internal sealed class ActionReceiver(
    ControllerContext context, ViewState state, InFlightOperations inFlight, OperationRunner runner,
    TransitionDispatcher dispatcher, FencingManager fencing, NodeShutdown shutdown, FailoverHistory failovers)
{
    /// <summary>An order of the DC, in its place in the total order.</summary>
    public void OnAction(uint sender, ActionMessage m)
    {
        if (sender != state.Dc || !state.ForThisView(m.RingSeq, m.RingRep))
        {
            return;
        }

        state.ReportedIdle = false;
        failovers.OnScheduled(isStop: m.Action.Task == "stop");
        var a = m.Action;
        if (TransitionDispatcher.IsAgentOperation(a))
        {
            if (a.Node is null || !context.IsMember(a.Node))
            {
                return;
            }

            inFlight.Add(new InFlight(m.TransitionKey, a.Node, a));
            if (a.Node == context.NodeName)
            {
                runner.Execute(m);
            }

            return;
        }

        if (a.Task == "stonith")
        {
            fencing.ForTransition(m, state.Dc);
            return;
        }

        dispatcher.Settle(m, CarryOut(a) ? null : $"{a.Key} cannot be carried out");
    }

    /// <summary>
    /// Recurring operations of a resource (or the one with this key) end with its history: no result is awaited of them
    /// any more, and one that is still on its way is not recorded (<see cref="ResultRecorder"/>). Else it would be all
    /// that is known of the resource there, and stand in the way of the probe that tells the truth.
    /// </summary>
    public void VoidRecurring(string node, string resource, string? key)
    {
        foreach (var f in inFlight.All.Where(f => f.Node == node && f.Action.IntervalMs > 0
            && f.Action.Resource?.Id == resource && (key is null || f.Action.KeyOnNode() == key)).ToList())
        {
            inFlight.Remove(f.TransitionKey);
            dispatcher.Drop(f.TransitionKey);
        }

        if (node == context.NodeName)
        {
            runner.Forget(resource, key);
        }
    }

    /// <summary>What the cluster does by itself: the same on every member.</summary>
    private bool CarryOut(GraphAction a)
    {
        var node = a.Node is null ? null : StatusWriter.FindNodeByName(context.Cib.Status, a.Node);
        string resource = a.Resource?.Id ?? "";
        bool here = a.Node == context.NodeName;
        switch (a.Task)
        {
            case "cancel":
                string operation = a.Attributes.GetValueOrDefault("CRM_meta_operation", "monitor");
                long interval = long.TryParse(a.Attributes.GetValueOrDefault("CRM_meta_interval"), out long n) ? n
                    : a.IntervalMs;
                if (here)
                {
                    context.Effects.Add(new CancelOperation(resource, operation, interval));
                }

                string cancelled = $"{resource}_{operation}_{interval.ToString(CultureInfo.InvariantCulture)}";
                VoidRecurring(a.Node ?? "", resource, cancelled);
                Bump(node is not null && StatusWriter.RemoveOperation(node, resource, cancelled));
                return true;
            case "delete" or "lrm_delete":
                if (here)
                {
                    context.Effects.Add(new CancelAllOperations(resource));
                }

                VoidRecurring(a.Node ?? "", resource, null);
                var history = node is null ? null : StatusWriter.FindResource(node, resource);
                history?.Remove();
                Bump(history is not null);
                return true;
            case "clear_failcount":
                if (node is not null
                    && (StatusWriter.ClearFailCounts(node, resource) | StatusWriter.ClearLastFailure(node, resource)))
                {
                    // The plan still counts the failure, and might promote a node that the next one demotes.
                    context.Cib.BumpUpdates();
                    dispatcher.Abort($"the failures of {resource} on {a.Node} are cleared");
                }

                return true;
            case "do_shutdown":
                Bump(StatusWriter.ExpectDown(context.Cib.Status, a.Node ?? ""));
                if (here)
                {
                    shutdown.Leave("the DC has ordered the shutdown");
                }

                return true;
            default:
                context.Log(LogTopic.Problem, $"{a.Key} on {a.Node}: this program has no {a.Task}");
                return false;
        }

        void Bump(bool changed)
        {
            if (changed)
            {
                context.Cib.BumpUpdates();
            }
        }
    }
}
