using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;
using Buoy.Network.Rules;

namespace Buoy.Network.Tests;

/// <summary>The forwarding rule in real kernels: a floating IP moves, and each packet finds its connection.</summary>
public sealed class KernelForwardingTests
{
    private const int LongMs = 600_000;

    /// <summary>Each also with the rules for a user namespace, which change no packet.</summary>
    public static TheoryData<string, int, bool> Families() => new()
    {
        { "10.9.0.20", 24, true }, { "fd09::20", 64, true }, { "10.9.0.20", 24, false }, { "fd09::20", 64, false },
    };

    [Theory]
    [MemberData(nameof(Families))]
    public void ManyConnections_AreEntered_WhileTheNodeServes(
        string text, int bits, bool rewrites) => Segment.Run(() =>
    {
        var address = IPAddress.Parse(text);
        using var a = new Holder(11, address, bits, rewrites: rewrites);
        using var b = new Holder(12, address, bits, rewrites: rewrites);
        a.Speak();
        using var old = Connect(address);

        // Only the prepared set can know the connection that begins meanwhile.
        var drain = Plan(b, isActive: false, 2);
        Action? fill = null;
        a.Reading = (flows, read) => fill = () =>
            read([.. Enumerable.Range(1, 9000).Select(static n => new FlowKey(1, (ushort)n, 80)), .. flows]);
        a.Change(() => Assert.False(a.Forwarding.Prepare(drain)));
        using var meanwhile = Connect(address);
        Assert.Equal("a", Ask(old));
        b.ForwardTo(a, isActive: true);
        Assert.False(a.Forwarding.Prepare(drain));
        a.Change(fill!);
        Assert.True(a.Forwarding.Prepare(drain));

        // The release itself needs no transaction.
        uint generation = a.Rules.Reader.Generation;
        a.ForwardTo(b, isActive: false);
        a.Change(() => a.Forwarding.Prepare(null));
        Assert.Equal(generation, a.Rules.Reader.Generation);
        a.Drain();
        b.Speak();
        Point(address, b);
        using var young = Connect(address);
        Assert.Equal(["a", "a", "b"], new[] { old, meanwhile, young }.Select(Ask));

        // A move that is called off leaves nothing behind.
        a.Change(() => a.Forwarding.Apply(null));
        a.Change(() => Assert.False(a.Forwarding.Prepare(drain)));
        Assert.True(a.Forwarding.Prepare(null));
        a.Change(fill!);
        Assert.DoesNotContain(a.Rules.Reader.Tables(), Ruleset.IsDrainTable);
    });

    [Theory]
    [MemberData(nameof(Families))]
    public void AddressMoves_OldConnectionsGoOn_NewOnesAreTheNewNodes(
        string text, int bits, bool rewrites) => Segment.Run(() =>
    {
        var address = IPAddress.Parse(text);
        using var a = new Holder(11, address, bits, rewrites: rewrites);
        using var b = new Holder(12, address, bits, rewrites: rewrites);
        a.Speak();
        using var old = Connect(address);
        using var idle = Connect(address);
        Assert.Equal([80], SocketTable.PortsAt(address, a.Sockets.Listeners()).Where(static p => p == 80));
        b.ForwardTo(a, isActive: true);
        a.ForwardTo(b, isActive: false);
        a.Drain();

        // The client has not heard of the new node yet.
        using var late = Connect(address);
        b.Speak();
        Point(address, b);
        using var young = Connect(address);

        // The node that drains must find its neighbours again without saying that the address is its own.
        a.Host.Do(() => NetNamespace.Ip("neigh flush dev eth0"));
        foreach (var entry in (Holder[])[b, a, b])
        {
            Point(address, entry);
            Assert.Equal(["a", "a", "a", "b"], new[] { old, late, idle, young }.Select(Ask));
        }

        // It is gone: its connections end at once, also where a client only listens.
        var lost = a.Host.Do(() => a.Sockets.Flows(address).Open);
        b.Change(() => b.Forwarding.Apply(null));
        b.Host.Do(() =>
        {
            Assert.Empty(NetNamespace.Ip("neigh show nud permanent"));
            using var socket = new RawSocket(address);
            Assert.All(lost, f => Assert.Equal(0, socket.Provoke(f.Port, f.Address(bits == 24), f.ClientPort)));
        });
        Assert.Equal(SocketError.ConnectionReset,
            Assert.Throws<SocketException>(() => idle.Receive(new byte[1])).SocketErrorCode);
        Assert.Equal("b", Ask(young));

        // It is back, and learns which clients are gone.
        b.ForwardTo(a, isActive: true);
        a.Host.Do(() =>
        {
            using var socket = new RawSocket(address, inbound: true);
            Assert.All(lost, f => Assert.Equal(0, socket.Provoke(f.Port, f.Address(bits == 24), f.ClientPort)));
        });
        Assert.True(SpinWait.SpinUntil(() => a.Host.Do(() => a.Sockets.Flows(address).Open).Count == 0, 30_000));
    });

    [Theory]
    [MemberData(nameof(Families))]
    public void ThreeNodes_WhereverAPacketComesIn_ItFindsItsNode(
        string text, int bits, bool rewrites) => Segment.Run(() =>
    {
        var address = IPAddress.Parse(text);
        Holder[] nodes = [.. Enumerable.Range(11, 3).Select(n => new Holder(n, address, bits, rewrites: rewrites))];
        var clients = nodes.Select(node =>
        {
            node.Speak();
            Point(address, node);
            var client = Connect(address);
            _ = Ask(client);
            node.Drain();
            return client;
        }).ToList();
        for (int i = 0; i < nodes.Length; i++)
        {
            nodes[i].ForwardTo(nodes[(i + 1) % nodes.Length], isActive: i == 2, hops: 3);
        }

        foreach (var entry in nodes)
        {
            Point(address, entry);
            Assert.Equal(["a", "b", "c"], clients.Select(Ask));
        }

        // The active node's set is only a cache.
        var active = nodes[2];
        active.Reading = static (_, read) => read([]);
        active.Peers.Add(MacAddress.From(nodes[1].Link.Mac));
        active.Change(() => active.Forwarding.Apply(Plan(nodes[0], true, 3) with { Filling = 1 }));
        Assert.Equal(["a", "b", "c"], clients.Select(Ask));
        clients.ForEach(static c => c.Dispose());
        Array.ForEach(nodes, static n => n.Dispose());
    });

    /// <summary>So a full set costs a detour, and a connection that nobody has is reset and does not circle.</summary>
    [Theory]
    [MemberData(nameof(Families))]
    public void ConnectionInNoSet_EndsWhereItCameIn(
        string text, int bits, bool rewrites) => Segment.Run(() =>
    {
        var address = IPAddress.Parse(text);
        using var a = new Holder(11, address, bits, rewrites: rewrites);
        using var b = new Holder(12, address, bits, rewrites: rewrites);
        b.Speak();
        using var client = Connect(address);
        a.Drain();
        a.ForwardTo(b, isActive: false);
        b.Reading = static (_, read) => read([]);
        b.ForwardTo(a, isActive: true);
        Assert.Equal("b", Ask(client));

        // The client's entry changes to a node that has no such connection, and whose circle lacks the one that has.
        using var c = new Holder(13, address, bits, rewrites: rewrites);
        c.Drain();
        c.ForwardTo(a, isActive: true);
        a.ForwardTo(c, isActive: false);
        Point(address, c);
        Assert.Equal(SocketError.ConnectionReset, Assert.Throws<SocketException>(() => Ask(client)).SocketErrorCode);
    });

    [Theory]
    [InlineData("10.9.0.20", 24, "10.9.0.13")]
    [InlineData("fd09::20", 64, "fd09::13")]
    public void NewNode_ThatConnectsFromTheAddress_GetsItsServersResponses(string text, int bits, string server) =>
        Segment.Run(() =>
        {
            var address = IPAddress.Parse(text);
            using var a = new Holder(11, address, bits);
            using var b = new Holder(12, address, bits);
            using var c = new Holder(13, address, bits);
            a.Speak();
            using Socket old = ConnectFrom(a), late = Bind(a, 4002);

            // Without a rule on the node that drains, as with an earlier release.
            b.ForwardTo(a, isActive: true);
            a.Drain();
            b.Speak();

            // The server asks anew who has the address, whether the announcement has come or not.
            c.Host.Do(() => NetNamespace.Ip("neigh flush all"));
            using var young = ConnectFrom(b);
            Assert.Equal(["c", "c"], new[] { old, young }.Select(Ask));

            // The active node does not take the response to a SYN of the draining one, whatever its port is.
            if (!b.Rules.Trials.IsMissing(RuleFeatures.Egress))
            {
                a.ForwardTo(b, isActive: false);
                late.Connect(IPAddress.Parse(server), 80);
                Assert.Equal("c", Ask(late));
            }

            Socket ConnectFrom(Holder holder)
            {
                var s = Bind(holder, holder == a ? 4000 : 4001);
                s.Connect(IPAddress.Parse(server), 80);
                return s;
            }

            Socket Bind(Holder holder, int port)
            {
                var s = holder.Host.Do(() => new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp));
                s.ReceiveTimeout = s.SendTimeout = 60_000;
                s.Bind(new IPEndPoint(address, port));
                return s;
            }
        });

    [Theory]
    [MemberData(nameof(Families))]
    public void QuicPacket_GoesToTheNodeInItsId_AndOtherDatagramsStay(
        string text, int bits, bool rewrites) => Segment.Run(() =>
    {
        var to = new IPEndPoint(IPAddress.Parse(text), 443);
        using var a = new Holder(11, to.Address, bits, rewrites: rewrites);
        using var b = new Holder(12, to.Address, bits, rewrites: rewrites);
        a.Speak();
        b.Change(() => b.Forwarding.Apply(Plan(a, isActive: true, 2) with { Node = 2 }));
        a.Change(() => a.Forwarding.Apply(Plan(b, isActive: false, 2) with { Node = 1 }));
        a.Drain();
        b.Speak();
        using UdpClient atA = a.Host.Do(Listen), atB = b.Host.Do(Listen), client = new(to.AddressFamily);
        foreach (var entry in (Holder[])[a, b])
        {
            Point(to.Address, entry);
            Arrives("41B07900000001FF", atA);
            Arrives("41B07900000002FF", atB);
            Arrives("E00000000112B07900000001FF", atA);
            Arrives("E00000000112B07900000002FF", atB);
        }

        Assert.All(["41B07900000003FF", "41B07800000001FF", "C1B07900000001FF", "41B079", ""], s => Arrives(s, atB));

        UdpClient Listen() => new(to.Port, to.AddressFamily) { Client = { ReceiveTimeout = 60_000 } };

        void Arrives(string hex, UdpClient at)
        {
            IPEndPoint? from = null;
            client.Send(Convert.FromHexString(hex), to);
            Assert.Equal(hex, Convert.ToHexString(at.Receive(ref from)));
        }
    });

    [Fact]
    public void RulesAndEntryChange_WhileConnectionsBegin_NoneFails() => Segment.Run(() =>
    {
        var address = IPAddress.Parse("10.9.0.20");
        using var a = new Holder(11, address, 24);
        using var b = new Holder(12, address, 24);
        a.Drain();
        b.Drain();
        a.ForwardTo(b, isActive: true);
        b.ForwardTo(a, isActive: false);
        using var stop = new CancellationTokenSource();
        var changes = new Thread(() =>
        {
            for (int turn = 0; !stop.IsCancellationRequested; turn++)
            {
                a.ForwardTo(b, isActive: turn % 2 == 1);
                b.ForwardTo(a, isActive: turn % 2 == 0);
            }
        });
        changes.Start();
        try
        {
            for (int round = 0; round < 100; round++)
            {
                var (first, second) = round % 2 == 0 ? (a, b) : (b, a);
                Point(address, first);
                using var client = Connect(address);
                Point(address, second);
                Assert.Equal(round % 2 == 0 ? "a" : "b", Ask(client));
            }
        }
        finally
        {
            stop.Cancel();
            changes.Join();
        }
    });

    [Theory]
    [MemberData(nameof(Families))]
    public void Probe_ComesBackOnlyFromANodeWithARule(
        string text, int bits, bool rewrites) => Segment.Run(() =>
    {
        var address = IPAddress.Parse(text);
        using var a = new Holder(11, address, bits, rewrites: rewrites);
        using var b = new Holder(12, address, bits, rewrites: rewrites);
        a.Drain();
        b.ForwardTo(a, isActive: true);
        var mac = MacAddress.From(a.Link.Mac);
        using var sender = b.Host.Do(() => PacketSocket.OpenSender(bits == 24 ? (ushort)0x0800 : (ushort)0x86DD));
        bool Probe() => b.Host.Do(() =>
            sender.Send(b.Forwarding.Probe(null), a.Link.Mac, b.Link.Index) == 0 && b.Forwarding.HasReturned(mac));
        Assert.DoesNotContain(true, Enumerable.Range(0, 20).Select(_ => Probe()));
        a.Peers.Add(MacAddress.From(b.Link.Mac));
        a.Change(() => a.Forwarding.Apply(new ForwardPlan(null, 1, IsActive: false, [])));
        Assert.True(SpinWait.SpinUntil(Probe, 60_000));
    });

    /// <summary>Without it, the large responses of a node that drains would hang at a narrow link.</summary>
    [Fact]
    public void RoutersError_AboutAnOldConnection_ReachesItsNode() => Segment.Run(() =>
    {
        var address = IPAddress.Parse("10.9.0.20");
        using var a = new Holder(11, address, 24);
        using var b = new Holder(12, address, 24);
        a.Speak();
        using var old = Connect(address);
        b.ForwardTo(a, isActive: true);
        a.ForwardTo(b, isActive: false);
        a.Drain();
        b.Speak();
        Point(address, b);
        using var listener = a.Host.Do(() => new Socket(AddressFamily.InterNetwork, SocketType.Raw, ProtocolType.Icmp));
        using var router = new Socket(AddressFamily.InterNetwork, SocketType.Raw, ProtocolType.Icmp);
        int port = ((IPEndPoint)old.LocalEndPoint!).Port;
        byte[] error =
        [
            3, 4, 0, 0, 0, 0, 5, 120, 0x45, 0, 5, 220, 0, 0, 0x40, 0, 64, 6, 0, 0, 10, 9, 0, 20, 10, 9, 0, 30,
            0, 80, (byte)(port >> 8), (byte)port, 0, 0, 0, 0,
        ];
        router.SendTo(error, new IPEndPoint(address, 0));
        listener.ReceiveTimeout = 60_000;
        byte[] packet = new byte[100];
        Assert.Equal(error, packet[20..listener.Receive(packet)]);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void FirewallReloaded_OnTheActiveNode_OldConnectionsGoOn(bool own) => Segment.Run(() =>
    {
        var address = IPAddress.Parse("10.9.0.20");
        using var a = new Holder(11, address, 24);
        using var b = new Holder(12, address, 24, own);
        a.Speak();
        using var old = Connect(address);
        b.ForwardTo(a, isActive: true);
        a.Drain();
        b.Speak();
        Point(address, b);
        b.Host.Do(NetNamespace.FlushRules);
        Assert.SkipWhen(own && b.Rules.Trials.IsMissing(RuleFeatures.Owner),
            "tables that outlive their owner need Linux 6.9");
        if (!own)
        {
            b.ForwardTo(a, isActive: true);
        }

        Assert.Equal("a", Ask(old));
    });

    [Theory]
    [InlineData("10.9.0.20", 24)]
    [InlineData("fd09::20", 64)]
    public void IdleConnection_IsClosedGently_OneThatWaitsForSomethingIsNot(string text, int bits) => Segment.Run(() =>
    {
        var address = IPAddress.Parse(text);
        using var a = new Holder(11, address, bits);
        a.Speak();
        using var idle = Connect(address);
        Assert.Equal("a", Ask(idle));
        using var unread = Connect(address);
        Assert.Equal("a", Ask(unread));
        // More than anybody reads: it fills the buffers of both ends.
        unread.Blocking = false;
        byte[] much = new byte[1 << 20];
        while (unread.Send(much, SocketFlags.None, out var error) > 0 && error == SocketError.Success)
        {
        }

        using var loop = new EventLoop();
        var connections = new IdleConnections(loop, a.Sockets);
        idle.ReceiveTimeout = 200;
        int? read = null;
        loop.Until(
            () =>
            {
                a.Host.Do(() => connections.Close(address));
                loop.RunOnce(10);
                try
                {
                    read = idle.Receive(new byte[1]);
                }
                catch (SocketException e) when (e.SocketErrorCode == SocketError.TimedOut)
                {
                }

                return read is not null;
            },
            outside: true);
        Assert.Equal(0, read);
        Assert.True(unread.Poll(0, SelectMode.SelectRead) is false || unread.Available > 0);
    });

    [Theory]
    [MemberData(nameof(Families))]
    public void Tunnel_CarriesAConnectionToItsNode_AndLeavesNothing(
        string text, int bits, bool rewrites) => Segment.Run(() =>
    {
        var address = IPAddress.Parse(text);
        using var a = new Holder(11, address, bits, rewrites: rewrites);
        using var b = new Holder(12, address, bits, rewrites: rewrites);
        a.Speak();
        _ = a.TunnelTo(b, bits == 24 ? "10.9.0.12" : "fd09::12", isActive: false);
        using var old = Connect(address);
        var tunnel = b.TunnelTo(a, bits == 24 ? "10.9.0.11" : "fd09::11", isActive: true);
        a.Drain();
        b.Speak();
        Point(address, b);
        Assert.Equal("a", Ask(old));

        // Full segments do not fit the outer packets.
        old.Send(new byte[20_000]);
        new NetworkStream(old).ReadExactly(new byte[20_000]);
        b.Host.Do(() =>
        {
            Assert.Matches(@"(?s)buoy-\w+:.*TX:[^\n]*\n +\d{5}", NetNamespace.Ip("-s link show type vxlan"));
            tunnel.Close();
            Assert.Empty(NetNamespace.Ip("link show type vxlan").Trim());
        });
    });

    private static ForwardPlan Plan(Holder next, bool isActive, int hops) =>
        new(MacAddress.From(next.Link.Mac), hops, isActive, [MacAddress.From(next.Link.Mac)]);

    /// <summary>The client sends packets for the address to this node, whatever it hears.</summary>
    private static void Point(IPAddress address, Holder node) =>
        NetNamespace.Ip($"neigh replace {address} lladdr {MacAddress.From(node.Link.Mac)} dev br0 nud permanent");

    private static Socket Connect(IPAddress address)
    {
        var s = new Socket(
            address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { ReceiveTimeout = 60_000, NoDelay = true };
        s.Connect(address, 80);
        return s;
    }

    private static string Ask(Socket s)
    {
        s.Send("?"u8);
        byte[] answer = new byte[1];
        return s.Receive(answer) == 1 ? $"{(char)answer[0]}" : "closed";
    }

    /// <summary>A host that may hold the address, with a service that answers with the host's letter.</summary>
    private sealed class Holder : IDisposable, ILeaseOwner, IForwardingOwner
    {
        private readonly IPAddress _address;
        private readonly AddressInfo _info;
        private readonly NetworkStack _stack;
        private readonly EventLoop _loop = new();
        private readonly KernelLease _lease;
        private readonly Socket _listener;
        private Tunnel? _tunnel;

        public Holder(int number, IPAddress address, int bits, bool own = true, bool rewrites = true)
        {
            _address = address;
            Host = new SegmentHost(number);
            byte letter = (byte)('a' + number - 11);
            Rules = Host.Do(() => new Ruleset(
                _loop, false, (own ? default : RuleFeatures.Owner) | (rewrites ? default : RuleFeatures.Rewrites)));
            _stack = Host.Do(() => new NetworkStack());
            Sockets = Host.Do(() => new SocketTable());
            Link = Host.Do(() => _stack.Link("eth0"))!;
            if (!rewrites)
            {
                _stack.AnnouncePrimary(Link.Index);
            }

            _info = new AddressInfo(Link.Index, address, (byte)bits)
            {
                Flags = AddressFlags.NoDad, PreferredLifetime = 0,
            };
            _lease = new KernelLease(Rules, new(address) { Own = IPAddress.Parse($"10.9.0.{number}") }, this);
            Change(() => _lease.Open(drains: false, 0));
            Forwarding = new KernelForwarding(Rules, "vip", address, this);
            _listener = Host.Do(() => new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp));
            _listener.Bind(new IPEndPoint(
                address.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any, 80));
            _listener.Listen(64);
            new Thread(() => Serve(letter)) { IsBackground = true }.Start();
        }

        public SegmentHost Host { get; }

        public LinkInfo Link { get; }

        public SocketTable Sockets { get; }

        public List<MacAddress> Peers { get; } = [];

        IEnumerable<MacAddress> IForwardingOwner.Peers => Peers;

        public int Exit => _tunnel?.Index ?? Link.Index;

        public bool IsAlone => false;

        public Ruleset Rules { get; }

        public KernelForwarding Forwarding { get; }

        public Action<IReadOnlyList<FlowKey>, Action<IReadOnlyList<FlowKey>>> Reading { get; set; } =
            static (flows, read) => read(flows);

        public void ReadFlows(Action<IReadOnlyList<FlowKey>> read) => Reading(Sockets.Flows(_address).All, read);

        public void OnForwarding(string? error) => Assert.Null(error);

        public void OnRulesFailed(string why) => Assert.Fail(why);

        public void OnRulesRestored() => Assert.True(_lease.IsInstalled);

        public void SetAddress(bool isThere) => _ = isThere ? _stack.Add(_info) : _stack.Delete(_info);

        /// <summary>Returns when the kernel has the change.</summary>
        public void Change(Action change) => Host.Do(() =>
        {
            change();
            _loop.Until(() => Rules.IsSettled);
        });

        public void ForwardTo(Holder next, bool isActive, int hops = 2) =>
            Change(() => Forwarding.Apply(Plan(next, isActive, hops)));

        public Tunnel TunnelTo(Holder next, string at, bool isActive)
        {
            _tunnel = new Tunnel(_stack, "vip", _address);
            Change(() =>
                _tunnel.Connect(Link, [(MacAddress.From(next.Link.Mac), [IPAddress.Parse(at)])], Rules, _lease));
            ForwardTo(next, isActive);
            return _tunnel;
        }

        public void Speak() => Host.Do(() =>
        {
            _lease.PlaceTicket(LongMs);
            Assert.True(_lease.Activate(LongMs));
            using var sender = PacketSocket.OpenSender(Announcer.ProtocolFor(_address));
            using var loop = new EventLoop();
            using var announcer = new Announcer(loop, sender, Link, _address, 1, 200, static _ => { });
        });

        public void Drain() => Host.Do(() =>
        {
            _stack.KeepLocal(_address, Link.Index);
            _lease.Drop(drains: true);
            _stack.Delete(_info);
        });

        public void Dispose()
        {
            _listener.Dispose();
            Rules.Dispose();
            _loop.Dispose();
            _stack.Dispose();
            Sockets.Dispose();
            Host.Dispose();
        }

        private void Serve(byte letter)
        {
            try
            {
                while (true)
                {
                    var s = _listener.Accept();
                    new Thread(() =>
                    {
                        try
                        {
                            byte[] question = new byte[1];
                            while (s.Receive(question) == 1)
                            {
                                s.Send([letter]);
                            }
                        }
                        catch (Exception e) when (e is SocketException or ObjectDisposedException)
                        {
                            // The client's test is over.
                        }
                    }) { IsBackground = true }.Start();
                }
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // The test is over.
            }
        }
    }
}
