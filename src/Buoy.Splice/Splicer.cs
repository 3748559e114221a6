using System.Collections.Concurrent;
using System.Net;
using Buoy.Linux;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Splice;

/// <summary>
/// Hands connections from their sockets to the kernel's part, on a thread of its own, and looks after those that are
/// there. Until the hand-over is done it passes their bytes itself.
/// </summary>
public sealed unsafe class Splicer : IDisposable
{
    private const int BufferBytes = 1 << 18, MostEvents = 256, LookAroundMs = 1000, BusyMs = 5, EPOLL_CTL_MOD = 3;
    private const ulong Others = 1ul << 62;
    private const ulong Wake = ulong.MaxValue, KernelSpoke = ulong.MaxValue - 1;
    private readonly SpliceKernel _kernel;
    private readonly SpliceTable _table;
    private readonly ISpliceOwner _owner;
    private readonly ConcurrentQueue<Action> _mail = new();
    private readonly Dictionary<int, SplicedPair> _pairs = [];
    private readonly Dictionary<int, Action> _others = [];
    private readonly PriorityQueue<SplicedPair, long> _due = new();
    private readonly PacketBarrier _barrier;
    private readonly SplicedConnections _connections;
    private readonly byte[] _buffer = new byte[BufferBytes];
    private readonly int _poller, _wake;
    private readonly Thread _thread;
    private readonly List<WakeUp> _wakeUps = [];
    private uint _tags;
    private long _lookedAround, _woke;
    private volatile bool _stop;

    /// <summary>Begins its thread.</summary>
    public Splicer(SpliceKernel kernel, ISpliceOwner owner)
    {
        (_kernel, _owner, _table) = (kernel, owner, new SpliceTable(kernel));
        _poller = epoll_create1(SOCK_CLOEXEC);
        _wake = eventfd(0, SOCK_NONBLOCK | SOCK_CLOEXEC);
        Watch(_wake, Wake, EPOLLIN, EPOLL_CTL_ADD);
        Watch(kernel.EventsFd, KernelSpoke, EPOLLIN, EPOLL_CTL_ADD);
        _barrier = new PacketBarrier(() => Post(TurnSettling));
        _connections = new SplicedConnections(kernel, _table, _barrier, owner);
        foreach (int place in _table.Adopt())
        {
            _connections.Add(new SplicedConnection(place, _table[place], MonotonicMs()));
        }

        _thread = new Thread(Run, 512 * 1024) { IsBackground = true, Name = "splicer" };
        _thread.Start();
    }

    /// <summary>Those that are handed over; on its thread.</summary>
    internal SplicedConnections Connections => _connections;

    /// <summary>How many have their sockets still.</summary>
    internal int Offered => _pairs.Count;

    /// <summary>Calls back, on its thread, whenever there is something to read.</summary>
    internal void Watch(int fd, Action readable)
    {
        _others[fd] = readable;
        Watch(fd, Others | (uint)fd, EPOLLIN, EPOLL_CTL_ADD);
    }

    /// <summary>Whether it also calls back when there is room to write.</summary>
    internal void WatchRoom(int fd, bool room) =>
        Watch(fd, Others | (uint)fd, room ? EPOLLIN | EPOLLOUT : EPOLLIN, EPOLL_CTL_MOD);

    /// <summary>Ends <see cref="Watch(int, Action)"/>.</summary>
    internal void Forget(int fd)
    {
        _ = _others.Remove(fd);
        _ = epoll_ctl(_poller, EPOLL_CTL_DEL, fd, null);
    }

    /// <summary>This node has the address: the connections to it go on here.</summary>
    public void Take(IPAddress front) => Post(() =>
    {
        var taken = _connections.Take(WireAddress.Of(front), MonotonicMs());
        if (taken.Count > 0)
        {
            _wakeUps.Add(new WakeUp(_kernel, taken));
        }
    });

    /// <summary>Another node has it.</summary>
    public void Give(IPAddress front) => Post(() => _connections.Give(WireAddress.Of(front)));

    /// <summary>Nobody has it: the connections to it end.</summary>
    public void Stop(IPAddress front) => Post(() => _connections.Stop(WireAddress.Of(front)));

    /// <summary>Closes one that was offered here, at a moment when nothing moves; on its thread.</summary>
    internal void Close(ulong tag)
    {
        if (_pairs.Values.FirstOrDefault(p => p.Offer.Tag == tag) is { } pair)
        {
            pair.End(SpliceCause.Closed);
            After(pair);
        }
        else
        {
            _connections.Close(tag, SpliceCause.Closed);
        }
    }

    /// <summary>Does something on the splicer's thread.</summary>
    public void Post(Action action)
    {
        _mail.Enqueue(action);
        ulong one = 1;
        _ = write(_wake, &one, sizeof(ulong));
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Post(() => _stop = true);
        _thread.Join();
        _barrier.Dispose();
        _ = close(_poller);
        _ = close(_wake);
    }

    private void Run()
    {
        var events = stackalloc EpollEvent[MostEvents];
        while (!_stop)
        {
            long now = MonotonicMs();
            long wait = _lookedAround + LookAroundMs - now;
            if (_due.TryPeek(out _, out long next))
            {
                wait = Math.Min(wait, next - now);
            }

            wait = _wakeUps.Count > 0 ? Math.Min(wait, 1) : _connections.IsBusy ? Math.Min(wait, BusyMs) : wait;
            int n = epoll_wait(_poller, events, MostEvents, (int)Math.Max(0, wait));
            now = MonotonicMs();
            for (int i = 0; i < n; i++)
            {
                Serve(EpollEvent.At(events, i)->Data, now);
            }

            while (_due.TryPeek(out var pair, out next) && next <= now)
            {
                _ = _due.Dequeue();
                if (IsHere(pair) && pair.Due <= now)
                {
                    Turn(pair, now);
                }
            }

            if (now - _lookedAround >= LookAroundMs)
            {
                _lookedAround = now;
                _connections.LookAround(now);
            }

            if (_connections.IsBusy)
            {
                _connections.Turn(now);
            }

            WakeSome(now);
        }

        foreach (var pair in _pairs.Values)
        {
            pair.Close();
        }
    }

    /// <summary>A bunch each millisecond: their answers want to be read too.</summary>
    private void WakeSome(long now)
    {
        if (_wakeUps.Count == 0 || now == _woke)
        {
            return;
        }

        _woke = now;
        var first = _wakeUps[0];
        try
        {
            first.Turn();
        }
        catch (LinuxException)
        {
            // Without the right to raw sockets (CAP_NET_RAW) they wake by themselves, later.
            _wakeUps.Clear();
            first.Dispose();
            return;
        }

        if (first.IsDone)
        {
            _wakeUps.RemoveAt(0);
            first.Dispose();
        }
    }

    private void Serve(ulong key, long now)
    {
        if (key == Wake)
        {
            ulong count;
            _ = read(_wake, &count, sizeof(ulong));
            while (_mail.TryDequeue(out var action))
            {
                action();
            }
        }
        else if (key == KernelSpoke)
        {
            while (_kernel.Next(out var what))
            {
                _connections.Heard(what, now);
            }
        }
        else if ((key & Others) != 0)
        {
            _others.GetValueOrDefault((int)(key & ~Others))?.Invoke();
        }
        else if (_pairs.TryGetValue((int)(key >> 1), out var pair) && pair.Client.Fd >= 0)
        {
            pair.Pump(now, _buffer);
            After(pair);
        }
    }

    /// <summary>Takes a connection over; on its thread.</summary>
    internal void Begin(in SpliceOffer offer)
    {
        int place = _table.Learn(offer.Record, ++_tags);
        if (place < 0)
        {
            _owner.Returned(offer, "there is no room for more connections");
            return;
        }

        var pair = new SplicedPair(_kernel, _table, offer, place, MonotonicMs());
        _pairs.Add(place, pair);
        _ = pair.Client.Send(offer.ForClient.Span) && pair.Server.Send(offer.ForServer.Span);
        Watch(pair.Client.Fd, Key(pair, 0), pair.Client.Interest(pair.Server), EPOLL_CTL_ADD);
        Watch(pair.Server.Fd, Key(pair, 1), pair.Server.Interest(pair.Client), EPOLL_CTL_ADD);
        _due.Enqueue(pair, pair.Due);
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

    /// <summary>What follows from the state that a pair has come to.</summary>
    private void After(SplicedPair pair)
    {
        switch (pair.State)
        {
            case PairState.Spliced:
                _ = _pairs.Remove(pair.Place);
                _connections.Add(new SplicedConnection(pair.Place, pair.Record, MonotonicMs())
                {
                    Tag = pair.Offer.Tag, Taken = (pair.Client.Taken, pair.Server.Taken), Ended = pair.Ended,
                });
                _owner.Spliced(pair.Record);
                break;
            case PairState.Over:
                var cause = pair.EndedFor ?? (pair.IsComplete ? SpliceCause.Ended
                    : pair.Client.IsBroken ? SpliceCause.ResetByClient : SpliceCause.ResetByServer);
                Forget(pair);
                pair.Close();
                _owner.Left(pair.Offer.Tag, pair.Record, new SpliceEnd(pair.Client.Taken, pair.Server.Taken, cause));
                _owner.Forgotten(pair.Record, passedHere: false);
                break;
            case PairState.Refused:
                Forget(pair);
                var (client, forClient) = pair.Client.GiveAway();
                var (server, forServer) = pair.Server.GiveAway();
                _ = epoll_ctl(_poller, EPOLL_CTL_DEL, client, null);
                _ = epoll_ctl(_poller, EPOLL_CTL_DEL, server, null);
                _owner.Returned(
                    pair.Offer with
                    {
                        ForClient = forClient, ForServer = forServer, Taken = (pair.Client.Taken, pair.Server.Taken),
                    },
                    pair.Refusal!);
                break;
            default:
                Watch(pair.Client.Fd, Key(pair, 0), pair.Client.Interest(pair.Server), EPOLL_CTL_MOD);
                Watch(pair.Server.Fd, Key(pair, 1), pair.Server.Interest(pair.Client), EPOLL_CTL_MOD);
                _due.Enqueue(pair, pair.Due);
                break;
        }
    }

    private void Forget(SplicedPair pair)
    {
        _ = _pairs.Remove(pair.Place);
        _table.Remove(pair.Place, pair.Record);
    }

    private bool IsHere(SplicedPair pair) => _pairs.TryGetValue(pair.Place, out var now) && now == pair;

    private static ulong Key(SplicedPair pair, uint side) => ((ulong)pair.Place << 1) | side;

    private void Watch(int fd, ulong key, uint what, int how)
    {
        var e = new EpollEvent { Events = what, Data = key };
        _ = epoll_ctl(_poller, how, fd, &e);
    }
}
