using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;
using Buoy.Tests;

namespace Buoy.Network.Tests;

/// <summary>
/// The second chance in real kernels: an address moves, its old connections stay where they are, and each packet finds
/// its way.
/// </summary>
public sealed class KernelRelayTests
{
    private const int LongMs = 600_000;

    [Theory]
    [InlineData("10.9.0.20", 24)]
    [InlineData("fd09::20", 64)]
    public void AddressMoves_OldConnectionsGoOn_NewOnesAreTheNewHolders(string text, int bits) => Segment.Run(() =>
    {
        var address = IPAddress.Parse(text);
        using var a = new Holder(11, address, bits);
        using var b = new Holder(12, address, bits);
        a.Speak();
        using var old = Connect(address);
        using var idle = Connect(address);
        Assert.Equal("a", Ask(old));

        // 1. The new holder listens, silently. 2. It knows the old connections.
        var before = a.Host.Do(() => a.Sockets.Flows(address));
        Assert.Equal((2, 2), (before.All.Count, before.Alive));
        Assert.Equal([80], a.Host.Do(() => a.Sockets.OpenPorts(address)).Where(static p => p == 80));
        using var late = Connect(address);
        b.Prepare(a.Link, before.All);

        // 3. The old one is silent; 4. the new one speaks.
        a.Drain();
        Assert.Equal("a", Ask(old));
        b.Speak();
        Assert.Equal("a", Ask(old));
        Assert.Equal("a", Ask(late));
        using var young = Connect(address);
        Assert.Equal("b", Ask(young));

        // 5. All is listed: what is not is nobody's.
        var all = a.Host.Do(() => a.Sockets.Flows(address)).All;
        Assert.Equal(3, all.Count);
        b.Host.Do(() =>
        {
            b.Relay!.Add([.. all.Except(before.All)]);
            b.Relay.Settle();
        });
        // The old holder must find its neighbours again without saying that the address is its own.
        a.Host.Do(() => NetNamespace.Ip("neigh flush dev eth0"));
        Assert.Equal(["a", "a", "a", "b"], new[] { old, late, idle, young }.Select(Ask));
        using var next = Connect(address);
        Assert.Equal("b", Ask(next));

        // 6. The old holder is gone: its connections end at once, also where a client only listens.
        b.Host.Do(() => b.Relay!.Lift());
        b.Host.Do(() => b.Relay!.TellClients());
        Assert.Equal(SocketError.ConnectionReset,
            Assert.Throws<SocketException>(() => idle.Receive(new byte[1])).SocketErrorCode);
        Assert.Equal(SocketError.ConnectionReset, Assert.Throws<SocketException>(() => Ask(old)).SocketErrorCode);
        Assert.Equal("b", Ask(young));
    });

    [Theory]
    [InlineData("10.9.0.20", 24, "10.9.0.13")]
    [InlineData("fd09::20", 64, "fd09::13")]
    public void NewHolder_ThatConnectsFromTheAddress_GetsItsServersAnswers(string text, int bits, string server) =>
        Segment.Run(() =>
        {
            var address = IPAddress.Parse(text);
            using var a = new Holder(11, address, bits);
            using var b = new Holder(12, address, bits);
            using var c = new Holder(13, address, bits);
            a.Speak();
            using var old = ConnectFrom(a);
            b.Prepare(a.Link, a.Host.Do(() => a.Sockets.Flows(address)).All);
            a.Drain();
            b.Speak();

            // The server asks anew who has the address, whether the announcement has come or not.
            c.Host.Do(() => NetNamespace.Ip("neigh flush all"));
            using var young = ConnectFrom(b);
            Assert.Equal(["c", "c"], new[] { old, young }.Select(Ask));

            Socket ConnectFrom(Holder holder)
            {
                var s = holder.Host.Do(() => new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp));
                s.ReceiveTimeout = s.SendTimeout = 60_000;
                s.Bind(new IPEndPoint(address, holder == a ? 4000 : 4001));
                s.Connect(IPAddress.Parse(server), 80);
                return s;
            }
        });

    /// <summary>
    /// A packet that is between two rules when a transaction ends goes on with the old rules, but meets the new sets.
    /// </summary>
    [Fact]
    public void RulesChange_WhilePacketsRunThroughThem_NoneOfTheHoldersOwnIsPassedOn() => Segment.Run(() =>
    {
        var address = IPAddress.Parse("10.9.0.20");
        using var a = new Holder(11, address, 24);
        using var b = new Holder(12, address, 24);
        b.Speak();
        b.Drain();
        b.CountFrom(a.Link);
        a.Speak();
        using var client = new RawTcpSocket(IPAddress.Parse("10.9.0.30"));
        using var stop = new CancellationTokenSource();
        var flood = new Thread(() =>
        {
            while (!stop.IsCancellationRequested)
            {
                _ = client.Provoke(4000, address, 80);
            }
        });
        a.PassOn(b.Link, here: [FlowKey.Of([10, 9, 0, 30], 4000, 80)]);
        flood.Start();
        try
        {
            for (int round = 0; round < 500; round++)
            {
                a.Host.Do(() => a.Relay!.Settle());
                a.PassOn(b.Link, here: [FlowKey.Of([10, 9, 0, 30], 4000, 80)]);
            }
        }
        finally
        {
            stop.Cancel();
            flood.Join();
        }

        Assert.Equal(0, b.Arrived());
        Assert.True(SpinWait.SpinUntil(() => client.Provoke(4001, address, 80) == 0 && b.Arrived() > 0, 60_000),
            "another connection's packet is passed on");
    });

    [Fact]
    public void PacketsPassedOn_AreCountedAtBothEnds() => Segment.Run(() =>
    {
        var address = IPAddress.Parse("10.9.0.20");
        using var a = new Holder(11, address, 24);
        using var b = new Holder(12, address, 24);
        a.Speak();
        using var old = Connect(address);
        b.Prepare(a.Link, a.Host.Do(() => a.Sockets.Flows(address)).All);
        b.Host.Do(() => b.Relay!.Settle());
        a.Drain();
        b.Speak();
        Assert.Null(a.Arrived());
        a.CountFrom(b.Link);
        Assert.Equal(0, a.Arrived());
        Assert.Equal("a", Ask(old));
        Assert.True(a.Arrived() > 0);
        Assert.True(b.Host.Do(() => b.Relay!.Passed) > 0);
    });

    [Fact]
    public void ClientReusesItsPort_FirstPacketMakesTheConnectionTheNewHolders() => Segment.Run(() =>
    {
        var address = IPAddress.Parse("10.9.0.20");
        using var a = new Holder(11, address, 24);
        using var b = new Holder(12, address, 24);
        b.Prepare(a.Link, [FlowKey.Of([10, 9, 0, 30], 4000, 80)]);
        b.Host.Do(() => b.Relay!.Settle());
        b.Speak();
        using var client = Connect(address, 4000);
        Assert.Equal("b", Ask(client));
    });

    /// <summary>
    /// Two nodes take a connection for each other's: what one has passed on does not come back to it, and again, for
    /// ever.
    /// </summary>
    [Fact]
    public void BothNodesPassAConnectionOn_EachPacketGoesOnce() => Segment.Run(() =>
    {
        var address = IPAddress.Parse("10.9.0.20");
        FlowKey[] flow = [FlowKey.Of([10, 9, 0, 30], 4000, 80)];
        using var a = new Holder(11, address, 24);
        using var b = new Holder(12, address, 24);
        b.Prepare(a.Link, flow);
        a.Prepare(b.Link, flow);
        a.Speak();
        using var client = new RawTcpSocket(IPAddress.Parse("10.9.0.30"));
        for (int sent = 1; sent <= 3; sent++)
        {
            Assert.Equal(0, client.Provoke(4000, address, 80));
            Assert.True(SpinWait.SpinUntil(() => a.Host.Do(() => a.Relay!.Passed) >= sent, 60_000));
        }

        Assert.Equal(3, a.Host.Do(() => a.Relay!.Passed));
        Assert.Equal(0, b.Host.Do(() => b.Relay!.Passed));
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void TwoStationsListAConnection_ItGoesToTheOneThatAnsweredLast(bool laidFirst) => Segment.Run(() =>
    {
        var address = IPAddress.Parse("10.9.0.20");
        using var a = new Holder(11, address, 24);
        using var b = new Holder(12, address, 24);
        using var oldest = new Holder(13, address, 24);
        a.Speak();
        using var old = Connect(address);
        var flows = a.Host.Do(() => a.Sockets.Flows(address)).All;
        Action[] lay = [() => b.Prepare(a.Link, flows), () => b.PrepareForOlder(oldest.Link, flows)];
        Array.ForEach(laidFirst ? lay : [lay[1], lay[0]], static step => step());
        a.Drain();
        b.Speak();

        // The client asks anew who has the address, whether the announcement has come or not.
        NetNamespace.Ip("neigh flush all");
        Assert.Equal("a", Ask(old));
    });

    /// <summary>More connections than one transaction takes, and than a socket's usual send buffer.</summary>
    [Theory]
    [InlineData("10.9.0.20", 24)]
    [InlineData("fd09::20", 64)]
    public void ManyConnections_AllArePassedOn(string text, int bits) => Segment.Run(() =>
    {
        const int many = 50_000;
        var address = IPAddress.Parse(text);
        using var a = new Holder(11, address, bits);
        using var b = new Holder(12, address, bits);
        a.Speak();
        using var old = Connect(address);
        byte[] elsewhere = [.. address.GetAddressBytes()[..^1], 200];
        FlowKey[] others = [.. Enumerable.Range(0, many).Select(i => FlowKey.Of(elsewhere, (ushort)i, 80))];
        b.Prepare(a.Link, [.. others, .. a.Host.Do(() => a.Sockets.Flows(address)).All]);
        b.Host.Do(() => b.Relay!.Settle());
        a.Drain();
        b.Speak();
        Assert.Equal("a", Ask(old));
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void FirewallReloaded_OnTheNewHolder_OldConnectionsGoOn(bool own) => Segment.Run(() =>
    {
        var address = IPAddress.Parse("10.9.0.20");
        using var a = new Holder(11, address, 24);
        using var b = new Holder(12, address, 24, own);
        a.Speak();
        using var old = Connect(address);
        b.Prepare(a.Link, a.Host.Do(() => a.Sockets.Flows(address)).All);
        b.Host.Do(() => b.Relay!.Settle());
        a.Drain();
        b.Speak();
        b.Host.Do(NetNamespace.FlushRules);
        if (own)
        {
            Assert.SkipUnless(b.KeepsRules, "tables that outlive their owner need Linux 6.9");
            Assert.True(b.Host.Do(() => b.Relay!.IsThere));
        }
        else
        {
            Assert.False(b.Host.Do(() => b.Relay!.IsThere));
            b.Host.Do(() => b.Relay!.Restore(b.Link, []));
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

    private static Socket Connect(IPAddress address, int from = 0)
    {
        var s = new Socket(
            address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { ReceiveTimeout = 60_000, NoDelay = true };
        if (from > 0)
        {
            s.Bind(new IPEndPoint(IPAddress.Any, from));
        }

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
    private sealed class Holder : IDisposable
    {
        private readonly IPAddress _address;
        private readonly AddressInfo _info;
        private readonly NetworkStack _stack;
        private readonly NftSession _nft;
        private readonly KernelLease _lease;
        private readonly Socket _listener;

        public Holder(int number, IPAddress address, int bits, bool own = true)
        {
            _address = address;
            Host = new SegmentHost(number);
            byte letter = (byte)('a' + number - 11);
            _nft = Host.Do(() => NftSession.Open(out _, own))!;
            Assert.SkipWhen(_nft is null, "no nf_tables");
            _stack = Host.Do(() => new NetworkStack());
            Sockets = Host.Do(() => new SocketTable());
            Link = Host.Do(() => _stack.Link("eth0"))!;
            _info = new AddressInfo(Link.Index, address, (byte)bits) { Flags = AddressFlags.NoDad };
            _lease = Host.Do(() => new KernelLease(_nft, "vip", address, IPAddress.Parse($"10.9.0.{number}")));
            _listener = Host.Do(() => new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp));
            _listener.Bind(new IPEndPoint(
                address.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any, 80));
            _listener.Listen(64);
            new Thread(() => Serve(letter)) { IsBackground = true }.Start();
        }

        public SegmentHost Host { get; }

        public LinkInfo Link { get; }

        public SocketTable Sockets { get; }

        public bool KeepsRules => _nft.KeepsRules;

        public KernelRelay? Relay { get; private set; }

        public void Prepare(LinkInfo old, IReadOnlyList<FlowKey> flows) => Host.Do(() =>
        {
            _stack.Add(_info);
            Relay = new KernelRelay(_nft, "vip", _address, Link, LinkAddress.From(old.Mac), flows, [], LongMs);
        });

        public void PassOn(LinkInfo to, IReadOnlyList<FlowKey> here) => Host.Do(() =>
            Relay = new KernelRelay(_nft, "vip", _address, Link, LinkAddress.From(to.Mac), [], here, LongMs));

        public void PrepareForOlder(LinkInfo older, IReadOnlyList<FlowKey> flows) => Host.Do(() =>
            new KernelRelay(_nft, "vip", _address, Link, LinkAddress.From(older.Mac), flows, null, LongMs));

        public void Speak() => Host.Do(() =>
        {
            _stack.Add(_info);
            _lease.PlaceTicket(LongMs);
            Assert.True(_lease.Grant(LongMs));
            using var sender = PacketSocket.OpenSender(Announcer.ProtocolFor(_address));
            using var loop = new EventLoop();
            using var announcer = new Announcer(loop, sender, Link, _address, 1, 200, static _ => { });
        });

        public void CountFrom(LinkInfo link) =>
            Host.Do(() => _nft.CountArriving("vip", _address, LinkAddress.From(link.Mac)));

        public long? Arrived() => Host.Do(() => _nft.Arrived("vip", _address));

        public void Drain() => Host.Do(() =>
        {
            _stack.KeepLocal(_address, Link.Index);
            _lease.Drop(LongMs);
            _stack.Delete(_info);
        });

        public void Dispose()
        {
            _listener.Dispose();
            _nft.Dispose();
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
