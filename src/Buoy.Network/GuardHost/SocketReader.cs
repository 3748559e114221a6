using System.Collections.Concurrent;
using System.Net;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Reads the socket table for all floating IPs. A small table is read at once. A large one, or that of many addresses,
/// is read on a thread of its own, once for all who have asked: it takes a second for each million sockets.
/// </summary>
public sealed class SocketReader(EventLoop loop, SocketTable sockets) : IDisposable
{
    private const int FewAddresses = 4, FewSockets = 2000, SlowMs = 15;

    /// <summary>
    /// Unless a move is waiting, the thread pauses for nine times as long as it has worked, within these limits.
    /// </summary>
    private const int PauseFactor = 9, MinPauseMs = 300, MaxPauseMs = 5000;

    /// <summary>
    /// The maximum age of a cached result. The counters miss a connection that this node opens just when another one
    /// closes.
    /// </summary>
    private const int KeepMs = 30_000;

    private readonly Dictionary<IPAddress, int> _counts = [];
    private readonly Dictionary<IPAddress, ((long, long)? Counters, long At, SocketFlows Flows)> _last = [];
    private readonly BlockingCollection<Request[]> _batches = [];
    private readonly List<Request> _waiting = [];
    private (ILookup<IPAddress, ushort>? Ports, long At) _listeners;
    private EventLoop.LoopTimer? _timer;
    private Task? _thread;
    private long _restedAt, _urgentAt;
    private int _slowReads;
    private bool _isReading, _isUrgent, _isDisposed;

    private sealed record Request(IPAddress Address, Func<SocketFlows, Action> Work, Action<Action> Run);

    /// <summary>Whether the table is too large to be read on the event loop.</summary>
    private bool IsLarge => _counts.Count > FewAddresses || _slowReads > 1 || _counts.Values.Sum() > FewSockets;

    public void Add(IPAddress address) => _counts[address] = 0;

    public void Remove(IPAddress address)
    {
        _counts.Remove(address);
        _last.Remove(address);
    }

    /// <param name="work">Runs on any thread, with a table that was read after this call.</param>
    /// <param name="run">
    /// Runs the result of <paramref name="work"/> on the event loop, if the table is read later. That result may throw
    /// a LinuxException.
    /// </param>
    public void Read(IPAddress address, Func<SocketFlows, Action> work, Action<Action> run, bool isUrgent = false)
    {
        _ = _counts.TryAdd(address, 0);
        if (IsLarge)
        {
            _thread ??= Start(new SocketTable());
            _waiting.Add(new Request(address, work, run));
            _isUrgent |= isUrgent;
            Plan();
            return;
        }

        long began = EventLoop.Now;
        var found = sockets.Flows([address]);
        Note(found, EventLoop.Now - began);
        work(found[address])();
    }

    /// <summary>
    /// Like <see cref="Read"/>, for open connections. An idle node does not read the table: the last result is reused
    /// while the kernel's counters show that no connection has opened or closed.
    /// </summary>
    public void ReadOpen(IPAddress address, Func<SocketFlows, Action> work, Action<Action> run)
    {
        var counters = sockets.Counters();
        long now = EventLoop.Now;
        if (_last.TryGetValue(address, out var last) && last.Counters == counters && counters is not null
            && now - last.At < KeepMs && last.Flows.All.Count <= FewSockets)
        {
            work(last.Flows)();
            return;
        }

        Read(address, flows => (() => _last[address] = (counters, now, flows)) + work(flows), run);
    }

    /// <summary>
    /// Returns the number of client connections that <see cref="ReadOpen"/> last found. A balancer's connections to its
    /// servers can have the same address, but not a listener's port.
    /// </summary>
    public int Clients(IPAddress address)
    {
        if (_last.GetValueOrDefault(address).Flows.ByPort is not { Count: > 0 } byPort)
        {
            return 0;
        }

        return OpenPorts(address).Sum(byPort.GetValueOrDefault);
    }

    /// <inheritdoc cref="SocketTable.PortsAt"/>
    public SortedSet<ushort> OpenPorts(IPAddress address)
    {
        // One reading serves all addresses of a move, for a millisecond each.
        if (_listeners.Ports is null || _counts.Count <= FewAddresses || EventLoop.Now - _listeners.At > _counts.Count)
        {
            _listeners = (sockets.Listeners(), EventLoop.Now);
        }

        return SocketTable.PortsAt(address, _listeners.Ports);
    }

    public void Dispose()
    {
        if (!_isDisposed)
        {
            _isDisposed = true;
            _timer?.Cancel();
            _batches.CompleteAdding();
            _thread?.Wait();
            _batches.Dispose();
        }
    }

    private void Plan()
    {
        if (_isReading || _waiting.Count == 0)
        {
            return;
        }

        _timer?.Cancel();
        _timer = loop.Schedule((_isUrgent ? _urgentAt : _restedAt) - EventLoop.Now, () =>
        {
            _isReading = true;
            _isUrgent = false;
            _batches.Add([.. _waiting]);
            _waiting.Clear();
        });
    }

    /// <summary>
    /// Records the size and duration of a reading. Sockets of other addresses and those in TIME-WAIT are not counted,
    /// but they take time too.
    /// </summary>
    private void Note(Dictionary<IPAddress, SocketFlows> found, long ms)
    {
        _slowReads = ms > SlowMs ? _slowReads + 1 : 0;
        foreach (var (address, flows) in found.Where(f => _counts.ContainsKey(f.Key)))
        {
            _counts[address] = flows.All.Count;
        }
    }

    private Task Start(SocketTable own)
    {
        return Threads.StartWhenPossible("socket-table", Work, 256 << 10);

        void Work()
        {
            using var table = own;
            foreach (var batch in _batches.GetConsumingEnumerable())
            {
                loop.Post(ReadBatch(table, batch));
            }
        }
    }

    private Action ReadBatch(SocketTable table, Request[] batch)
    {
        long began = EventLoop.Now;
        Dictionary<IPAddress, SocketFlows> found = [];
        Action[] results;
        try
        {
            found = table.Flows([.. batch.Select(static r => r.Address).Distinct()]);
            results = Array.ConvertAll(batch, r => r.Work(found[r.Address]));
        }
        catch (LinuxException e)
        {
            results = Array.ConvertAll<Request, Action>(batch, _ => () => throw e);
        }

        long ms = EventLoop.Now - began;
        return () =>
        {
            if (!_isDisposed)
            {
                Note(found, ms);
                _isReading = false;
                _urgentAt = EventLoop.Now + (_counts.Count / FewAddresses);
                _restedAt = EventLoop.Now + Math.Clamp(PauseFactor * ms, MinPauseMs, MaxPauseMs);
                batch.Zip(results).ToList().ForEach(static r => r.First.Run(r.Second));
                Plan();
            }
        };
    }
}
