using System.Globalization;
using Buoy.Cluster.Controller.Fencing;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller.Transitions;

/// <summary>
/// Handles the DC's orders on every member. An agent's operation runs on the node that the order names. An action that
/// needs no agent changes the status in the same way on all members.
/// </summary>
internal sealed class ActionReceiver(
    ControllerContext context, ViewState state, InFlightOperations inFlight, OperationRunner runner,
    TransitionDispatcher dispatcher, FencingManager fencing, NodeShutdown shutdown, FailoverHistory failovers)
{
    /// <summary>Handles an order of the DC when it is delivered.</summary>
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
    /// Stops waiting for a resource's recurring operations, or for the one with this key, when their history is
    /// removed. A result that is still in transit is then not recorded (<see cref="ResultRecorder"/>). Otherwise it
    /// would be the resource's only history on that node, and would prevent the probe that finds its real state.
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

    /// <summary>
    /// Executes an action that needs no agent, in the same way on every member. Returns false if it is unknown.
    /// </summary>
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
                    shutdown.Leave(LeaveCause.Ordered);
                }

                return true;
            default:
                context.Log(new LogEvent.ActionUnsupported(a.Key, a.Node, a.Task));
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
