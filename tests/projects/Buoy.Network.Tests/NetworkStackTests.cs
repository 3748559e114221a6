using System.Net;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Network.Tests;

/// <summary>Against the kernel, in a network namespace; ip(8) is the second opinion.</summary>
public sealed class NetworkStackTests
{
    private static readonly IPAddress Vip = IPAddress.Parse("10.9.0.20");

    [Theory]
    [InlineData(1)]
    [InlineData(5000)]
    public void View_AfterAnothersChanges_HasTheAddressesOfADump(int between) => NetNamespace.Run(() =>
    {
        using NetworkStack stack = new(), other = new();
        using var kernel = new KernelTables();
        var (random, link) = (new Random(1), stack.Link("v0")!.Index);
        for (int step = 0; step < 300 + (2 * between); step++)
        {
            var address = new AddressInfo(link, IPAddress.Parse($"10.8.{random.Next(2)}.{random.Next(1, 6)}"), 24);
            _ = other.Add(address) || other.Delete(address);
            if (step % between == 0)
            {
                Assert.Equal(kernel.DumpAddresses().Where(a => a.Interface == link && a.IsIPv4),
                    stack.View.Addresses(link).Where(static a => a.IsIPv4));
            }
        }
    });

    [Fact]
    public void Add_WithEverything_IsWhatIpShows() => NetNamespace.Run(() =>
    {
        using var stack = new NetworkStack();
        var link = stack.Link("v0")!;
        var address = new AddressInfo(link.Index, Vip, 27)
        {
            Broadcast = IPAddress.Parse("10.9.0.31"),
            Label = "v0:vip",
            Flags = AddressFlags.NoPrefixRoute,
            PreferredLifetime = 0,
        };
        Assert.True(stack.Add(address));
        Assert.False(stack.Add(address));
        string shown = NetNamespace.Ip("-o addr show dev v0 to 10.9.0.20");
        Assert.Contains("inet 10.9.0.20/27 brd 10.9.0.31 scope global", shown);
        Assert.Contains("noprefixroute v0:vip", shown);
        Assert.Contains("deprecated", shown);
        stack.Replace(address with { PreferredLifetime = AddressInfo.Forever });
        var read = stack.View.Find(Vip).Single();
        Assert.Equal(AddressInfo.Forever, read.PreferredLifetime);
        Assert.Equal("v0:vip", read.Label);
        Assert.Equal(IPAddress.Parse("10.9.0.31"), read.Broadcast);
        Assert.True(stack.Delete(address));
        Assert.False(stack.Delete(address));
        Assert.Empty(NetNamespace.Ip("-o addr show dev v0 to 10.9.0.20"));
    });

    [Fact]
    public void Add_IPv6WithoutDad_IsUsableAtOnce() => NetNamespace.Run(() =>
    {
        using var stack = new NetworkStack();
        var vip = IPAddress.Parse("fd09::20");
        stack.Add(new AddressInfo(
            stack.Link("v0")!.Index, vip, 64) { Flags = AddressFlags.NoDad, PreferredLifetime = 0 });
        string shown = NetNamespace.Ip("-6 -o addr show dev v0 to fd09::20");
        Assert.Contains("fd09::20/64", shown);
        Assert.DoesNotContain("tentative", shown);
        Assert.Contains("deprecated", shown);
    });

    [Fact]
    public void Links_OfThePair_CarryNameMacMtuAndCarrier() => NetNamespace.Run(() =>
    {
        using var stack = new NetworkStack();
        var v0 = stack.Link("v0")!;
        Assert.Contains(AddressProbeHost.MacText(v0.Mac), NetNamespace.Ip("link show v0"));
        Assert.Equal(1500, v0.Mtu);
        Assert.True(v0 is { IsUp: true, HasCarrier: true });
        Assert.True(stack.Link("lo")!.Flags.HasFlag(LinkFlags.Loopback));
        Assert.Null(stack.Link("v9"));
        NetNamespace.Ip("link set v1 down");
        Assert.True(stack.Link("v0") is { IsUp: true, HasCarrier: false });
    });

    [Fact]
    public void ConnectedRoute_PrefersTheLongestAndNeverTheDefaultRoute() => NetNamespace.Run(() =>
    {
        NetNamespace.Ip("addr add 10.9.0.130/26 dev v1");
        NetNamespace.Ip("route add default via 10.9.0.1");
        using var stack = new NetworkStack();
        int v0 = stack.Link("v0")!.Index, v1 = stack.Link("v1")!.Index;
        Assert.Equal((v0, 24), Place(stack, "10.9.0.20"));
        Assert.Equal((v1, 26), Place(stack, "10.9.0.140"));
        Assert.Equal((v0, 64), Place(stack, "fd09::77"));
        Assert.Equal(24, stack.ConnectedRoute(IPAddress.Parse("10.9.0.140"), v0)!.PrefixLength);
        Assert.Null(stack.ConnectedRoute(IPAddress.Parse("10.1.1.1")));
        Assert.Equal(IPAddress.Parse("10.9.0.1"), stack.RouteTo(IPAddress.Parse("10.1.1.1"))!.Gateway);
        Assert.Equal(v0, stack.RouteTo(Vip)!.Interface);
    });

    [Fact]
    public void View_OfAPortThatLeavesItsBridge_IsWhatTheLibraryLists() => NetNamespace.Run(() =>
    {
        using var stack = new NetworkStack();
        stack.View.Follow();
        NetNamespace.Batch(["link add sw type bridge", "link set v0 master sw", "link set v0 nomaster mtu 1400",
            "addr add 10.7.0.1/20 dev v1 label v1:x", "addr add 10.6.0.1/24 dev sw", "link del sw"]);
        Assert.Equal(UdpInterfaces.List().Where(static i => !$"{i.Address}".StartsWith("fe80")).ToHashSet(),
            [.. stack.View.Interfaces().Where(static i => !$"{i.Address}".StartsWith("fe80"))]);
    });

    [Fact]
    public void ConnectedRoute_WithoutAnOwnAddress_IsFoundAlsoWhileTheAddressIsLocal() => NetNamespace.Run(() =>
    {
        NetNamespace.Batch(["route add 10.5.0.0/22 dev v1", "addr add 10.5.0.9/32 dev v1"]);
        using var stack = new NetworkStack();
        Assert.Equal((stack.Link("v1")!.Index, 22), Place(stack, "10.5.0.9"));
    });

    [Fact]
    public void ConnectedRoute_BehindAGateway_IsNoPlaceForAnAddress() => NetNamespace.Run(() =>
    {
        NetNamespace.Ip("route add 10.200.0.0/16 via 10.9.0.30");
        NetNamespace.Ip("route add 10.201.0.0/16 via inet6 fd09::30 dev v0");
        NetNamespace.Ip("-6 route add fd0a::/64 via fd09::30");
        using var stack = new NetworkStack();
        Assert.All(["10.200.1.1", "10.201.1.1", "fd0a::1"], a => Assert.Null(stack.ConnectedRoute(IPAddress.Parse(a))));
    });

    [Fact]
    public void Delete_OfThePrimaryAddress_KeepsTheOthersOfItsSubnet() => NetNamespace.Run(() =>
    {
        File.WriteAllText("/proc/sys/net/ipv4/conf/all/promote_secondaries", "0");
        File.WriteAllText("/proc/sys/net/ipv4/conf/v0/promote_secondaries", "0");
        using var stack = new NetworkStack();
        int v0 = stack.Link("v0")!.Index;
        AddressInfo[] floating =
            [.. new[] { 51, 52, 53 }.Select(n => new AddressInfo(v0, IPAddress.Parse($"10.88.0.{n}"), 24))];
        Array.ForEach(floating, a => stack.Add(a));
        Assert.True(stack.Delete(floating[0]));
        Assert.Equal(["10.88.0.52", "10.88.0.53"], stack.View.Addresses(v0)
            .Select(static a => $"{a.Address}").Where(static a => a.StartsWith("10.88.", StringComparison.Ordinal))
            .Order());
    });

    [Fact]
    public void KeptAddress_IsFoundAndRemovedByAnybody() => NetNamespace.Run(() =>
    {
        using (var former = new NetworkStack())
        {
            int v0 = former.Link("v0")!.Index;
            former.KeepLocal(Vip, v0);
            former.KeepLocal(IPAddress.Parse("fd09::20"), v0);
        }

        using var stack = new NetworkStack();
        var kept = stack.KeptLocal();
        Assert.Equal(["10.9.0.20", "fd09::20"], kept.Select(static a => $"{a}"));
        Assert.All(kept, a => Assert.True(stack.EndLocal(a)));
        Assert.All(kept, a => Assert.False(stack.EndLocal(a)));
        Assert.True(SpinWait.SpinUntil(() => stack.KeptLocal().Count == 0, 60_000));
    });

    [Fact]
    public void Addresses_WhileOthersComeAndGo_LackNoneThatStays() => NetNamespace.Run(() =>
    {
        // An address of link scope is put before all others, and a dump goes on by counting.
        const int addresses = 1200;
        NetNamespace.Batch(
            Enumerable.Range(0, addresses).Select(i => $"addr add 10.77.{i / 250}.{(i % 250) + 1}/32 dev v0"));
        string[] churn = [.. Enumerable.Range(0, 4000)
            .Select(static i => $"addr {(i % 2 == 0 ? "add" : "del")} 169.254.9.1/32 dev v0 scope link")];
        bool ended = false;
        using var process = NetNamespace.BeginBatch(churn);
        while (!ended)
        {
            ended = process.TryReap() is not null;
            using var stack = new NetworkStack();
            int seen = stack.View.Addresses(stack.Link("v0")!.Index).Count(
                static a => a.PrefixLength == 32 && $"{a.Address}".StartsWith("10.77.", StringComparison.Ordinal));
            Assert.Equal(addresses, seen);
        }
    });

    [Fact]
    public void PacketSocket_PassesOverFramesOfAnotherVlan() => NetNamespace.Run(() =>
    {
        using var stack = new NetworkStack();
        var (v0, v1) = (stack.Link("v0")!, stack.Link("v1")!);
        using var ear = PacketSocket.Open(v0.Index, PacketSocket.ProtocolArp, receive: true);
        using var tagged = PacketSocket.Open(v1.Index, 0x8100, receive: false);
        using var plain = PacketSocket.OpenSender(PacketSocket.ProtocolArp);
        // VLAN 77, then what the frame carries.
        byte[] other = [0, 77, 8, 6, .. ArpPacket.AnnounceRequest(v1.Mac, Vip).ToBytes()];
        Assert.Equal(0, tagged.Send(other, ArpPacket.BroadcastMac));
        Assert.Equal(0, plain.Send(ArpPacket.Probe(v1.Mac, Vip).ToBytes(), ArpPacket.BroadcastMac, v1.Index));
        byte[] buffer = new byte[100];
        int n = 0;
        Assert.True(SpinWait.SpinUntil(() => (n = ear.Receive(buffer)) >= 0, 60_000));
        Assert.Equal(IPAddress.Any, ArpPacket.Read(buffer.AsSpan(0, n))!.SenderAddress);
        Assert.Equal(-1, ear.Receive(buffer));
    });

    [Theory]
    [InlineData("0", 0x20)]
    [InlineData("1", 0xA0)]
    public void NeighbourAdvertisement_OfARouter_SaysSo(string forwarding, byte flags) => NetNamespace.Run(() =>
    {
        File.WriteAllText("/proc/sys/net/ipv6/conf/v0/forwarding", forwarding);
        using var loop = new EventLoop();
        using var stack = new NetworkStack();
        using var ear = PacketSocket.Open(stack.Link("v1")!.Index, PacketSocket.ProtocolIPv6, receive: true);
        var vip = IPAddress.Parse("fd09::20");
        using var sender = PacketSocket.OpenSender(Announcer.ProtocolFor(vip));
        using var announcer = new Announcer(loop, sender, stack.Link("v0")!, vip, 1, 200, _ => { });
        byte[] buffer = new byte[200];
        Assert.True(SpinWait.SpinUntil(() => ear.Receive(buffer) >= 48 && buffer[40] == 136, 60_000));
        Assert.Equal(flags, buffer[44]);
    });

    private static (int Interface, int Prefix) Place(NetworkStack stack, string address)
    {
        var route = stack.ConnectedRoute(IPAddress.Parse(address))!;
        return (route.Interface, route.PrefixLength);
    }

    [Fact]
    public void Monitor_WhenCarrierOrAddressGo_SaysSo() => NetNamespace.Run(() =>
    {
        using var loop = new EventLoop();
        using var monitor = new NetworkMonitor(loop);
        bool carrierLost = false, addressGone = false;
        monitor.LinkChanged += (l, _) => carrierLost |= l is { Name: "v0", HasCarrier: false };
        monitor.AddressChanged += (a, gone) => addressGone |= gone && a.Address.Equals(Vip);
        NetNamespace.Ip("addr add 10.9.0.20/24 dev v0");
        NetNamespace.Ip("addr del 10.9.0.20/24 dev v0");
        loop.Until(() => addressGone);
        NetNamespace.Ip("link set v1 down");
        loop.Until(() => carrierLost);
    });

    [Fact]
    public void Announcer_OnAPair_IsHeardInBothFormsAndLearnt() => NetNamespace.Run(() =>
    {
        using var loop = new EventLoop();
        using var stack = new NetworkStack();
        using var ear = PacketSocket.Open(stack.Link("v1")!.Index, PacketSocket.ProtocolArp, true);
        var link = stack.Link("v0")!;
        using var sender = PacketSocket.OpenSender(Announcer.ProtocolFor(Vip));
        using var announcer = new Announcer(
            loop, sender, link, Vip, 3, 200, _ => Assert.Fail("an announcement failed"));
        Assert.Equal(1, announcer.Sent);
        loop.Until(() => announcer.Done);
        Assert.Equal(3, announcer.Sent);
        var heard = new List<ArpPacket>();
        byte[] buffer = new byte[200];
        int n;
        while ((n = ear.Receive(buffer)) >= 0)
        {
            heard.Add(ArpPacket.Read(buffer.AsSpan(0, n))!);
        }

        Assert.Equal([false, true, false, true, false, true], heard.Select(static p => p.IsReply));
        Assert.All(heard, p => Assert.Equal(
            (Vip, AddressProbeHost.MacText(link.Mac)), (p.SenderAddress, AddressProbeHost.MacText(p.SenderMac))));
    });

    [Fact]
    public void NeighbourAdvertisement_OnAPair_UpdatesTheNeighbourTable() => NetNamespace.Run(() =>
    {
        NetNamespace.Ip("neigh add fd09::20 lladdr 02:00:00:00:00:99 dev v1 nud stale");
        using var loop = new EventLoop();
        using var stack = new NetworkStack();
        var link = stack.Link("v0")!;
        var vip = IPAddress.Parse("fd09::20");
        using var sender = PacketSocket.OpenSender(Announcer.ProtocolFor(vip));
        using var announcer = new Announcer(loop, sender, link, vip, 1, 200, _ => { });
        Assert.Contains(AddressProbeHost.MacText(link.Mac), NetNamespace.Ip("-6 neigh show dev v1"));
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Probe_OfAnAddress_FindsItsHolderOrNobody(bool held) => NetNamespace.Run(() =>
    {
        if (held)
        {
            NetNamespace.Ip("addr add 10.9.0.20/24 dev v1");
        }

        using var loop = new EventLoop();
        using var stack = new NetworkStack();
        AddressProbe? result = null;
        using var host = new AddressProbeHost(loop, stack.Link("v0")!, Vip, p => result = p);
        loop.Until(() => result is not null);
        Assert.Equal(held ? ProbeVerdict.Taken : ProbeVerdict.Free, result!.Verdict);
        Assert.Equal(held ? stack.Link("v1")!.Mac : null, result.OwnerMac);
    });
}
