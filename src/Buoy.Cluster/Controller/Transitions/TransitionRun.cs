using Buoy.Scheduler;
using Buoy.Scheduler.Model;

namespace Buoy.Cluster.Controller.Transitions;

/// <summary>Limits on how many actions of a transition may run at once. 0 or less means no limit.</summary>
/// <param name="OnNode">Returns the limit for one node (node-action-limit, by default twice its processors).</param>
/// <param name="Migrations">Migrations from or to one node (migration-limit).</param>
/// <param name="ForAddresses">
/// A higher limit that applies to floating IPs, because their operations mostly wait.
/// </param>
internal readonly record struct RunLimits(Func<string, int> OnNode, int Migrations, int ForAddresses = 0);

/// <summary>
/// A transition being carried out by the DC: which actions fired, are confirmed, failed, or wait for a result. An
/// action is ready when the last of its inputs is confirmed, and fires in the order of the graph as far as the limits
/// let it. After an abort only "post" notifications still fire: no later transition would repeat them, and the
/// agents of replicated databases learn their primary from them.
/// </summary>
internal sealed class TransitionRun
{
    private const int NotRunning = 7;

    private readonly Dictionary<int, GraphAction> _waiting = [];
    private readonly HashSet<int> _confirmed = [];
    private readonly Transition _transition;
    private readonly RunLimits _limits;

    /// <summary>
    /// For each action id, the graph positions of the actions that have it as an input. The next field counts the
    /// unconfirmed inputs of each position.
    /// </summary>
    private readonly Dictionary<int, List<int>> _followers = [];
    private readonly int[] _missing;
    private readonly SortedSet<int> _ready = [];
    private readonly Dictionary<string, int> _onNode = new(StringComparer.Ordinal);

    /// <summary>Resources that this transition stops on a node and does not bring back there.</summary>
    private readonly HashSet<(string? Resource, string? Node)> _leaving;
    private int _fired;

    public TransitionRun(int number, Transition transition, RunLimits limits)
    {
        Number = number;
        _transition = transition;
        _limits = limits;
        _leaving = [.. Places("stop").Except(Places("start")).Except(Places("migrate_from"))];
        _missing = new int[transition.Synapses.Count];
        foreach (var s in transition.Synapses)
        {
            _followers[s.Action.Id] = [];
        }

        for (int i = 0; i < _missing.Length; i++)
        {
            // An input that is not in the graph (left out as optional or unmanaged) holds nothing up.
            foreach (int input in transition.Synapses[i].Inputs.Distinct().Where(_followers.ContainsKey))
            {
                _followers[input].Add(i);
                _missing[i]++;
            }

            if (_missing[i] == 0)
            {
                _ready.Add(i);
            }
        }
    }

    public int Number { get; }

    /// <summary>Why the transition was aborted, or null if it was not.</summary>
    public string? Aborted { get; private set; }

    public bool Failed { get; private set; }

    /// <summary>A fencing was left out on purpose, until the next membership or configuration change.</summary>
    public bool Held { get; set; }

    /// <summary>The actions that were sent out and have no result yet, by id.</summary>
    public IReadOnlyDictionary<int, GraphAction> Waiting => _waiting;

    /// <summary>Nothing is under way and nothing more can be fired.</summary>
    public bool Over => _waiting.Count == 0 && _ready.Count == 0;

    /// <summary>Actions that never fired although the run was not aborted: an input of theirs failed.</summary>
    public int Left => _transition.Synapses.Count - _fired;

    /// <summary>
    /// Returns the node on which this transition starts the floating IP, or the balancer behind one, that the action
    /// stops. The agent then keeps serving until the successor does. Returns null for other actions, and if there is no
    /// such node.
    /// </summary>
    public string? SuccessorOf(GraphAction stop)
    {
        if (stop is not { Task: "stop", Resource: { Class: "ocf", Provider: "heartbeat" } }
            || stop.Resource.Type is not ("IPaddr2" or "haproxy"))
        {
            return null;
        }

        string? to = TargetOf(stop);
        if (stop.Resource.Type == "IPaddr2" || to == stop.Node)
        {
            return to;
        }

        // After a split brain or an early takeover, the address may be started on the node where this balancer already
        // serves it. That restarts the balancer.
        if (Actions("start").Any(a => a.Resource == stop.Resource && a.Node == stop.Node)
            && Actions("start").Any(a => a.Resource!.Type == "IPaddr2" && a.Node == stop.Node && !IsRestart(a)))
        {
            return stop.Node;
        }

        // Where all nodes are active, the others serve the address already.
        if (Actions("stop").Any(a => a.Node == stop.Node && IsSharedAddress(a)))
        {
            return stop.Node;
        }

        // A clone's instance runs on the address's next node already.
        bool isCloned = stop.Attributes.ContainsKey("CRM_meta_clone");
        return Actions("stop").Where(a => a.Resource!.Type == "IPaddr2" && a.Node == stop.Node).Select(TargetOf)
            .FirstOrDefault(next => next is not null && (next == to || (isCloned && next != stop.Node)));
    }

    /// <summary>
    /// Returns the node on which a stopped resource is started again. A restart on the same node counts only if the
    /// resource was found on several nodes, since nothing is wrong with it there.
    /// </summary>
    private string? TargetOf(GraphAction stop)
    {
        var starts = Actions("start").Where(a => a.Resource == stop.Resource).ToList();
        if (starts.Count == 0 && IsSharedAddress(stop))
        {
            // Any instance can take its place.
            starts.AddRange(Actions("start").Where(a => a.Resource!.Id == stop.Resource!.Id));
        }

        bool ranTwice = !stop.Attributes.ContainsKey("CRM_meta_clone")
            && Actions("stop").Any(a => a.Resource == stop.Resource && a.Node != stop.Node);
        return (starts.Find(a => a.Node != stop.Node) ?? (ranTwice ? starts.FirstOrDefault() : null))?.Node;
    }

    /// <summary>This transition starts that resource again on the same node.</summary>
    public bool StartsAgain(GraphAction stop) =>
        Actions("start").Any(a => a.Resource!.Id == stop.Resource!.Id && a.Node == stop.Node);

    private static bool IsSharedAddress(GraphAction a) => a.Resource!.Type == "IPaddr2"
        && a.Attributes.ContainsKey("CRM_meta_clone_max")
        && "route".Equals(a.Attributes.GetValueOrDefault("announce"), StringComparison.OrdinalIgnoreCase);

    private bool IsRestart(GraphAction start) =>
        Actions("stop").Where(a => a.Resource == start.Resource).ToList() is [var stop] && stop.Node == start.Node;

    private IEnumerable<GraphAction> Actions(string task) =>
        _transition.Synapses.Select(static s => s.Action).Where(a => a.Task == task && a.Resource is not null);

    /// <summary>Whether the plan has notifications that outlive an abort.</summary>
    public bool Notifies => _transition.Synapses.Any(static s => IsPostNotification(s.Action));

    public void Abort(string why)
    {
        Aborted ??= why;
        _ready.RemoveWhere(position => !MayFire(position));
    }

    /// <summary>The order for this action was lost in a change of membership. It is fired again if it may be.</summary>
    public void Retract(int id)
    {
        int position = _transition.Synapses.ToList().FindIndex(s => s.Action.Id == id);
        if (Take(id) && MayFire(position))
        {
            _fired--;
            _ready.Add(position);
        }
    }

    private bool MayFire(int position)
    {
        if (Aborted is null)
        {
            return true;
        }

        var action = _transition.Synapses[position].Action;
        return action.Kind == ActionKind.Pseudo || IsPostNotification(action);
    }

    private static bool IsPostNotification(GraphAction a) => a is { Kind: ActionKind.Resource, Task: "notify" }
        && a.Attributes.GetValueOrDefault("CRM_meta_notify_type") == "post";

    /// <summary>
    /// Returns the actions that may be fired now, and marks them as fired. Pseudo actions are confirmed at once, which
    /// may make further actions ready.
    /// </summary>
    public List<GraphAction> Advance()
    {
        var actions = new List<GraphAction>();
        var limits = new Dictionary<string, int>();
        int from = 0;
        while (Next(from) is { } position)
        {
            var action = _transition.Synapses[position].Action;
            if (action.Kind == ActionKind.Pseudo || WouldMissItsResource(action))
            {
                _ready.Remove(position);
                _fired++;
                Release(action.Id);
                // The actions that this one made ready may come earlier in the graph.
                from = 0;
            }
            else if (HasCapacity(action, limits))
            {
                _ready.Remove(position);
                _fired++;
                _waiting.Add(action.Id, action);
                Occupy(action, 1);
                actions.Add(action);
            }
            else
            {
                from = position + 1;
            }
        }

        return actions;
    }

    /// <summary>Confirms an action that succeeded. Returns false if it was not awaited.</summary>
    public bool Confirm(int id)
    {
        if (!Take(id))
        {
            return false;
        }

        Release(id);
        return true;
    }

    /// <summary>No result of this action will come, or it will not count: it is neither confirmed nor failed.</summary>
    public void Drop(int id) => Take(id);

    /// <summary>
    /// Marks an action as failed, which aborts the transition. The "post" notifications of an agent's action are still
    /// sent, as in Pacemaker. Those of a failed fencing are not, because they would report the node as down.
    /// </summary>
    public bool Fail(int id, string why)
    {
        bool isAgent = _waiting.GetValueOrDefault(id)?.Kind == ActionKind.Resource;
        if (!Take(id))
        {
            return false;
        }

        Failed = true;
        Abort(why);
        if (isAgent)
        {
            Release(id);
        }

        return true;
    }

    private IEnumerable<(string? Resource, string? Node)> Places(string task) => _transition.Synapses
        .Select(static s => s.Action).Where(a => a.Kind == ActionKind.Resource && a.Task == task)
        .Select(static a => (a.Resource?.Id, a.Node));

    /// <summary>
    /// Returns whether the action is a monitor on a node that its resource leaves. The scheduler, like Pacemaker's,
    /// renews a monitor whose failure has expired even there. After the stop it would report a false failure.
    /// </summary>
    private bool WouldMissItsResource(GraphAction a) =>
        a is { Kind: ActionKind.Resource, Task: "monitor", IntervalMs: > 0, TargetRc: not NotRunning }
        && _leaving.Contains((a.Resource?.Id, a.Node));

    private int? Next(int from)
    {
        foreach (int position in _ready.GetViewBetween(from, int.MaxValue))
        {
            return position;
        }

        return null;
    }

    private void Release(int id)
    {
        if (_confirmed.Add(id))
        {
            foreach (int follower in _followers[id])
            {
                if (--_missing[follower] == 0 && MayFire(follower))
                {
                    _ready.Add(follower);
                }
            }
        }
    }

    private bool Take(int id)
    {
        if (!_waiting.Remove(id, out var action))
        {
            return false;
        }

        Occupy(action, -1);
        return true;
    }

    /// <param name="limits">Caches the nodes' limits, because hundreds of actions may be waiting.</param>
    private bool HasCapacity(GraphAction a, Dictionary<string, int> limits)
    {
        if (_transition.BatchLimit > 0 && _waiting.Count >= _transition.BatchLimit)
        {
            return false;
        }

        if (a.Kind != ActionKind.Resource || a.Node is null)
        {
            return true;
        }

        if (!limits.TryGetValue(a.Node, out int max))
        {
            max = _limits.OnNode(a.Node);
            limits[a.Node] = max;
        }

        int min = a.Resource?.Type == "IPaddr2" ? _limits.ForAddresses : 0;
        return (max <= 0 || _onNode.GetValueOrDefault(a.Node) < Math.Max(max, min))
            && (_limits.Migrations < 0 || !Migrates(a) || _onNode.GetValueOrDefault(Migration(a)) < _limits.Migrations);
    }

    private void Occupy(GraphAction a, int one)
    {
        if (a.Kind == ActionKind.Resource && a.Node is not null)
        {
            _onNode[a.Node] = _onNode.GetValueOrDefault(a.Node) + one;
            if (Migrates(a))
            {
                _onNode[Migration(a)] = _onNode.GetValueOrDefault(Migration(a)) + one;
            }
        }
    }

    private static bool Migrates(GraphAction a) => a.Task is "migrate_to" or "migrate_from";

    private static string Migration(GraphAction a) => $"{a.Node} migrates";
}
