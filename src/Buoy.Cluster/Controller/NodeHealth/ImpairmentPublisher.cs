using Buoy.Cib;
using Buoy.Control;
using Buoy.Network;
using Buoy.Network.Floating;
using Buoy.Network.NodeHealth;
using Buoy.Service;

namespace Buoy.Cluster.Controller.NodeHealth;

/// <summary>
/// Tells the DC how fit this node is to serve, in node attributes: its failed checks, the nodes that pass them, the
/// resources for which it waits after a return, and other programs on its ports. Whenever one of these changes, and
/// once a second, it computes all wanted attributes and sends those that differ. The daemon and the simulator run the
/// same code.
/// </summary>
internal sealed class ImpairmentPublisher
{
    private const int PollMs = 1000, StallsMs = 60_000;
    private readonly ClusterController _controller;
    private readonly AddressNode _node;
    private readonly Action<ControllerEvent> _feed;
    private readonly Action<string> _warn;
    private readonly Action _check;
    private readonly Assertions _assertions;

    /// <summary>The balancers that this node could not start at present.</summary>
    private readonly HashSet<string> _unstartable = [];

    /// <summary>The attributes that the cluster has, or will have when the requests under way have arrived.</summary>
    private Dictionary<string, string> _sent = [];
    private HashSet<string> _loggedReasons = [];

    /// <summary>The controller's state and the CIB's version after the last event.</summary>
    private (ControllerState State, CibVersion? Version) _seen;

    /// <param name="feed">Passes a request to the controller.</param>
    /// <param name="check">Runs the checks that concern the whole node.</param>
    public ImpairmentPublisher(
        ClusterController controller, AddressNode node, Action<ControllerEvent> feed, Action<string> warn, Action check)
    {
        _controller = controller;
        _node = node;
        _feed = feed;
        _warn = warn;
        _check = check;
        _assertions = new(() => $"the attributes of {controller.NodeName}", node.Counting(warn));
        node.Health.Changed += Publish;
        node.Clock.After(PollMs, Poll);
    }

    private enum ControllerState
    {
        /// <summary>The members exchange their state. The CIB may be outdated, so nothing is published.</summary>
        Syncing,

        /// <summary>A transition is under way or due.</summary>
        Busy,
        Idle,
    }

    /// <summary>Returns the other programs that listen on a resource's ports.</summary>
    public Func<IEnumerable<(string Resource, string Text)>> ForeignListeners { get; init; } = static () => [];

    public required FailbackReadiness Returns { get; init; }

    public required Action<LogEvent> Log { get; init; }

    private ControllerState State => _controller switch
    {
        { Syncing: true } => ControllerState.Syncing,
        { Idle: true } => ControllerState.Idle,
        _ => ControllerState.Busy,
    };

    /// <summary>Sets an attribute of this node; null removes it.</summary>
    public static ControlRequested Update(string name, string? value)
    {
        var arguments = new Dictionary<string, string> { ["name"] = name };
        if (value is not null)
        {
            arguments["value"] = value;
        }

        return new(ClusterController.Nobody, new ControlRequest(AttributeCommand.Update, arguments));
    }

    /// <summary>
    /// Called with the reason why this node could not start a resource at present, or with null when it could again.
    /// </summary>
    public void OnReadiness(string resource, string? problem)
    {
        string name = ResourceIds.WithoutInstance(resource);
        if (problem is null)
        {
            _unstartable.Remove(name);
        }
        else
        {
            _unstartable.Add(name);
        }

        Publish();
    }

    /// <summary>
    /// Called after each event of the controller, so that a wait is published before the DC can move a floating IP.
    /// </summary>
    public void OnTurn()
    {
        var state = State;
        if (state == ControllerState.Syncing)
        {
            _seen = (state, null);
        }
        else if (_seen != (state, _controller.Version))
        {
            _seen = (state, _controller.Version);
            UpdateReturns();
        }
    }

    /// <summary>Lets <see cref="Returns"/> decide again which resources wait, and publishes what has changed.</summary>
    private void UpdateReturns()
    {
        if (State == ControllerState.Syncing || _node.Nodes.Count == 0)
        {
            return;
        }

        var failing = Returns.OnlyFailing.Select(static f => f.Key).ToList();
        Returns.Update();
        if (!_node.Health.Returning.SetEquals(Returns.Waiting))
        {
            _node.Health.Returning = Returns.Waiting.ToHashSet();
            LogWaits();
            Publish();
        }
        else if (!failing.SequenceEqual(Returns.OnlyFailing.Select(static f => f.Key)))
        {
            Publish();
        }
    }

    private void LogWaits()
    {
        if (_node.Health.Returning.Count == 0)
        {
            Log(new LogEvent.FailbackWaitOver());
            return;
        }

        Log(new LogEvent.FailbackWaits([.. Returns.Waiting]));
    }

    private static bool IsOwnAttribute(string name) =>
        NodeImpairment.IsChecked(name) || name.StartsWith(ForeignListener.Prefix, StringComparison.Ordinal);

    private static string Ids(IEnumerable<uint> nodes) =>
        string.Join(' ', nodes.Order().Select(static n => $"{n}").DefaultIfEmpty(NodeImpairment.Nobody));

    private void Poll()
    {
        _node.Clock.After(PollMs - (_node.Clock.Now % PollMs), Poll);
        _check();
        ReportStalls();
        _node.Health.Expire();

        // A new view or an operator may have changed the attributes, and a previous daemon may have left some.
        if (_controller.Cib.Element("status") is { } status
            && StatusWriter.FindNodeByName(status, _controller.NodeName) is { } own)
        {
            _sent = NodeImpairment.AttributesOf(own).Where(static a => IsOwnAttribute(a.Key)).ToDictionary();
            UpdateReturns();
            Publish();
        }
    }

    /// <summary>A node that has stalled repeatedly counts as impaired for a while.</summary>
    private void ReportStalls()
    {
        foreach (var host in _node.Hosts.Where(static h => h.Machine?.StalledAgainAt > 0))
        {
            var requirement = new HealthRequirement(host.Resource, NodeImpairment.Stalls);
            if (_node.Clock.Now - host.Machine!.StalledAgainAt < StallsMs)
            {
                _node.Health.Fail(requirement, "it has stalled again, and another node had to take over",
                    Certainty.Certain, servesSome: !host.Machine.StaysPassiveAfterStall);
            }
            else
            {
                _node.Health.Pass(requirement);
            }
        }
    }

    private void Publish()
    {
        if (State == ControllerState.Syncing)
        {
            return;
        }

        var impairments = _node.Health.Impairments().ToDictionary(
            static l => NodeImpairment.NameOf(l.Resource, l.Kind), static l => StatusWriter.XmlText(l.Reason));
        LogReasons([.. impairments.Values]);

        // An impairment counts as total unless another attribute marks it as partial. So that mark, whose name begins
        // with #, is set before the impairment's attribute and removed after it.
        var wanted = PartialMarks().Concat(impairments).ToDictionary();
        AddWaits(wanted);
        foreach (var (resource, text) in ForeignListeners())
        {
            wanted[ForeignListener.Prefix + resource] = StatusWriter.XmlText(text);
        }

        var changed = wanted.Keys.Union(_sent.Keys.OrderBy(static name => name[0] == '#'))
            .Where(name => wanted.GetValueOrDefault(name) != _sent.GetValueOrDefault(name)).ToList();
        _sent = wanted;
        if (changed.Count == 0)
        {
            return;
        }

        AssertChanges(changed);
        changed.ForEach(name => _feed(Update(name, wanted.GetValueOrDefault(name))));
    }

    private void LogReasons(HashSet<string> reasons)
    {
        foreach (string reason in reasons.Except(_loggedReasons))
        {
            _warn($"this node is impaired: {reason}");
        }

        foreach (string reason in _loggedReasons.Except(reasons))
        {
            _warn($"no longer reported: {reason}");
        }

        _loggedReasons = reasons;
    }

    /// <summary>
    /// Marks the impairments with which this node still serves some clients. A balancer that could not start again is
    /// one of them for as long as it runs.
    /// </summary>
    private IEnumerable<KeyValuePair<string, string>> PartialMarks()
    {
        var stillRunning = _node.Health.Running.Intersect(_unstartable)
            .Select(static id => (Resource: id, Kind: NodeImpairment.Start, Nodes: Enumerable.Empty<uint>()));
        return _node.Health.Partial().Concat(stillRunning)
            .Select(static p => KeyValuePair.Create(NodeImpairment.PartialName(p.Resource, p.Kind), Ids(p.Nodes)))
            .DistinctBy(static p => p.Key);
    }

    /// <summary>Adds the attributes that keep this node from taking clients from a healthy one.</summary>
    private void AddWaits(Dictionary<string, string> wanted)
    {
        foreach (var (resource, nodes) in _node.Health.Healthier())
        {
            wanted[NodeImpairment.HealthierName(resource)] = Ids(nodes);
        }

        foreach (var (address, checks) in Returns.OnlyFailing)
        {
            // A node that recovers from an impairment of the floating IP itself waits in any case.
            if (!wanted.ContainsKey(NodeImpairment.HealthierName(address)))
            {
                wanted[NodeImpairment.StillFailingName(address)] = string.Join(' ', checks);
            }
        }

        foreach (string resource in _node.Health.Returning)
        {
            wanted.TryAdd(NodeImpairment.HealthierName(resource), NodeImpairment.Nobody);
        }
    }

    /// <param name="changed">The names of the attributes that are about to be sent, in their order.</param>
    private void AssertChanges(List<string> changed)
    {
        // Any other attribute would not be read back, and so would be sent again each second.
        _assertions.That(changed.TrueForAll(IsOwnAttribute));

        // A DC that saw an impairment before its mark would move the floating IP away from a node that serves.
        foreach (var (resource, kind, _) in _node.Health.Partial())
        {
            int markAt = changed.IndexOf(NodeImpairment.PartialName(resource, kind));
            int impairmentAt = changed.IndexOf(NodeImpairment.NameOf(resource, kind));
            _assertions.That(impairmentAt < 0 || markAt < impairmentAt);
        }
    }
}
