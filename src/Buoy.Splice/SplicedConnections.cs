using System.Runtime.InteropServices;

namespace Buoy.Splice;

/// <summary>Receives the events of spliced connections. It is always called on the splicer's thread.</summary>
internal interface ISpliceOwner
{
    /// <summary>
    /// Called when a connection needs its sockets. They go back to the balancer, with the data that is queued for them.
    /// </summary>
    void Returned(in SpliceOffer offer, UnprotectedReason reason, SpliceCause cause);

    /// <summary>
    /// Called when any node that has the record can continue the connection. Called again when it has made progress.
    /// </summary>
    void Protected(in SpliceRecord record);

    /// <summary>Called for a connection that is spliced on this node and may need another balancer.</summary>
    void Assign(SplicedConnection connection);

    /// <summary>Called when a connection has ended for this balancer. Its port is still in use.</summary>
    void Left(Claim claim, in SpliceEnd end);

    /// <summary>Called when a connection has ended, so that no other node continues it.</summary>
    void Ended(in SpliceRecord record);

    /// <summary>Called when a connection's source port is free again.</summary>
    void Forgotten(in SpliceRecord record);

    /// <summary>Returns the interfaces to a connection's peers, or null if there are no usable ones.</summary>
    Links? LinksOf(in SpliceRecord record);
}

/// <summary>
/// Manages the connections that the kernel forwards: those of the floating IPs on this node, and those that this node
/// would continue after a failover. Use it on the splicer's thread only.
/// </summary>
internal sealed class SplicedConnections(
    SpliceKernel kernel, SpliceTable table, PacketInjector injector, ISpliceOwner owner)
{
    private const int LingerMs = 3000, MaxLingerMs = 60_000, RestMs = 1000, RestlessMs = 30_000, GoneMs = 3000;
    private const int AssignedAtOnce = 128, AskedPerMs = 2;

    /// <summary>
    /// How long to wait before a peer on a silent node counts as lost. If only that node's daemon has died, the node
    /// responds again when its lease expires.
    /// </summary>
    private const int LostNodeMs = 1500;
    private readonly Dictionary<int, SplicedConnection> _byPlace = [];
    private readonly Dictionary<Claim, SplicedConnection> _byOwner = [];
    private readonly Dictionary<int, Claim> _owners = [];
    private readonly Dictionary<WireAddress, HashSet<SplicedConnection>> _byHome = [];
    private readonly Dictionary<(WireAddress Address, bool IsOurs), int> _open = [];
    private readonly Dictionary<SplicedConnection, (PeerClosing Client, PeerClosing Server)> _closing = [];
    private readonly ConnectionStates _states = new();
    private readonly Queue<SplicedConnection> _unassigned = new();

    /// <summary>
    /// The addresses that are on this node. A connection is ours exactly while its address is among them.
    /// </summary>
    private readonly HashSet<WireAddress> _held = [];

    /// <summary>
    /// The addresses whose packets arrive at this node, including those that wait for a successor node.
    /// </summary>
    private readonly HashSet<WireAddress> _active = [];
    private HashSet<WireAddress> _shared = [];
    private int _all, _ours, _sweepStart;

    /// <summary>The slot that was probed last, and when, so that a burst of packets causes only one probe.</summary>
    private (int Place, long At) _probed;

    /// <summary>
    /// The number of all connections, and of those that are spliced on this node. Any thread may read it.
    /// </summary>
    public (int All, int Ours) Count => (Volatile.Read(ref _all), Volatile.Read(ref _ours));

    /// <inheritdoc cref="ProtectionScope.Colocated"/>
    public HashSet<WireAddress> Colocated { get; set; } = [];

    /// <summary>Removes the conntrack entries of each connection that ends.</summary>
    public Conntrack? Conntrack { get; init; }

    /// <summary>All connections, including those that are kept for other nodes.</summary>
    public IReadOnlyCollection<SplicedConnection> All => _byPlace.Values;

    /// <summary>The open connections that are spliced on this node.</summary>
    public IEnumerable<SplicedConnection> Ours => _byPlace.Values.Where(static c => c.IsOurs && c.IsOpen);

    /// <summary>Whether a connection is being closed, so that <see cref="Turn"/> must be called soon.</summary>
    public bool IsBusy => _closing.Count > 0;

    /// <summary>Whether connections are waiting for <see cref="AssignSome"/>.</summary>
    public bool IsAssigning => _unassigned.Count > 0;

    /// <summary>
    /// The numbers of open connections, by their floating IP and by whether they are spliced on this node.
    /// </summary>
    public IReadOnlyDictionary<(WireAddress Address, bool IsOurs), int> Open => _open;

    /// <summary>A counter that grows whenever a connection opens or ends.</summary>
    public long Version { get; private set; }

    /// <summary>Returns the connections of one floating IP.</summary>
    public HashSet<SplicedConnection> Of(WireAddress home) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_byHome, home, out _) ??= [];

    /// <summary>
    /// Queues a connection that may need another balancer. Assigning many at once would delay the handovers of new
    /// connections.
    /// </summary>
    public void AssignLater(SplicedConnection c)
    {
        if (!c.AwaitsOwner)
        {
            c.AwaitsOwner = true;
            _unassigned.Enqueue(c);
        }
    }

    /// <summary>Assigns the next batch of queued connections to their balancers.</summary>
    public void AssignSome()
    {
        for (int i = 0; i < AssignedAtOnce && _unassigned.TryDequeue(out var c); i++)
        {
            AssignNow(c);
        }
    }

    /// <summary>Returns a connection's record with its current progress.</summary>
    public SpliceRecord RecordOf(SplicedConnection c) => table[c.Place];

    /// <summary>Returns a connection's byte counts so far, together with a cause.</summary>
    public SpliceEnd EndOf(SplicedConnection c, SpliceCause cause) =>
        new(kernel[c.Place].Client.Payload, kernel[c.Place].Server.Payload, cause);

    /// <summary>Starts to manage a connection that has a slot already.</summary>
    /// <param name="claim">The balancer that has offered it.</param>
    /// <param name="end">If set, the connection is closed at once with this cause.</param>
    public void Add(int place, in SpliceRecord record, long now, Claim? claim = null, SpliceCause? end = null)
    {
        var c = _states.Create(place, record, now);
        _byPlace[c.Place] = c;
        _all++;
        c.IsOurs = _held.Contains(c.Record.Home);
        c.IsInherited = claim is null;
        if (c.IsOurs)
        {
            _ours++;
        }

        _ = Of(c.Record.Home).Add(c);
        Tally(c, 1);
        UpdateForwarding(c);
        Own(c, claim);
        if (end is { } cause)
        {
            Close(c, cause, now);
            return;
        }

        // It may have ended, or its address may have moved, during its hand-over.
        if (claim is not null && Check(c, now))
        {
            owner.Protected(RecordOf(c));
        }

        if (!c.IsOurs)
        {
            Leave(c, SpliceCause.Moved);
        }
        else if (c.IsOpen)
        {
            owner.Assign(c);
        }
    }

    /// <summary>Returns the balancer that counts the connection, with its tag, or null if none does.</summary>
    public Claim? OwnerOf(SplicedConnection c) => _owners.TryGetValue(c.Place, out var claim) ? claim : null;

    /// <summary>Sets the balancer that counts the connection from now on. With null, none does.</summary>
    public void Own(SplicedConnection c, Claim? claim)
    {
        Leave(c, SpliceCause.Moved);
        if (claim is { } key)
        {
            _byOwner[key] = c;
            _owners[c.Place] = key;
            c.OrphanUntil = null;
        }
    }

    /// <summary>
    /// Stores another node's connection, which continues here when its packets arrive here. Returns false if the table
    /// is full.
    /// </summary>
    public bool Put(in SpliceRecord record, in Links links, long now)
    {
        // A connection that is being closed here is still alive on the node that sent the record, so it does not count
        // as known.
        int? at = kernel.Find(record.FromServer);
        if (Find(record, at) is { IsClosing: false } known)
        {
            if (known.IsOpen)
            {
                table.Follow(known.Place, record, elsewhere: !known.IsOurs);
            }
            else if (known.IsOurs)
            {
                // The connection ended before this record arrived. Report the end again, or the other members would
                // keep the record.
                owner.Ended(record);
            }

            return true;
        }

        // The record of a hand-over that is still under way here has come back.
        if (at is { } own && !_byPlace.ContainsKey(own) && table[own].Numbers == record.Numbers)
        {
            return true;
        }

        // The client's port may have been reused before the end of the previous connection was reported.
        if (Find(record.FromClient) is { } former)
        {
            End(former, SpliceCause.ResetByClient);
        }

        int place = table.Put(record, links, 0);
        if (place >= 0)
        {
            Add(place, record, now);
        }

        return place >= 0;
    }

    /// <summary>
    /// Checks a record that a passive node keeps. Returns true if it is missing here and should be stored. The active
    /// node knows every live connection, and reports the end of any other. The record may be old, so it replaces
    /// nothing.
    /// </summary>
    public bool IsMissing(in SpliceRecord record)
    {
        if (!_held.Contains(record.Home))
        {
            return kernel.Find(record.FromClient) is null && kernel.Find(record.FromServer) is null;
        }

        if (Find(record) is not { IsOpen: true })
        {
            owner.Ended(record);
        }

        return false;
    }

    /// <summary>
    /// Handles another node's report that a connection has ended. Returns false if the connection is spliced here and
    /// still open, which that node cannot see.
    /// </summary>
    public bool Drop(in SpliceRecord record)
    {
        var c = Find(record);
        if (c is { IsOurs: false } kept)
        {
            End(kept, SpliceCause.Ended);
        }

        return c is not { IsOurs: true, IsOpen: true };
    }

    /// <summary>
    /// Takes over an address and its connections. Returns those connections, so that their retransmissions can be
    /// triggered.
    /// </summary>
    public List<SplicedConnection> Take(WireAddress front, long now)
    {
        _ = _held.Add(front);
        var taken = Of(front).Where(static c => !c.IsOurs).ToList();
        foreach (var (i, c) in taken.Index())
        {
            // Triggering retransmissions takes a while, and the connections that it has not reached yet must not all be
            // probed at once.
            c.IsInherited = true;
            c.Since = now;
            c.AskedAt = now + (i / AskedPerMs);
            c.HasStandbyRoutes = true;
            SetOurs(c, true);
            if (c.IsOpen)
            {
                // Its packets went to another node. That was no idle time, and what this node has seen of it is out of
                // date.
                const SideFlags seen = SideFlags.Placed | SideFlags.HasClock | SideFlags.StrayReset;
                kernel[c.Place].Client.Flags &= ~seen;
                kernel[c.Place].Server.Flags &= ~seen;
                kernel[c.Place].Server.Promise = 0;
                kernel[c.Place].Client.Promise = 0;
                AssignLater(c);
            }
            else
            {
                // It ended here while no node had the address, so nobody has reported that.
                owner.Ended(c.Record);
            }
        }

        return taken;
    }

    /// <summary>Gives an address and its connections up to another node.</summary>
    public void Give(WireAddress front)
    {
        _ = _held.Remove(front);
        foreach (var c in Of(front).Where(static c => c.IsOurs))
        {
            if (c.IsOpen && kernel[c.Place].MovedAt >= c.ReportedAt)
            {
                owner.Protected(RecordOf(c));
            }

            c.OrphanUntil = null;
            SetOurs(c, false);
            Leave(c, SpliceCause.Moved);
        }
    }

    /// <summary>
    /// Sets whether an address's packets arrive at this node. If all nodes are active, a client's packets are spliced
    /// on the node that has the return address.
    /// </summary>
    public void SetActive(WireAddress address, bool isActive)
    {
        _ = isActive ? _active.Add(address) : _active.Remove(address);
        foreach (var c in Of(address))
        {
            UpdateForwarding(c);
        }
    }

    /// <summary>
    /// Sets the addresses that all nodes have. Connections from before an address was shared have no separate return
    /// address.
    /// </summary>
    public void SetShared(HashSet<WireAddress> addresses)
    {
        var changed = _shared;
        _shared = addresses;
        changed.SymmetricExceptWith(addresses);
        foreach (var c in changed.SelectMany(Of))
        {
            UpdateForwarding(c);
        }
    }

    /// <summary>Closes the connections of an address that no node takes over.</summary>
    public void Stop(WireAddress front, CloseKind kind, long now)
    {
        _ = _held.Remove(front);
        foreach (var c in Of(front).Where(c => c.IsOurs && c.IsOpen).ToList())
        {
            Close(c, SpliceCause.Closed, now, kind);
        }
    }

    /// <summary>Closes the idle connections of an address.</summary>
    public void CloseIdle(WireAddress front, long now)
    {
        foreach (var c in Of(front).Where(c => c.IsOurs && c.IsOpen && now - kernel[c.Place].MovedAt >= RestMs))
        {
            Close(c, SpliceCause.Closed, now);
        }
    }

    /// <summary>
    /// Resets the connections of the matching clients that are spliced on this node, and returns their number.
    /// </summary>
    public int Disconnect(Func<WireAddress, bool> isMeant, long now)
    {
        var meant = Ours.Where(c => isMeant(c.Record.Client.Address)).ToList();
        meant.ForEach(c => Close(c, SpliceCause.Closed, now, CloseKind.Reset));
        return meant.Count;
    }

    /// <summary>Closes a connection at its balancer's request.</summary>
    public void Close(Claim claim, long now)
    {
        if (_byOwner.TryGetValue(claim, out var c))
        {
            Close(c, SpliceCause.Closed, now);
        }
    }

    /// <summary>Handles an event that the BPF programs report for a slot.</summary>
    public void OnKernelEvent(in KernelEvent what, long now)
    {
        if (kernel[what.Index].Tag != what.Tag
            || kernel[what.Index].State is not (KernelState.Overlap or KernelState.Spliced or KernelState.Closing))
        {
            return;
        }

        if (what.What == SideFlags.TooBig)
        {
            bool server = what.Side == 0;
            ref var k = ref kernel[what.Index];
            injector.SendError(what.Index, server, what.Number, server ? k.Server.Mtu : k.Client.Mtu);
        }
        else if (what.What == SideFlags.Probe)
        {
            // For a SYN, either peer's reply to the probe serves as the challenge ACK. A peer that has forgotten the
            // connection then resets it.
            if (_probed != (what.Index, now))
            {
                _probed = (what.Index, now);
                injector.Probe(what.Index, server: false);
                injector.Probe(what.Index, server: true);
            }
        }
        else if (_byPlace.TryGetValue(what.Index, out var c))
        {
            _ = Check(c, now);
        }
    }

    /// <summary>
    /// Checks one block of slots for timeouts, due keepalives, and closes whose event did not fit into the ring buffer.
    /// It is called a few times a second.
    /// </summary>
    public void Sweep(long now)
    {
        _sweepStart = (_sweepStart + KernelSlots.Block) % kernel.Capacity;
        IEnumerable<SplicedConnection> some = _byPlace.Values;
        if (_byPlace.Count > KernelSlots.Block)
        {
            some = Enumerable.Range(_sweepStart, KernelSlots.Block).Select(KernelSlots.PlaceAt)
                .Where(_byPlace.ContainsKey)
                .Select(p => _byPlace[p]);
        }

        foreach (var c in some)
        {
            if (Check(c, now) && c.IsOurs && !CloseIfExpired(c, now))
            {
                ProbeAndReport(c, now);
            }
        }
    }

    /// <summary>Takes the next step for each connection that is being closed.</summary>
    public void Turn(long now)
    {
        foreach (var c in _closing.Keys)
        {
            Step(c, now);
        }
    }

    private void AssignNow(SplicedConnection c)
    {
        if (c.IsOpen && c.AwaitsOwner)
        {
            c.AwaitsOwner = false;
            if (c.IsOurs)
            {
                owner.Assign(c);
            }
        }
    }

    private void SetOurs(SplicedConnection c, bool isOurs)
    {
        Tally(c, -1);
        c.IsOurs = isOurs;
        _ours += isOurs ? 1 : -1;
        Tally(c, 1);
    }

    private void Tally(SplicedConnection c, int change)
    {
        if (c.IsOpen)
        {
            var key = (c.Record.Home, c.IsOurs);
            ref int count = ref CollectionsMarshal.GetValueRefOrAddDefault(_open, key, out _);
            count += change;
            if (count == 0)
            {
                _ = _open.Remove(key);
            }

            Version++;
        }
    }

    private void UpdateForwarding(SplicedConnection c)
    {
        ref var manners = ref kernel[c.Place].Manners;
        var home = c.Record.Home;
        var away = KernelOptions.None;
        if (!_active.Contains(home) && _shared.Contains(home))
        {
            away = KernelOptions.Away | KernelOptions.ServerAway;
        }
        else if (!_active.Contains(home) && home != c.Record.Front.Address)
        {
            away = KernelOptions.Away;
        }

        manners = (manners & ~(KernelOptions.Away | KernelOptions.ServerAway)) | away;
    }

    private void Step(SplicedConnection c, long now)
    {
        ref var k = ref kernel[c.Place];
        var (client, server) = _closing[c];
        if (client.Step(k.Client, k.Server, now) is { } toClient)
        {
            injector.Send(c.Place, server: false, toClient);
        }

        if (server.Step(k.Server, k.Client, now) is { } toServer)
        {
            injector.Send(c.Place, server: true, toServer);
        }

        if (client.IsDone && server.IsDone)
        {
            End(c, SpliceCause.Closed);
        }
    }

    /// <summary>Handles a RST or FINs from the peers. Returns whether the connection is still open.</summary>
    private bool Check(SplicedConnection c, long now)
    {
        ref var k = ref kernel[c.Place];
        if (c.IsClosing)
        {
            return false;
        }

        if (k.Client.Has(SideFlags.SaidReset) || k.Server.Has(SideFlags.SaidReset))
        {
            // The RST was forwarded, but nobody would retransmit it if it were lost.
            Close(c, k.Client.Has(SideFlags.SaidReset) ? SpliceCause.ResetByClient : SpliceCause.ResetByServer, now,
                CloseKind.Reset);
        }
        else if ((k.Client.Flags & k.Server.Flags & SideFlags.SaidEnd) != 0)
        {
            Finish(c, SpliceCause.Ended, now);

            // The last segments may have been lost, and be retransmitted. They go to the node that has the address.
            bool delivered = !c.IsOurs || (k.Client.HasAllOf(k.Server) && k.Server.HasAllOf(k.Client));
            if (k.Client.Has(SideFlags.OpenedAnew)
                || now - Math.Max(c.OverSince!.Value, k.MovedAt) >= (delivered ? LingerMs : MaxLingerMs))
            {
                End(c, SpliceCause.Ended);
            }
        }

        return c.IsOpen;
    }

    /// <summary>Closes the connection if it has timed out or a peer is dead, and returns whether it did.</summary>
    private bool CloseIfExpired(SplicedConnection c, long now)
    {
        ref var k = ref kernel[c.Place];

        // Both peers answer with a RST: the connection ended just before its node failed. One of them may have replied
        // from TIME-WAIT at first.
        bool gone = (k.Client.Flags & k.Server.Flags & SideFlags.StrayReset) != 0
            && (k.Client.Flags & k.Server.Flags & SideFlags.Placed) == 0 && now - c.Since >= GoneMs;
        bool isLate = now - c.Since >= LostNodeMs + (_ours / AskedPerMs);
        SpliceCause? cause;
        if (gone)
        {
            cause = SpliceCause.Ended;
        }
        else if (c.ClientAlive.IsDead || (isLate && MayBeLost(c.Record.Client, k.Client)))
        {
            cause = SpliceCause.ResetByClient;
        }
        else if (c.ServerAlive.IsDead || (isLate && MayBeLost(c.Record.Server, k.Server)))
        {
            cause = SpliceCause.ResetByServer;
        }
        else if (now >= c.OrphanUntil && !c.AwaitsOwner)
        {
            cause = SpliceCause.Closed;
        }
        else
        {
            cause = Timeouts.Of(c.Record.Settings, k, now - Math.Max(c.Since, k.MovedAt));
        }

        if (cause is { } end)
        {
            Close(c, end, now);
        }

        return cause is not null;
    }

    /// <summary>
    /// Returns whether the peer runs on a cluster node and has not responded since the failover. The other peer would
    /// wait for it for ever.
    /// </summary>
    private bool MayBeLost(in Endpoint peer, in Side side) =>
        !side.Has(SideFlags.Placed) && Colocated.Contains(peer.Address);

    private void ProbeAndReport(SplicedConnection c, long now)
    {
        ref var k = ref kernel[c.Place];
        bool placed = (k.Client.Flags & k.Server.Flags & SideFlags.Placed) != 0;
        bool rests = now - k.MovedAt >= RestMs;

        // The other FIN may have passed through another node. Then a peer has forgotten the connection, and answers a
        // probe with a RST.
        bool mayBeOver = c.IsInherited && ((k.Client.Flags | k.Server.Flags) & SideFlags.SaidEnd) != 0;

        // Probes back off exponentially: each one waits as long again as the connection has waited so far.
        bool again = now - c.AskedAt >= Math.Max(RestMs, c.AskedAt - Math.Max(c.Since, k.MovedAt))
            || (now > c.AskedAt && (MayBeLost(c.Record.Client, k.Client) || MayBeLost(c.Record.Server, k.Server)));
        bool isBlocked = rests
            && (mayBeOver || Timeouts.Holds(k.Client, k.Server) || Timeouts.Holds(k.Server, k.Client));
        bool stuck = again && (!placed || isBlocked);
        if (stuck || (c.HasStandbyRoutes && now - c.AskedAt > RestMs))
        {
            // The route to a peer may have changed, or what is known of the peers is out of date.
            if (stuck)
            {
                c.AskedAt = now;
            }

            c.HasStandbyRoutes = false;
            (k.Server.Interface, k.Client.Interface) =
                owner.LinksOf(c.Record) ?? new Links(k.Server.Interface, k.Client.Interface);
        }

        if (c.ClientAlive.Probes(c.Record.Settings.Client, k.Client.Packets, c.Since, now) || stuck)
        {
            injector.Probe(c.Place, server: false);
        }

        if (c.ServerAlive.Probes(c.Record.Settings.Server, k.Server.Packets, c.Since, now) || stuck)
        {
            injector.Probe(c.Place, server: true);
        }

        // A successor node needs the sequence numbers of an idle connection to probe it through a firewall; the packets
        // of a busy one show them anyway. All connections together cost the ring at most one record per millisecond.
        if (placed && k.MovedAt >= c.ReportedAt && now - c.ReportedAt >= Math.Max(rests ? RestMs : RestlessMs, _ours))
        {
            c.ReportedAt = now;
            owner.Protected(RecordOf(c));
        }
    }

    private void Close(SplicedConnection c, SpliceCause cause, long now, CloseKind kind = CloseKind.IfHere)
    {
        if (c.IsClosing)
        {
            return;
        }

        kernel.Switch(c.Place, KernelState.Closing);
        var k = kernel[c.Place];
        _closing[c] = (new PeerClosing(k.Client, k.Server, kind, now), new PeerClosing(k.Server, k.Client, kind, now));
        c.IsClosing = true;
        Finish(c, cause, now);
    }

    private SplicedConnection? Find(in Flow flow)
    {
        if (kernel.Find(flow) is { } place && _byPlace.TryGetValue(place, out var c))
        {
            return c;
        }

        return null;
    }

    /// <summary>Finds exactly this connection, and not another one from the same port.</summary>
    private SplicedConnection? Find(in SpliceRecord record) => Find(record, kernel.Find(record.FromServer));

    private SplicedConnection? Find(in SpliceRecord record, int? place)
    {
        if (_byPlace.TryGetValue(place ?? -1, out var c)
            && (c.Record.Client, c.Record.Front, c.Record.Numbers) == (record.Client, record.Front, record.Numbers))
        {
            return c;
        }

        return null;
    }

    /// <summary>Reports to the connection's balancer, only once, that it no longer counts the connection.</summary>
    private void Leave(SplicedConnection c, SpliceCause cause)
    {
        if (_owners.Remove(c.Place, out var claim))
        {
            _ = _byOwner.Remove(claim);
            owner.Left(claim, EndOf(c, cause));
        }
    }

    /// <summary>
    /// Marks a connection as ended. It is logged now, so a successor node must not adopt it. Its slot is kept for its
    /// last segments.
    /// </summary>
    private void Finish(SplicedConnection c, SpliceCause cause, long now)
    {
        if (c is { IsOpen: true, IsOurs: true })
        {
            owner.Ended(c.Record);
        }

        if (c.IsOpen)
        {
            Conntrack?.Forget(c.Record);
        }

        AssignNow(c);
        Tally(c, -1);
        c.OverSince ??= now;
        Leave(c, cause);
    }

    private void End(SplicedConnection c, SpliceCause cause)
    {
        Finish(c, cause, c.Since);
        _ = _byPlace.Remove(c.Place);
        _ = Of(c.Record.Home).Remove(c);
        _ = _closing.Remove(c);
        _all--;
        if (c.IsOurs)
        {
            _ours--;
        }

        table.Remove(c.Place, c.Record);
        owner.Forgotten(c.Record);
    }
}
