using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network.Announcing;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;

namespace Buoy.Network.Tests;

/// <summary>A floating IP in the real kernel, while others change what it stands on: the firewall, the link.</summary>
public sealed class AddressHostTests
{
    private static readonly IPAddress Vip = IPAddress.Parse("10.9.0.20");

    [Fact]
    public void FirewallReloaded_HolderGoesOnAndSaysWhy() => Run(Vip, t =>
    {
        t.Take();
        NetNamespace.FlushRules();
        t.Loop.Until(() => t.Problems.Count > 0);
        Assert.All(t.Problems, static p => Assert.EndsWith(
            "they are in place again [event=rules-restored resource=vip address=10.9.0.20 epoch=1]",
            p, StringComparison.Ordinal));
        Assert.True(t.Host.AnswersArp);
        Assert.True(NetNamespace.IsGuarded());
        using var asker = new AddressAsker(Vip);
        Assert.True(asker.Answers(patienceMs: 60_000));
    });

    [Fact]
    public void FirewallReloaded_WhileOldConnectionsDrain_TheAddressStaysSilent() => Run(Vip, t =>
    {
        t.Take();
        t.Host.Stop(new StopRequested(Moves: true));
        t.Request();
        Assert.True(t.Host.Machine!.Drains);
        using var asker = new AddressAsker(Vip);
        Assert.False(asker.Answers());
        NetNamespace.FlushRules();
        Assert.False(!t.Rules.Trials.IsMissing(Rules.RuleFeatures.Owner) && asker.Answers());
        t.Loop.Until(() => t.Problems.Count > 0);
        Assert.False(asker.Answers());
    });

    [Fact]
    public void QuorumLost_OnlyALocalRouteKeepsTheAddress_UntilItIsStartedAgain() => Run(Vip, t =>
    {
        bool IsListed() => NetNamespace.Ip("address").Contains(" 10.9.0.20/", StringComparison.Ordinal);
        t.Take();
        t.Node.SetDenied("no quorum");
        t.Host.OnGuardEvent(new PermissionChanged("no quorum", AtOnce: true));
        t.Host.Stop(new StopRequested(Moves: true, IsInPlace: true));
        t.Loop.Until(() => !IsListed());
        Assert.True(t.Host.Machine!.AwaitsQuorum);
        Assert.Contains("local 10.9.0.20", NetNamespace.Ip("route show table all"), StringComparison.Ordinal);
        using var asker = new AddressAsker(Vip);
        Assert.False(asker.Answers());

        t.Node.SetDenied(null);
        t.Take();
        Assert.True(IsListed());
        t.Loop.Until(() => t.Host.AnswersArp);
        t.Host.Stop(new StopRequested(Moves: false));
        Assert.DoesNotContain("10.9.0.20", NetNamespace.Ip("route show table all"), StringComparison.Ordinal);
    });

    [Fact]
    public void AddressRemoved_IsPutBack_AndAStopLeavesNothing() => Run(Vip, t =>
    {
        t.Take();
        NetNamespace.Ip("addr del 10.9.0.20/24 dev v0");
        t.Host.Repair();
        using var asker = new AddressAsker(Vip);
        Assert.True(asker.Answers(patienceMs: 60_000));
        t.Host.Stop(new StopRequested(Moves: false));
        Assert.DoesNotContain("10.9.0.20", NetNamespace.Ip("route show table all"), StringComparison.Ordinal);
        Assert.False(NetNamespace.IsGuarded());
    });

    [Fact]
    public void Datagram_FromAnAddressOfTheNode_IsDropped_ButNotItsOwnBroadcast() => Run(Vip, t =>
    {
        t.Take();
        Assert.Equal("1\n", File.ReadAllText("/proc/sys/net/ipv4/conf/v0/accept_local"));
        NetNamespace.Ip("addr add 172.17.0.1/32 dev lo");
        using var listener = new UdpClient(9999) { EnableBroadcast = true, Client = { ReceiveTimeout = 60_000 } };
        using var wire = PacketSocket.Open(t.Stack.Link("v1")!.Index, PacketSocket.ProtocolIPv4, receive: false);
        foreach (string source in (string[])["10.9.0.2", "10.9.0.20", "172.17.0.1", "10.9.0.77"])
        {
            byte[] udp = [0, 1, 9999 >> 8, 9999 & 255, 0, 8, 0, 0], bytes = IPAddress.Parse(source).GetAddressBytes();
            wire.Send(IpPacket.Of(bytes, [10, 9, 0, 2], 17, 64, udp), t.Kernel.Link.Mac);
            wire.Send(IpPacket.Of(bytes, [10, 9, 0, 255], 17, 64, udp), ArpPacket.BroadcastMac);
        }

        listener.Send([], IPEndPoint.Parse("10.9.0.255:9999"));
        IPEndPoint? from = null;
        Assert.Equal(["10.9.0.2:9999", "10.9.0.77:1", "10.9.0.77:1"],
            Enumerable.Range(0, 3).Select(_ => listener.Receive(ref from) is [] ? $"{from}" : "").Order());
    });

    [Fact]
    public void Response_ComesFromTheAddressThatWasAsked() => NetNamespace.Run(() =>
    {
        using var server = UdpSocket.Open(new UdpEndpoint(UdpAddress.Of(IPAddress.Any), 5403), 4096, false);
        server.LearnDestinations();
        using var client = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        IPEndPoint? asked = IPEndPoint.Parse("10.9.0.2:5403"), from = null;
        client.Send([1], asked);
        UdpSocket.Request request = default;
        Assert.True(SpinWait.SpinUntil(() => server.ReceiveRequest(new byte[8], out request) == 1, 60_000));
        server.Respond([2], request);
        client.Client.ReceiveTimeout = 60_000;
        Assert.Equal([2], client.Receive(ref from));
        Assert.Equal(asked, from);
    });

    [Fact]
    public void LinkAddressChanged_IsAnnouncedWithTheNewOne() => Run(Vip, t =>
    {
        t.Take();
        NetNamespace.Ip("link set v0 address 02:00:00:00:99:01");
        t.Kernel.SetLink(t.Stack.Link("v0")!);
        Assert.Equal("02:00:00:00:99:01", AddressProbeHost.MacText(ArpPacket.Read(t.Announced[^1])!.SenderMac));
    });

    [Fact]
    public void IPv6_JoinsTheGroupOfTheAddressBeforeItAsks() => Run(IPAddress.Parse("fd09::77:20"), t =>
    {
        t.Host.Start(static _ => { });
        Assert.Contains("ff0200000000000000000001ff770020", File.ReadAllText("/proc/thread-self/net/igmp6"));
    });

    [Fact]
    public void IPv6_ReceivesFromTheMomentThatItIsActive() => Run(IPAddress.Parse("fd09::77:20"), t =>
    {
        t.Kernel.Open(0, 0);
        for (int i = 0; i < 20; i++)
        {
            t.Kernel.PlaceTicket(60_000);
            long began = EventLoop.Now;
            Assert.True(t.Kernel.Activate(60_000));
            Assert.True(t.Stack.RouteTo(t.Kernel.Address)?.Interface == 1 || EventLoop.Now - began >= 50);
            t.Kernel.SetAddress(false);
        }
    });

    [Theory]
    [InlineData("10.9.0.20", "10.9.0.77")]
    [InlineData("fd09::77:20", "fd09::77:77")]
    public void NodeWithoutTheAddress_CanSendAsIt(string address, string client) => Run(IPAddress.Parse(address), t =>
    {
        NetNamespace.Ip($"route add {client} dev v0");
        using var socket = new RawSocket(t.Kernel.Address);
        Assert.Equal(0, socket.Provoke(80, IPAddress.Parse(client), 1000));
    });

    [Fact]
    public void Connection_InTimeWait_IsNotThisNodesAnyMore() => Run(Vip, t =>
    {
        NetNamespace.Ip("link set lo up");
        t.Take();
        using var listener = new TcpListener(Vip, 8443);
        listener.Start();
        using var client = new TcpClient("10.9.0.20", 8443);
        var accepted = listener.AcceptSocket();
        Assert.Contains(t.Kernel.Connections().All, static f => f.Port == 8443);
        accepted.Shutdown(SocketShutdown.Send);
        Assert.Equal(-1, client.GetStream().ReadByte());
        client.Client.Shutdown(SocketShutdown.Send);
        Assert.Equal(0, accepted.Receive(new byte[1]));
        accepted.Dispose();
        Assert.DoesNotContain(t.Kernel.Connections().All, static f => f.Port == 8443);
    });

    [Theory]
    [InlineData("10.9.0.20", "10.9.0.20")]
    [InlineData("10.9.0.20", "::")]
    [InlineData("fd09::77:20", "::")]
    public void ResetClients_EndsTimeWaitOfTheirPorts_AndNoLivingConnection(string address, string bind) =>
        Run(IPAddress.Parse(address), t =>
        {
            static int InTimeWait() => File.ReadLines("/proc/thread-self/net/tcp")
                .Concat(File.ReadLines("/proc/thread-self/net/tcp6"))
                .Count(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[3] == "06");
            Assert.SkipWhen(Environment.OSVersion.Version.Major < 6, "this kernel cannot end TIME-WAIT");
            NetNamespace.Ip("link set lo up");
            t.Take();
            using var listener = bind == "::" ? TcpListener.Create(8443) : new TcpListener(Vip, 8443);
            listener.Start();
            using var living = new TcpClient(address, 8443);
            using var served = listener.AcceptSocket();
            using var client = new TcpClient(address, 8443);
            var accepted = listener.AcceptSocket();
            FlowKey[] flows = [.. t.Kernel.Connections().All.Where(static f => f.Port == 8443)];
            accepted.Shutdown(SocketShutdown.Send);
            Assert.Equal(-1, client.GetStream().ReadByte());
            client.Client.Shutdown(SocketShutdown.Send);
            Assert.Equal(0, accepted.Receive(new byte[1]));
            accepted.Dispose();
            Assert.Equal((2, 1), (flows.Length, InTimeWait()));

            t.Kernel.ResetClients(flows);

            Assert.Equal(0, InTimeWait());
            living.GetStream().WriteByte(7);
            Assert.Equal(1, served.Receive(new byte[1]));
        });

    [Fact]
    public void HalfOpenConnection_WhoseClientIgnoresItsSynAcks_KeepsNoDrainGoing() => Run(Vip, t =>
    {
        const int LeastTtl = 21;
        t.Take();
        using var listener = new TcpListener(Vip, 8443);
        listener.Start();
        using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        client.SetRawSocketOption(0, LeastTtl, BitConverter.GetBytes(255));
        client.Bind(new IPEndPoint(IPAddress.Parse("10.9.0.2"), 0));
        _ = client.ConnectAsync(Vip, 8443);
        SocketFlows flows = default;
        Assert.True(SpinWait.SpinUntil(() => t.Kernel.Connections().All.Count == 1, 30_000));
        Assert.True(SpinWait.SpinUntil(() => (flows = t.Kernel.Connections()).Alive == 0, 120_000));
        Assert.Single(flows.All);
    });

    [Fact]
    public void DaemonThatEndsInADrain_SendsItsFinsBeforeTheRouteGoes() => Run(Vip, t =>
    {
        t.Take();
        using var listener = new TcpListener(Vip, 8443);
        listener.Start();
        using var client = new TcpClient(new IPEndPoint(IPAddress.Parse("10.9.0.2"), 0)) { ReceiveTimeout = 30_000 };
        client.Connect(Vip, 8443);
        using var accepted = listener.AcceptSocket();
        t.Host.Stop(new StopRequested(Moves: true));
        t.Request();
        t.Host.Remove();
        Assert.Equal(-1, client.GetStream().ReadByte());
    });

    [Theory]
    [InlineData("10.9.0.20", "10.9.0.2")]
    [InlineData("fd09::20", "fd09::2")]
    public void NewClient_IsToldAtOnce_AndNoOtherPacketIs(string floating, string other) =>
        Run(IPAddress.Parse(floating), t =>
        {
            NetNamespace.Ip($"addr replace {other}/{(other.Contains(':') ? "64 nodad" : "24")} dev v1");
            var (told, from) = (t.Told, IPAddress.Parse(other));
            t.Node.SendStatuses();
            t.Take();
            using TcpListener listener = new(t.Kernel.Address, 8443), elsewhere = new(from, 8444);
            listener.Start();
            elsewhere.Start();
            using var stranger = new TcpClient(new IPEndPoint(t.Kernel.Address, 4999));
            stranger.Connect(from, 8444);
            ushort[] ports = [.. Enumerable.Range(5000, 2 * NewClients.AtOnce + 1).Select(static p => (ushort)p)];
            foreach (ushort port in ports)
            {
                using var client = new TcpClient(new IPEndPoint(from, port));
                client.Connect(t.Kernel.Address, 8443);
                client.Client.Send("GET"u8);
            }

            t.Loop.Until(() => told.Count >= ports.Length);
            Assert.Equal(ports.Select(p => FlowKey.Of(from.GetAddressBytes(), p, 8443)), told);
        });

    [Fact]
    public void NewClient_ThatCameInThePause_NeedsNoFurtherTurn() => Run(Vip, t =>
    {
        t.Take();
        using var listener = new TcpListener(Vip, 8443);
        listener.Start();
        int reported = 0;
        t.Kernel.AwaitNewClients(flows => reported += flows.Count);
        using var first = new TcpClient($"{Vip}", 8443);
        t.Loop.Until(() => reported == 1);
        using var second = new TcpClient($"{Vip}", 8443);
        t.Loop.RunOnce(0);
        Assert.Equal(1, reported);
        t.Kernel.AwaitNewClients(flows => reported += flows.Count);
        Assert.Equal(2, reported);
    });

    [Fact]
    public void UnreadReport_OfALostNode_IsReadForTheResets() => Run(Vip, t =>
    {
        var client = t.QueueReport();
        t.Take();
        t.Loop.Until(() => t.Stored.Contains(client));
    });

    [Fact]
    public void UnreadReport_OfAPreviousDaemon_IsReadWithItsKey() => Run(Vip, t =>
    {
        var client = t.QueueReport();
        t.HearKey([.. Enumerable.Repeat((byte)1, Heartbeats.KeyBytes)]);
        t.Take();
        t.Loop.Until(() => t.Stored.Contains(client));
    });

    [Fact]
    public void DaemonThatEnds_StoresAlsoItsYoungestClients() => Run(Vip, t =>
    {
        t.Take();
        using var listener = new TcpListener(Vip, 8443);
        listener.Start();
        using var client = new TcpClient(new IPEndPoint(IPAddress.Parse("10.9.0.2"), 5000));
        client.Connect(Vip, 8443);
        using var accepted = listener.AcceptSocket();
        t.Protected.Add(FlowKey.Of([10, 9, 0, 2], 5001, 8443));
        t.Host.StoreClients();
        long nextLook = EventLoop.Now + ClientLedger.PollMs;
        t.Loop.Until(() => EventLoop.Now > nextLook);
        t.Host.Remove();
        Assert.Equal([FlowKey.Of([10, 9, 0, 2], 5000, 8443), t.Protected[0]], t.Stored.ToHashSet());
    });

    [Theory]
    [InlineData("10.9.9.9", "-4")]
    [InlineData("fd09:9::9", "-6")]
    public void Route_OfALaterEpoch_ReplacesOursAndNoOther(string text, string family) => Run(Vip, t =>
    {
        NetNamespace.Ip("route add 10.9.9.1 dev v0 table 198 proto 248");
        var address = IPAddress.Parse(text);
        using var route = new RouteAnnouncer(t.Stack, address, t.Kernel.Link.Index, static () => true);
        using var kernel = new KernelTables();
        route.Claim(4);
        route.Claim(5);
        Assert.Equal([16_777_210u],
            kernel.DumpRoutes().Where(r => r.Destination.Equals(address)).Select(r => r.Metric));
        NetNamespace.Ip($"{family} route del {text} table 198");
        route.Repair();
        Assert.Equal([address], RouteAnnouncer.Written(t.Stack));
        route.Withdraw();
        Assert.StartsWith("10.9.9.1 ",
            Assert.Single(NetNamespace.Ip("route show table all").Split('\n'), r => r.Contains("table 198")));
    });

    /// <summary>A stranger that answers for the floating IP alone is an owner.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Network_ThatAnswersArpForEveryAddress_IsNoOwner(bool answersAll) => Run(Vip, t =>
    {
        using var wire = PacketSocket.Open(t.Stack.Link("v1")!.Index, PacketSocket.ProtocolArp, receive: true);
        byte[] buffer = new byte[128], mac = [0x12, 0x34, 0x56, 0x78, 0x9A, 0xBC];
        t.Loop.Add(wire.Fd, PollEvents.Readable, _ =>
        {
            if (wire.Receive(buffer) > 0 && ArpPacket.Read(buffer) is { IsReply: false } asked
                && (answersAll || asked.TargetAddress.Equals(Vip)))
            {
                byte[] claim = ArpPacket.AnnounceRequest(mac, asked.TargetAddress).ToBytes();
                Assert.Equal(0, wire.Send(claim, asked.SenderMac));
            }
        });
        string? outcome = null;
        t.Host.Start(refused => outcome = refused ?? "taken");
        t.Loop.Until(() => outcome is not null);
        Assert.StartsWith(answersAll ? "taken" : "10.9.0.20 is in use by 12:34:56:78:9a:bc", outcome);
        t.Loop.Remove(wire.Fd);
    });

    [Fact]
    public void DeletedResource_LeavesNoRulesBehind() => Run(Vip, t =>
    {
        t.Node.SetPlans(new Dictionary<string, AddressPlan> { ["vip"] = new(null, true, "no", null) });
        t.Take();
        t.Host.Stop(new StopRequested(Moves: true));
        t.Request();
        Assert.True(NetNamespace.IsGuarded());
        t.Node.SetPlans(new Dictionary<string, AddressPlan>());
        t.Loop.Until(() => t.Rules.IsSettled);
        Assert.Empty(NetNamespace.Nft("list ruleset"));
        Assert.DoesNotContain("10.9.0.20", NetNamespace.Ip("route show table all"), StringComparison.Ordinal);
    });

    [Fact]
    public void KernelWatch_TellsOfRemovedRoutes() => Run(Vip, t =>
    {
        int told = 0;
        using var loop = new EventLoop();
        using var watch = new KernelWatch(loop, _ => told++);
        t.Stack.KeepLocal(Vip, t.Stack.Link("v0")!.Index);
        loop.RunOnce(0);
        Assert.Equal(0, told);
        NetNamespace.Ip("route del table local local 10.9.0.20 dev v0");
        loop.Until(() => told == 1);
    });

    private static void Run(IPAddress address, Action<Bench> body) => NetNamespace.Run(() =>
    {
        // The pair's other end is on this host too, and would answer for the address itself.
        File.WriteAllText("/proc/sys/net/ipv4/conf/v1/arp_ignore", "8");
        using var bench = new Bench(address);
        body(bench);
    });

    private sealed class Bench : IDisposable, IAddressAgent, IClientStore, ISplicedDrain, ILinuxAddressAgent,
        IHeartbeatLink
    {
        private readonly KernelWatch _watch;
        private readonly SocketTable _sockets = new();
        private readonly Heartbeats _receiver = new([]);
        private readonly Queue<byte[]> _unread = new();
        private readonly AddressNode _node;
        private readonly SharedSockets _shared;

        public Bench(IPAddress address)
        {
            var link = Stack.Link("v0")!;
            var info = new AddressInfo(link.Index, address, 24) { Flags = AddressFlags.NoDad };
            _node = new AddressNode { Node = 1, Clock = new LoopClock(Loop), Clients = this, Link = this };
            (Rules, _shared) = (new(Loop), new(Loop, Stack, _sockets, _node.IsMember));
            Kernel = new LinuxAddressKernel(Loop, new("vip", link, info, Rules, Stack, _sockets, _shared, _node, this));
            _node.SetNodes([1, 2], []);
            _receiver.SetKey(1, _node.Heartbeats.Key);
            Host = _node.Host("vip");

            // No test shall fail because its machine is busy for a second.
            Host.Configure(Kernel, this, new(new GuardParameters { LeaseMs = 60_000 }, 600_000, 600_000, true));
            _watch = new KernelWatch(Loop, _ => Host.Repair());
            Loop.Until(() => Rules.IsSettled);
        }

        public EventLoop Loop { get; } = new();

        public NetworkStack Stack { get; } = new();

        public Ruleset Rules { get; }

        public List<FlowKey> Told { get; } = [];

        public LinuxAddressKernel Kernel { get; }

        public AddressNode Node => _node;

        public AddressHost Host { get; }

        public List<string> Problems { get; } = [];

        public List<byte[]> Announced { get; } = [];

        public List<FlowKey> Protected { get; } = [];

        public IReadOnlyCollection<FlowKey> Stored { get; private set; } = [];

        public ISplicedDrain? Spliced => this;

        public IReadOnlyList<FlowKey> Of(IPAddress address) => [];

        public IReadOnlyCollection<FlowKey> Known(IPAddress address) => [];

        public IEnumerable<FlowKey> Current(IPAddress address) => Protected;

        public void Close(IPAddress address, bool onlyIdle)
        {
            // An early takeover's connections are not closed: another node may continue them.
        }

        public IReadOnlyCollection<FlowKey> Load(string resource, IPAddress address) => Stored;

        public void Save(string resource, IPAddress? address, IReadOnlyCollection<FlowKey> flows) => Stored = flows;

        public Announcer? Announce(string resource, LinkInfo link, Func<bool> may, byte[] packet)
        {
            Announced.Add(packet);
            return null;
        }

        public void Send(ReadOnlySpan<byte> datagram) => Told.AddRange(
            NewClients.Is(datagram) ? NewClients.Read(datagram, _receiver)!.Value.Flows : []);

        public void HearKey(byte[] key) => _node.Receive(2, [AddressNode.StatusPrefix, 1, .. key]);

        /// <summary>The other node reports a client, and nothing wakes this one for it.</summary>
        public FlowKey QueueReport()
        {
            var sender = new Heartbeats(new byte[Heartbeats.KeyBytes]);
            var client = FlowKey.Of([10, 9, 0, 2], 5000, 443);
            HearKey(sender.Key);
            _unread.Enqueue(NewClients.Write(sender, 2, Host.Name, [client], v4: true));
            return client;
        }

        public void ReadNewClients()
        {
            while (_unread.TryDequeue(out byte[]? report))
            {
                _node.ReceiveHeartbeat(report);
            }
        }

        public void Ask(MacAddress mac, IPAddress address, Action<bool> answered) => answered(false);

        public void Take()
        {
            bool taken = false;
            Host.Start(refused => taken = refused is null);
            Loop.Until(() => taken);
            // A machine that is busy may have asked twice.
            Problems.Clear();
        }

        /// <summary>The other node asks for the address.</summary>
        public void Request()
        {
            Host.PeerOf(2)
                .Receive(1, new AddressStatus { IsStarted = true, Role = AddressRole.Requesting, Request = 1 });
            Host.Turn();
            Loop.Until(() => !Host.Machine!.IsOffering);
        }

        public void OnFailure(string resource, string reason) => Assert.Fail(reason);

        public void OnOwnership(IPAddress address, bool isOwn) => Assert.Equal(Kernel.Address, address);

        public void OnActive(IPAddress address, bool isActive) => Assert.Equal(Kernel.Address, address);

        public void Log(string resource, string topic, bool isProblem, string text) =>
            Problems.AddRange(isProblem ? [text] : []);

        public void Dispose()
        {
            _watch.Dispose();
            Host.Abandon();
            _shared.Dispose();
            Rules.Dispose();
            _sockets.Dispose();
            Stack.Dispose();
            Loop.Dispose();
        }
    }
}
