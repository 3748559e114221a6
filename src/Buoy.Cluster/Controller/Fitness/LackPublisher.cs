using Buoy.Cib;
using Buoy.Control;
using Buoy.Network.Fitness;
using Buoy.Network.Floating;
using Buoy.Service;

namespace Buoy.Cluster.Controller.Fitness;

/// <summary>Keeps this node's attributes equal to what it lacks. The daemon and the simulator run the same code.
/// </summary>
internal sealed class LackPublisher
{
    private const int LookMs = 1000, StallsMs = 60_000;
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
    public LackPublisher(
        ClusterController controller, AddressNode node, Action<ControllerEvent> feed, Action<string> log, Action check)
    {
        (_controller, _node, _feed, _log, _check) = (controller, node, feed, log, check);
        node.Fitness.Changed += Publish;
        node.Fitness.IsActive = (balancer, member) => Returns!.IsActive(balancer, member);
        node.Clock.After(LookMs, Look);
    }

    public Func<IEnumerable<(string Resource, string Text)>> ForeignListeners { get; init; } = static () => [];

    public required ReturnWatch Returns { get; init; }

    /// <summary>Logs what is no warning.</summary>
    public required Action<string> Inform { get; init; }

    /// <summary>Sets an attribute of this node; null removes it.</summary>
    public static ControlAsked Update(string name, string? value) => new(ClusterController.Nobody,
        new ControlRequest(AttributeCommand.Update, value is null ? new Dictionary<string, string> { ["name"] = name }
            : new Dictionary<string, string> { ["name"] = name, ["value"] = value }));

    /// <summary>This node could not start a resource now; null: it could again.</summary>
    public void OnReadiness(string resource, string? problem)
    {
        string name = resource.Split(':')[0];
        _ = problem is null ? _unstartable.Remove(name) : _unstartable.Add(name);
        Publish();
    }

    /// <summary>After each event of the controller. A wait must be known before the DC can move a floating IP.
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
        if (!_node.Fitness.Returning.SetEquals(Returns.Waiting))
        {
            _node.Fitness.Returning = Returns.Waiting.ToHashSet();
            Inform(_node.Fitness.Returning.Count == 0 ? "this node no longer waits before it takes clients"
                : $"this node takes {string.Join(", ", Returns.Waiting)} from a healthy one only after a pending "
                    + "apply, its checks, its script for BACKUP and its preempt-delay");
            Publish();
        }
        else if (!failing.SequenceEqual(Returns.OnlyFailing.Select(static f => f.Key)))
        {
            Publish();
        }
    }

    private static string Ids(IEnumerable<uint> nodes) =>
        string.Join(' ', nodes.Order().Select(static n => $"{n}").DefaultIfEmpty(NodeLack.Nobody));

    private void Look()
    {
        _node.Clock.After(LookMs - (_node.Clock.Now % LookMs), Look);
        _check();
        ReportStalls();
        _node.Fitness.Expire();

        // A new view or an operator may have changed the attributes, and a previous daemon may have left some.
        if (_controller.Cib.Element("status") is { } status
            && StatusWriter.FindNodeByName(status, _controller.NodeName) is { } own)
        {
            _sent = NodeLack.AttributesOf(own).Where(static a => NodeLack.IsChecked(a.Key)
                || a.Key.StartsWith(ForeignListener.Prefix, StringComparison.Ordinal)).ToDictionary();
            UpdateReturns();
            Publish();
        }
    }

    private void ReportStalls()
    {
        foreach (var host in _node.Hosts.Where(static h => h.Machine?.StalledAgainAt > 0))
        {
            var need = new Need(host.Resource, NodeLack.Stalls);
            if (_node.Clock.Now - host.Machine!.StalledAgainAt < StallsMs)
            {
                _node.Fitness.Fail(need, "it has stalled again, and another node had to take over",
                    Certainty.Certain, servesSome: !host.Machine.LeavesItThere);
            }
            else
            {
                _node.Fitness.Pass(need);
            }
        }
    }

    private void Publish()
    {
        if (_controller.Syncing)
        {
            return;
        }

        var lacks = _node.Fitness.Lacks().ToDictionary(
            static l => NodeLack.NameOf(l.Resource, l.Kind), static l => StatusWriter.XmlText(l.Reason));

        // Without its class a lack counts as total. So the class is set before it, and removed after it.
        var wanted = _node.Fitness.Partial().Concat(_node.Fitness.Running.Intersect(_unstartable)
                .Select(static balancer => (Resource: balancer, Kind: NodeLack.Start, Nodes: Enumerable.Empty<uint>())))
            .Select(static p => KeyValuePair.Create(NodeLack.PartialName(p.Resource, p.Kind), Ids(p.Nodes)))
            .DistinctBy(static p => p.Key).Concat(lacks).ToDictionary();
        HashSet<string> reasons = [.. lacks.Values];
        reasons.Except(_reasons).ToList().ForEach(reason => _log($"this node is impaired: {reason}"));
        _reasons.Except(reasons).ToList().ForEach(reason => _log($"no longer reported: {reason}"));
        foreach (var (resource, nodes) in _node.Fitness.Fitter())
        {
            wanted[NodeLack.FitterName(resource)] = Ids(nodes);
        }

        foreach (var (address, checks) in Returns.OnlyFailing)
        {
            // A recovery from a lack of the floating IP itself waits in any case.
            if (!wanted.ContainsKey(NodeLack.FitterName(address)))
            {
                wanted[NodeLack.StillFailingName(address)] = string.Join(' ', checks);
            }
        }

        foreach (string resource in _node.Fitness.Returning)
        {
            wanted.TryAdd(NodeLack.FitterName(resource), NodeLack.Nobody);
        }

        foreach (var (resource, text) in ForeignListeners())
        {
            wanted[ForeignListener.Prefix + resource] = StatusWriter.XmlText(text);
        }

        var changed = wanted.Keys.Union(_sent.Keys.OrderBy(static name => name[0] == '#'))
            .Where(name => wanted.GetValueOrDefault(name) != _sent.GetValueOrDefault(name)).ToList();
        (_sent, _reasons) = (wanted, reasons);
        changed.ForEach(name => _feed(Update(name, wanted.GetValueOrDefault(name))));
    }
}
