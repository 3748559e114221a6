using System.Diagnostics;
using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Multiplexing;
using Buoy.Balancer.State;
using Buoy.Http.Http2;
using Buoy.Http.Http3;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Tls;
using Stream = Buoy.Balancer.Engine.Stream;

namespace Buoy.Balancer.Extensions.Quic;

/// <summary>
/// One shard's QUIC connections. It routes datagrams by their connection ID, runs the timers, and lets each connection
/// write once, at the end of the event loop iteration.
/// </summary>
internal sealed unsafe class QuicShard : IShardTransport
{
    public const int MaxDatagram = 2048;
    public const long Millisecond = 1_000_000;

    private const int Batch = 64, FirstUnprivilegedPort = 1024;

    private readonly DatagramIo _io = new(Batch, MaxDatagram);
    private readonly Dictionary<int, QuicListener> _sockets = [];
    private readonly Queue<QuicConnection> _touched = new();
    private readonly QuicGate _gate;

    /// <summary>The connections' timers. The engine's timer wheel is too coarse for pacing.</summary>
    private readonly SortedSet<QuicConnection> _timers = new(Comparer<QuicConnection>.Create(
        static (a, b) => a.Due != b.Due ? a.Due.CompareTo(b.Due) : a.Number.CompareTo(b.Number)));

    private long _accepted;
    private int _halfOpen;

    public QuicShard(QuicService service, TransportHost host)
    {
        Service = service;
        Host = host;
        _gate = new QuicGate(service, this);
        int head = host.Streams.HeadLimit;
        Tools = new Http2Scratch(new Http2Limits { Head = head, Block = Math.Max(65536, 2 * head) });
        foreach (var listener in service.Listeners)
        {
            for (int i = host.Shard.Id; i < listener.Sockets.Length; i += service.Shards.Length)
            {
                _sockets[listener.Sockets[i]] = listener;
            }
        }
    }

    /// <summary>
    /// The monotonic time in nanoseconds. The time that the event loop caches for an iteration would distort the
    /// measured round trips.
    /// </summary>
    public static long Now => Stopwatch.GetTimestamp();

    public QuicService Service { get; }

    public TransportHost Host { get; }

    public Http2Scratch Tools { get; }

    public TlsShard TlsBuffers { get; } = new();

    public SendBlocks Blocks { get; } = new();

    /// <summary>The buffer in which a connection builds its packets.</summary>
    public byte* Packets { get; } = (byte*)NativeMemory.Alloc(DatagramIo.MaxBytes);

    public Stack<Http3Stream> FreeStreams { get; } = new();

    public HashSet<Http3Connection> Connections { get; } = [];

    public Dictionary<ConnectionId, QuicConnection> ById { get; } = [];

    public long[] Counts { get; } = new long[Enum.GetValues<QuicCount>().Length];

    public bool HasMore => _touched.Count > 0;

    public int WaitMs
    {
        get
        {
            if (_timers.Min is not { } next)
            {
                return -1;
            }

            return (int)Math.Clamp((next.Due - Now + Millisecond - 1) / Millisecond, 0, int.MaxValue);
        }
    }

    public void Count(QuicCount what) => Counts[(int)what]++;

    public void Count(BindConfig bind, Counter what)
    {
        var counters = Host.Shard.Counters;
        counters.Block(Host.Shard.Id, counters.Frontend(bind.Proxy))[(int)what]++;
        counters.Block(Host.Shard.Id, counters.Bind(bind.Index))[(int)what]++;
    }

    public ConnectionId NewId() => ConnectionId.Make(Service.Siblings.Owner, Host.Shard.Id);

    /// <summary>
    /// Starts or stops polling each socket. A stopping process keeps reading a socket unless a newer process reads it.
    /// </summary>
    public void WatchSockets()
    {
        foreach (var (fd, listener) in _sockets)
        {
            Host.Watch(fd, !_gate.IsStopped || !Service.Siblings.IsReadByYounger(listener));
        }
    }

    public void OnReadable(int fd)
    {
        var listener = _sockets[fd];
        for (int i = 0, count = _io.Receive(fd, listener.Address); i < count; i++)
        {
            Count(QuicCount.Received);
            var kind = StatelessPackets.Classify(_io[i], out var id);
            if (kind == PacketKind.Junk || _io.IsTruncated(i)
                || (Service.Settings.RejectsPrivilegedPorts && _io.PathOf(i).Remote.Port < FirstUnprivilegedPort))
            {
                Count(QuicCount.Dropped);
            }
            else
            {
                Route(new IncomingDatagram(listener, _io.PathOf(i), _io[i], kind, id));
            }
        }
    }

    private void Route(in IncomingDatagram arrival)
    {
        var id = arrival.Id;
        if (id.IsOfBuoy && id.Owner != Service.Siblings.Owner
            && Service.Siblings.ForwardToOwner(id.Owner, arrival.Path, arrival.Bytes))
        {
            Count(QuicCount.Forwarded);
        }
        else if ((id.IsOfBuoy || arrival.Listener.Sockets.Length < Service.Shards.Length)
            && Service.ShardOf(id) != Host.Shard.Id)
        {
            Service.Post(arrival.Listener, arrival.Path, arrival.Bytes, isLastHop: false);
        }
        else
        {
            // A new client stays on the shard that the kernel chose, because its later datagrams will arrive here too.
            Deliver(arrival, isLastHop: false);
        }
    }

    /// <summary>Passes a datagram for this shard to its connection, or to the gate if it has none.</summary>
    public void Deliver(in IncomingDatagram arrival, bool isLastHop)
    {
        if (arrival.Kind != PacketKind.OtherVersion && ById.TryGetValue(arrival.Id, out var connection))
        {
            _ = connection.Read(arrival);
        }
        else
        {
            _gate.Take(arrival, isLastHop);
        }
    }

    /// <summary>Creates a connection. Returns ngtcp2's result for its first packet.</summary>
    /// <param name="original">
    /// The client's original connection ID from a valid Retry token, or null if there was no Retry.
    /// </param>
    public int Accept(in IncomingDatagram arrival, Ngtcp2.Header* header, ConnectionId? original)
    {
        var connection = new Http3Connection(this, arrival.Listener, (++_accepted << 16) + Host.Shard.Id);
        connection.Start(arrival, header, original);
        _ = Connections.Add(connection);
        return connection.Read(arrival);
    }

    /// <summary>Changes the count of unfinished handshakes. Called when a handshake begins or ends.</summary>
    public void AddHalfOpen(int change)
    {
        _halfOpen += change;
        _ = Interlocked.Add(ref Service.HalfOpen, change);
        HoldProcess(_gate.IsStopped ? change : 0);
    }

    /// <summary>
    /// Counts handshakes as client connections. A stopping process must wait for them too, because their clients may
    /// have sent a request.
    /// </summary>
    private void HoldProcess(int change) => Host.Shard.Plane.Clients.AddToTotal(change);

    public void Send(QuicListener listener, in DatagramPath path, ReadOnlySpan<byte> packets, int segment)
    {
        // A packet that the kernel refuses is treated as lost on the network, and is retransmitted later.
        int error = DatagramIo.Send(listener.Sockets[Host.Shard.Id % listener.Sockets.Length], path, packets, segment);
        if (error == 0)
        {
            Counts[(int)QuicCount.Sent] += (packets.Length + segment - 1) / segment;
        }
        else if (error != -DataSyscalls.EMSGSIZE)
        {
            // EMSGSIZE is not counted, because probes for the path MTU are expected to be too long at times.
            Counts[(int)QuicCount.SendErrors]++;
        }
    }

    /// <summary>Schedules the connection to write its packets at the end of this iteration of the event loop.</summary>
    public void Touch(QuicConnection connection)
    {
        if (!connection.IsTouched)
        {
            connection.IsTouched = true;
            _touched.Enqueue(connection);
        }
    }

    /// <summary>
    /// Sets the connection's timer, unless an earlier one is set. That one then fires needlessly, which is cheaper than
    /// moving it with each packet.
    /// </summary>
    public void WakeNoLaterThan(QuicConnection connection, long due)
    {
        if (due < connection.Due)
        {
            CancelTimer(connection);
            connection.Due = due;
            _ = _timers.Add(connection);
        }
    }

    public void CancelTimer(QuicConnection connection)
    {
        if (connection.Due != long.MaxValue)
        {
            _ = _timers.Remove(connection);
        }

        connection.Due = long.MaxValue;
    }

    public Link* SendAll()
    {
        for (long now = Now; _timers.Min is { } first && first.Due <= now;)
        {
            CancelTimer(first);
            Touch(first);
        }

        while (_touched.TryDequeue(out var connection))
        {
            try
            {
                connection.Write();
            }
            catch (Exception e)
            {
                Report(e);
                connection.Abort(Ngtcp2.CallbackFailed);
            }

            connection.IsTouched = false;
        }

        return null;
    }

    public void Report(Exception fault) =>
        Host.Shard.Plane.State.ReportInternalError($"Internal error, its connection is closed: {fault}");

    public void SetFrontend(int proxy, bool enabled) =>
        _ = enabled ? _gate.Paused.Remove(proxy) : _gate.Paused.Add(proxy);

    public void StopListening()
    {
        _gate.IsStopped = true;
        HoldProcess(_halfOpen);
        WatchSockets();
    }

    public void DrainAddresses() => Connections.Where(static c => c.MuxStream != null && c.HasAddressMoved).ToList()
        .ForEach(static c => c.BeginLeaving(hurries: false));

    /// <inheritdoc cref="QuicHooks.Close"/>
    public void Close(IPAddress local, bool onlyIdle)
    {
        local = Sockets.Unmapped(local);
        var found = Connections.Where(c => c.Local.Unmapped().ToEndPoint().Address.Equals(local)).ToList();
        foreach (var connection in found)
        {
            if (!onlyIdle)
            {
                connection.Close(Http3Error.NoError);
            }
            else if (connection.IsIdle)
            {
                connection.BeginLeaving(hurries: true);
            }
        }
    }

    private Http3Connection Of(Link* carrier) => (Http3Connection)Host.Shard.Channels[carrier];

    public void Begin(Stream* c, int have) => Of(&c->Client).Carry(c);

    /// <summary>Datagrams are handed to their streams as they arrive, so nothing waits here.</summary>
    public void Read(Link* c)
    {
    }

    public void BeginLeaving(Stream* c) => Of(&c->Client).BeginLeaving(hurries: false);

    public void Expel(Stream* c) =>
        Of(Host.Shard.Channels.StreamOf(&c->Client).MuxLink).Close(Http3Error.ExcessiveLoad);

    public void Expire(Stream* c) => Of(&c->Client).BeginLeaving(hurries: true);

    public void Fail(Link* c) => Of(c).Close(Http3Error.Internal);

    public bool IsOver(Link* c) => Of(c).IsOver;

    /// <summary>
    /// Makes the link an ordinary readable one, so that the engine reads the end of input from its channel.
    /// </summary>
    public void Forget(Link* c) => c->Flags = (c->Flags & ~LinkFlags.Carrier) | LinkFlags.ReadReady;

    /// <summary>The engine has closed its links, so only handshakes are left.</summary>
    public void Dispose()
    {
        Connections.ToList().ForEach(static c => c.Close(Http3Error.NoError));
        _gate.Dispose();
        _io.Dispose();
        TlsBuffers.Dispose();
        Blocks.Dispose();
        NativeMemory.Free(Packets);
    }
}
