using Buoy.Linux.Sockets;
using Buoy.Membership.Links;

namespace Buoy.Tests;

/// <summary>Several links over real UDP sockets.</summary>
public sealed class EngineLinkTests(ITestOutputHelper output)
{
    private static EngineLab Lab(string mode, int nodes = 2) => new(nodes, token: 1000, links: 2)
    {
        TotemKeys = $"link_mode: {mode}",
    };

    private static bool Up(EngineLab lab, int link, bool up = true) => lab.Nodes.TrueForAll(n =>
        n.Engine.Status.Links[link].Peers.Where(p => p.NodeId != n.Id)
        .All(p => p.State == (up ? "connected" : "disconnected")));

    [Theory]
    [InlineData("passive")]
    [InlineData("active")]
    [InlineData("rr")]
    [Long(Tier.RealTime)]
    public void Cut_OfOneLinkThenTheOther_NoMessageLostNoNewRing(string mode)
    {
        using var lab = Lab(mode, nodes: 3);
        var nodes = new[] { lab.Start(1), lab.Start(2), lab.Start(3) };
        lab.Until(() => nodes.All(n => n.Sees(1, 2, 3)) && Up(lab, 0) && Up(lab, 1), "one ring, both links");
        int sent = 0;
        void Pour(Func<bool> until, string what) => lab.Until(() =>
        {
            for (int i = 0; i < 3 && sent - nodes[0].Messages.Count < 200; i++)
            {
                sent += nodes[sent % 3].Send($"{sent}") ? 1 : 0;
            }

            return until();
        }, what);
        var views = nodes.Select(n => n.Views.Count).ToArray();
        lab.Cut.Add((0, null));
        Pour(() => Up(lab, 0, up: false), "link 0 down");
        Pour(() => sent > 600, "traffic over link 1");
        lab.Cut.Clear();
        Pour(() => Up(lab, 0), "link 0 up again");
        lab.Cut.Add((1, null));
        Pour(() => Up(lab, 1, up: false), "link 1 down");
        lab.Until(() => nodes.All(n => n.Messages.Count == sent), "all messages");
        Assert.Equal(nodes[0].Messages, nodes[1].Messages);
        Assert.Equal(nodes[0].Messages, nodes[2].Messages);
        Assert.Equal(views, nodes.Select(n => n.Views.Count));
        output.WriteLine($"{sent} messages, {mode}: " + string.Join(' ', nodes[0].Engine.Status.Counters));
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void Cut_OfTheFirst_WhereOneBetweenWasRemoved_TheLastGoesOn()
    {
        using var lab = new EngineLab(2, token: 1000, links: 3) { RemovedLink = 1 };
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2) && Up(lab, 0) && Up(lab, 1), "one ring, both links");
        Assert.Equal([0, 2], one.Engine.Status.Links.Select(l => l.LinkId));
        lab.Cut.Add((0, null));
        lab.Until(() => Up(lab, 0, up: false), "link 0 down");
        one.Send("x");
        lab.Until(() => two.Messages.Count == 1, "a message over link 2");
        Assert.True(one.Sees(1, 2) && two.Sees(1, 2));
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void Cut_OneWay_LinkDownAtBothEnds()
    {
        using var lab = Lab("passive");
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2) && Up(lab, 0) && Up(lab, 1), "one ring, both links");
        lab.Cut.Add((0, 2));
        lab.Until(() => Up(lab, 0, up: false), "link 0 down at both ends");
        Assert.True(one.Sees(1, 2) && two.Sees(1, 2));
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void Cut_OfAllLinks_PartitionAndOneRingAfterHealing()
    {
        using var lab = Lab("passive");
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2) && Up(lab, 0) && Up(lab, 1), "one ring, both links");
        lab.Cut.UnionWith([(0, null), (1, null)]);
        lab.Until(() => one.Sees(1) && two.Sees(2), "two rings");
        lab.Cut.Remove((1, null));
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2), "one ring over link 1");
    }

    private static readonly FloatingAddress[] Floating = [new(UdpAddress.V4(0x0A000001), null)];

    private static EngineLab SpareLab(string transport, int nodes = 2) => new(nodes, token: 1000)
    {
        Transport = transport, InterfaceKeys = transport == "udp" ? "mcastaddr: 239.192.7.8" : "", HasSpare = true,
    };

    private static void Float(EngineLab lab)
    {
        lab.Nodes.ForEach(n => n.Engine.UseFloating(Floating));
        lab.Until(() => lab.Nodes.TrueForAll(n => n.Engine.Status.SpareLink == 1) && Up(lab, 0)
            && Up(lab, 1), "the spare link");
    }

    [Theory]
    [InlineData("udp")]
    [InlineData("udpu")]
    [InlineData("knet")]
    [Long(Tier.RealTime)]
    public void Cut_OfTheOnlyLink_SpareLinkCarriesTheRing(string transport)
    {
        using var lab = SpareLab(transport, nodes: 3);
        var nodes = new[] { lab.Start(1), lab.Start(2), lab.Start(3) };
        lab.Until(() => nodes.All(n => n.Sees(1, 2, 3)), "one ring");
        Float(lab);
        var views = nodes.Select(n => n.Views.Count).ToArray();
        int sent = 0;
        void Pour(Func<bool> until, string what) => lab.Until(() =>
        {
            sent += sent - nodes[0].Messages.Count < 50 && nodes[sent % 3].Send($"{sent}") ? 1 : 0;
            return until();
        }, what);
        lab.Cut.Add((0, null));
        Pour(() => Up(lab, 0, up: false), "link 0 down");
        int before = sent;
        Pour(() => sent > before + 500, "traffic over the spare link");
        lab.Cut.Clear();
        Pour(() => Up(lab, 0), "link 0 up again");
        lab.Until(() => nodes.All(n => n.Messages.Count == sent), "all messages");
        Assert.Equal(nodes[0].Messages, nodes[1].Messages);
        Assert.Equal(nodes[0].Messages, nodes[2].Messages);
        Assert.Equal(views, nodes.Select(n => n.Views.Count));
    }

    [Theory]
    [InlineData("udp")]
    [InlineData("knet")]
    [Long(Tier.RealTime)]
    public void Restart_WhileTheOnlyLinkIsCut_ComesBackOverTheSpareLink(string transport)
    {
        using var lab = SpareLab(transport);
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2), "one ring");
        Float(lab);
        lab.Cut.Add((0, null));
        lab.Crash(two);
        lab.Until(() => one.Sees(1), "a ring of one");
        two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2), "one ring over the spare link");
    }

    [Theory]
    [InlineData("udp")]
    [InlineData("udpu")]
    [InlineData("knet")]
    [Long(Tier.RealTime)]
    public void SpareLink_WithAMemberThatHasNone_RingGoesOn(string transport)
    {
        using var lab = SpareLab(transport, nodes: 3);
        var nodes = new[] { lab.Start(1), lab.Start(2) };
        lab.HasSpare = false;
        nodes = [.. nodes, lab.Start(3)];
        lab.Until(() => nodes.All(n => n.Sees(1, 2, 3)), "one ring");
        var views = nodes.Select(n => n.Views.Count).ToArray();
        nodes[0].Engine.UseFloating(Floating);
        nodes[1].Engine.UseFloating(Floating);
        lab.Until(() => nodes.Take(2)
            .All(n => n.Engine.Status.Links.Any(l => l.LinkId == 1 && l.Peers.Any(p => p.State == "connected"))),
            "the spare link of two");
        for (int i = 0; i < 300; i++)
        {
            Assert.True(nodes[i % 3].Send($"{i}"));
        }

        lab.Until(() => nodes.All(n => n.Messages.Count == 300), "all messages");
        Assert.Equal(views, nodes.Select(n => n.Views.Count));
        Assert.All(nodes.Take(2), n => Assert.Contains((3u, "connected"), n.Engine.Status.Links[0].Peers));
    }

    /// <summary>With a name in the node list, 0.5.0 stored such a file, and then never opened link 0 again.</summary>
    [Theory]
    [InlineData("localhost")]
    [InlineData("127.0.0.1")]
    public void SpareLink_StoredWithTheAddressesOfLink0_IsForgotten(string first)
    {
        using var lab = new EngineLab(2) { Transport = "knet", FirstHost = first, TotemKeys = "ip_version: ipv4" };
        string key = new('0', 64);
        foreach (uint id in (uint[])[1, 2])
        {
            Directory.CreateDirectory(Path.GetDirectoryName(lab.SpareFile(id))!);
            File.WriteAllText(lab.SpareFile(id),
                $"floating 10.0.0.1\nnode 1 127.0.0.1 {key}\nnode 2 {lab.Endpoint(2).Address} {key}\n");
        }

        var nodes = new[] { lab.Start(1), lab.Start(2) };
        lab.Until(() => nodes.All(n => n.Sees(1, 2) && n.Engine.Status.SpareLink is null), "a ring over link 0");
        lab.Until(() => nodes.All(n => File.ReadAllText(lab.SpareFile(n.Id)) == "floating 10.0.0.1\n"), "healed files");
        Assert.DoesNotContain(lab.Log, line => line.Contains("in use", StringComparison.Ordinal));
    }

    [Fact]
    public void Link_ThatADatagramCloses_DeliversNoMoreOfThatRead()
    {
        using var lab = new EngineLab(1);
        File.WriteAllText(lab.ConfPath, lab.Conf(""));
        var config = Membership.Configuration.CorosyncConfig.Load(lab.ConfPath);
        using var transport = new Membership.Transport.RingTransport(lab.Loop, config, (_, _) => { }, _ => false);
        transport.Use(config, config.Nodes[0]);
        int fed = 0;
        transport.Readable = () => transport.Drain((_, _, _) =>
        {
            fed++;
            transport.Release();
        });
        transport.SendTo(1, new byte[300], 100, everywhere: false);
        lab.Until(() => fed > 0, "a datagram");
        Assert.Equal(1, fed);
    }

    [Fact]
    public void SpareLink_TurnedOff_NoneIsOpened()
    {
        using var lab = SpareLab("knet");
        (lab.Token, lab.TotemKeys) = (EngineLab.LongToken, "spare_link: off");
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2), "one ring");
        lab.Nodes.ForEach(n => n.Engine.UseFloating(Floating));
        one.Send("x");
        lab.Until(() => two.Messages.Count == 1, "what is behind the addresses in the order");
        Assert.Null(two.Engine.Status.SpareLink);
    }

    [Fact]
    public void Start_OverIpv6_OneRing()
    {
        if (!System.Net.Sockets.Socket.OSSupportsIPv6
            || UdpInterfaces.List().All(i => i.Address != UdpAddress.Parse("::1")))
        {
            Assert.Skip("no IPv6 on this host");
        }

        using var lab = new EngineLab(2) { Transport = "knet", Ipv6 = true };
        var one = lab.Start(1);
        lab.Until(() => one.Sees(1), "a view of one");
        Assert.Equal("::1", one.Engine.Status.Links[0].Address);
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void Mtu_OfTheLoopback_MeasuredAndUsed()
    {
        using var lab = Lab("passive");
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && Up(lab, 0) && Up(lab, 1)
            && one.Engine.Status.LinkMtus.Values.All(m => m > 60_000), "MTU of the loop-back interface");
        Assert.True(one.Engine.TrySend(new byte[500_000]));
        lab.Until(() => two.Messages.Count == 1, "the message");
        Assert.Equal(500_000, two.Messages[0].Length);
    }
}
