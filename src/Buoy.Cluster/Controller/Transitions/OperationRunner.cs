using Buoy.Agents;
using Buoy.Cib;
using Buoy.Cluster.Controller.Alerts;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller.Transitions;

/// <summary>Runs the operations that are ordered for this node, and multicasts their results.</summary>
internal sealed class OperationRunner(ControllerContext context, InFlightOperations inFlight, AlertSender alerts)
{
    private readonly Dictionary<long, Call> _executing = [];
    private readonly RunningParameters _running = new(context);
    private long _callId;

    /// <summary>
    /// The last start or monitor of each resource. After a stall it is the template for a stop that the DC has not
    /// ordered.
    /// </summary>
    public Dictionary<string, GraphAction> LastOrders { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// The transition keys of starts that recently failed here. A node that stalled must not yield to them.
    /// </summary>
    public List<string> FailedStarts { get; } = [];

    public bool MayRunResources => _running.Any;

    /// <summary>Returns a new call ID for running an agent.</summary>
    public long NextCall() => ++_callId;

    public void Execute(ActionMessage m)
    {
        var a = m.Action;
        var r = a.Resource;
        if (r is null)
        {
            context.Log(new LogEvent.ActionWithoutResource(a.Key));
            return;
        }

        if (a.IntervalMs > 0)
        {
            context.Effects.Add(new CancelOperation(r.Id, a.Task, a.IntervalMs));
            Forget(r.Id, a.KeyOnNode());
        }
        else if (EndsMonitors(a))
        {
            context.Effects.Add(new CancelAllOperations(r.Id));
            Forget(r.Id, null);
        }

        if (a.Task is "start" or "monitor" or "migrate_from" or "reload-agent")
        {
            LastOrders[r.Id] = a;
        }

        List<GraphAction> calls = a switch
        {
            { Task: "stop" } => _running.ForEachSet(a),
            { Task: "monitor", IntervalMs: 0 } => [a, .. _running.ForEachSet(a).Where(p => !_running.AreSame(p, a))],
            _ => [a],
        };

        // The balancer's built-in agent prepares the passive process with the parameters of its last call.
        if (calls.Count == 0
            || (r is { Class: "ocf", Provider: "heartbeat", Type: "haproxy" } && !_running.AreSame(calls[^1], a)))
        {
            calls.Add(a);
        }

        Begin(new Call(m, calls[0], calls[1..], []));
    }

    /// <summary>
    /// Forgets cancelled recurring operations, so that results which are still in transit are ignored.
    /// </summary>
    public void Forget(string resource, string? key)
    {
        foreach (long call in _executing.Where(e => e.Value.Action is { IntervalMs: > 0 } a
            && a.Resource!.Id == resource && (key is null || a.KeyOnNode() == key)).Select(e => e.Key).ToList())
        {
            _executing.Remove(call);
        }
    }

    public void OnEnded(OperationEnded e)
    {
        if (!_executing.TryGetValue(e.CallId, out var call))
        {
            return;
        }

        if (call.Action.IntervalMs == 0)
        {
            _executing.Remove(e.CallId);
        }

        _running.OnResult(call.Action, e.Result);
        call = call with { Results = [.. call.Results, e.Result] };
        if (call.Action.Task == "stop")
        {
            OnStopEnded(call, e);
        }
        else if (call.Action is { Task: "monitor", IntervalMs: 0 })
        {
            OnProbeEnded(call, e);
        }
        else
        {
            Report(call.Order, e);
        }
    }

    /// <summary>Invalid arguments, not installed, not configured: nothing can run with these parameters.</summary>
    private static bool IsRejected(AgentResult r) => r.Rc is 2 or 5 or 6;

    /// <summary>After a reload, a monitor with the previous parameters could report a false failure.</summary>
    private bool EndsMonitors(GraphAction a)
    {
        if (a.Task == "reload-agent")
        {
            return _running.IsOutdated(a);
        }

        return a.Task is not ("monitor" or "start" or "notify");
    }

    private void Begin(Call call)
    {
        var a = call.Action;
        var r = call.Action.Resource!;
        long id = NextCall();
        _executing[id] = call;
        _running.OnCall(a);
        var attributes = new Dictionary<string, string>(a.Attributes);
        attributes.TryAdd("crm_feature_set", CibDocument.FeatureSet);
        attributes.TryAdd("CRM_meta_on_node", context.NodeName);
        attributes.TryAdd("CRM_meta_on_node_uuid", ControllerContext.NodeKey(context.NodeId));
        context.Effects.Add(new ExecuteOperation(id, new AgentRequest(
            new AgentName(r.Class, r.Provider, r.Type), r.Id, a.Task, a.IntervalMs, a.TimeoutMs, a.TargetRc,
                attributes)));
    }

    /// <summary>
    /// Handles the result of a stop. The resource is stopped once the stop has run with each of its parameter sets. If
    /// the agent rejects a set, that is a failure only for the oldest set.
    /// </summary>
    private void OnStopEnded(Call call, OperationEnded e)
    {
        if (call.Next is { } next)
        {
            if (IsRejected(e.Result))
            {
                _running.Forget(call.Action);
            }

            Begin(next);
            return;
        }

        Report(call.Order, e with { Result = call.Results.Find(static r => r.Rc != 0 && !IsRejected(r)) ?? e.Result });
    }

    /// <summary>
    /// Handles the result of a probe. A probe that finds nothing is repeated with earlier parameters. If it finds the
    /// resource then, the result gets their digest, so that the scheduler restarts it instead of starting a second
    /// instance.
    /// </summary>
    private void OnProbeEnded(Call call, OperationEnded e)
    {
        bool isRepeated = call.Results.Count > 1;

        // An error with parameters that the operator has corrected since would block the resource for good.
        bool isCorrected = isRepeated && _running.HasStopFailed(call.Action);
        if (RunningParameters.IsRunning(e.Result) || !(e.Result.Rc == 7 || IsRejected(e.Result) || isCorrected))
        {
            var order = call.Order;
            if (isRepeated)
            {
                order = order with { Action = call.Action, Digest = RecordedDigest.Of(call.Action.Attributes, 0) };
            }

            Report(order, e);
            return;
        }

        if (isRepeated)
        {
            _running.Forget(call.Action);
        }

        if (call.Next is { } next)
        {
            Begin(next);
        }
        else
        {
            Report(call.Order, e with { Result = call.Results[0] });
        }
    }

    private void Report(ActionMessage order, OperationEnded e)
    {
        var a = order.Action;
        var r = e.Result;
        var definition = r.Definition ?? AgentDefinition.Unknown;
        string task = a.Task == "reload-agent" ? TaskOfReload(a.Resource!.Id, r) : a.Task;
        bool recordsRestartDigest = a.IntervalMs == 0 && task is "start" or "monitor" or "migrate_from" or "promote";
        var restart = recordsRestartDigest ? definition.NotReloadable : null;
        bool isOutdatedDemote = task == "demote" && r.Rc == 0 && _running.IsOutdated(a, definition.NotReloadable);
        var result = new ResultMessage
        {
            Node = context.NodeName,
            TransitionKey = order.TransitionKey,
            Resource = a.Resource!,
            Task = task,
            Key = task != a.Task ? $"{a.Resource!.Id}_{task}_0" : a.KeyOnNode(),
            IntervalMs = a.IntervalMs,
            TargetRc = a.TargetRc,
            CallId = e.CallId,
            Rc = r.Rc,
            Status = r.Status,
            ExitReason = StatusWriter.XmlText(r.ExitReason),
            Started = r.Started.ToUnixTimeSeconds(),
            At = context.WallSeconds,
            ExecMs = r.ExecMs,
            QueueMs = r.QueueMs,
            Digest = isOutdatedDemote ? OperationDigest.Outdated : order.Digest,
            ForceRestart = restart is null ? null : Listed(restart),
            RestartDigest = restart is null ? null : RecordedDigest.Of(a.Attributes, 0, restart.Contains),
            SecureParams = definition.Secret.Count == 0 ? null : Listed(definition.Secret),
            SecureDigest = definition.Secret.Count == 0
                ? null
                : RecordedDigest.Of(a.Attributes, a.IntervalMs, n => !definition.Secret.Contains(n)),
            MigrateSource = a.Attributes.GetValueOrDefault("CRM_meta_migrate_source"),
            MigrateTarget = a.Attributes.GetValueOrDefault("CRM_meta_migrate_target"),
        };
        if (a.Task == "start" && r.Rc != 0)
        {
            FailedStarts.RemoveAll(key => !inFlight.Contains(key));
            FailedStarts.Add(result.TransitionKey);
        }

        alerts.Operation(result);
        context.Send(result);
        if (a.Task == "start" && r.LeftNothing && !context.Options.Broken.HasFlag(BrokenRules.StopsWhatNeverStarted))
        {
            // A start that left nothing behind is reported as stopped at once. Otherwise a node that joins this one
            // before the stop is ordered would consider the resource active here too, and would stop it where it really
            // runs.
            context.Send(result with
            {
                Task = "stop", Key = $"{a.Resource!.Id}_stop_0", CallId = NextCall(), Rc = 0,
                Status = OperationStatus.Done, ExitReason = "", ExecMs = 0, QueueMs = 0,
            });
        }
    }

    /// <summary>
    /// Returns the operation name under which a reload is recorded. A resource that accepted its new parameters counts
    /// as started with them. Pacemaker records a start for a promoted instance too, and may then promote a second one,
    /// while Buoy keeps the role. A reload without a result counts as a failed probe, which does not ban the node.
    /// </summary>
    private string TaskOfReload(string resource, AgentResult result)
    {
        if (result.Status != OperationStatus.Done)
        {
            return "monitor";
        }

        if (result.Rc == 0 && StatusWriter.FindNodeByName(context.Cib.Status, context.NodeName) is { } node
            && StatusWriter.IsPromoted(node, resource))
        {
            return "promote";
        }

        return "start";
    }

    /// <summary>Joins names with blanks, and pads the list with blanks as the operation history does.</summary>
    private static string Listed(IReadOnlyList<string> names) => $"  {string.Join(' ', names)}  ";

    /// <summary>One call of an agent. A stop or a probe takes one for each set of parameters.</summary>
    /// <param name="Results">The results of the order's calls so far.</param>
    private sealed record Call(
        ActionMessage Order, GraphAction Action, List<GraphAction> Later, List<AgentResult> Results)
    {
        public Call? Next
        {
            get
            {
                if (Later.Count == 0)
                {
                    return null;
                }

                return this with { Action = Later[0], Later = Later[1..] };
            }
        }
    }
}
