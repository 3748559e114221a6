using System.Net;
using Buoy.Agents;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Network;
using Buoy.Splice;

namespace Buoy.Cluster.Host;

/// <summary>
/// The daemon's part in connections that outlive their node (<see cref="SpliceService"/>): it tells the members what it
/// passes on, and keeps what they tell. Records travel in the ring's encrypted total order, behind everything else.
/// </summary>
internal sealed class SpliceHost : ISpliceJournal, IDisposable
{
    /// <summary>First byte of its messages; see <see cref="ReloadHost"/> for the others'.</summary>
    private const byte Mark = 5;

    private const byte Begin = 1, End = 2, Figures = 3;
    private const int MessageBytes = 1200, AtOnce = 16, PaceMs = 2, LaterMs = 250;
    private readonly EventLoop _loop;
    private readonly IClusterEngine _engine;
    private readonly Func<bool> _allKnow;
    private readonly Func<IReadOnlyCollection<IPAddress>> _fronts;
    private readonly Func<IEnumerable<uint>> _nodes;
    private readonly Action<byte[]> _send;
    private readonly Action<string> _log;
    private readonly Queue<byte[]> _waiting = new();
    private readonly Lock _pending = new();
    private readonly List<(byte What, SpliceRecord Record)> _news = [];
    private readonly HashSet<IPAddress> _held = [];
    private readonly ProtectedConnections _protected;
    private HashSet<uint> _members = [];
    private (int First, int Last) _ports;
    private SpliceService? _service;
    private EventLoop.LoopTimer? _later;
    private bool _refused, _sends, _posted;

    /// <param name="context">Where the agents speak.</param>
    /// <param name="allKnow">Whether every member understands records.</param>
    /// <param name="fronts">The addresses that the cluster moves.</param>
    /// <param name="nodes">The nodes of the cluster's configuration: a ring without a node list has no other.</param>
    /// <param name="send">Into the total order.</param>
    /// <param name="log">Gets what an operator should know, once.</param>
    public SpliceHost(
        EventLoop loop, IClusterEngine engine, SpliceContext context, Func<bool> allKnow,
        Func<IReadOnlyCollection<IPAddress>> fronts, Func<IEnumerable<uint>> nodes, Action<byte[]> send,
        Action<string> log)
    {
        (_loop, _engine, _allKnow, _fronts, _nodes, _send, _log) = (loop, engine, allKnow, fronts, nodes, send, log);
        _protected = new ProtectedConnections(loop, () => _service, () => Fronts().Addresses,
            figures => _send([Mark, Figures, .. figures]), engine.LocalNodeId);
        context.Connect = () => Service()?.Connect();
        context.Taken = address => Hold(address, true, static (s, a) => s.Take(a));
        context.Given = address => Hold(address, false, static (s, a) => s.Give(a));
        context.Stopped = address => Hold(address, false, static (s, a) => s.Stop(a));
    }

    /// <summary>Connections that the kernel passes on here, and those of other nodes that would go on here.</summary>
    public IEnumerable<KeyValuePair<string, long>> Counters
    {
        get
        {
            var (_, here, kept) = _service?.Count ?? (0, 0, 0);
            return [new("splice.here", here), new("splice.kept", kept)];
        }
    }

    /// <summary>Which share of the open connections would outlive their node.</summary>
    public IReadOnlyList<ProtectionReport> Protection(Func<uint, string> name) => _protected.Report(name);

    /// <summary>Whether a message of the total order is one of these.</summary>
    public static bool Owns(ReadOnlySpan<byte> message) => message.Length > 0 && message[0] == Mark;

    /// <summary>
    /// Who joins must know all that passes here. So must one who was back before he was missed: hence in every view.
    /// </summary>
    public void OnView(ClusterView view)
    {
        var members = view.Members.Select(static m => m.NodeId).ToHashSet();
        _members = members;
        _protected.SetMembers(members);
        if (_service is { } service && Ports() != _ports)
        {
            service.Use(Fronts());
        }

        TellAll();
    }

    /// <summary>Records of a member.</summary>
    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (sender == _engine.LocalNodeId || message.Length < 2 || Service() is not { } service)
        {
            return;
        }

        var rest = message[2..];
        if (message[1] == Figures)
        {
            _protected.Hear(sender, rest);
            return;
        }

        var records = new List<SpliceRecord>();
        while (SpliceRecord.Read(ref rest, out var record))
        {
            records.Add(record);
        }

        switch (message[1])
        {
            case Begin:
                service.Keep(records);
                break;
            case End:
                service.Drop(records);
                break;
        }
    }

    /// <inheritdoc/>
    public void Begun(in SpliceRecord record) => Note(Begin, record);

    /// <inheritdoc/>
    public void Ended(in SpliceRecord record) => Note(End, record);

    /// <inheritdoc/>
    public void Dispose()
    {
        _later?.Cancel();
        _protected.Dispose();
        _service?.Dispose();
    }

    /// <summary>
    /// Made when the first address, balancer or record needs it: a node without any pays nothing.
    /// </summary>
    private SpliceService? Service()
    {
        if (_service is not null || _refused)
        {
            return _service;
        }

        try
        {
            using var stack = new NetworkStack();
            int[] links = [.. stack.Links().Where(static l => l.HardwareType == 1).Select(static l => l.Index)];
            _service = new SpliceService(SpliceKernel.Open(links), new Routes().LinkTo, this);
            _service.Use(Fronts());
            _protected.Begin();
        }
        catch (LinuxException e)
        {
            _refused = true;
            _log($"connections do not outlive this node: the kernel does not pass them on ({e.Message})");
        }

        return _service;
    }

    private void TellAll() => _service?.Tell(records =>
    {
        foreach (var record in records)
        {
            Note(Begin, record);
        }
    });

    /// <summary>What could not be told is made up for when every member understands it.</summary>
    private void TellAllLater() => _later ??= _loop.Schedule(LaterMs, () =>
    {
        _later = null;
        if (_allKnow())
        {
            TellAll();
        }
        else
        {
            TellAllLater();
        }
    });

    private void Hold(IPAddress address, bool here, Action<SpliceService, IPAddress> tell)
    {
        bool changed = here ? _held.Add(address) : _held.Remove(address);

        // A daemon that finds address and balancer running starts neither, and has their connections to look after.
        if ((here ? Service() : _service) is { } service)
        {
            tell(service, address);
            if (changed)
            {
                // Each time anew a balancer tries whether servers answer to it: at first their answers may still go to
                // the former holder.
                service.Use(Fronts());
            }
        }
    }

    private (int First, int Last) Ports() => PortShare.Of(
        _engine.ConfiguredNodes.Select(static n => n.NodeId).Concat(_members).Concat(_nodes()), _engine.LocalNodeId);

    private SpliceFronts Fronts()
    {
        _ports = Ports();
        return new SpliceFronts([.. _fronts().Where(_held.Contains)], _ports.First, _ports.Last);
    }

    /// <summary>From the splicer's thread.</summary>
    private void Note(byte what, in SpliceRecord record)
    {
        lock (_pending)
        {
            _news.Add((what, record));
            if (_posted)
            {
                return;
            }

            _posted = true;
        }

        _loop.Post(Pack);
    }

    private void Pack()
    {
        (byte What, SpliceRecord Record)[] news;
        lock (_pending)
        {
            news = [.. _news];
            _news.Clear();
            _posted = false;
        }

        if (_members.Count < 2)
        {
            return;
        }

        if (!_allKnow())
        {
            TellAllLater();
            return;
        }

        byte[] buffer = new byte[MessageBytes];
        int length = 0;
        byte kind = 0;
        foreach (var (what, record) in news)
        {
            if (length > 0 && (what != kind || length + SpliceRecord.MostBytes > buffer.Length))
            {
                _waiting.Enqueue(buffer[..length]);
                length = 0;
            }

            if (length == 0)
            {
                (buffer[0], buffer[1], kind, length) = (Mark, what, what, 2);
            }

            length += record.Write(buffer.AsSpan(length));
        }

        if (length > 0)
        {
            _waiting.Enqueue(buffer[..length]);
        }

        Send();
    }

    /// <summary>A node with thousands of them must not hold up what the cluster has to say.</summary>
    private void Send()
    {
        if (_sends)
        {
            return;
        }

        for (int i = 0; i < AtOnce && _waiting.TryDequeue(out byte[]? message); i++)
        {
            _send(message);
        }

        if (_waiting.Count > 0)
        {
            _sends = true;
            _ = _loop.Schedule(PaceMs, () =>
            {
                _sends = false;
                Send();
            });
        }
    }

    /// <summary>The kernel's routes, asked on the splicer's thread; one answer holds for a while.</summary>
    private sealed class Routes
    {
        private const int HoldMs = 1000, Most = 4096;
        private readonly Dictionary<IPAddress, int> _known = [];
        private NetworkStack? _stack;
        private long _since;

        public int LinkTo(IPAddress address)
        {
            if (EventLoop.Now - _since > HoldMs || _known.Count > Most)
            {
                _known.Clear();
                _since = EventLoop.Now;
            }

            if (!_known.TryGetValue(address, out int link))
            {
                _stack ??= new NetworkStack();
                _known[address] = link = _stack.RouteTo(address)?.Interface ?? 0;
            }

            return link;
        }
    }
}
