using Buoy.Cib;
using Buoy.Control;
using Buoy.Network.Floating;
using Buoy.Network.NodeHealth;
using Buoy.Service;

namespace Buoy.Cluster.Controller.NodeHealth;

/// <summary>
/// Publishes this node's failed health checks as node attributes. The daemon and the simulator run the same code.
/// </summary>
internal sealed class ImpairmentPublisher
{
    private const int PollMs = 1000, StallsMs = 60_000;
    private readonly ClusterController _controller;
    private readonly AddressNode _node;
    private readonly Action<ControllerEvent> _feed;
    private readonly Action<string> _log;
    private readonly Action _check;
    private readonly HashSet<string> _unstartable = [];
    private Dictionary<string, string> _sent = [];
    private HashSet<string> _reasons = [];
    private (CibVersion Version, bool IsIdle)? _seen;

    /// <param name="check">Runs the checks that concern the whole node.</param>
    public ImpairmentPublisher(
        ClusterController controller, AddressNode node, Action<ControllerEvent> feed, Action<string> log, Action check)
    {
        _controller = controller;
        _node = node;
        _feed = feed;
        _log = log;
        _check = check;
        node.Health.Changed += Publish;
        node.Health.IsActive = (balancer, member) => Returns!.IsActive(balancer, member);
        node.Clock.After(PollMs, Poll);
    }

    public Func<IEnumerable<(string Resource, string Text)>> ForeignListeners { get; init; } = static () => [];

    public required FailbackReadiness Returns { get; init; }

    /// <summary>Logs an informational message.</summary>
    public required Action<string> Inform { get; init; }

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
        _ = problem is null ? _unstartable.Remove(name) : _unstartable.Add(name);
        Publish();
    }

    /// <summary>
    /// Called after each event of the controller, so that a wait is published before the DC can move a floating IP.
    /// </summary>
    public void OnTurn()
    {
        if (_controller.Syncing)
        {
            _seen = null;
        }
        else if (_seen != (_controller.Version, _controller.Idle))
        {
            _seen = (_controller.Version, _controller.Idle);
            UpdateReturns();
        }
    }

    private void UpdateReturns()
    {
        if (_controller.Syncing || _node.Nodes.Count == 0)
        {
            return;
        }

        var failing = Returns.OnlyFailing.Select(static f => f.Key).ToList();
        Returns.Update();
        if (!_node.Health.Returning.SetEquals(Returns.Waiting))
        {
            _node.Health.Returning = Returns.Waiting.ToHashSet();
            if (_node.Health.Returning.Count == 0)
            {
                Inform("this node no longer waits before it takes clients");
            }
            else
            {
                Inform($"this node takes {string.Join(", ", Returns.Waiting)} from a healthy one only after a pending "
                    + "apply, its checks, its script for BACKUP and its preempt-delay");
            }

            Publish();
        }
        else if (!failing.SequenceEqual(Returns.OnlyFailing.Select(static f => f.Key)))
        {
            Publish();
        }
    }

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
            _sent = NodeImpairment.AttributesOf(own).Where(static a => NodeImpairment.IsChecked(a.Key)
                || a.Key.StartsWith(ForeignListener.Prefix, StringComparison.Ordinal)).ToDictionary();
            UpdateReturns();
            Publish();
        }
    }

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
        if (_controller.Syncing)
        {
            return;
        }

        var impairments = _node.Health.Impairments().ToDictionary(
            static l => NodeImpairment.NameOf(l.Resource, l.Kind), static l => StatusWriter.XmlText(l.Reason));

        // An impairment counts as total unless another attribute marks it as partial. So that attribute is set before
        // the impairment's, and removed after it.
        var wanted = _node.Health.Partial().Concat(_node.Health.Running.Intersect(_unstartable)
                .Select(static balancer =>
                    (Resource: balancer, Kind: NodeImpairment.Start, Nodes: Enumerable.Empty<uint>())))
            .Select(static p => KeyValuePair.Create(NodeImpairment.PartialName(p.Resource, p.Kind), Ids(p.Nodes)))
            .DistinctBy(static p => p.Key).Concat(impairments).ToDictionary();
        HashSet<string> reasons = [.. impairments.Values];
        reasons.Except(_reasons).ToList().ForEach(reason => _log($"this node is impaired: {reason}"));
        _reasons.Except(reasons).ToList().ForEach(reason => _log($"no longer reported: {reason}"));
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

        foreach (var (resource, text) in ForeignListeners())
        {
            wanted[ForeignListener.Prefix + resource] = StatusWriter.XmlText(text);
        }

        var changed = wanted.Keys.Union(_sent.Keys.OrderBy(static name => name[0] == '#'))
            .Where(name => wanted.GetValueOrDefault(name) != _sent.GetValueOrDefault(name)).ToList();
        _sent = wanted;
        _reasons = reasons;
        changed.ForEach(name => _feed(Update(name, wanted.GetValueOrDefault(name))));
    }
}
