using Buoy.Cluster.Controller.Fencing;
using Buoy.Cluster.Controller.Validation;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller.Transitions;

/// <summary>
/// On the DC: runs the scheduler when something has changed and nothing is in flight, once per iteration of the loop at
/// most. It hands the transition to the dispatcher, or reports that the cluster is idle.
/// </summary>
internal sealed class TransitionPlanner(
    ControllerContext context, ViewState state, TransitionDispatcher dispatcher, InFlightOperations inFlight,
    FencingManager fencing)
{
    public const string Deadline = "recheck";

    private const long RecheckIntervalMs = 15 * 60_000;

    /// <summary>
    /// The same transition this many times, each within <see cref="LoopWindowMs"/> of the previous one, counts as a
    /// loop. A real recovery is slower, since it takes the resource's stop and start, and the next failure.
    /// </summary>
    private const int LoopLimit = 10;
    private const long LoopWindowMs = 1000;
    private const long MaxBackOffMs = 60_000;
    private readonly StartRetries _retries = new(context.Options.Scheduler);
    private bool _dirty;
    private bool _idleSent;
    private string? _lastSignature;
    private long _lastComputedMs;
    private int _repeats;
    private long _holdUntilMs;

    /// <summary>Why the scheduler's last run failed, or null if it succeeded.</summary>
    public string? Failure { get; private set; }

    /// <summary>Notes a change for which the DC must run the scheduler again.</summary>
    public void Changed()
    {
        _dirty = true;
        state.ReportedIdle = false;
        if (state.IsDc)
        {
            context.RequestTurn();
        }
    }

    /// <summary>Aborts the current transition.</summary>
    /// <param name="why">The reason, for the log.</param>
    /// <param name="external">
    /// True if the cause is not a result of the transition itself. Loop detection then starts over.
    /// </param>
    public void Abort(string why, bool external = true)
    {
        dispatcher.Abort(why);
        if (external)
        {
            _holdUntilMs = 0;
            _repeats = 0;
            fencing.Release();
        }

        context.RequestTurn();
    }

    public void OnDeadline()
    {
        fencing.Release();
        _dirty = true;
        context.RequestTurn();
    }

    /// <summary>Sends the idle message again, because another message was delivered before the last one.</summary>
    public void RepeatIdle()
    {
        _idleSent = false;
        if (state.IsDc)
        {
            context.RequestTurn();
        }
    }

    /// <summary>A start failed for an unknown reason. It is retried when that disturbs nothing.</summary>
    public void RetryWhenFree(string node, string resource)
    {
        _retries.Add(node, resource);
        if (state.IsDc && state.Idle)
        {
            TryAgain();
        }
    }

    public void OnTurnEnded()
    {
        if (!state.IsDc || !state.Established)
        {
            return;
        }

        _dirty |= dispatcher.Finish();
        if (dispatcher.IsRunning)
        {
            return;
        }

        // Operations that a previous DC sent out must finish before the scheduler can run.
        if (inFlight.All.Count == 0 && _dirty)
        {
            Decide();
        }
        else if (!_dirty && !state.ReportedIdle && !_idleSent)
        {
            SendIdle();
        }
    }

    private void Decide()
    {
        if (context.Now.Ms < _holdUntilMs)
        {
            context.SetDeadline(Deadline, _holdUntilMs);
            return;
        }

        _dirty = false;
        Transition t;
        try
        {
            t = context.Options.Scheduler.Compute(context.Cib.Root, context.Now.Wall);
            Failure = null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // A bug in the scheduler must not take down the node's running resources. The decision stays pending, so
            // the cluster is not reported as idle.
            context.Log(new LogEvent.SchedulerFailed(e));
            Failure = e.Message;
            _dirty = true;
            ProbeOrWait();
            return;
        }

        foreach (string problem in t.Problems)
        {
            context.Log(new LogEvent.SchedulerProblem(problem));
        }

        long recheck = context.Duration("cluster-recheck-interval", RecheckIntervalMs);
        long due = long.MaxValue;
        if (t.RecheckBy is { } by)
        {
            due = (long)Math.Max(1, Math.Ceiling((by - context.Now.Wall).TotalMilliseconds));
        }

        context.SetDeadline(Deadline, context.Now.Ms + Math.Min(due, recheck > 0 ? recheck : RecheckIntervalMs));

        // Pseudo actions change nothing, so the next plan would be the same. A blocked group has such a plan.
        if (t.Synapses.All(static s => s.Action.Kind == ActionKind.Pseudo))
        {
            SendIdle();
            return;
        }

        // A node that was ordered to leave stays until its addresses are handed over. The next view runs the scheduler
        // again.
        if (t.Synapses.All(s => s.Action.Kind == ActionKind.Pseudo || IsOrderedAlready(s.Action)))
        {
            _dirty = true;
            return;
        }

        if (Loops(t))
        {
            return;
        }

        state.ReportedIdle = false;
        _idleSent = false;
        dispatcher.Start(t);
    }

    private void ProbeOrWait()
    {
        if (AdoptionProbes.Plan(context.Cib.Root) is not { Synapses.Count: > 0 } probes)
        {
            _holdUntilMs = context.Now.Ms + MaxBackOffMs;
            context.SetDeadline(Deadline, _holdUntilMs);
        }
        else if (!Loops(probes))
        {
            dispatcher.Start(probes);
        }
    }

    private bool IsOrderedAlready(GraphAction action) => action.Task == "do_shutdown"
        && (string?)StatusWriter.FindNodeByName(context.Cib.Status, action.Node ?? "")?.Attribute("expected") == "down";

    private void TryAgain()
    {
        foreach (var (node, resource) in _retries.Due(context.Cib, context.Now.Wall))
        {
            context.Send(new FailureOverMessage(node, resource));
        }
    }

    private void SendIdle()
    {
        if (fencing.IsUnderWay)
        {
            // The node may be back, but it is still going to lose its power. The scheduler runs again when the fencing
            // has finished.
            return;
        }

        TryAgain();
        _idleSent = true;
        context.Send(new IdleMessage(
            state.View!.RingId.Seq, state.View.RingId.Rep, state.Applied, context.Cib.Version, context.Cib.Digest()));
    }

    private bool Loops(Transition t)
    {
        string signature = string.Join(' ', t.Synapses.Select(s => $"{s.Action.Key}@{s.Action.Node}"));
        bool same = signature == _lastSignature && context.Now.Ms - _lastComputedMs < LoopWindowMs + (_holdUntilMs > 0
            ? MaxBackOffMs : 0);
        _repeats = same ? _repeats + 1 : 0;
        _lastSignature = signature;
        _lastComputedMs = context.Now.Ms;
        if (_repeats < LoopLimit)
        {
            _holdUntilMs = 0;
            return false;
        }

        long wait = Math.Min(MaxBackOffMs, 1000L << Math.Min(6, _repeats - LoopLimit));
        bool waited = _holdUntilMs > 0 && context.Now.Ms >= _holdUntilMs;
        _holdUntilMs = context.Now.Ms + wait;
        if (waited)
        {
            return false;
        }

        context.Log(new LogEvent.TransitionRepeats(_repeats + 1, wait, signature));
        _dirty = true;
        context.SetDeadline(Deadline, _holdUntilMs);
        return true;
    }
}
