using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

// No client is left waiting for a connection that is over. Each node knows the clients of all nodes and stores them.
public sealed partial class AddressHost
{
    /// <summary>The socket table is read no more than this part of the time: the loop has leases to renew.</summary>
    private const int CostPart = 20;

    private readonly ClientLedger _ledger = new();
    private readonly LostClients _lost = new();
    private HashSet<FlowKey> _stored = [];
    private long _ledgerAt, _checkAt, _checksSince;

    /// <summary>A node has a new daemon, which may know nothing of the clients that it had.</summary>
    internal void OnNewDaemon(uint node)
    {
        var peer = PeerOf(node);
        peer.Forget(drains: true);
        _lost.Add(peer.Clients, areCertain: false);
    }

    /// <summary>The resource is deleted.</summary>
    internal void ForgetClients() => _node.Clients?.Save(Resource, null, []);

    private void LoadClients(Parts p)
    {
        _stored = [.. _node.Clients?.Load(Resource, p.Kernel.Address) ?? []];
        _lost.Add(_stored, areCertain: false);
    }

    private void LookAtClients(Parts p, long now)
    {
        // Another node may have reset clients of this one. Their sockets would keep the drain until its limit.
        var m = p.Machine;
        if (!m.Drains || !m.Watch.IsInTouch)
        {
            (_checksSince, _checkAt) = (now, now + AddressTimes.LearnMs);
        }
        else if (now >= _checkAt)
        {
            _checkAt = now + (now - _checksSince);
            Try("connections", () => InBatches(p, [.. p.Kernel.Established()], p.Kernel.ProbeClients, () => m.Drains));
        }

        if (now >= _ledgerAt)
        {
            Try("connections", () => TellClients(p));
            StoreClients(p);
            _ledgerAt = now + Math.Max(ClientLedger.LookMs - AddressTimes.HeartbeatMs, CostPart * (Now - now));
        }
    }

    private void TellClients(Parts p)
    {
        if (p.Machine is { Role: AddressRole.Active } or { Drains: true })
        {
            foreach (var word in _ledger.Look(p.Kernel.Established()).Where(_ => _node.SendsClients))
            {
                Say(word);
            }
        }
    }

    private void StoreClients(Parts p)
    {
        HashSet<FlowKey> known = [.. _ledger.Lasting, .. _lost.All, .. p.Agent.Spliced?.Known(p.Kernel.Address) ?? []];
        foreach (var peer in _peers)
        {
            known.UnionWith(peer.Clients);
        }

        if (!known.SetEquals(_stored))
        {
            _node.Clients?.Save(Resource, p.Kernel.Address, _stored = known);
        }
    }

    private void ResetLostClients(Parts p)
    {
        var m = p.Machine;
        if (m is { Role: not AddressRole.Active, Drains: false } && _ledger.Lasting.Count > 0)
        {
            // Their last packets may not have left this node.
            _lost.Add(_ledger.Clear(), areCertain: false);
        }

        var server = Server(p);
        foreach (var peer in _peers)
        {
            if (peer.Clients.Count > 0 && server is { } s && IsLost(p, peer, s))
            {
                if (s.Node == _node.Node)
                {
                    Log(p, AddressNotice.ClientsReset, $"{peer.Clients.Count} clients of the previous node are reset");
                }

                _lost.Add(peer.Clients, areCertain: s.Node == _node.Node);
                peer.Clients.Clear();
            }
        }

        if (_lost.Due(server, Now) is { Length: > 0 } due)
        {
            InBatches(p, due, p.Kernel.ResetClients, () => Server(p) == server);
        }
    }

    /// <summary>The node that clients reach, as far as this one can tell.</summary>
    private (uint Node, ulong Epoch)? Server(Parts p) =>
        p.Machine.Role == AddressRole.Active ? Answers && p.Kernel.IsUsable ? (_node.Node, p.Machine.Epoch) : null
        : p.Machine.Watch is { IsInTouch: true, Owner: { Status.Answers: true } owner }
            ? (owner.Node, owner.Status.Epoch) : null;

    /// <summary>It neither serves nor drains. Only a node that forwards can tell whether a drain has died.</summary>
    private bool IsLost(Parts p, AddressPeer peer, (uint Node, ulong Epoch) server) => server.Node == _node.Node
        ? !ForwardPlan.IsInCircle(p.Machine, peer, Now) && peer.Status.Epoch <= server.Epoch
        : peer.Node != server.Node && !peer.Status.Drains && !peer.IsLegacy
            && (peer.Status.Epoch < server.Epoch || !peer.IsHeard(Now));

    /// <summary>Some milliseconds of work in each turn of the loop.</summary>
    private void InBatches(Parts p, FlowKey[] flows, Action<IEnumerable<FlowKey>> send, Func<bool> may, int from = 0)
    {
        const int atOnce = 1000;
        if (_parts == p && from < flows.Length && may())
        {
            Try("clients", () => send(flows.Skip(from).Take(atOnce)));
            _node.Clock.After(1, () => InBatches(p, flows, send, may, from + atOnce));
        }
    }
}
