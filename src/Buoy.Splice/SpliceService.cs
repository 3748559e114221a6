using System.Net;
using Buoy.Linux.Netlink;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Splice;

/// <summary>
/// Receives the connection events that must be replicated to the other nodes. It is called on the splicer's thread.
/// </summary>
public interface ISpliceJournal
{
    /// <summary>
    /// Called when a connection is spliced on this node, so that another node could continue it. Called again when it
    /// has made progress.
    /// </summary>
    void Begun(in SpliceRecord record);

    /// <summary>Called when a connection has ended.</summary>
    void Ended(in SpliceRecord record);

    /// <summary>
    /// Called when a connection's sockets have delivered all their data. <see cref="Begun"/> will follow.
    /// </summary>
    /// <param name="holds">False if a socket has received more data after all, which withdraws the record.</param>
    void Announce(in SpliceRecord record, bool holds)
    {
    }

    /// <summary>Sends the records that are due, or all of them. Returns the latest time for the next call.</summary>
    long Flush(long now, bool all) => long.MaxValue;
}

/// <summary>
/// Splices connections for the balancers of a node. The balancers are separate, unprivileged processes, which offer
/// their sockets over a <see cref="SpliceChannel"/>. The balancer that listens on a connection's port counts and logs
/// it, no matter which one accepted it.
/// </summary>
public sealed class SpliceService : ISpliceOwner, IDisposable
{
    /// <summary>How long a stopped balancer's connections wait for the next one, or for a move.</summary>
    private const int OrphanMs = 2000;
    private const int KeepMs = 900;
    private readonly SpliceKernel _kernel;
    private readonly Splicer _splicer;
    private readonly SpliceInterfaces _interfaces;
    private readonly ISpliceJournal _journal;
    private readonly NetlinkSocket _notices = NetlinkSocket.Open(NetlinkSocket.GroupTrafficControl);
    private readonly IpsecPolicies _ipsec = new();
    private readonly string _directory;
    private readonly Action<string> _log;

    /// <summary>The balancers, with the one that most recently began to serve at the end.</summary>
    private readonly List<BalancerLink> _balancers = [];

    /// <summary>Records of other nodes for which this node has no route or no free slot.</summary>
    private readonly Dictionary<Flow, SpliceRecord> _unkept = [];
    private readonly HashSet<UnprotectedReason> _logged = [];
    private readonly byte[] _buffer = new byte[SpliceChannel.BufferBytes];
    private ProtectionScope _fronts = ProtectionScope.None;
    private int[] _floating = [];
    private ulong _lastTag;
    private long _keptAt;

    /// <summary>
    /// Spans every port range that this node has had. Balancers need no messages about ports outside it.
    /// </summary>
    private (int First, int Last) _ownPorts = (int.MaxValue, 0);

    /// <param name="kernel">The BPF programs. The service takes ownership of them.</param>
    /// <param name="journal">Replicates the records to the other nodes.</param>
    /// <param name="directory">Where the <see cref="BalancerSockets"/> are.</param>
    /// <param name="log">Receives messages for the operator, on the splicer's thread.</param>
    public SpliceService(
        SpliceKernel kernel, ISpliceNetwork network, ISpliceJournal journal, string directory, Action<string> log)
    {
        _kernel = kernel;
        _journal = journal;
        _directory = directory;
        _log = log;
        _interfaces = new SpliceInterfaces(kernel.Attachments, network, log);
        _splicer = new Splicer(kernel, this, journal, Sweep);
        _splicer.Post(() =>
        {
            _splicer.Watch(_notices.Fd, OnNotice);
            if (_ipsec.Fd is { } fd)
            {
                _splicer.Watch(fd, FollowIpsec);
                FollowIpsec();
            }

            ConnectToBalancers();
        });
        _splicer.Start();
    }

    /// <summary>
    /// The reason why this node could not continue another node's connections now, or null if it could.
    /// </summary>
    public string? Impairment { get; private set; }

    /// <summary>
    /// The findings of the balancers that are listening, or null if none of them has any information. Any thread may
    /// read it.
    /// </summary>
    public IReadOnlyList<BackendFinding>? Findings { get; private set; }

    /// <summary>
    /// The numbers of connections that still have their sockets, that are spliced on this node, and that this node
    /// could continue for another.
    /// </summary>
    public (int Offered, int Here, int Kept) Count
    {
        get
        {
            var (all, ours) = Connections.Count;
            return (_splicer.Offered.Count, ours, all - ours);
        }
    }

    private SplicedConnections Connections => _splicer.Connections;

    /// <summary>Connects to the balancers whose sockets have appeared since the last call.</summary>
    public void FindBalancers() => _splicer.Post(ConnectToBalancers);

    /// <summary>Sets which connections may be protected from now on.</summary>
    public void Use(ProtectionScope fronts) => _splicer.Post(() =>
    {
        _fronts = fronts with { Encrypted = _fronts.Encrypted };
        Connections.Colocated = [.. fronts.Colocated.Select(WireAddress.Of)];
        if (fronts.LastPort > 0 && (fronts.FirstPort < _ownPorts.First || fronts.LastPort > _ownPorts.Last))
        {
            _ownPorts = (Math.Min(_ownPorts.First, fronts.FirstPort), Math.Max(_ownPorts.Last, fronts.LastPort));
            _balancers.ForEach(SendPorts);
        }

        foreach (var address in fronts.Addresses)
        {
            _kernel.AddFloating(WireAddress.Of(address));
        }

        KeepAttached();
        Broadcast(SpliceMessage.Of(_fronts));
    });

    /// <summary>Stores another node's connections, so that they continue here when their address moves here.</summary>
    public void Keep(IReadOnlyList<SpliceRecord> records) => _splicer.Post(() => Put(records));

    /// <summary>
    /// Reconciles the records that a passive node keeps with this node's. That node may have missed a connection's end,
    /// or this node may have lost the connection.
    /// </summary>
    public void Compare(IReadOnlyList<SpliceRecord> kept) =>
        _splicer.Post(() => Put([.. kept.Where(r => Connections.IsMissing(r))]));

    /// <summary>Removes connections that another node reports as ended.</summary>
    public void Drop(IReadOnlyList<SpliceRecord> records) => _splicer.Post(() =>
    {
        foreach (var record in records)
        {
            _ = _unkept.Remove(record.FromServer);
            if (!Connections.Drop(record))
            {
                // That node mistook the connection for its own. As a passive node, it needs the record again.
                _journal.Begun(record);
            }
        }
    });

    /// <summary>
    /// Called when an address has moved to this node. Its connections continue here, and stalled ones are made to
    /// retransmit.
    /// </summary>
    public void Take(IPAddress front) => _splicer.Post(() =>
    {
        _splicer.Wake(Connections.Take(WireAddress.Of(front), MonotonicMs()));
        foreach (var (flow, record) in _unkept)
        {
            if (record.Home == WireAddress.Of(front))
            {
                _ = _unkept.Remove(flow);
            }
        }
    });

    /// <summary>Called when an address has moved to another node.</summary>
    public void Give(IPAddress front) => _splicer.Post(() =>
    {
        Connections.Give(WireAddress.Of(front));
        _ = _journal.Flush(MonotonicMs(), all: true);
    });

    /// <inheritdoc cref="SplicedConnections.SetActive"/>
    public void SetActive(IPAddress address, bool isActive) =>
        _splicer.Post(() => Connections.SetActive(WireAddress.Of(address), isActive));

    /// <inheritdoc cref="SplicedConnections.SetShared"/>
    public void SetShared(IReadOnlyList<IPAddress> addresses) =>
        _splicer.Post(() => Connections.SetShared([.. addresses.Select(WireAddress.Of)]));

    /// <summary>Closes the connections of an address that no node has any more.</summary>
    /// <param name="certain">True if no other node can have taken the address unnoticed.</param>
    public void Stop(IPAddress front, bool certain) => _splicer.Post(() =>
    {
        _splicer.Stop(WireAddress.Of(front), certain ? CloseKind.AtOnce : CloseKind.IfHere);
        _ = _journal.Flush(MonotonicMs(), all: true);
    });

    /// <summary>Closes the connections of an address that are idle at the moment.</summary>
    public void CloseIdle(IPAddress front) =>
        _splicer.Post(() => Connections.CloseIdle(WireAddress.Of(front), MonotonicMs()));

    /// <summary>Resets the connections of these clients that are spliced on this node.</summary>
    /// <param name="done">Receives the number of connections that were reset, on the splicer's thread.</param>
    public void Disconnect(IPNetwork clients, Action<int> done) =>
        _splicer.Post(() => done(_splicer.Disconnect(client => clients.Contains(client.Address))));

    /// <summary>
    /// Returns the connections of an address that are spliced on this node, and their packet count. It blocks until the
    /// splicer's thread has replied.
    /// </summary>
    public (IReadOnlyList<SpliceRecord> Records, long Packets) List(IPAddress front)
    {
        var listed = new TaskCompletionSource<(IReadOnlyList<SpliceRecord>, long)>();
        _splicer.Post(() =>
        {
            var home = WireAddress.Of(front);
            var all = Connections.Of(home).Where(static c => c.IsOurs && c.IsOpen)
                .Select(static c => (c.Record, c.Place))
                .Concat(_splicer.Offered.Select(static p => (p.Record, p.Place)))
                .Where(c => c.Record.Home == home).ToList();
            listed.SetResult(([.. all.Select(static c => c.Record)],
                all.Sum(c => (long)_kernel[c.Place].Client.Packets + _kernel[c.Place].Server.Packets)));
        });
        return listed.Task.Result;
    }

    /// <summary>
    /// Lists the open connections of all nodes, with a version number that changes whenever one opens or ends.
    /// </summary>
    /// <param name="listed">Called on the splicer's thread.</param>
    public void Records(Action<IEnumerable<SpliceRecord>, long> listed) => _splicer.Post(() =>
        listed(Connections.All.Where(static c => c.IsOpen).Select(static c => c.Record), Connections.Version));

    /// <summary>
    /// Lists this node's own connections and those that it keeps for other nodes, for a new cluster membership. The
    /// lists may be read over many iterations of the splicer's loop: each record is built when it is read, and
    /// connections that have ended by then are left out.
    /// </summary>
    public void ReportRecords(Action<IEnumerable<SpliceRecord>, IEnumerable<SpliceRecord>> joined) =>
        _splicer.Post(() =>
    {
        var all = Connections.All.ToLookup(static c => c.IsOurs);
        joined(all[true].Where(static c => c.IsOpen).Select(Connections.RecordOf),
            all[false].Where(static c => c.IsOpen).Select(Connections.RecordOf));
    });

    /// <summary>Runs an action on the splicer's thread.</summary>
    public void Post(Action action) => _splicer.Post(action);

    /// <summary>
    /// Counts the connections by floating IP, and passes the result on the splicer's thread. The balancers' reasons are
    /// those requested by the previous call.
    /// </summary>
    /// <param name="hasSockets">
    /// False if no client is connected. Then no balancer is woken up to report its reasons.
    /// </param>
    public void CountByAddress(
        Action<IReadOnlyDictionary<IPAddress, SpliceCensus>> counted, bool hasSockets = true) => _splicer.Post(() =>
    {
        var open = Connections.Open;
        var reasons = _balancers.SelectMany(static b => b.Census)
            .Concat(_splicer.Offered.Select(static p =>
                new SpliceEntry(p.Record.Front.Address, 1, (int)UnprotectedReason.Young)))
            .ToLookup(static e => e.Address);
        counted(open.Keys.Select(static k => k.Address).Union(reasons.Select(static r => r.Key)).ToDictionary(
            static a => a.Address,
            a => new SpliceCensus(open.GetValueOrDefault((a, true)), open.GetValueOrDefault((a, false)),
                reasons[a].AggregateBy(static e => (UnprotectedReason)e.Kind, 0, static (n, e) => n + e.Number)
                    .ToDictionary())));

        // Requests must not pile up for a balancer that hangs.
        foreach (var balancer in _balancers.Where(b =>
            !b.Outbox.IsFull && ((hasSockets && _fronts.Addresses.Count > 0) || b.Census.Length > 0)))
        {
            balancer.Outbox.Send(new SpliceMessage(SpliceMessageKind.Census));
        }
    });

    /// <inheritdoc/>
    void ISpliceOwner.Protected(in SpliceRecord record) => _journal.Begun(record);

    /// <inheritdoc/>
    void ISpliceOwner.Assign(SplicedConnection connection) => Assign(connection);

    /// <inheritdoc/>
    Links? ISpliceOwner.LinksOf(in SpliceRecord record) => _interfaces.Of(record);

    /// <inheritdoc/>
    void ISpliceOwner.Returned(in SpliceOffer offer, UnprotectedReason reason, SpliceCause cause)
    {
        if (reason is UnprotectedReason.Unseen or UnprotectedReason.Interface or UnprotectedReason.Full
            && _logged.Add(reason))
        {
            _log($"the connection from {offer.Record.Client} to {offer.Record.Front} is not protected: " + reason switch
            {
                UnprotectedReason.Unseen =>
                    "its packets do not reach Buoy's BPF program. Look for a tc filter that ends the "
                    + "chain before it, or for NAT on this node",
                UnprotectedReason.Full when DescriptorBudget.IsReserved(offer.ServerFd) =>
                    $"the daemon's limit of {ControlSocket.DescriptorLimit()} open files is too low",
                UnprotectedReason.Full => $"{_kernel.Capacity} connections are protected already",
                _ => _interfaces.Impairment
                    ?? "its packets use an interface that is no Ethernet, or that has no floating IP",
            });
        }

        TcpSequenceState.LimitUnsent(offer.ClientFd, 0);
        TcpSequenceState.LimitUnsent(offer.ServerFd, 0);
        Broadcast(PortOf(offer.Record, taken: false));

        // If the balancer is gone, the outbox closes the sockets.
        offer.Claim.Balancer.Outbox.Send(new SpliceMessage(SpliceMessageKind.Returned, offer.Claim.Tag)
        {
            ClientFd = offer.ClientFd, ServerFd = offer.ServerFd, Reason = reason,
            ForServer = offer.ForServer.ToArray(), ForClient = offer.ForClient.ToArray(),
            End = new SpliceEnd(offer.Record.Bytes.Client, offer.Record.Bytes.Server, cause),
        });
    }

    /// <inheritdoc/>
    void ISpliceOwner.Left(Claim claim, in SpliceEnd end) =>
        claim.Balancer.Outbox.Send(new SpliceMessage(SpliceMessageKind.Ended, claim.Tag) { End = end });

    /// <inheritdoc/>
    void ISpliceOwner.Ended(in SpliceRecord record) => _journal.Ended(record);

    /// <inheritdoc/>
    void ISpliceOwner.Forgotten(in SpliceRecord record) => SendPort(record, taken: false);

    /// <summary>
    /// Stops the service. Connections that are spliced on this node continue. If there are none, the programs are
    /// detached.
    /// </summary>
    public void Dispose()
    {
        _splicer.Post(() => Broadcast(SpliceMessage.Of(_fronts with { Paused = true })));
        _splicer.Dispose();
        if (!Connections.Ours.Any())
        {
            _interfaces.Keep(needed: false);
        }

        foreach (var balancer in _balancers)
        {
            balancer.Outbox.Flush();
            balancer.Outbox.Dispose();
            _ = close(balancer.Fd);
        }

        _notices.Dispose();
        _ipsec.Dispose();
        _kernel.Dispose();
    }

    private void Sweep(long now)
    {
        if (now - _keptAt >= KeepMs)
        {
            _keptAt = now;
            KeepAttached();
            Put([.. _unkept.Values]);
            Impairment = _interfaces.Impairment ?? UnkeptReason();
        }
    }

    /// <summary>Returns why records of other nodes could not be stored, or null if all were stored.</summary>
    private string? UnkeptReason()
    {
        if (_unkept.Count == 0)
        {
            return null;
        }

        if (Connections.Count.All >= _kernel.Capacity)
        {
            return "its table of connections is full";
        }

        var first = _unkept.Values.First();
        return $"no Ethernet route to {first.Client.Address} or {first.Server.Address}";
    }

    private void FollowIpsec()
    {
        var destinations = _ipsec.Destinations();
        if (!destinations.SequenceEqual(_fronts.Encrypted))
        {
            _fronts = _fronts with { Encrypted = destinations };
            Broadcast(SpliceMessage.Of(_fronts));
        }
    }

    private void OnNotice()
    {
        while (_notices.Receive(_buffer) != 0)
        {
            // The notifications are only drained. Whatever has changed, all interfaces are checked.
        }

        Repair();
    }

    /// <summary>
    /// Attaches lost programs again, and then probes all connections. The node's TCP stack may have reset a peer
    /// meanwhile, and the other peer must learn of it.
    /// </summary>
    private void Repair() => _splicer.Wake(_interfaces.Repair() ? [.. Connections.Ours] : []);

    private void KeepAttached()
    {
        Repair();
        _interfaces.Keep(needed: _fronts.IsWanted || Connections.Count.All + _splicer.Offered.Count > 0);
        _floating = _interfaces.With(_fronts.Addresses);
    }

    private void Put(IReadOnlyList<SpliceRecord> records)
    {
        foreach (var record in records)
        {
            if (_interfaces.Of(record) is not { } links || !Connections.Put(record, links, MonotonicMs()))
            {
                _unkept[record.FromServer] = record;
                continue;
            }

            _ = _unkept.Remove(record.FromServer);
            SendPort(record, taken: true);
        }
    }

    private void ConnectToBalancers()
    {
        foreach (var (path, fd) in BalancerSockets.Connect(_directory, p => _balancers.Exists(b => b.Path == p)))
        {
            var balancer = new BalancerLink(path, fd, new SpliceOutbox(fd, room => _splicer.WatchWritable(fd, room)));
            _balancers.Add(balancer);
            _splicer.Watch(fd, () => ReceiveMessages(balancer));
            SendPorts(balancer);
            balancer.Outbox.Send(SpliceMessage.Of(_fronts));
        }
    }

    private void ReceiveMessages(BalancerLink balancer)
    {
        balancer.Outbox.Flush();
        balancer.IsPaused &= balancer.Outbox.IsFull;
        bool closed = false;
        while (!balancer.IsPaused && SpliceChannel.Receive(balancer.Fd, _buffer, out closed) is { } message)
        {
            switch (message.Kind)
            {
                case SpliceMessageKind.Offer:
                    Begin(new Claim(balancer, message.Tag), message);

                    // Returned sockets stay open while they wait in the outbox. Unread offers take no descriptor, so
                    // reading is paused.
                    if (balancer.Outbox.IsFull && DescriptorBudget.IsReserved(message.ServerFd))
                    {
                        balancer.IsPaused = true;
                        _splicer.WatchOnlyWritable(balancer.Fd);
                    }

                    break;
                case SpliceMessageKind.Close:
                    _splicer.Close(new Claim(balancer, message.Tag));
                    break;
                case SpliceMessageKind.Serving:
                    balancer.Binds = message.Entries;
                    _ = _balancers.Remove(balancer);
                    _balancers.Add(balancer);
                    AssignAll();
                    CollectFindings();
                    break;
                case SpliceMessageKind.Leaving:
                    balancer.IsLeaving = true;
                    break;
                case SpliceMessageKind.Census:
                    balancer.Census = message.Entries;
                    break;
                case SpliceMessageKind.Findings:
                    balancer.Findings = BackendFinding.Read(message.ForServer);
                    CollectFindings();
                    break;
            }
        }

        if (closed)
        {
            balancer.IsGone = true;
            balancer.Binds = [];
            _splicer.Forget(balancer.Fd);
            balancer.Outbox.Dispose();
            _ = _balancers.Remove(balancer);
            _ = close(balancer.Fd);
            AssignAll();
            CollectFindings();
        }
    }

    private void CollectFindings()
    {
        var knowing = _balancers.FindAll(static b => b is { Binds.Length: > 0, Findings: not null });
        Findings = knowing.Count == 0 ? null : [.. knowing.SelectMany(static b => b.Findings!).Distinct()];
    }

    private void AssignAll()
    {
        foreach (var connection in Connections.Ours)
        {
            Connections.AssignLater(connection);
        }
    }

    /// <summary>A balancer that no longer listens keeps its connections only until another one does.</summary>
    private void Assign(SplicedConnection c)
    {
        var former = Connections.OwnerOf(c)?.Balancer;
        var front = _fronts.Mapped.Where(m => m.Front == c.Record.Front).Select(static m => m.Listener)
            .FirstOrDefault(c.Record.Front);
        if (former?.Serves(front) == true)
        {
            return;
        }

        if (_balancers.FindLast(b => b.Serves(front)) is { } next)
        {
            var r = c.Record;
            ulong tag = SpliceMessage.Adopted | ++_lastTag;
            Connections.Own(c, new Claim(next, tag));
            next.Outbox.Send(new SpliceMessage(SpliceMessageKind.Adopt, tag)
            {
                Settings = r.Settings, End = Connections.EndOf(c, default),
                Entries = [new(r.Client.Address, r.Client.Port), new(front.Address, front.Port),
                    new(r.Source.Address, r.Source.Port), new(r.Server.Address, r.Server.Port)],
            });
        }
        else if (former is { IsGone: true })
        {
            Connections.Own(c, null);
            c.OrphanUntil = former.IsLeaving ? MonotonicMs() + OrphanMs : null;
        }
    }

    private void Begin(Claim claim, SpliceMessage m)
    {
        var settings = m.Settings with
        {
            Client = SpliceSocketOptions.WithKeepAlive(m.Settings.Client, m.ClientFd),
            Server = SpliceSocketOptions.WithKeepAlive(m.Settings.Server, m.ServerFd),
        };
        SpliceRecord record;
        if (TcpSequenceState.EndsOf(m.ClientFd) is { } c && TcpSequenceState.EndsOf(m.ServerFd) is { } s)
        {
            record = new SpliceRecord(
                Endpoint.Of(c.Remote), Endpoint.Of(c.Local), Endpoint.Of(s.Local), Endpoint.Of(s.Remote),
                default, default, default, default, settings);
        }
        else
        {
            record = default(SpliceRecord) with
            {
                Source = new Endpoint(m.Path.To, Flow.Wire((ushort)m.Ports.First)),
                Server = new Endpoint(m.Path.From, m.Path.FromPortWire),
            };
        }

        var offer = new SpliceOffer(
            m.ClientFd, m.ServerFd, record with { Bytes = (m.End.FromClient, m.End.FromServer) }, default, claim)
        {
            ForServer = m.ForServer, ForClient = m.ForClient, Floating = _floating,
            IgnoresMark = _interfaces.IgnoresMark,
        };
        bool v6 = !record.Front.Address.IsIPv4;
        if (record.Client == default)
        {
            ((ISpliceOwner)this).Returned(offer, UnprotectedReason.Closing, default);
        }
        else if (SpliceSocketOptions.NeedsSocket(m.ClientFd, v6)
            || SpliceSocketOptions.NeedsSocket(m.ServerFd, v6, settings.Server))
        {
            ((ISpliceOwner)this).Returned(offer, UnprotectedReason.SocketOption, default);
        }
        else if (DescriptorBudget.IsReserved(m.ServerFd))
        {
            ((ISpliceOwner)this).Returned(offer, UnprotectedReason.Full, default);
        }
        else if (_interfaces.Of(record) is not { } links)
        {
            ((ISpliceOwner)this).Returned(offer, UnprotectedReason.Interface, default);
        }
        else if (_interfaces.IsBehindNode(record, links, _floating))
        {
            ((ISpliceOwner)this).Returned(offer, UnprotectedReason.OnNode, default);
        }
        else
        {
            // The balancer that offers the connection has reserved its port already.
            foreach (var other in _balancers.Where(b => b != claim.Balancer))
            {
                other.Outbox.Send(PortOf(record, taken: true));
            }

            _splicer.Begin(offer with { Links = links });
        }
    }

    private void Broadcast(SpliceMessage message) => _balancers.ForEach(b => b.Outbox.Send(message));

    private bool HasOwnPort(SpliceRecord r) => r.Source.Port >= _ownPorts.First && r.Source.Port <= _ownPorts.Last;

    private void SendPort(in SpliceRecord record, bool taken)
    {
        if (HasOwnPort(record))
        {
            Broadcast(PortOf(record, taken));
        }
    }

    private void SendPorts(BalancerLink balancer)
    {
        foreach (var record in Connections.All.Select(static c => c.Record)
            .Concat(_splicer.Offered.Select(static p => p.Record)).Where(HasOwnPort))
        {
            balancer.Outbox.Send(PortOf(record, taken: true));
        }
    }

    /// <summary>
    /// Builds the message that marks a source port as taken or free. Balancers need it because the kernel's TCP stack
    /// thinks that a spliced connection's port is free.
    /// </summary>
    private static SpliceMessage PortOf(in SpliceRecord record, bool taken) =>
        new(SpliceMessageKind.Port) { Ports = (record.Source.Port, 0), Path = record.FromServer, Flag = taken };
}
