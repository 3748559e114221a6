using Buoy.Agents;
using Buoy.Cib;
using Buoy.Cluster.Controller.Alerts;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller.Transitions;

/// <summary>Runs the operations that are ordered for this node, and multicasts their results.</summary>
internal sealed class OperationRunner(ControllerDesk desk, InFlightOperations inFlight, AlertSender alerts)
{
    private readonly Dictionary<long, ActionMessage> _executing = [];
    private long _callId;

    /// <summary>The last start or monitor of each resource: a stop that nobody ordered needs its parameters.</summary>
    public Dictionary<string, GraphAction> LastOrders { get; } = new(StringComparer.Ordinal);

    /// <summary>Transition keys of starts that failed here lately: nobody yields to them.</summary>
    public List<string> FailedStarts { get; } = [];

    /// <summary>A number for a call of an agent.</summary>
    public long NextCall() => ++_callId;

    public void Execute(ActionMessage m)
    {
        var a = m.Action;
        var r = a.Resource;
        if (r is null)
        {
            desk.Log(LogTopic.Problem, $"{a.Key}: an operation without a resource");
            return;
        }

        if (a.IntervalMs > 0)
        {
            desk.Effects.Add(new CancelOperation(r.Id, a.Task, a.IntervalMs));
            Forget(r.Id, a.KeyOnNode());
        }
        else if (a.Task is not "monitor" and not "start" and not "notify" and not "reload-agent")
        {
            desk.Effects.Add(new CancelAllOperations(r.Id));
            Forget(r.Id, null);
        }

        if (a.Task is "start" or "monitor" or "migrate_from" or "reload-agent")
        {
            LastOrders[r.Id] = a;
        }

        long call = NextCall();
        _executing[call] = m;
        var attributes = new Dictionary<string, string>(a.Task == "stop" ? AsStarted(a) : a.Attributes);
        attributes.TryAdd("crm_feature_set", CibDocument.FeatureSet);
        attributes.TryAdd("CRM_meta_on_node", desk.NodeName);
        attributes.TryAdd("CRM_meta_on_node_uuid", ControllerDesk.NodeKey(desk.NodeId));
        desk.Effects.Add(new ExecuteOperation(call, new AgentRequest(
            new AgentName(r.Class, r.Provider, r.Type), r.Id, a.Task, a.IntervalMs, a.TimeoutMs, a.TargetRc,
                attributes)));
    }

    /// <summary>Results of cancelled recurring operations that are still on their way mean nothing.</summary>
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
        if (!_executing.TryGetValue(e.CallId, out var order))
        {
            return;
        }

        var a = order.Action;
        if (a.IntervalMs == 0)
        {
            _executing.Remove(e.CallId);
        }

        var r = e.Result;
        var definition = r.Definition ?? AgentDefinition.Unknown;
        string task = a.Task == "reload-agent" ? TaskOfReload(a.Resource!.Id, r) : a.Task;
        var restart = a.IntervalMs == 0 && task is "start" or "monitor" or "migrate_from" or "promote"
            ? definition.NotReloadable : null;
        var result = new ResultMessage
        {
            Node = desk.NodeName,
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
            At = desk.WallSeconds,
            ExecMs = r.ExecMs,
            QueueMs = r.QueueMs,
            Digest = order.Digest,
            ForceRestart = restart is null ? null : Listed(restart),
            RestartDigest = restart is null ? null : RecordedDigest.Of(a.Attributes, 0, restart.Contains),
            SecureParams = definition.Secret.Count == 0 ? null : Listed(definition.Secret),
            SecureDigest = definition.Secret.Count == 0 ? null : RecordedDigest.Of(
                a.Attributes, a.IntervalMs, n => !definition.Secret.Contains(n)),
            MigrateSource = a.Attributes.GetValueOrDefault("CRM_meta_migrate_source"),
            MigrateTarget = a.Attributes.GetValueOrDefault("CRM_meta_migrate_target"),
        };
        if (a.Task == "start" && r.Rc != 0)
        {
            FailedStarts.RemoveAll(key => !inFlight.Contains(key));
            FailedStarts.Add(result.TransitionKey);
        }

        alerts.Operation(result);
        desk.Send(result);
        if (a.Task == "start" && r.LeftNothing && !desk.Options.Broken.HasFlag(BrokenRules.StopsWhatNeverStarted))
        {
            // Else whoever meets this node before it was told to stop holds the resource for active here too, and
            // stops it where it runs.
            desk.Send(result with
            {
                Task = "stop", Key = $"{a.Resource!.Id}_stop_0", CallId = NextCall(), Rc = 0,
                Status = OperationStatus.Done, ExitReason = "", ExecMs = 0, QueueMs = 0,
            });
        }
    }

    /// <summary>
    /// As what a reload is recorded. A resource that took its new parameters is as if it had been started with them.
    /// Pacemaker records that of a promoted one too, and may then promote a second one; here it keeps its role. A
    /// reload without a result is a failed probe, which does not ban the node.
    /// </summary>
    private string TaskOfReload(string resource, AgentResult result) =>
        result.Status != OperationStatus.Done ? "monitor"
        : result.Rc == 0 && StatusWriter.FindNodeByName(desk.Cib.Status, desk.NodeName) is { } node
            && StatusWriter.IsPromoted(node, resource) ? "promote" : "start";

    /// <summary>
    /// A stop gets the parameters with which the resource runs. With changed ones, a script would look for another
    /// mount or process, and leave this one behind. The built-in agents remember what they started.
    /// </summary>
    private IEnumerable<KeyValuePair<string, string>> AsStarted(GraphAction stop)
    {
        static bool IsMeta(KeyValuePair<string, string> a) => a.Key.StartsWith("CRM_meta_", StringComparison.Ordinal);
        var r = stop.Resource!;
        return LastOrders.TryGetValue(r.Id, out var last)
            && AgentCatalog.BuiltInMetaData(new AgentName(r.Class, r.Provider, r.Type)) is null
            ? last.Attributes.Where(static a => !IsMeta(a)).Concat(stop.Attributes.Where(IsMeta)) : stop.Attributes;
    }

    /// <summary>Names between blanks, as the history has them.</summary>
    private static string Listed(IReadOnlyList<string> names) => $"  {string.Join(' ', names)}  ";
}
