using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Buoy.Balancer.Acme;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.Multiplexing;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Tls;
using Buoy.Balancer.Extensions;
using Buoy.Balancer.Extensions.FastCgi;
using Buoy.Balancer.Extensions.Lua;
using Buoy.Balancer.Extensions.Quic;
using Buoy.Balancer.State;
using Buoy.Balancer.Tests.Engine;
using Buoy.Http.FastCgi;
using Buoy.Http.Http2;
using Buoy.Http.Http3;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Tls;

namespace Buoy.Balancer.Tests.Channels;

/// <summary>One link of a real wire with real channels on it, and the peer's side of their protocols.</summary>
internal sealed unsafe class ChannelRig : IDisposable
{
    private readonly Stack<IDisposable> _owned = new();
    private readonly Wire _wire;
    private readonly SideLinks _services;
    private readonly ServerConfig _server;
    private readonly Socket _peer;

    /// <summary>What the peer has sent, and the socket has had no room for.</summary>
    private readonly ByteQueue _waiting = new();
    private IChannel? _channel;

    /// <param name="layers">The channels' names, from the socket upwards.</param>
    public ChannelRig(IEnumerable<string> layers)
    {
        var (own, peer) = DescriptorPassing.SocketPair();
        _ = SocketOf(own);
        _peer = SocketOf(peer);
        Arrive = Send;
        var harness = Own(new Harness([1]));
        var state = new BalancerState(harness.Config, Own(new Counters(1, 2, 1, 1)), Own(new ServerTable(1)), 1);
        var shard = new ShardContext(new Plane(state, harness.Logs, null), 0);
        var (work, wheel, queue) = (Own(new Workspace(shard.Config.Global)), new TimerWheel(0), new RunQueue());
        _wire = Own(new Wire(shard, work, wheel, queue));
        _wire.Begin();
        var streams = new RuleStreams(shard, work, new ClientDestinations(shard));
        _services = new(shard, streams, wheel, queue, work, _wire, new(shard, work, streams), new(shard, streams));
        _server = shard.Config.Servers[0];
        Link = _wire.TakeServer(own, 0, kept: true);
        foreach (string layer in layers)
        {
            _wire.Carry(Link, _channel = layer switch
            {
                nameof(TlsChannel) => Tls(),
                nameof(FastCgiChannel) => FastCgi(),
                nameof(Http2Channel) => Http2(),
                nameof(Http3Stream) => Http3(),
                nameof(LuaService) => Lua(),
                nameof(PrometheusService) => Prometheus(),
                _ => throw new NotSupportedException($"the channel {layer} needs a peer here"),
            });
        }

        // The headers, so that only the body is left for the test.
        while (Read(new byte[1000]) > 0)
        {
        }
    }

    public Link* Link { get; }

    public Wire Wire => _wire;

    /// <summary>Turns a part of the body into the bytes that the peer sends for it.</summary>
    public Func<byte[], byte[]> Encode { get; private set; } = static bytes => bytes;

    /// <summary>Takes any part of those bytes.</summary>
    public Action<ReadOnlySpan<byte>> Arrive { get; private set; }

    public int Read(Span<byte> into)
    {
        fixed (byte* p = into)
        {
            int read = (int)_wire.Read(Link, p, into.Length);
            if (_waiting.Length > 0)
            {
                // These bytes arrive only now, so they come with an event.
                Send([]);
                Link->Flags |= LinkFlags.ReadReady;
            }

            return read;
        }
    }

    /// <summary>Takes what has reached the peer.</summary>
    public byte[] TakeSent()
    {
        byte[] sent = new byte[_peer.Available];
        return sent.Length == 0 ? sent : sent[.._peer.Receive(sent)];
    }

    public void EndSending() => _peer.Shutdown(SocketShutdown.Send);

    public void Dispose()
    {
        while (_owned.TryPop(out var owned))
        {
            owned.Dispose();
        }
    }

    private T Own<T>(T value)
        where T : IDisposable
    {
        _owned.Push(value);
        return value;
    }

    private Socket SocketOf(int fd) => Own(new Socket(new SafeSocketHandle(fd, ownsHandle: true)) { Blocking = false });

    private void Send(ReadOnlySpan<byte> bytes)
    {
        _waiting.Append(bytes);
        _waiting.Skip(_peer.Send(_waiting.Bytes, SocketFlags.None, out _));
    }

    private TlsChannel Tls()
    {
        var (store, settings) = (new CertificateStore(), new TlsServerSettings());
        store.Add("a", new CertificateTexts(CertificateOrders.Temporary(["a.test"])));
        var entrance = new ListenerTlsContext(store, settings, [new(["a"], settings, [])], 1, strict: false, null);
        Assert.True(entrance.Renew(out _));
        var trays = Own(new TlsShard());
        var peer = Own(new TlsClientSession(Own(new TlsClientContext()), "a.test", null, default));
        var channel = new TlsChannel(Own(entrance.Open(trays)), trays, _wire.SocketOf(Link));
        while (channel.Open() == -DataSyscalls.EAGAIN)
        {
            peer.Put(TakeSent());
            Assert.NotEqual(HandshakeState.Failed, peer.Handshake());
            Arrive(peer.Take());
        }

        Encode = bytes => bytes.Chunk(16384).All(record => peer.Write(record)) ? peer.Take()
            : throw new IOException("the peer cannot encrypt");
        return channel;
    }

    private IGatewayChannel FastCgi()
    {
        var below = Encode;
        Encode = bytes =>
        {
            var records = new ByteQueue();
            FastCgiRecords.Write(records, RecordType.Errors, "a warning"u8);
            FastCgiRecords.Write(records, RecordType.Output, bytes);
            return below(records.Bytes.ToArray());
        };
        Arrive(Encode([.. "Content-Length: 99999999999\n\n"u8]));
        return Open(new FastCgiApplication(_server.Place));
    }

    private Http2Channel Http2()
    {
        var channel = new Http2Channel(new());
        channel.Begin(Link, new Http2Session(null, null!, null!));
        Link->Flags |= LinkFlags.Stream;
        Arrive = bytes => channel.Take(new Http2Event(Http2EventKind.Data, channel, bytes));
        return channel;
    }

    private Http3Stream Http3()
    {
        // A connection without its native part ignores the credit that the stream gives back.
        var stream = new Http3Stream(new Http2Scratch(new()));
        stream.Begin((Http3Connection)RuntimeHelpers.GetUninitializedObject(typeof(Http3Connection)), 0);
        Link->Flags |= LinkFlags.Stream;
        int idle = 0;
        Arrive = bytes => Assert.Equal(Http3Error.None, stream.Take(bytes, last: false, ref idle));
        Encode = static bytes =>
        {
            byte[] header = new byte[Http3Frames.MaxHeader];
            return [.. header.AsSpan(0, Http3Frames.WriteHeader(header, Http3Frames.Data, bytes.Length)), .. bytes];
        };

        // POST https://a/
        Arrive(Convert.FromHexString("01080000d4d7c1500161"));
        return stream;
    }

    private IGatewayChannel Lua()
    {
        Assert.SkipWhen(LuaLibrary.Load() is not null, "the package liblua5.4-0 is not installed");
        var runtime = new LuaRuntime(new(), new()) { Loading = new(static _ => null) };
        Assert.Null(runtime.Load("a.lua", [.. "core.register_service('s', 'tcp', print)"u8], [], isPerThread: false));
        var channel = Open(new LuaService(runtime.Functions["tcp service s"], isHttp: false));
        Arrive = bytes => Write((LuaApplet)channel, bytes);
        return channel;
    }

    private IGatewayChannel Prometheus()
    {
        var channel = Open(new PrometheusService());
        var parts = new Queue<byte[]>();
        Arrive = bytes =>
        {
            parts.Enqueue(bytes.ToArray());
            ((PrometheusService.Channel)channel).Take(
                Enumerable.Range(0, parts.Count).Select(_ => new ReadOnlyMemory<byte>(parts.Dequeue())));
        };
        return channel;
    }

    private IGatewayChannel Open(IGateway gateway) =>
        gateway.Open(new GatewayLink(_services, Link, _wire.SocketOf(Link), _channel), _server);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern bool Write(LuaApplet applet, ReadOnlySpan<byte> bytes);
}
