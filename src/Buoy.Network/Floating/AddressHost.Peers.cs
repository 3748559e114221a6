using System.Net;
using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

// The periodic checks of an AddressHost, and the status that it exchanges with the other nodes.
public sealed partial class AddressHost
{
    private const int CountMs = 1000, LostCountMs = 10_000;
    private readonly ServiceWait _serviceWait = new();
    private readonly SplitBrainWatch _split = new();
    private AddressDetails _details = AddressDetails.None;
    private AddressStatus? _published;
    private bool _hasNews, _wasLeaving, _wasHandingOver;
    private long _countAt, _seekAt, _publishedUntil;

    /// <summary>The status that was last sent to the other nodes.</summary>
    public AddressStatus Status { get; private set; }

    public AddressDetails Details => _details with { LeftMs = IsLeaving ? Math.Max(1, Machine!.Until - Now) : 0 };

    internal KnownClients Clients { get; }

    internal IEnumerable<IPAddress> PeersNeighbours => _peers.SelectMany(static p => p.Details.Neighbours);

    /// <summary>Sets the known hosts on the segment, which are shared with the other nodes.</summary>
    internal void SetNeighbours(IReadOnlyList<IPAddress> neighbours)
    {
        if (!neighbours.SequenceEqual(_details.Neighbours))
        {
            _details = _details with { Neighbours = neighbours };
            _hasNews = true;
            Turn();
        }
    }

    internal AddressPeer PeerOf(uint node)
    {
        foreach (var peer in _peers)
        {
            if (peer.Node == node)
            {
                return peer;
            }
        }

        _peers.Add(new AddressPeer(node, _node.Heartbeats.Of(node)) { IsInView = _node.Nodes.Contains(node) });
        return _peers[^1];
    }

    internal void OnView(IReadOnlyCollection<uint> members, IReadOnlyCollection<uint> leftInOrder)
    {
        _peers.ForEach(
            p => p.OnView(members.Contains(p.Node), leftInOrder.Contains(p.Node), Plan.NoEarly is null, Now));
        Turn();
    }

    /// <summary>Called when a node's daemon has restarted.</summary>
    internal void OnNewDaemon(uint node)
    {
        PeerOf(node).Forget();
        Clients.OnNewDaemon(PeerOf(node));
    }

    /// <summary>Sends the whole state again, for new members.</summary>
    internal void Repeat()
    {
        _published = null;
        Clients.Repeat();
        Turn();
    }

    private void CheckPeers(Parts p)
    {
        var m = p.Machine;
        long now = Now;
        if (ShouldProbeNeighbours(m, now))
        {
            Try("neighbours", p.Kernel.AskNeighbours);
        }

        if (SeeksOwner(m) && now >= _seekAt)
        {
            _seekAt = now + _forwarder.ProbeMs;
            _ = p.Kernel.Send(AddressPacketKind.Watch, m.Epoch, null);
        }

        foreach (var peer in _peers)
        {
            peer.IsImpaired = m.IsShared && _node.Health.FailsAny(peer.Node, Resource, Plan.Balancer);
        }

        _forwarder.Poll(p.Kernel);
        _contest.Poll(p.Kernel, p.Agent.Spliced);
        if (IsLeaving && now >= _countAt)
        {
            Count(p);
        }

        Clients.Poll(m, p.Kernel, p.Agent.Spliced);
    }

    private bool ShouldProbeNeighbours(AddressMachine m, long now)
    {
        if (m.IsUnproven)
        {
            return _neighbours.Search(now);
        }

        if (m.Watch.Owner is null)
        {
            return false;
        }

        bool isInTouch = m.Watch.IsInTouch;
        bool needsLostOwner = (m.IsStarted || m.Drains) && !isInTouch;
        return _neighbours.Poll(isInTouch, m.Watch.Suspects || _node.Suspicious || needsLostOwner, now);
    }

    /// <summary>
    /// Returns whether this node must probe for another owner. Without heartbeats, that is the only way in which a node
    /// whose link has come back can detect a split brain.
    /// </summary>
    private bool SeeksOwner(AddressMachine m) =>
        m is { SeemsCutOff: true, HasJustArrived: true } && !_node.SendsHeartbeats;

    private void Count(Parts p)
    {
        _countAt = Now + CountMs;
        Try("connections", () =>
        {
            if (p.Machine.Drains && Now >= p.Machine.IdleFrom)
            {
                p.Kernel.CloseConnections(onlyIdle: true);
                p.Agent.Spliced?.Close(p.Kernel.Address, onlyIdle: true);
            }

            long asked = Now;
            _countAt = asked + LostCountMs;
            p.Kernel.CountConnections(flows =>
            {
                if (ReferenceEquals(_parts, p) && IsLeaving && _countAt == asked + LostCountMs)
                {
                    int count = flows.Alive + (p.Agent.Spliced?.Of(p.Kernel.Address).Count ?? 0);
                    _hasNews |= count != _details.Connections;
                    _details = _details with { Connections = count, Clients = flows.Clients };
                    _countAt = asked + CountMs;
                    Turn(new ConnectionsCounted(count));
                }
            });
        });
    }

    /// <summary>
    /// Returns true if every port that is open on the active node is open here too, whichever program opens it, or if
    /// the wait for that is over.
    /// </summary>
    private bool IsServiceReady(Parts p)
    {
        // If the address is active on all nodes, no node reports its ports, so only a ready balancer can end the wait
        // early.
        if (p.Machine is { IsShared: false, CurrentOwner: null })
        {
            return false;
        }

        IReadOnlyCollection<ushort> open = [], wanted = p.Machine.CurrentOwner?.Details.Ports ?? [];
        Try("open ports", () => open = p.Kernel.OpenPorts());
        List<ushort> missing = [.. wanted.Except(open)];
        bool isLate = _serviceWait.IsOver(_node.Operations?.IsBusy == true, wanted.Count - missing.Count, Now);
        if (isLate && missing.Count > 0)
        {
            Log(AddressNotice.PortMissing,
                $"taken, though nobody listens here at port {string.Join(", ", missing)} as on the active node");
        }

        return isLate || (missing.Count == 0
            && (Plan.Balancer is { } balancer ? _node.Balancers?.Obstacle(balancer) is null : !p.Machine.IsShared));
    }

    private void Publish(Parts p)
    {
        var m = p.Machine;
        var status = m.Status(p.Kernel.Mac, AnswersArp) with
        {
            IsUnannounced = p.Announcing.IsPending, Standing = Standing,
        };
        if ((Status.Role, status.Role) == (AddressRole.Passive, AddressRole.Requesting)
            && !p.Kernel.IsForwardingSettled)
        {
            // The active node releases the address when it gets the request, so this node's forwarding rule must be
            // installed first.
            status = status with { Role = AddressRole.Passive };
        }

        if (IsLeaving != _wasLeaving)
        {
            _wasLeaving = IsLeaving;
            _hasNews = true;
            _countAt = Now;
            _details = AddressDetails.None with { Neighbours = _details.Neighbours };
            if (IsLeaving)
            {
                Try("open ports", () => _details = _details with { Ports = p.Kernel.OpenPorts() });
            }
        }

        if (m.Watch.IsInTouch)
        {
            var outlook = m.Watch.Outlook(_node.Obstacle(Plan), Facts(p), Now);
            if (outlook != _details.Outlook)
            {
                _details = _details with { Outlook = outlook };
                _hasNews = true;
            }
        }

        bool changed = status != Status;
        if (changed && status.Role == AddressRole.Active && Status.Role != AddressRole.Active)
        {
            // A node that took over in the meantime has dropped this node's list of clients, so send it again.
            Clients.Repeat();
        }

        Status = status;
        if (_hasNews || status != _published || (IsLeaving && m.Until != _publishedUntil))
        {
            _hasNews = false;
            _published = status;
            _publishedUntil = m.Until;
            _node.Publish(this);
        }

        _node.OnTurn(this, changed || IsHandingOver != _wasHandingOver);
        _wasHandingOver = IsHandingOver;
    }

    private void ReportOutage()
    {
        if (Status.IsStopped || Machine!.IsShared)
        {
            _outage.Forget();
        }
        else if (_outage.Poll(_peers, Status.AnswersArp, _node.SendsHeartbeats, _node.Suspicious, Now) is { } began)
        {
            _node.ReportOutage(Resource, began, Now);
        }
    }
}
