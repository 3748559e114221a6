using System.Globalization;
using Buoy.Agents;
using Buoy.Cib;
using Buoy.Cluster.Controller.Fencing;
using Buoy.Scheduler;
using Buoy.Service.Placing;

namespace Buoy.Cluster.Controller.Transitions;

/// <summary>
/// Runs on the DC. It sends out the actions of one transition as they become ready, and tracks their results.
/// </summary>
internal sealed class TransitionDispatcher(
    ControllerContext context, ViewState state, InFlightOperations inFlight, FencingManager fencing)
{
    private TransitionRun? _run;
    private int _transitionNumber;

    public bool IsRunning => _run is not null;

    public static bool IsAgentOperation(GraphAction a) =>
        a.Kind == ActionKind.Resource && a.Task is not "cancel" and not "delete" and not "lrm_delete";

    public int NextNumber() => _transitionNumber++;

    public void Start(Transition t)
    {
        int forAddresses = context.Cib.Option("node-action-limit") is null or "0" ? 12 : 0;
        _run = new TransitionRun(NextNumber(), t, new RunLimits(ActionLimit, t.MigrationLimit, forAddresses));
        context.Log(new LogEvent.TransitionStarted(_run.Number, t.Synapses.Count, t.Summary));
        Fire();
    }

    /// <summary>Drops a transition that is over. Returns true if the scheduler must run again.</summary>
    public bool Finish()
    {
        if (_run is { Aborted: not null, Over: false })
        {
            // This fires the notifications that waited for an action limit, or for a new view's agreement.
            Fire();
        }

        if (_run is not { Over: true } done)
        {
            return false;
        }

        _run = null;
        if (done.Aborted is null && done.Left > 0 && !done.Held)
        {
            context.Log(new LogEvent.TransitionStuck(done.Number, done.Left));
        }

        return !done.Held || done.Aborted is not null;
    }

    /// <summary>Aborts the transition. No new action is fired, and running ones are awaited.</summary>
    public void Abort(string why)
    {
        if (_run is { Aborted: null } run)
        {
            run.Abort(why);
            context.Log(new LogEvent.TransitionAborted(run.Number, why));
            foreach (int id in run.Waiting.Where(w => w.Value.Task == "stonith").Select(w => w.Key).ToList())
            {
                // A fencing continues on its own. If the next transition requests the same fencing, it joins this one.
                run.Drop(id);
            }
        }
    }

    /// <summary>
    /// Drops the transition on a new view, unless it has notifications that must still be sent. The members' states
    /// show what is running, and orders that were not yet delivered are void.
    /// </summary>
    public void OnView()
    {
        if (_run is not { Notifies: true })
        {
            _run = null;
        }
    }

    /// <summary>
    /// Called after a view's agreement. The DC, which may be a new one, sets deadlines for the operations that are
    /// still running.
    /// </summary>
    public void Resume()
    {
        inFlight.DropStaleDeadlines();
        if (!state.IsDc)
        {
            _run = null;
            return;
        }

        foreach (var lost in _run?.Waiting.Values.Where(a => !inFlight.Contains(KeyOf(a))).ToList() ?? [])
        {
            _run!.Retract(lost.Id);
        }

        foreach (var f in inFlight.All.Where(f => !context.Deadlines.ContainsKey(f.TransitionKey)))
        {
            inFlight.Watch(f.TransitionKey, f.Action);
        }
    }

    /// <summary>An action that needs no agent has been carried out.</summary>
    /// <param name="failure">The error, or null if the action succeeded.</param>
    public void Settle(ActionMessage m, string? failure)
    {
        if (state.WasChosenDc && _run?.Number == m.Transition && m.Uuid == context.Options.TransitionUuid)
        {
            Settle(m.Action.Id, failure);
        }
    }

    /// <summary>
    /// Completes an operation or a fencing. Returns true if this node's transition was waiting for it.
    /// </summary>
    /// <param name="failure">The error, or null if the action succeeded.</param>
    public bool Settle(string key, string? failure) => Awaited(key) is { } id && Settle(id, failure);

    /// <summary>No result will come for this action.</summary>
    public void Drop(string key)
    {
        if (Awaited(key) is { } id)
        {
            _run!.Drop(id);
        }
    }

    private bool Settle(int id, string? failure)
    {
        bool settled = failure is null ? _run!.Confirm(id) : _run!.Fail(id, failure);
        Fire();
        return settled;
    }

    /// <summary>The id of the action with this key, if this node's transition waits for it.</summary>
    private int? Awaited(string key)
    {
        if (!state.WasChosenDc || _run is not { } run || key.Split(':', 4) is not [var action, var number, _, var uuid])
        {
            return null;
        }

        bool isOfThisRun = uuid == context.Options.TransitionUuid
            && number == run.Number.ToString(CultureInfo.InvariantCulture);
        if (isOfThisRun && int.TryParse(action, out int id) && run.Waiting.ContainsKey(id))
        {
            return id;
        }

        return null;
    }

    private void Fire()
    {
        if (state.Syncing)
        {
            return;
        }

        foreach (var action in _run!.Advance())
        {
            string key = KeyOf(action);
            if (action.Task == "stonith" && fencing.IsHeld(
                action.Node, action.Attributes.GetValueOrDefault("CRM_meta_stonith_action")))
            {
                // This fencing is suspended after too many failures. Actions that depend on it wait too, and all others
                // go on.
                _run.Drop(action.Id);
                _run.Held = true;
                continue;
            }

            if (action.Node is { } node && !context.IsMember(node)
                && action.Task is not "clear_failcount" and not "lrm_delete" and not "stonith")
            {
                _run.Drop(action.Id);
                _run.Abort($"{action.Key}: {node} is not here");
                context.RequestTurn();
                context.Log(new LogEvent.ActionForAbsentNode(action.Key, node));
                continue;
            }

            context.Send(
                new ActionMessage(state.View!.RingId.Seq, state.View.RingId.Rep, context.Options.TransitionUuid,
                _run.Number, WithSuccessor(action), RecordedDigest.Of(action.Attributes, action.IntervalMs)));
            if (IsAgentOperation(action))
            {
                inFlight.Watch(key, action);
            }
        }

        if (_run.Over)
        {
            context.RequestTurn();
        }
    }

    /// <summary>
    /// Returns how many operations may run at once on a node: node-action-limit, or else the limit that the node
    /// reported.
    /// </summary>
    private int ActionLimit(string node)
    {
        if (int.TryParse(
            context.Cib.Option("node-action-limit"), NumberStyles.None, CultureInfo.InvariantCulture, out int n)
            && n > 0)
        {
            return n;
        }

        return state.ActionLimits.GetValueOrDefault(node);
    }

    private string KeyOf(GraphAction a) => $"{a.Id}:{_run!.Number}:{a.TargetRc}:{context.Options.TransitionUuid}";

    /// <summary>
    /// Adds to a stop the node that the floating IP moves to. The agents decide what to do until it is active there.
    /// </summary>
    private GraphAction WithSuccessor(GraphAction action)
    {
        if ((_run!.SuccessorOf(action)
            ?? (AwaitsQuorum(action) || OnlyDrains(action) ? action.Node : null)) is not { } to
            || HealthScores.LeavesSickService(context.Cib.Root, action.Resource!.Id, action.Node, to))
        {
            return action;
        }

        return action with
        {
            Attributes = new Dictionary<string, string>(action.Attributes) { [AddressMove.Successor] = to },
        };
    }

    /// <summary>
    /// Returns whether the action stops a balancer on a node that its floating IPs have left earlier, as when an
    /// impaired node of a clone is put in standby. The balancer still has their draining connections.
    /// </summary>
    private bool OnlyDrains(GraphAction action) =>
        action is { Task: "stop", Resource: { Provider: "heartbeat", Type: "haproxy" } } && !_run!.StartsAgain(action)
        && LrmHistory.OwnersOf(context.Cib.Root, action.Resource.Id).Count() > 1
        && !EarlyTakeoverPolicy.Addresses(context.Cib.Root)
            .SelectMany(address => LrmHistory.OwnersOf(context.Cib.Root, address))
            .Any(node => node.NodeName == action.Node);

    /// <summary>
    /// Returns whether the action stops a floating IP or its balancer because quorum is lost. The lease has muted the
    /// floating IP already, so both are stopped as for a restart in place, which keeps their connections. This does not
    /// apply if the service may write data.
    /// </summary>
    private bool AwaitsQuorum(GraphAction action) => !state.Quorate && !state.KeepsWithoutQuorum
        && action is { Task: "stop", Resource: { Provider: "heartbeat", Type: "IPaddr2" or "haproxy" } resource }
        && EarlyTakeoverRules.Refusal(context.Cib.Root, ResourceIds.WithoutInstance(resource.Id), out _) is null;
}
