using System.Globalization;
using System.Text.Json;
using Buoy.Agents;
using Buoy.Agents.Fencing;
using Buoy.Cib;
using Buoy.Cluster.Controller.Alerts;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller.Fencing;

/// <summary>The fencing manager's interface to the rest of the controller.</summary>
internal interface IFencingCluster
{
    /// <summary>Returns a new call ID for running an agent.</summary>
    long NextCall();

    /// <summary>Opens a tentative record in the failover history.</summary>
    void OpenRecord(string cause);

    /// <summary>Adds a step to the current failover's record.</summary>
    void Step(string what);

    /// <summary>Called when a node counts as down, whatever it reported last.</summary>
    void NodeLost(uint id);

    /// <summary>Completes the transition's fencing action that has this key.</summary>
    void Settle(string id, FenceDoneMessage d);

    /// <summary>Makes the DC run the scheduler again.</summary>
    void Changed();
}

/// <summary>
/// Manages fencing. A request from the DC's transition or from a tool is multicast. One member, the coordinator, goes
/// through the levels and devices (<see cref="FencingRun"/>), and any member may run the agents. All members record the
/// result at the same point in the message order. The scheduler then treats the node as down, and may start its
/// resources elsewhere.
/// </summary>
internal sealed class FencingManager(
    ControllerContext context, ViewState state, AlertSender alerts, IFencingCluster cluster)
{
    private const int MaxFencingHistory = 500;
    private const int MaxFencedRuns = 64;
    private const int DefaultMaxAttempts = 10;
    private const long DefaultFencingTimeoutMs = 60_000;
    /// <summary>The prefix of the names of this class's deadlines.</summary>
    public const string Deadline = "fence ";

    private readonly SortedDictionary<string, PendingFencing> _fencings = new(StringComparer.Ordinal);
    private readonly Dictionary<string, FencingRun> _fencingRuns = new(StringComparer.Ordinal);
    private readonly Dictionary<long, (string Id, int Step)> _fenceCalls = [];
    private readonly List<FencingReport> _fenceHistory = [];
    private readonly List<FencedRun> _fencedRuns = [];

    /// <summary>
    /// The number of failures since the last success, keyed by <see cref="AttemptsOf"/>, and whether further attempts
    /// wait for a membership or configuration change.
    /// </summary>
    private readonly Dictionary<string, (int Count, bool Held)> _fenceFailures = new(StringComparer.Ordinal);

    /// <summary>The rules for watchdog fencing, which is relied on if no device fences.</summary>
    public WatchdogRules Watchdogs { get; } = new(context, state);

    public FencingForecasts Outlooks => field ??= new(context, Watchdogs);

    /// <summary>A fencing that a transition began has not ended. It outlives a transition that is aborted.</summary>
    public bool IsUnderWay => _fencings.Values.Any(static f => f.Wish.RequestId == 0);

    /// <summary>All fencings that are known, the newest first.</summary>
    public IReadOnlyList<FencingReport> History =>
    [
        .. _fencings.Values.Select(f => f.Wish).OrderByDescending(f => f.At).Select(f =>
            new FencingReport(f.Id, f.Target, f.Action, context.NameOf(f.Origin), f.Client, null, "pending", f.At)),
        .. Enumerable.Reverse(_fenceHistory),
    ];

    public void Ask(long id, ControlRequest r)
    {
        string? node = r.Arguments.GetValueOrDefault("node");
        string client = StatusWriter.XmlText(r.Arguments.GetValueOrDefault("client", "buoy"));
        switch (r.Command)
        {
            case FencingCommand.History:
                context.Effects.Add(new RespondToControl(id, new ControlResponse(
                    ControlStatus.Ok,
                    JsonSerializer.Serialize([.. History], FencingJson.Default.ListFencingReport))));
                return;
            case FencingCommand.Forget:
                context.Send(new FenceForgetMessage(context.Options.NodeId, id, node));
                return;
            case FencingCommand.Devices:
                var devices = node is null
                    ? FenceDevices.Read(context.Cib.Root, context.Now.Wall, PosixRegex.Match).Select(d => d.Id)
                    : PlanFor(node).Levels.SelectMany(l => l.Devices).Select(d => d.Id);
                context.Effects.Add(
                    new RespondToControl(id, new ControlResponse(ControlStatus.Ok, string.Join('\n', devices))));
                return;
        }

        if (string.IsNullOrEmpty(node))
        {
            context.Refuse(id, ControlStatus.Usage, $"{r.Command} expects the argument node");
            return;
        }

        if (r.Command == FencingCommand.Confirm)
        {
            context.Send(new FenceDoneMessage(
                $"{context.Options.TransitionUuid}/{id}", node, "off", true, "a human", "manual_ack", "",
                context.Options.NodeId, client, id, context.WallSeconds, RunOf(node)));
            return;
        }

        string action = r.Arguments.GetValueOrDefault("action", "reboot");
        if (action is not "reboot" and not "off" and not "on")
        {
            context.Refuse(id, ControlStatus.Usage, $"action is '{action}', expected reboot, off or on");
            return;
        }

        long Ms(string name, long otherwise)
        {
            string? text = r.Arguments.GetValueOrDefault(name);
            if (long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long n))
            {
                return n;
            }

            return otherwise;
        }

        context.Send(
            new FenceMessage($"{context.Options.TransitionUuid}/{id}", node, action, context.Options.NodeId, client, id,
            (int)Math.Clamp(Ms("timeout", DefaultFencingTimeoutMs), 1, int.MaxValue / 4), Ms("delay", 0),
            Ms("tolerance", 0), context.WallSeconds));
    }

    /// <summary>Turns a fencing action of the DC's transition into a request. Every member does the same.</summary>
    public void ForTransition(ActionMessage m, uint dc)
    {
        long Meta(string name)
        {
            if (!long.TryParse(m.Action.Attributes.GetValueOrDefault(name), out long n))
            {
                return 0;
            }

            return n;
        }

        string action = m.Action.Attributes.GetValueOrDefault("CRM_meta_stonith_action", "reboot");
        OnFenceRequest(new FenceMessage(
            m.TransitionKey, m.Action.Node ?? "", action, dc, "pacemaker-controld", 0,
            (int)Math.Min(int.MaxValue / 4, context.Duration("fencing-timeout", DefaultFencingTimeoutMs)),
            Meta("CRM_meta_priority_fencing_delay") * 1000, 0, context.WallSeconds));
    }

    public void OnFenceRequest(FenceMessage f)
    {
        if (f.ToleranceMs > 0 && _fenceHistory.LastOrDefault(h => h.Target == f.Target && h.Action == f.Action
            && h.State == "success" && h.At * 1000 + f.ToleranceMs >= f.At * 1000) is { } recent)
        {
            Respond(f.Origin, f.RequestId, true, $"{f.Target} was fenced by {recent.Delegate} already");
            return;
        }

        var other = _fencings.Values.FirstOrDefault(o => o.Wish.Target == f.Target && o.Wish.Action == f.Action);
        var pending = new PendingFencing(f, other?.Coordinator ?? Coordinator(f), RunOf(f.Target));
        _fencings[f.Id] = pending;
        context.Log(new LogEvent.FencingRequested(
            f.Target, f.Action, f.Client, context.NameOf(f.Origin), IsUnderWay: other is not null));
        cluster.OpenRecord($"{f.Target} is to be {(f.Action == "on" ? "let in" : "fenced")}");
        if (other is null && pending.Coordinator == context.Options.NodeId)
        {
            Begin(pending);
        }
    }

    /// <summary>
    /// Returns the UUID of the current run of a node's daemon, or null if this node has never seen it.
    /// </summary>
    private string? RunOf(string node) => Watchdogs.States.GetValueOrDefault(node)?.Uuid;

    /// <summary>
    /// Chooses the coordinator. It is the requesting node, unless that is absent, or is the target while other members
    /// are present.
    /// </summary>
    private uint Coordinator(FenceMessage f)
    {
        if (context.Names.ContainsKey(f.Origin) && (context.NameOf(f.Origin) != f.Target || context.Names.Count == 1))
        {
            return f.Origin;
        }

        return context.Names.Where(n => n.Value != f.Target).Select(n => n.Key).FirstOrDefault(f.Origin);
    }

    private FencingPlan PlanFor(string target) =>
        FencingPlan.For(context.Cib.Root, context.Now.Wall, target, context.Names.Values, Watchdogs.Ms(target));

    private void Begin(PendingFencing pending)
    {
        var f = pending.Wish;
        var plan = (f.Action == "on" ? FencingPlan.ForUnfencing(context.Cib.Root, context.Now.Wall, f.Target) : null)
            ?? PlanFor(f.Target);
        foreach (string missing in plan.Missing)
        {
            context.Log(new LogEvent.FencingPlanIncomplete(f.Target, missing));
        }

        var run = new FencingRun(plan, f.Target, f.Action, f.TimeoutMs, f.DelayMs);
        _fencingRuns[f.Id] = run;
        run.Start(context.Now.Ms);
        Continue(pending, run);
    }

    /// <summary>Multicasts the run's next order, or its result.</summary>
    private void Continue(PendingFencing pending, FencingRun run)
    {
        var f = pending.Wish;
        run.Wait = null;
        context.Deadlines.Remove(Deadline + f.Id);
        if (run.Verdict is { } v)
        {
            // The run is kept until its result is delivered, so that a view in between does not start a second one.
            context.Send(new FenceDoneMessage(f.Id, f.Target, f.Action, v.Ok, v.Delegate, v.Device, v.Reason, f.Origin,
                f.Client, f.RequestId, context.WallSeconds, pending.Run) { Failure = v.Failure });
            return;
        }

        if (run.DueMs is { } due)
        {
            context.Deadlines[Deadline + f.Id] = (due);
        }

        if (run.Current is { } o)
        {
            context.Send(new FenceOrderMessage(
                f.Id, o.Step, f.Target, o.Device, o.Agent, o.Task, o.Node, o.TimeoutMs, o.DelayMs));
        }
    }

    public void OnOrder(FenceOrderMessage o)
    {
        if (o.Node == FencingPlan.NoNode && _fencings.TryGetValue(o.Id, out var pending))
        {
            OnWatchdogOrder(o, pending);
            return;
        }

        if (o.Node != context.Options.NodeName || !_fencings.ContainsKey(o.Id))
        {
            return;
        }

        var device = FenceDevices.Read(context.Cib.Root, context.Now.Wall, PosixRegex.Match)
            .FirstOrDefault(d => d.Id == o.Device);
        if (device is null)
        {
            context.Send(FailedStep(o, "the device is not configured any more"));
            return;
        }

        var attributes = new Dictionary<string, string>(
            device.Nodes.GetValueOrDefault(context.Options.NodeName) ?? new Dictionary<string, string>())
        {
            [FenceTask.Device] = o.Device,
            [FenceTask.Target] = o.Target,
            [FenceTask.Node] = o.Node,
            [FenceTask.Delay] = o.DelayMs.ToString(CultureInfo.InvariantCulture),
        };
        long call = cluster.NextCall();
        _fenceCalls[call] = (o.Id, o.Step);
        context.Log(new LogEvent.FenceAgentCalled(o.Target, o.Task, o.Device, o.Agent));
        context.Effects.Add(new ExecuteOperation(call, new AgentRequest(
            new AgentName("stonith", null, o.Agent), $"{o.Device} for {o.Target}", o.Task, 0, o.TimeoutMs, 0,
                attributes)));
    }

    private static FenceStepMessage FailedStep(FenceOrderMessage o, string reason) =>
        new(o.Id, o.Step, 1, reason) { Failure = FenceFailure.Other };

    private void OnWatchdogOrder(FenceOrderMessage o, PendingFencing pending)
    {
        if (o.Target == context.NodeName)
        {
            // A later run of the daemon is probed like any node that joins.
            bool isMeant = pending.Run == context.Options.TransitionUuid;
            Watchdogs.IsTarget |= isMeant;
            var step = isMeant
                ? new FenceStepMessage(o.Id, o.Step, 0, "")
                : FailedStep(o, "the node has joined again");
            context.Send(step);
        }

        if (_fencingRuns.TryGetValue(o.Id, out var run) && run.Current?.Step == o.Step)
        {
            run.Wait = new WatchdogWait(o.TimeoutMs, context.Now.Ms, context.IsMember(o.Target), state.Quorate);
            JudgeWait(pending, run);
        }
    }

    private void JudgeWait(PendingFencing pending, FencingRun run)
    {
        var f = pending.Wish;
        bool isAlive = context.IsMember(f.Target) && RunOf(f.Target) == pending.Run;
        if (run.Wait!.Judge(context.Now.Ms, isAlive, state.Quorate) is not { } failure)
        {
            context.SetDeadline(Deadline + f.Id, run.Wait.DueMs);
            return;
        }

        run.OnResult(run.Current!.Step, failure == "" ? 0 : 1, failure, context.Now.Ms);
        Continue(pending, run);
    }

    /// <summary>
    /// Reports the result of a fence agent's call. Returns false if the call was not one of a fence agent.
    /// </summary>
    public bool OnCallEnded(OperationEnded e)
    {
        if (!_fenceCalls.Remove(e.CallId, out var call))
        {
            return false;
        }

        int rc = e.Result.Rc;
        if (rc == 0 && e.Result.Status != OperationStatus.Done)
        {
            rc = 1;
        }

        var failure = e.Result.Status == OperationStatus.Timeout ? FenceFailure.Timeout : FenceFailure.Other;
        context.Send(new FenceStepMessage(call.Id, call.Step, rc, StatusWriter.XmlText(e.Result.ExitReason))
        {
            Failure = rc == 0 ? null : failure,
        });
        return true;
    }

    public void OnStep(FenceStepMessage s)
    {
        if (!_fencingRuns.TryGetValue(s.Id, out var run) || run.Current?.Step != s.Step)
        {
            return;
        }

        if (s.Rc != 0 || run.Current.Node != FencingPlan.NoNode)
        {
            bool hasTimedOut = s.Failure == FenceFailure.Timeout;
            run.OnResult(s.Step, s.Rc, s.Reason, context.Now.Ms, hasTimedOut);
            Continue(_fencings[s.Id], run);
        }
        else if (run.Wait is { } wait)
        {
            wait.Confirm(context.Now.Ms);
            JudgeWait(_fencings[s.Id], run);
        }
    }

    public void OnDeadline(string id)
    {
        if (_fencingRuns.TryGetValue(id, out var run) && run.Wait is not null)
        {
            JudgeWait(_fencings[id], run);
        }
        else if (run is { Verdict: null })
        {
            run.OnDeadline(context.Now.Ms);
            Continue(_fencings[id], run);
        }
    }

    /// <summary>A fencing ended: every member does the same.</summary>
    public void OnDone(FenceDoneMessage d)
    {
        // The result answers all requests with the same target and action. A manual confirmation answers every request
        // for the target.
        bool confirmed = d.Device == "manual_ack";
        var answered = _fencings.Values.Select(p => p.Wish)
            .Where(f => f.Target == d.Target && (f.Action == d.Action || confirmed)).ToList();
        if (_fenceHistory.Any(h => h.Id == d.Id))
        {
            return;
        }

        foreach (var f in answered)
        {
            _fencings.Remove(f.Id);
            _fencingRuns.Remove(f.Id);
            context.Deadlines.Remove(Deadline + f.Id);
            Respond(f.Origin, f.RequestId, d.Ok, d.Reason, d.Failure);
        }

        if (confirmed)
        {
            Respond(d.Origin, d.RequestId, true, "");
        }

        string outcome = d.Ok ? "success" : "failed";
        string? reason = d.Ok ? null : StatusWriter.XmlText(d.Reason);
        Remember(new FencingReport(
            d.Id, d.Target, d.Action, context.NameOf(d.Origin), d.Client, d.Delegate, outcome, d.At, d.Device, reason));
        context.Log(d.Ok
            ? new LogEvent.FencingSucceeded(d.Target, d.Action, d.Client, d.Delegate, d.Device)
            : new LogEvent.FencingFailed(d.Target, d.Action, d.Client, d.Reason));
        cluster.Step(d.Ok ? $"{d.Target} fenced" : $"fencing of {d.Target} failed");
        alerts.Fencing(d);
        if (d.Ok)
        {
            _fenceFailures.Remove(AttemptsOf(d.Target, d.Action));
            if (d.Action == "on")
            {
                OnUnfenced(d);
            }
            else if (!context.IsMember(d.Target) || d.Run == RunOf(d.Target))
            {
                // A target that has already rejoined with a new daemon run is left alone: it was fenced before that run
                // began.
                OnFenced(d.Target, d.Run, d.Delegate ?? "somebody");
            }
        }
        else
        {
            int max = MaxAttempts();
            string attempts = AttemptsOf(d.Target, d.Action);
            int count = _fenceFailures.GetValueOrDefault(attempts).Count + 1;
            _fenceFailures[attempts] = (count, count >= max);
            if (count >= max)
            {
                context.Log(new LogEvent.FencingGivenUp(d.Target, count));
            }
        }

        foreach (var f in answered)
        {
            cluster.Settle(f.Id, d);
        }

        cluster.Changed();
    }

    private int MaxAttempts()
    {
        string? limit = context.Cib.Option("fencing-max-attempts");
        if (limit is "INFINITY" or "+INFINITY")
        {
            return int.MaxValue;
        }

        return int.TryParse(limit, out int n) && n > 0 ? n : DefaultMaxAttempts;
    }

    /// <summary>Returns whether attempts are suspended until the next membership or configuration change.</summary>
    public bool IsHeld(string? node, string? action) => _fenceFailures.GetValueOrDefault(AttemptsOf(node, action)).Held;

    /// <summary>
    /// Returns the key under which failures are counted. Unfencing has its own, so that a node that cannot be unfenced
    /// can still be fenced.
    /// </summary>
    private static string AttemptsOf(string? node, string? action) => action == "on" ? $"{node} on" : node ?? "";

    /// <summary>
    /// Sets #node-unfenced, which the scheduler requires before it starts anything that needs unfencing on the node. It
    /// is removed with the node's other transient attributes, so a node that returns is unfenced again.
    /// </summary>
    private void OnUnfenced(FenceDoneMessage d)
    {
        if (StatusWriter.FindNodeByName(context.Cib.Status, d.Target) is not { } node || !context.IsMember(d.Target))
        {
            return;
        }

        bool changed = NodeState.Set(node, "#node-unfenced", d.At.ToString(CultureInfo.InvariantCulture));
        if (changed)
        {
            context.Cib.BumpUpdates();
        }
    }

    /// <summary>Marks a fenced node as down and removes its history, since its resources no longer run.</summary>
    private void OnFenced(string target, string? life, string by)
    {
        if (life is { Length: > 0 })
        {
            _fencedRuns.Add(new FencedRun(target, life));
            if (_fencedRuns.Count > MaxFencedRuns)
            {
                _fencedRuns.RemoveAt(0);
            }
        }

        if (target == context.Options.NodeName)
        {
            EndAsFenced(by);
            return;
        }

        foreach (uint id in context.Names.Where(n => n.Value == target).Select(n => n.Key).ToList())
        {
            cluster.NodeLost(id);
        }

        var node = StatusWriter.FindNodeByName(context.Cib.Status, target);
        if (node is null && context.Cib.Configuration.Element("nodes")!.Elements("node")
            .FirstOrDefault(n => n.NodeName == target) is { } configured)
        {
            // The node has not been seen since the cluster started, so it has no state yet.
            StatusWriter.Member(context.Cib.Status, configured.Id!, target);
            node = StatusWriter.FindNodeByName(context.Cib.Status, target);
        }

        if (node is not null && StatusWriter.Fenced(node))
        {
            context.Cib.BumpUpdates();
        }
    }

    /// <summary>
    /// Makes the daemon exit at once. The others believe that this node is down and start its resources, even if they
    /// are wrong.
    /// </summary>
    public void EndAsFenced(string by)
    {
        context.Log(new LogEvent.FencedButRunning(by));
        string reaction = context.Cib.Option("fencing-reaction") ?? "stop";
        context.Effects.Add(new ExitFenced(WatchdogRules.FencedStatus, reaction == "panic"));
    }

    private void Respond(uint origin, long request, bool ok, string reason, FenceFailure? failure = null)
    {
        if (request != 0 && origin == context.Options.NodeId)
        {
            context.Effects.Add(new RespondToControl(request, ok ? new ControlResponse(ControlStatus.Ok, reason)
                : new ControlResponse(ControlStatus.Error, "", reason) { FenceFailure = failure }));
        }
    }

    private void Remember(FencingReport report)
    {
        if (_fenceHistory.All(h => h.Id != report.Id))
        {
            _fenceHistory.Add(report);
            if (_fenceHistory.Count > MaxFencingHistory)
            {
                _fenceHistory.RemoveAt(0);
            }
        }
    }

    public void OnForget(FenceForgetMessage f)
    {
        _fenceHistory.RemoveAll(h => f.Node is null || h.Target == f.Node);
        Respond(f.Origin, f.RequestId, true, "");
    }

    /// <summary>Allows new attempts to fence the nodes for which they were suspended.</summary>
    public void Release()
    {
        foreach (string node in _fenceFailures.Keys.ToList())
        {
            _fenceFailures[node] = (_fenceFailures[node].Count, false);
        }
    }

    public FencingState OwnState() => new(
        context.Options.TransitionUuid, context.Options.WatchdogMs > 0, [.. _fencings.Values], [.. _fenceHistory],
        [.. _fencedRuns],
        context.Options.WatchdogMs);

    /// <summary>
    /// Returns the members of a new view whose current daemon run was fenced. They must exit, and are ignored until
    /// they have. The result is the same on every member.
    /// </summary>
    public HashSet<uint> FencedAmong(SortedDictionary<uint, StateMessage> states)
    {
        var fenced = states.Values.SelectMany(s => s.Fencing.Fenced).ToHashSet();
        return [.. states.Where(s => fenced.Contains(new FencedRun(s.Value.Name, s.Value.Fencing.Uuid)))
            .Select(s => s.Key)];
    }

    /// <summary>Merges the fencing states that the members of a new view have reported.</summary>
    public void Merge(SortedDictionary<uint, StateMessage> states)
    {
        foreach (var s in states.Values)
        {
            Watchdogs.States[s.Name] = s.Fencing with { Pending = [], History = [], Fenced = [] };
        }

        Watchdogs.NoteAbsentNodes();
        var history = states.Values.SelectMany(s => s.Fencing.History).DistinctBy(h => h.Id)
            .OrderBy(h => h.At).ThenBy(h => h.Id, StringComparer.Ordinal).TakeLast(MaxFencingHistory).ToList();
        _fenceHistory.Clear();
        _fenceHistory.AddRange(history);
        var runs = states.Values.SelectMany(s => s.Fencing.Fenced).Distinct()
            .OrderBy(r => r.Node, StringComparer.Ordinal).ThenBy(r =>
                r.Uuid, StringComparer.Ordinal).TakeLast(MaxFencedRuns)
            .ToList();
        _fencedRuns.Clear();
        _fencedRuns.AddRange(runs);
        var pending = states.Values.SelectMany(s => s.Fencing.Pending).DistinctBy(f => f.Wish.Id).ToList();
        _fencings.Clear();
        foreach (var p in pending.Where(p => history.All(h => h.Id != p.Wish.Id)))
        {
            var f = p.Wish;
            if (context.Names.ContainsKey(p.Coordinator))
            {
                _fencings[f.Id] = p;
            }
            else if (context.Names.ContainsKey(f.Origin))
            {
                _fencings[f.Id] = p with { Coordinator = Coordinator(f) };
            }
            else
            {
                // The requesting node is gone. The DC requests the fencing again if it is still needed.
                Remember(new FencingReport(
                    f.Id, f.Target, f.Action, ControllerContext.NodeKey(f.Origin), f.Client, null,
                    "failed", f.At,
                    null,
                    "the node that asked for it was lost"));
            }
        }

        foreach (string id in _fencingRuns.Keys.Where(k => !_fencings.ContainsKey(k)).ToList())
        {
            _fencingRuns.Remove(id);
            context.Deadlines.Remove(Deadline + id);
        }

        foreach (var (id, run) in _fencingRuns.Where(r => r.Value.Verdict is null).ToList())
        {
            var before = run.Current;
            foreach (string lost in Watchdogs.States.Keys.Where(n => !context.IsMember(n)))
            {
                run.OnNodeLost(lost, context.Now.Ms);
            }

            if (run.Current != before || run.Verdict is not null
                || run.Wait?.IsVoid(context.IsMember(_fencings[id].Wish.Target)) == true)
            {
                Continue(_fencings[id], run);
            }
            else if (run.Wait is not null)
            {
                JudgeWait(_fencings[id], run);
            }
        }

        // A fencing whose coordinator is gone is started again by the new one.
        foreach (var first in _fencings.Values.GroupBy(p => (p.Wish.Target, p.Wish.Action)).Select(g =>
            g.First()).ToList())
        {
            bool led = _fencingRuns.Keys.Any(k => _fencings[k].Wish.Target == first.Wish.Target
                && _fencings[k].Wish.Action == first.Wish.Action);
            if (first.Coordinator == context.Options.NodeId && !led)
            {
                Begin(first);
            }
        }
    }
}
