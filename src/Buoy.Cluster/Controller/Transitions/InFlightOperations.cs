using Buoy.Agents;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller.Transitions;

/// <summary>
/// Operations that were ordered and have no result yet, by transition key. Every member keeps them, so that the next DC
/// knows what to wait for. On the DC each has a deadline, whose name is its key.
/// </summary>
internal sealed class InFlightOperations(ControllerContext context, ViewState state)
{
    private const long ClusterDelayMs = 60_000;

    private readonly Dictionary<string, InFlight> _byKey = new(StringComparer.Ordinal);

    public IReadOnlyCollection<InFlight> All => _byKey.Values;

    public bool Contains(string key) => _byKey.ContainsKey(key);

    public void Add(InFlight operation) => _byKey[operation.TransitionKey] = operation;

    /// <summary>Returns true if the operation was in flight.</summary>
    public bool Remove(string key)
    {
        context.Deadlines.Remove(key);
        return _byKey.Remove(key);
    }

    /// <summary>
    /// Replaces all operations with those that the members of a new view report. <see cref="DropStaleDeadlines"/> must
    /// follow.
    /// </summary>
    public void Replace(IEnumerable<InFlight> operations)
    {
        _byKey.Clear();
        foreach (var operation in operations)
        {
            Add(operation);
        }
    }

    public void OnNodeLost(uint id)
    {
        string name = context.NameOf(id);
        foreach (var lost in All.Where(f => f.Node == name).ToList())
        {
            Remove(lost.TransitionKey);
        }
    }

    /// <summary>Sets the deadline after which the DC reports a timeout, if the node has sent no result.</summary>
    public void Watch(string key, GraphAction action) => context.SetDeadline(
        key, context.Now.Ms + StartDelayMs(action) + action.TimeoutMs
            + context.Duration("cluster-delay", ClusterDelayMs));

    /// <summary>
    /// The operations on this node that a new view must wait for. A monitor with a start delay would hold up a failover
    /// for that long, so it is left out and scheduled again.
    /// </summary>
    public IEnumerable<InFlight> Own =>
        All.Where(f => f.Node == context.NodeName && (f.Action.IntervalMs == 0 || StartDelayMs(f.Action) == 0));

    private static long StartDelayMs(GraphAction action)
    {
        if (!long.TryParse(action.Attributes.GetValueOrDefault("CRM_meta_start_delay"), out long ms))
        {
            return 0;
        }

        return Math.Max(0, ms);
    }

    public void DropStaleDeadlines()
    {
        // Only the deadlines of actions have a transition key as their name.
        foreach (string key in context.Deadlines.Keys.Where(k => k.Contains(':') && !k.Contains(' ') && !Contains(k))
            .ToList())
        {
            context.Deadlines.Remove(key);
        }
    }

    /// <summary>
    /// Reports a timeout for an operation whose node is a member, but has sent no result within the operation's timeout
    /// plus cluster-delay.
    /// </summary>
    public void OnDeadline(string transitionKey)
    {
        if (!state.IsDc || !_byKey.TryGetValue(transitionKey, out var f))
        {
            return;
        }

        var a = f.Action;
        context.Log(new LogEvent.ActionTimedOut(a.Key, f.Node));
        context.Send(new ResultMessage
        {
            Node = f.Node,
            TransitionKey = transitionKey,
            Resource = a.Resource!,
            Task = a.Task,
            Key = a.KeyOnNode(),
            IntervalMs = a.IntervalMs,
            TargetRc = a.TargetRc,
            CallId = 0,
            Rc = 1,
            Status = OperationStatus.Timeout,
            ExitReason = "the node gave no result in time",
            Started = context.WallSeconds,
            At = context.WallSeconds,
            ExecMs = a.TimeoutMs,
            QueueMs = 0,
            Digest = RecordedDigest.Of(a.Attributes, a.IntervalMs),
        });
    }
}
