using System.Runtime.InteropServices;
using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// Makes sure that no client of a floating IP keeps waiting on a dead connection. Each node knows the clients of all
/// nodes, stores them, and sends an ACK to the clients of a lost node.
/// </summary>
internal sealed class KnownClients(AddressHost host, AddressNode node)
{
    /// <summary>Comparing the lists with the stored ones may take at most 1/CostPart of the time.</summary>
    private const int CostPart = 100;

    private const int PollMs = ClientLedger.PollMs - AddressTimes.HeartbeatMs, LostPollMs = 10_000;

    /// <summary>
    /// Up to this much quiet time is credited against the pauses between datagrams with new clients, which allows a
    /// burst.
    /// </summary>
    private const int BurstMs = 100;

    /// <summary>The number of clients in one batch. Sending to them takes a few milliseconds.</summary>
    private const int AtOnce = 200;

    /// <summary>
    /// The pause between batches that only repeat earlier packets. Without it, many clients would keep a core busy for
    /// minutes.
    /// </summary>
    private const int PauseMs = 20;

    private readonly ClientLedger _ledger = new();
    private readonly LostClients _lost = new();
    private readonly List<FlowKey> _known = [];
    private FlowKey[] _stored = [], _atTheEnd = [];
    private long _ledgerAt, _storeAt, _checkAt, _checksSince;
    private (bool IsOffering, bool Drains) _leaving;
    private bool _isUnchecked, _isSlow, _wasFull, _isResetting;
    private int _reconnections;

    /// <summary>
    /// The node from which this one took over early, and the time until which it may merely be paused.
    /// </summary>
    private (AddressPeer? Peer, long Until) _spared;

    /// <summary>The time at which <see cref="ResetLost"/> next has ACKs to send.</summary>
    public long NextAt => _isResetting ? long.MaxValue : _lost.NextAt;

    /// <summary>Whether this node has connections that have lasted for two scans.</summary>
    public bool HasOwn => _ledger.Lasting.Count > 0;

    private long Now => node.Clock.Now;

    private long ResetDelayMs => node.PlanOf(host.Resource).ResetDelayMs ?? AddressTimes.ResetDelayMs;

    /// <summary>
    /// Delays the resets for the clients of a node that may return, because a reset cannot be undone.
    /// </summary>
    public void Spare(AddressPeer peer, long since)
    {
        long until = since + ResetDelayMs, left = until - Now;
        if (left > 0 && _spared != (peer, until))
        {
            _spared = (peer, until);
            host.Try("reset delay", () => host.Kernel?.HoldResets(left));
            node.Clock.After(left, host.Turn);
        }
    }

    /// <summary>Makes the next scan send the whole list to the other nodes again.</summary>
    public void Repeat() => _ledger.Restart();

    /// <summary>
    /// Called when a peer runs a new daemon, which may know nothing of the clients that the peer had.
    /// </summary>
    public void OnNewDaemon(AddressPeer peer)
    {
        _lost.Add([.. peer.Clients, .. peer.NewClients.Take()], areCertain: false);
        if (IsSpared(peer))
        {
            _spared = default;
            host.Try("reset delay", () => host.Kernel?.HoldResets(0));
        }
    }

    /// <summary>Loads the clients that a previous daemon has stored.</summary>
    public void Load(IAddressKernel kernel)
    {
        _stored = [.. node.Clients?.Load(host.Resource, kernel.Address) ?? []];
        _lost.Add(_stored, areCertain: false);
    }

    /// <summary>Reads the connections, sends them to the other nodes and stores them, each when it is due.</summary>
    public void Poll(AddressMachine m, IAddressKernel kernel, ISplicedDrain? spliced)
    {
        // Check that the clients still know their connections, because another node may have reset them. Their sockets
        // would keep the drain going until its limit, or stay until they time out if the address comes back before the
        // first check.
        long now = Now;
        _isUnchecked = m.Drains || (_isUnchecked && m.Role != AddressRole.Passive);
        if (!_isUnchecked || !IsInTouch(m))
        {
            _checksSince = now;
            _checkAt = now + AddressTimes.LearnMs;
        }
        else if (now >= _checkAt)
        {
            _checkAt = now + (now - _checksSince);
            _isUnchecked = m.Drains;
            host.Try("connections", () => kernel.ReadEstablished(open => () => InBatches(
                kernel, open.Chunk(AtOnce).GetEnumerator(), kernel.ProbeClients,
                () => m.Drains || m.Role == AddressRole.Active)));
        }

        // A node that gives the address away may be shutting down, and then has no time for two scans.
        bool begins = (m.IsOffering || m.Drains) && _leaving != (m.IsOffering, m.Drains);
        _leaving = (m.IsOffering, m.Drains);
        if (now >= _ledgerAt || begins)
        {
            _ledgerAt = now + PollMs;
            if (m.Role == AddressRole.Active || m.Drains)
            {
                host.Try("connections", () => Publish(m, kernel, youngToo: begins || m.Drains || _isSlow));
            }
        }

        if (now >= _storeAt || begins)
        {
            Store(kernel, spliced);
        }
    }

    /// <summary>Listens for new clients if this node is active, and reports each to the other nodes.</summary>
    public void Listen(IAddressKernel kernel)
    {
        if (Now >= node.NewClientsAt && host.Kernel == kernel && host.Machine!.Role == AddressRole.Active
            && node.SendsClients)
        {
            host.Try("new clients", () => kernel.AwaitNewClients(flows => PublishNew(kernel, flows)));
        }
    }

    /// <summary>
    /// Stores all connections, including those that no scan has seen yet. No later scan removes them.
    /// </summary>
    public void StoreAll(IAddressKernel kernel, ISplicedDrain? spliced)
    {
        // Sockets first: a connection that becomes protected meanwhile is then in one of the lists.
        _atTheEnd = [.. _stored.Union(kernel.Established()).Union(spliced?.Current(kernel.Address) ?? [])];
        _stored = _atTheEnd;
        node.Clients?.Save(host.Resource, kernel.Address, _stored);
    }

    /// <summary>Sends the ACKs that are due. Returns how many clients this node has taken from lost nodes.</summary>
    public int ResetLost(AddressMachine m, IAddressKernel kernel)
    {
        if (m is { Role: not AddressRole.Active, Drains: false } && _ledger.Lasting.Count > 0)
        {
            // Treat this node's own former clients as lost, because the last packets of their connections may not have
            // been sent.
            _lost.Add(_ledger.Clear(), areCertain: false);
        }

        var server = Server(m, kernel);
        int taken = 0;
        for (int i = 0; i < host.Peers.Count; i++)
        {
            var peer = host.Peers[i];
            peer.NewClients.Listed = peer.Contact.Clients;
            peer.NewClients.Forget(peer.Contact.ReceivedAt);
            if (server is not { } s || !IsLost(m, peer, s))
            {
                continue;
            }

            node.Link?.ReadNewClients();
            if (peer.Clients.Count + peer.NewClients.Count > 0)
            {
                if (s.Node == node.Node)
                {
                    taken += peer.Clients.Count;
                }

                _lost.Add([.. peer.Clients, .. peer.NewClients.Take()], areCertain: s.Node == node.Node);
                peer.Clients.Clear();
            }
        }

        if (_reconnections != node.Health.Reconnections)
        {
            // This node was disconnected, so the rounds of ACKs so far may have reached nobody.
            _reconnections = node.Health.Reconnections;
            _lost.Restart();
        }

        // Run one round of ACKs at a time. A round of many clients takes seconds, and a second round would only delay
        // the first.
        if (!_isResetting && _lost.Due(server, Now) is { Length: > 0 } due)
        {
            _isResetting = true;
            InBatches(kernel, due.Chunk(AtOnce).GetEnumerator(), kernel.ResetClients,
                () => Server(m, kernel) == server, () => _isResetting = false, _lost.IsRepeating ? PauseMs : 0);
        }

        return taken;
    }

    /// <inheritdoc cref="AddressNode.HasReplaced"/>
    public bool HasReplaced(AddressPeer peer) =>
        host is { Machine: { IsUnproven: false } m, Kernel: { } kernel } && peer.Status.Mac != default
        && Server(m, kernel) is { } server && server.Node == node.Node && IsLost(m, peer, server);

    private void Publish(AddressMachine m, IAddressKernel kernel, bool youngToo)
    {
        long asked = Now;
        var compare = _ledger.Begin(youngToo);
        _ledgerAt = asked + LostPollMs;
        kernel.ReadEstablished(open =>
        {
            var scan = compare(open);
            return () =>
            {
                _ledgerAt = asked + PollMs;
                _isSlow = Now - asked > PollMs / 2;
                if (host.Kernel == kernel && (m.Role == AddressRole.Active || m.Drains))
                {
                    Publish(scan);
                }
            };
        });
    }

    private void Publish(ClientLedger.ClientScan scan)
    {
        foreach (var message in _ledger.End(scan).Where(_ => node.SendsClients))
        {
            node.SendClients(message.Write(host.Resource, host.Kernel!.Address.IsIPv4()));
        }

        bool isFull = scan.Sent.Length == ClientLedger.MaxCount;
        bool hasBecomeFull = isFull && !_wasFull;
        _wasFull = isFull;
        if (hasBecomeFull)
        {
            host.Log(AddressNotice.TooManyClients,
                $"more than {ClientLedger.MaxCount} connections: all are served, but "
                + "after a crash the other idle clients get no reset");
        }
    }

    /// <summary>
    /// Saves the known clients if they have changed. Copying and comparing a list costs far less than a set would. The
    /// store removes duplicates.
    /// </summary>
    private void Store(IAddressKernel kernel, ISplicedDrain? spliced)
    {
        long began = Now;
        _known.Clear();
        _known.AddRange(_ledger.Lasting);
        _known.AddRange(_lost.All);
        _known.AddRange(spliced?.Known(kernel.Address) ?? []);
        foreach (var peer in host.Peers)
        {
            _known.AddRange(peer.Clients);
            peer.CountClients();
        }

        _known.AddRange(_atTheEnd);
        if (!CollectionsMarshal.AsSpan(_known).SequenceEqual(_stored))
        {
            node.Clients?.Save(host.Resource, kernel.Address, _stored = [.. _known]);
        }

        _storeAt = began + Math.Max(PollMs, _known.Count > ClientLedger.AtOnce ? CostPart * (Now - began) : 0);
    }

    private void PublishNew(IAddressKernel kernel, IReadOnlyList<FlowKey> flows)
    {
        node.Link?.Send(NewClients.Write(node.Heartbeats, node.Node, host.Name, flows, kernel.Address.IsIPv4()));
        node.NewClientsAt = Math.Max(node.NewClientsAt, Now - BurstMs) + NewClients.GapMs;
        long gapMs = node.NewClientsAt - Now;
        if (gapMs > 0)
        {
            node.Clock.After(gapMs, () => Listen(kernel));
        }
        else
        {
            Listen(kernel);
        }
    }

    /// <summary>Returns the node that clients reach, as far as this node knows, or null if there is none.</summary>
    private (uint Node, ulong Epoch)? Server(AddressMachine m, IAddressKernel kernel)
    {
        if (m.Role == AddressRole.Active)
        {
            if (host.AnswersArp && kernel.IsUsable)
            {
                return (node.Node, m.Epoch);
            }

            return null;
        }

        if (IsInTouch(m) && m.Watch.Owner is { Status.AnswersArp: true } owner)
        {
            return (owner.Node, owner.Status.Epoch);
        }

        return null;
    }

    /// <summary>
    /// Returns whether this node is in touch with the active node. Contact through the ring is enough, because a
    /// firewall may have begun to drop the heartbeats.
    /// </summary>
    private bool IsInTouch(AddressMachine m) => !node.Suspicious && m.Watch.Owner?.IsInTouch(Now) != false;

    private bool IsSpared(AddressPeer peer) => _spared.Peer == peer && Now < _spared.Until;

    /// <summary>
    /// Returns whether the peer neither serves nor drains any more. Only a node that forwards can detect that a
    /// draining peer has died.
    /// </summary>
    private bool IsLost(AddressMachine m, AddressPeer peer, (uint Node, ulong Epoch) server)
    {
        if (server.Node == node.Node)
        {
            return !ForwardPlan.IsInCircle(m, peer, Now) && peer.Status.Epoch <= server.Epoch && !IsSpared(peer);
        }

        if (peer.Node == server.Node || peer.Status.Drains)
        {
            return false;
        }

        if (peer.Status.Epoch >= server.Epoch && peer.IsInContact(Now))
        {
            return false;
        }

        // Send no ACK yet for a peer that may only be paused. A client responds to only one such ACK in half a second,
        // and that one must be the active node's.
        bool mayBePaused = peer.IsSuspect(Now) && Now - peer.Contact.ContactAt < ResetDelayMs;
        return !mayBePaused;
    }

    private void InBatches(IAddressKernel kernel, IEnumerator<FlowKey[]> batches, Action<IEnumerable<FlowKey>> send,
        Func<bool> may, Action? ended = null, int pauseMs = PauseMs)
    {
        bool goesOn = host.Kernel == kernel && may() && batches.MoveNext();
        if (goesOn)
        {
            host.Try("clients", () => send(batches.Current));
        }

        if (goesOn && batches.Current.Length == AtOnce)
        {
            node.Clock.After(pauseMs, () => node.Work.Run(() => InBatches(kernel, batches, send, may, ended, pauseMs)));
        }
        else
        {
            ended?.Invoke();
        }
    }
}
