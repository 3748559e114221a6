using System.Globalization;
using Buoy.Cib;
using Buoy.Cluster.Witness;
using Buoy.Membership;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.NodeHealth;
using Buoy.Service.Placing;

namespace Buoy.Cluster.Controller;

/// <summary>Facts about the quorum votes, which the membership layer supplies in addition to its views.</summary>
/// <param name="HasDevice">A quorum device votes.</param>
/// <param name="IsQuorateWithout">Whether the other members keep quorum when a node is lost.</param>
internal readonly record struct RingVotes(bool HasDevice, Func<uint, bool> IsQuorateWithout);

/// <summary>
/// Supplies the floating IPs with the cluster's state: the membership view, the members' software releases, whether
/// leases may be renewed, and each address's plan. It has no I/O and no clock of its own, so the daemon and the
/// simulator run the same code.
/// </summary>
internal sealed class AddressClusterView
{
    /// <summary>The interval at which the plans are recomputed while the cluster is not idle, in ms.</summary>
    private const int PlanMs = 1000;

    private readonly ClusterController _controller;
    private readonly AddressNode _node;
    private readonly NodeMacTable _macs;
    private readonly IClusterScheduler _scheduler;
    private readonly Func<RingVotes> _votes;
    private readonly ResponsivenessGauge _awake;

    /// <summary>
    /// Caches by address whether <see cref="EarlyTakeoverPolicy.MayMoveTo"/> allows this node, because that costs a run
    /// of the scheduler.
    /// </summary>
    private readonly Dictionary<string, bool> _mayMoveHere = [];
    private ClusterView? _view;
    private (CibVersion Version, bool HasWitness, int TokenMs)? _configured;
    private CibVersion? _foreseen;
    private long _foreseenAt, _viewAt;
    private bool _quorate, _awaitsSync;

    public AddressClusterView(
        ClusterController controller, AddressNode node, NodeMacTable macs, IClusterScheduler scheduler,
        Func<RingVotes> votes)
    {
        _controller = controller;
        _node = node;
        _macs = macs;
        _scheduler = scheduler;
        _votes = votes;
        _awake = new ResponsivenessGauge(node.Clock.Now, AddressTimes.LeaseMs);
    }

    /// <summary>
    /// Returns whether a resource's stop was reported recently enough to rely on. A report that waited in the sockets
    /// while this daemon stalled is stale. So is a stop from before this view, since its node may have served on until
    /// its daemon was killed. A node outside the view may still answer for an address, whatever was stopped.
    /// </summary>
    public bool WasReleased(string resource, long now) =>
        _awake.IsAwake(now) && _node.Members.Values.All(static m => m.InView)
        && _controller.WasReleased(resource, now, (int)Math.Min(AddressTimes.ReleasedMs, now - _viewAt - 1));

    /// <summary>Called when a new membership view is installed.</summary>
    public void OnView(ClusterView view)
    {
        _view = view;
        _viewAt = _node.Clock.Now;
        if (view.Came.Any(id => id != _node.Node))
        {
            _node.HasNewMemberUntil = _viewAt + AddressTimes.LeaseMs;
        }

        OnMacsChanged();
        uint[] members = [.. view.Members.Select(static m => m.NodeId)];
        uint[] leftInOrder = [.. _controller.Cib.Descendants("node_state")
            .Where(static n => (string?)n.Attribute("expected") == "down")
            .Select(static n => uint.TryParse(n.Id, out uint id) ? id : 0)
            .Where(id => !members.Contains(id))];
        OnQuorum(view.Quorate);
        if (members.Intersect(view.Left).Any())
        {
            // A node restarted before its loss was noticed. It has lost its state, so it is removed first and then
            // added again.
            _node.SetNodes([.. members.Except(view.Left)], leftInOrder);
        }

        _node.SetNodes(members, leftInOrder);
        _awaitsSync = true;
        var votes = _votes();
        if (!_node.HasWitness && members.Any(id => id != _node.Node && !votes.IsQuorateWithout(id)))
        {
            // The plans are recomputed at once: they may count on a vote that is gone, and the loss of another node
            // would keep the CIB exchange from finishing.
            PlanEarlyTakeovers();
        }

        _node.SendStatuses();
    }

    /// <summary>Called with each new quorum state.</summary>
    public void OnQuorum(bool quorate)
    {
        _node.Yield.MayBeOutvoted = !quorate
            && (_node.Yield.MayBeOutvoted || (_quorate && ClusterProperties.AlwaysServesAlone(_controller.Cib)));
        _quorate = quorate;
        _node.IsQuorate = quorate;
        UpdateLeaseDenial();
    }

    /// <summary>Called when a node has reported different MAC addresses.</summary>
    public void OnMacsChanged() => _node.SetView(
        _macs.Members([.. _view?.Members.Select(static m => m.NodeId) ?? []]), _view?.RingId.Seq ?? 0);

    /// <summary>
    /// Called after each event of the controller, so that whatever a change forbids is in force before the change is
    /// acknowledged.
    /// </summary>
    public void OnTurn()
    {
        if (_view is null || _controller.Syncing)
        {
            return;
        }

        if (_awaitsSync)
        {
            _awaitsSync = false;
            _node.OnMembersSynced();
        }

        var configured = (_controller.Version with { NumUpdates = 0 }, _node.HasWitness, _node.TokenMs);
        if (configured != _configured)
        {
            _configured = configured;
            _foreseen = null;
            Configure();
        }

        if (_controller.Version != _foreseen && (_controller.Idle || _node.Clock.Now - _foreseenAt >= PlanMs))
        {
            _foreseen = _controller.Version;
            _foreseenAt = _node.Clock.Now;
            _mayMoveHere.Clear();
            _node.SetPlans(WithBars(_node.Plans));
            PlanEarlyTakeovers();
        }
    }

    /// <summary>
    /// Called several times a second, because no-quorum-policy and the balancer's health change without an event.
    /// </summary>
    public void Poll()
    {
        _awake.Tick(_node.Clock.Now);
        UpdateLeaseDenial();
        OnTurn();
        if (!_controller.Syncing && _node.Plans.Any(p => p.Value.ChecksServers != ChecksServers(p.Key, p.Value)))
        {
            _node.SetPlans(_node.Plans.ToDictionary(
                static p => p.Key, p => p.Value with { ChecksServers = ChecksServers(p.Key, p.Value) }));
        }
    }

    private bool ChecksServers(string address, AddressPlan plan) =>
        IsAskedForProof(address, plan) || IsWithdrawn(plan) || IsReturning(address, plan);

    /// <summary>
    /// Returns whether this node is recovering and needs a running balancer to pass its checks. Only one floating IP
    /// for each balancer asks for that, to save runs of the scheduler.
    /// </summary>
    private bool IsReturning(string address, AddressPlan plan)
    {
        if (plan.Balancer is not { } balancer || plan is { IsShared: false, HasStandby: true, NotNext: null })
        {
            return false;
        }

        return _node is { Nodes.Count: > 1, Denied: null }
            && _node.Health.Returning.Contains(balancer)
            && _node.Plans.FirstOrDefault(p => p.Value.Balancer == balancer && !p.Value.IsBarred).Key == address
            && MayMoveHere(address);
    }

    /// <summary>
    /// Returns whether this node has withdrawn a shared address's route because others are healthier. A constraint may
    /// stop the balancer together with the route, and without server checks the node would then return while still
    /// faulty.
    /// </summary>
    private bool IsWithdrawn(AddressPlan plan) => plan is { IsShared: true, MovesToHealthiest: true, IsBarred: false }
        && _node.Health.Healthier().Any(static f => f.Resource.Length > 0);

    /// <summary>
    /// Returns whether the active node cannot reach the servers, and this node should show that it can. Only a balancer
    /// can show that, and normally only the node that is next in line runs one. But that node may not reach the servers
    /// either, and with one of three nodes down no node is next in line.
    /// </summary>
    private bool IsAskedForProof(string address, AddressPlan plan) =>
        plan is { MovesToHealthiest: true, Balancer: { } balancer } and not { HasStandby: true, NotNext: null }
        && _node.Nodes.Any(
            n => _node.Health.Fails(n, balancer, HealthRequirement.Servers) && n == _node.ServerOf(address))
        && MayMoveHere(address);

    private bool MayMoveHere(string address)
    {
        if (_mayMoveHere.TryGetValue(address, out bool may))
        {
            return may;
        }

        return _mayMoveHere[address] =
            EarlyTakeoverPolicy.MayMoveTo(_controller.Cib, address, _controller.NodeName, _scheduler, _controller.Wall);
    }

    private void UpdateLeaseDenial()
    {
        if (_quorate || _controller.KeepsWithoutQuorum)
        {
            _node.SetDenied(_node.Balancers?.Fault ?? _node.Yield.Reason);
        }
        else
        {
            _node.SetDenied("this node has no quorum");
        }
    }

    private void Configure()
    {
        var cib = _controller.Cib;
        bool hasQuorumDevice = _votes().HasDevice || (WitnessCoordinator.HostOf(cib) is not null && !_node.HasWitness);
        string? other = hasQuorumDevice ? "a quorum device decides who may have it" : null;
        _node.SetPlans(WithBars(EarlyTakeoverPolicy.Plans(cib, _node.TokenMs, _node.HasWitness).ToDictionary(
            static p => p.Key, p => p.Value with
            {
                NoEarly = p.Value.NoEarly ?? other,
                IsRingFaster = p.Value.IsRingFaster && other is null,
                NotNext = _node.Plans.TryGetValue(p.Key, out var before) ? before.NotNext : "it runs nowhere",
                ChecksServers = before.ChecksServers,
            })));
    }

    private Dictionary<string, AddressPlan> WithBars(IReadOnlyDictionary<string, AddressPlan> plans)
    {
        var bars = new BannedNodes(_controller.Cib);
        string[] others = [.. bars.All.Except([_controller.NodeName])];
        return plans.Select(p => (p.Key, Plan: p.Value, Barred: bars.Of(p.Key))).ToDictionary(static p => p.Key,
            p => p.Plan with
            {
                IsBarred = p.Barred.Contains(_controller.NodeName),
                HasNoSuccessor = others.Length > 0 && p.Barred.IsSupersetOf(others),
            });
    }

    private void PlanEarlyTakeovers()
    {
        if (_node.Plans.Values.All(static p => !p.HasStandby))
        {
            return;
        }

        var votes = _votes();
        var choices = EarlyTakeoverPolicy.Of(_controller.Cib, _controller.NodeName, _scheduler, _controller.Wall, id =>
            _node.HasWitness || (uint.TryParse(id, CultureInfo.InvariantCulture, out uint lost)
                && votes.IsQuorateWithout(lost))).ToDictionary(static c => c.Address, static c => c.Denied);
        _node.SetPlans(_node.Plans.ToDictionary(static p => p.Key,
            p => p.Value with { NotNext = choices.GetValueOrDefault(p.Key, p.Value.NotNext) }));
    }
}
