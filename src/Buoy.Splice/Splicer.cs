using System.Collections.Concurrent;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Splice;

/// <summary>
/// Hands connections over from their sockets to the BPF programs, on its own thread, and manages the connections that
/// are spliced. Until a handover is complete, it forwards the connection's bytes itself.
/// </summary>
internal sealed unsafe class Splicer : IDisposable
{
    private const int BufferBytes = 1 << 16, MaxEvents = 256, SweepMs = 250, BusyMs = 5, EPOLL_CTL_MOD = 3;

    /// <summary>
    /// How long a stopping daemon waits for handovers, for FINs and for late packets. A peer that is missing bytes gets
    /// its RST only after <see cref="PeerClosing.InFlightMs"/>.
    /// </summary>
    private const int ShutdownWaitMs = PeerClosing.InFlightMs + 500;

    /// <summary>
    /// The sweep interval while there are no connections. The daemon's request for the counts wakes the thread once a
    /// second anyway.
    /// </summary>
    private const int RestMs = 1100;
    private const ulong Others = 1ul << 62;
    private const ulong Woken = ulong.MaxValue, KernelEventsKey = ulong.MaxValue - 1;
    private readonly SpliceKernel _kernel;
    private readonly SpliceTable _table;
    private readonly ISpliceOwner _owner;
    private readonly ISpliceJournal _journal;
    private readonly Action<long> _sweep;
    private readonly ConcurrentQueue<Action> _mail = new();
    private readonly Dictionary<int, SplicedPair> _pairs = [];
    private readonly Dictionary<int, Action> _others = [];
    private readonly PriorityQueue<SplicedPair, long> _due = new();
    private readonly PacketBarrier _barrier;
    private readonly PacketInjector _injector;
    private readonly Conntrack _conntrack = new();
    private readonly SplicedConnections _connections;
    private readonly byte[] _buffer = new byte[BufferBytes];
    private readonly int _poller, _wake;
    private Task? _thread;
    private readonly List<RetransmitTrigger> _wakeUps = [];
    private uint _tags;
    private long _lastSweep, _nextBatch, _turned;
    private long? _stopAt;

    /// <param name="lookAround">Called a few times a second, on the splicer's thread.</param>
    public Splicer(SpliceKernel kernel, ISpliceOwner owner, ISpliceJournal journal, Action<long> lookAround)
    {
        _journal = journal;
        _kernel = kernel;
        _owner = owner;
        _sweep = lookAround;
        _table = new SpliceTable(kernel);
        _poller = epoll_create1(SOCK_CLOEXEC);
        _wake = eventfd(0, SOCK_NONBLOCK | SOCK_CLOEXEC);
        Watch(_wake, Woken, EPOLLIN, EPOLL_CTL_ADD);
        Watch(kernel.EventsFd, KernelEventsKey, EPOLLIN, EPOLL_CTL_ADD);
        _barrier = new PacketBarrier(() => Post(TurnSettling));
        _injector = new PacketInjector(kernel);
        _connections = new SplicedConnections(kernel, _table, _injector, owner) { Conntrack = _conntrack };
        long now = MonotonicMs();
        _lastSweep = now;
        foreach (int place in _table.Adopt())
        {
            bool closing = kernel[place].State == KernelState.Closing;
            _conntrack.Keep(_table[place], new Links(kernel[place].Server.Interface, kernel[place].Client.Interface));
            _connections.Add(place, _table[place], now, end: closing ? SpliceCause.Closed : null);
        }
    }

    /// <summary>The connections that have been handed over. Use it on the splicer's thread only.</summary>
    public SplicedConnections Connections => _connections;

    /// <summary>The connections that still have their sockets. Use it on the splicer's thread only.</summary>
    public IReadOnlyCollection<SplicedPair> Offered => _pairs.Values;

    /// <summary>Starts the splicer's thread.</summary>
    public void Start() => _thread = Threads.StartWhenPossible("splicer", Run, 512 << 10);

    /// <summary>
    /// Calls <paramref name="readable"/> on the splicer's thread whenever the descriptor is readable.
    /// </summary>
    internal void Watch(int fd, Action readable)
    {
        _others[fd] = readable;
        Watch(fd, Others | (uint)fd, EPOLLIN, EPOLL_CTL_ADD);
    }

    /// <summary>Sets whether the descriptor's callback is also called when it is writable.</summary>
    internal void WatchWritable(int fd, bool room) =>
        Watch(fd, Others | (uint)fd, room ? EPOLLIN | EPOLLOUT : EPOLLIN, EPOLL_CTL_MOD);

    /// <summary>
    /// Makes the descriptor's callback run only when it is writable, until the next <see cref="WatchWritable"/>.
    /// </summary>
    internal void WatchOnlyWritable(int fd) => Watch(fd, Others | (uint)fd, EPOLLOUT, EPOLL_CTL_MOD);

    /// <summary>Stops watching a descriptor that was passed to <see cref="Watch(int, Action)"/>.</summary>
    internal void Forget(int fd)
    {
        _ = _others.Remove(fd);
        _ = epoll_ctl(_poller, EPOLL_CTL_DEL, fd, null);
    }

    /// <summary>
    /// Triggers retransmissions on connections that have moved to this node. Call it on the splicer's thread.
    /// </summary>
    public void Wake(List<SplicedConnection> taken)
    {
        if (taken.Count > 0)
        {
            _wakeUps.Add(new RetransmitTrigger(_kernel, _injector, taken));
        }
    }

    /// <summary>Closes the connections of an address. Call it on the splicer's thread.</summary>
    public void Stop(WireAddress front, CloseKind kind)
    {
        End(p => p.Record.Home == front);
        _connections.Stop(front, kind, MonotonicMs());
    }

    /// <summary>Closes a connection at its balancer's request. Call it on the splicer's thread.</summary>
    public void Close(Claim claim)
    {
        End(p => p.Offer.Claim == claim);
        _connections.Close(claim, MonotonicMs());
    }

    /// <summary>
    /// Resets the connections of the matching clients, and returns their number. Call it on the splicer's thread.
    /// </summary>
    public int Disconnect(Func<WireAddress, bool> isMeant)
    {
        End(p => isMeant(p.Record.Client.Address));
        return _connections.Disconnect(isMeant, MonotonicMs());
    }

    /// <summary>Runs an action on the splicer's thread.</summary>
    public void Post(Action action)
    {
        _mail.Enqueue(action);
        ulong one = 1;
        _ = write(_wake, &one, sizeof(ulong));
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Post(() =>
        {
            _stopAt = MonotonicMs() + ShutdownWaitMs;
            foreach (var pair in _pairs.Values.Where(static p => !p.HasSwitched).ToList())
            {
                pair.Refuse(UnprotectedReason.Young);
                After(pair);
            }
        });
        _thread?.Wait();
        foreach (var moved in _connections.All.Where(static c => !c.IsOurs))
        {
            // This node will not learn when these connections end.
            _conntrack.Forget(moved.Record);
        }

        _injector.Dispose();
        _conntrack.Dispose();
        _barrier.Dispose();
        _ = close(_poller);
        _ = close(_wake);
    }

    private void Run()
    {
        var events = stackalloc EpollEvent[MaxEvents];
        while (_stopAt is not { } stop || (MonotonicMs() < stop && IsNeeded()))
        {
            long now = MonotonicMs();
            int pause = _connections.All.Count > 0 ? SweepMs : RestMs;
            long wait = Math.Min(_lastSweep + pause, _journal.Flush(now, all: _stopAt is not null)) - now;
            if (_due.TryPeek(out _, out long next))
            {
                wait = Math.Min(wait, next - now);
            }

            if (_wakeUps.Count > 0 || _connections.IsAssigning)
            {
                wait = Math.Min(wait, _nextBatch - now);
            }
            else if (_connections.IsBusy || _stopAt is not null)
            {
                wait = Math.Min(wait, BusyMs);
            }

            int n = epoll_wait(_poller, events, MaxEvents, (int)Math.Max(0, wait));
            now = MonotonicMs();
            for (int i = 0; i < n; i++)
            {
                Serve(EpollEvent.At(events, i)->Data, now);
            }

            while (_due.TryPeek(out var pair, out next) && next <= now)
            {
                _ = _due.Dequeue();
                if (IsHere(pair) && pair.Due == next)
                {
                    Turn(pair, now);
                }
            }

            if (now - _lastSweep >= SweepMs)
            {
                _lastSweep = now;
                _connections.Sweep(now);
                _conntrack.Turn(now);
                _sweep(now);
            }

            if (_connections.IsBusy && now != _turned)
            {
                _turned = now;
                _connections.Turn(now);
            }

            WakeSome(now);
        }

        End(static _ => true);
        _connections.Turn(MonotonicMs());
        _ = _journal.Flush(MonotonicMs(), all: true);
    }

    /// <summary>
    /// Returns whether a stopping splicer must keep running. Neighbours keep sending to an address's previous node for
    /// a moment, and its TCP stack would reset those connections.
    /// </summary>
    private bool IsNeeded() => _pairs.Count > 0 || _connections.IsBusy
        || _connections.All.Any(c => !c.IsOurs && MonotonicMs() - _kernel[c.Place].MovedAt < SweepMs);

    private void End(Func<SplicedPair, bool> which)
    {
        foreach (var pair in _pairs.Values.Where(which).ToList())
        {
            pair.End(SpliceCause.Closed);
            After(pair);
        }
    }

    /// <summary>
    /// Processes one batch of a takeover, and then pauses for at least as long as that took. This thread has priority
    /// over the balancer's, so a shard that is pinned to the same CPU would otherwise stall until its supervisor
    /// restarts it.
    /// </summary>
    private void WakeSome(long now)
    {
        if (now < _nextBatch || (_wakeUps.Count == 0 && !_connections.IsAssigning))
        {
            return;
        }

        _connections.AssignSome();
        if (_wakeUps is [var first, ..])
        {
            first.Turn(now);
            if (first.IsDone)
            {
                _ = _wakeUps.Remove(first);
            }
        }

        long end = MonotonicMs();
        _nextBatch = end + Math.Clamp(end - now, 1, BusyMs);
    }

    private void Serve(ulong key, long now)
    {
        if (key == Woken)
        {
            ulong count;
            _ = read(_wake, &count, sizeof(ulong));

            // Run only the actions that are queued now, so that handovers get their turn. Later ones wake the thread
            // again.
            for (int i = _mail.Count; i > 0 && _mail.TryDequeue(out var action); i--)
            {
                action();
            }
        }
        else if (key == KernelEventsKey)
        {
            while (_kernel.Next(out var what))
            {
                _connections.OnKernelEvent(what, now);
            }
        }
        else if ((key & Others) != 0)
        {
            _others.GetValueOrDefault((int)(key & ~Others))?.Invoke();
        }
        else if (_pairs.TryGetValue((int)(key >> 1), out var pair) && pair.Client.Fd >= 0)
        {
            long due = pair.Due;
            pair.Pump(now, _buffer);
            After(pair, filed: pair.Due == due);
        }
    }

    /// <summary>Begins the handover of a connection. Call it on the splicer's thread.</summary>
    internal void Begin(in SpliceOffer offer)
    {
        int place = _stopAt is null ? _table.Learn(offer.Record, ++_tags) : -1;
        if (place < 0)
        {
            _owner.Returned(offer, _stopAt is null ? UnprotectedReason.Full : UnprotectedReason.Young, default);
            return;
        }

        (_kernel[place].Server.Interface, _kernel[place].Client.Interface) = offer.Links;
        var pair = new SplicedPair(_kernel, _table, offer, place, MonotonicMs());
        _pairs.Add(place, pair);
        TcpSequenceState.LimitUnsent(offer.ClientFd, SplicedPair.MaxUnsent);
        TcpSequenceState.LimitUnsent(offer.ServerFd, SplicedPair.MaxUnsent);
        _ = pair.Client.Send(offer.ForClient.Span);
        _ = pair.Server.Send(offer.ForServer.Span);
        After(pair);
    }

    private void Turn(SplicedPair pair, long now)
    {
        pair.Turn(now, _barrier, _buffer);
        After(pair);
    }

    private void TurnSettling()
    {
        long now = MonotonicMs();
        foreach (var pair in _pairs.Values.Where(p => p.State == PairState.Settling).ToList())
        {
            Turn(pair, now);
        }
    }

    /// <summary>
    /// Acts on a pair's new state: schedules its next step, or completes, closes or returns the connection.
    /// </summary>
    /// <param name="filed">True if the pair's next step is already in the timer queue.</param>
    private void After(SplicedPair pair, bool filed = false)
    {
        Announce(pair);
        if (pair.State is PairState.Learning or PairState.Overlap or PairState.Settling)
        {
            Watch(pair.Client, Key(pair, 0), pair.Client.Interest(pair.Server));
            Watch(pair.Server, Key(pair, 1), pair.Server.Interest(pair.Client));
            if (!filed)
            {
                _due.Enqueue(pair, pair.Due);
            }

            return;
        }

        _ = _pairs.Remove(pair.Place);
        if (pair.HasSwitched)
        {
            long now = MonotonicMs();
            pair.Close();
            _conntrack.Keep(pair.Record, pair.Offer.Links);
            _connections.Add(pair.Place, pair.Record, now, pair.Offer.Claim,
                pair.State == PairState.Over ? pair.Cause : null);
            return;
        }

        _table.Remove(pair.Place, pair.Record);
        if (pair.State == PairState.Over)
        {
            pair.Close();
            _owner.Left(pair.Offer.Claim, new SpliceEnd(pair.Bytes.Client, pair.Bytes.Server, pair.Cause));
            _owner.Forgotten(pair.Record);
            return;
        }

        var offer = pair.Offer with { Record = pair.Record with { Bytes = pair.Bytes } };
        offer = offer with { ForClient = Release(pair.Client), ForServer = Release(pair.Server) };
        _owner.Returned(offer, pair.Refusal, pair.Cause);
    }

    /// <summary>
    /// Sends a pair's record as soon as Settling begins, because that state seldom fails and takes longer than the
    /// others.
    /// </summary>
    private void Announce(SplicedPair pair)
    {
        bool isDelivered = pair.State is PairState.Settling or PairState.Spliced;
        if (pair.IsAnnounced != isDelivered)
        {
            pair.IsAnnounced = isDelivered;
            _journal.Announce(_table[pair.Place], holds: isDelivered);
        }
    }

    /// <summary>
    /// Releases a socket that goes back to the balancer, and returns the bytes that were queued for it.
    /// </summary>
    private byte[] Release(SocketEnd end)
    {
        Watch(end, 0, 0);
        return end.GiveAway();
    }

    /// <summary>
    /// Updates a socket's epoll events. A socket without events is removed from epoll, which would otherwise report a
    /// hang-up for ever.
    /// </summary>
    private void Watch(SocketEnd end, ulong key, uint what)
    {
        if (what != end.Watched)
        {
            int operation = EPOLL_CTL_MOD;
            if (what == 0)
            {
                operation = EPOLL_CTL_DEL;
            }
            else if (end.Watched == 0)
            {
                operation = EPOLL_CTL_ADD;
            }

            Watch(end.Fd, key, what, operation);
            end.Watched = what;
        }
    }

    private bool IsHere(SplicedPair pair) => _pairs.TryGetValue(pair.Place, out var now) && now == pair;

    private static ulong Key(SplicedPair pair, uint side) => ((ulong)pair.Place << 1) | side;

    private void Watch(int fd, ulong key, uint what, int how)
    {
        var e = new EpollEvent { Events = what, Data = key };
        _ = epoll_ctl(_poller, how, fd, &e);
    }
}
