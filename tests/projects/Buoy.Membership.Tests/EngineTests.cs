using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Membership.Services;

namespace Buoy.Tests;

/// <summary>Ring engines over real UDP sockets on the loop-back interface.</summary>
public sealed class EngineTests(ITestOutputHelper output)
{
    /// <summary>A view of both without quorum would stop what the nodes have just found running.</summary>
    [Fact]
    public void Node_WhoseLinkOpensOnAResolvedName_HasQuorumInItsFirstCommonView()
    {
        using var lab = new EngineLab(2) { FirstHost = "localhost", TotemKeys = "ip_version: ipv4" };
        var first = lab.Start(1);
        _ = lab.Start(2);
        lab.Until(() => first.Sees(1, 2), "a view of both");
        Assert.True(first.Views[^1].Quorate);
    }

    [Fact]
    public void Start_Alone_InstallsItsSingletonAtOnce()
    {
        using var lab = new EngineLab(2);
        var one = lab.Start(1);
        lab.Until(() => one.Sees(1), "a view of one");
        Assert.False(one.Views[^1].Quorate);
        Assert.Equal("n1", one.Views[^1].Members[0].Name);
    }

    [Theory]
    [InlineData("udp", 1)]
    [InlineData("udpu", 1)]
    [InlineData("knet", 2)]
    public void Start_WithThePortInUse_EndsAndSaysWhoHasIt(string transport, int links)
    {
        using var lab = new EngineLab(2, links: links) { Transport = transport };
        using var other =
            UdpSocket.Open(new UdpEndpoint(UdpAddress.V4(0), lab.Endpoint(1).Port), 0, reuseAddress: true);
        var one = lab.Start(1, quorum: "two_node: 1\nwait_for_all: 0");
        lab.Until(() => lab.Fatal.Count > 0, "its end");
        Assert.Contains($"UDP port {lab.Endpoint(1).Port} of {lab.Endpoint(1).Address} is in use by ", lab.Fatal[0].Why,
            StringComparison.Ordinal);
        Assert.Contains($"(process {Environment.ProcessId})", lab.Fatal[0].Why, StringComparison.Ordinal);
        Assert.Empty(one.Views);
        Assert.False(one.Engine.Status.Quorate);
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void Start_WithThePortOfAnEndingProcess_WaitsForIt()
    {
        using var lab = new EngineLab(2) { TotemKeys = "downcheck: 100" };
        using var former = UdpSocket.Open(lab.Endpoint(1), 0, reuseAddress: false);
        var one = lab.Start(1);
        former.Dispose();
        lab.Until(() => one.Sees(1), "a view");
        Assert.Empty(lab.Fatal);
    }

    [Fact]
    public void Start_WithOneOfTwoPortsInUse_GoesOnOverTheOther()
    {
        using var lab = new EngineLab(2, links: 2);
        using var other = UdpSocket.Open(lab.Endpoint(1), 0, reuseAddress: false);
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2), "one ring");
        Assert.Contains(lab.Log, l => l.Contains("n1: link 0: UDP port", StringComparison.Ordinal));
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void Start_WithoutAnInterface_NeverQuorateAlone()
    {
        using var lab = new EngineLab(2, token: 400) { Transport = "knet", Ipv6 = true };
        var two = lab.Start(2, quorum: "two_node: 1\nwait_for_all: 0");
        lab.Until(() => two.Sees(2), "a view of one");
        long later = EventLoop.Now + 1000;
        lab.Until(() => EventLoop.Now > later, "more than the time that a fresh node waits for others");
        Assert.False(two.Engine.Status.Quorate);
    }

    [Fact]
    public void Start_OfANodeThatTheListNamesByAddress_HasItsHostName()
    {
        using var lab = new EngineLab(2) { Transport = "knet", Ipv6 = true, IsNamed = false };
        var one = lab.Start(1);
        lab.Until(() => one.Sees(1), "a view of one");
        Assert.Equal(("n1", "n1"), (one.Engine.LocalNodeName, one.Views[^1].Members[0].Name));
        Assert.Equal(["::1"], one.Engine.FormerNodeNames);
        Assert.Equal([(1u, ""), (2u, "")], one.Engine.ConfiguredNodes);
    }

    [Fact]
    public void Start_WithoutAQuorumSection_NeverQuorate()
    {
        using var lab = new EngineLab(2) { HasProvider = false };
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2), "one ring");
        Assert.DoesNotContain(one.Views.Concat(two.Views), v => v.Quorate);
        Assert.Contains(
            lab.Log, l => l.Contains("no section 'quorum': this node never has quorum", StringComparison.Ordinal));
        lab.HasProvider = true;
        File.WriteAllText(lab.ConfPath, lab.Conf());
        Assert.Null(one.Engine.Reload());
        lab.Until(() => one.Engine.Status.Quorate && two.Engine.Status.Quorate, "quorum once the section is there");
    }

    [Fact]
    public void Start_TwoTogether_OneRingWithEqualRecords()
    {
        using var lab = new EngineLab(2);
        long begin = EventLoop.Now;
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2), "one ring");
        output.WriteLine($"ring of two after {EventLoop.Now - begin} ms");
        Assert.Equal(one.Views[^1].RingId, two.Views[^1].RingId);
        Assert.Equal(one.Views[^1].Members, two.Views[^1].Members);
        Assert.True(one.Views[^1].Quorate && two.Views[^1].Quorate);
        Assert.NotEqual(one.Views[^1].Members[0].Joined, one.Views[^1].Members[1].Joined);
    }

    [Fact]
    public void TrySend_FromBoth_SameOrderEverywhere()
    {
        using var lab = new EngineLab(2);
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2), "one ring");
        for (int i = 0; i < 500; i++)
        {
            Assert.True(one.Send($"one {i}"));
            Assert.True(two.Send($"two {i}"));
        }

        lab.Until(() => one.Messages.Count == 1000 && two.Messages.Count == 1000, "1000 messages");
        Assert.Equal(one.Messages, two.Messages);
    }

    [Theory]
    [InlineData("mcastaddr: 239.192.7.7", "multicast to 239.192.7.7")]
    [InlineData("broadcast: yes", "broadcast to 127.255.255.255")]
    [Long(Tier.RealTime)]
    public void Start_OverUdp_OneRing(string how, string told)
    {
        using var lab = new EngineLab(3, token: 3000)
        {
            Transport = "udp", InterfaceKeys = how, TotemKeys = "ip_dscp: 46",
        };
        var nodes = new[] { lab.Start(1), lab.Start(2), lab.Start(3) };
        lab.Until(() => nodes.All(n => n.Sees(1, 2, 3)), "one ring");
        Assert.Contains(lab.Log, l => l.Contains(told, StringComparison.Ordinal));
        nodes[2].Send("to all");
        lab.Until(() => nodes.All(n => n.Messages.Count == 1), "a message");
    }

    [Fact]
    public void CancelWaitForAll_OnOne_AllAreQuorate()
    {
        using var lab = new EngineLab(3);
        var one = lab.Start(1, quorum: "wait_for_all: 1");
        var two = lab.Start(2, quorum: "wait_for_all: 1");
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2), "two of three");
        Assert.False(one.Views[^1].Quorate);
        Assert.True(one.Engine.Status.WaitsForAll);
        Assert.Null(one.Engine.CancelWaitForAll());
        lab.Until(() => one.Engine.Status.Quorate && two.Engine.Status.Quorate, "quorum on both");
        Assert.Equal([true], two.QuorumChanges);
    }

    [Fact]
    public void Status_OfARing_HasCorosyncsStatistics()
    {
        // A link is up after two pings, which by default are a quarter of the token apart.
        using var lab = new EngineLab(2, links: 2)
        {
            InterfaceKeys = "knet_ping_interval: 100\n    knet_ping_timeout: 30000",
        };
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2), "one ring");
        one.Send("x");
        lab.Until(
            () => two.Messages.Count == 1 && one.Engine.Status.Links.All(l => l.Peers.Any(p => p.State == "connected")),
            "a message, and both links");
        var counters = one.Engine.Status.Counters;
        foreach (string name in
            (string[])["srp.mcast_tx", "srp.mcast_rx", "srp.orf_token_tx", "srp.orf_token_rx", "srp.gather_entered",
            "srp.operational_entered", "srp.memb_join_tx", "srp.memb_commit_token_rx",
            "knet.node2.link1.tx_ping_packets"])
        {
            Assert.True(counters["stats." + name] > 0, name);
        }

        Assert.Equal(0, counters["stats.srp.operational_token_lost"]);

        // As cmap shows them: each key once, or the map could not be made.
        var keys = ConfigurationKeys.OfCounters(one.Engine.Status, new Dictionary<string, long>(), clients: 1).ToList();
        Assert.Equal(keys.Count, keys.DistinctBy(k => k.Key).Count());
        Assert.Contains(keys, k => k is { Key: "stats.knet.node2.link0.connected", Value: { Type: "u8", Text: "1" } });
    }

    [Fact]
    public void TrySend_OfAMegabyte_ArrivesWhole()
    {
        using var lab = new EngineLab(2);
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2), "one ring");
        Assert.True(one.Engine.TrySend(new byte[1 << 20]));
        Assert.True(one.Send("after"));
        lab.Until(() => two.Messages.Count == 2, "both messages");
        Assert.Equal([1 << 20, 5], two.Messages.Select(m => m.Length));
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void TrySend_OnAnIdleHeldRing_TravelsAtOnce()
    {
        using var lab = new EngineLab(2, token: 3000);
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2), "one ring");
        var latencies = new List<long>();
        for (int i = 0; i < 10; i++)
        {
            var (from, to) = i % 2 == 0 ? (one, two) : (two, one);
            long idle = EventLoop.Now + 300;
            lab.Until(() => EventLoop.Now > idle, "an idle ring");
            int before = to.Messages.Count;
            long begin = EventLoop.NowMicros;
            from.Send("ping");
            lab.Until(() => to.Messages.Count > before, "the message");
            latencies.Add(to.LastMessageMicros - begin);
        }

        output.WriteLine("latency µs, by turns from rep and from member: " + string.Join(' ', latencies));

        // The token is held for 225 ms at a time. A message that waited for the end of that would take 150 ms here.
        Assert.All(latencies, static micros => Assert.InRange(micros, 0, 100_000));
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void Crash_OfOneOfTwo_ViewAfterToken()
    {
        using var lab = new EngineLab(2, token: 1000);
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2), "one ring");
        long crash = EventLoop.Now;
        lab.Crash(one);
        lab.Until(() => two.Sees(2), "alone");
        output.WriteLine($"token 1000: view {two.ViewAt[^1] - crash} ms after the crash, "
            + $"first sign {two.Views[^1].FirstSign - crash} ms after it");
        Assert.True(two.Views[^1].Quorate);
        Assert.Equal([1u], two.Views[^1].Left);
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void Crash_OfOneOfThree_ViewAfterToken()
    {
        using var lab = new EngineLab(3, token: 1000);
        var nodes = new[] { lab.Start(1), lab.Start(2), lab.Start(3) };
        lab.Until(() => nodes.All(n => n.Sees(1, 2, 3)), "one ring");
        long crash = EventLoop.Now;
        lab.Crash(nodes[0]);
        lab.Until(() => nodes[1].Sees(2, 3) && nodes[2].Sees(2, 3), "ring of two");
        output.WriteLine(
            $"token 1000: views {nodes[1].ViewAt[^1] - crash} and {nodes[2].ViewAt[^1] - crash} ms after the crash");
        Assert.Equal(nodes[1].Views[^1].Members, nodes[2].Views[^1].Members);
    }

    [Fact]
    public void Leave_OfOneOfTwo_NeedsNoTimeout()
    {
        using var lab = new EngineLab(2);
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2), "one ring");
        long leave = EventLoop.Now;
        one.Engine.Leave();
        lab.Until(() => two.Sees(2), "alone");
        output.WriteLine($"view {two.ViewAt[^1] - leave} ms after the leave");
        Assert.DoesNotContain("token-loss", two.Engine.Status.Counters.Keys);
    }

    [Fact]
    public void Restart_WithinToken_NewcomerWithAHigherSeq()
    {
        using var lab = new EngineLab(2);
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2), "one ring");
        ulong joinedOfTwo = two.Views[^1].Members[1].Joined;
        var before = two.Views[^1].RingId;
        lab.Crash(one);
        var again = lab.Start(1);
        lab.Until(() => again.Sees(1, 2) && two.Sees(1, 2) && two.Views[^1].RingId != before, "one ring again");
        Assert.True(again.Views[0].RingId.Seq > before.Seq);
        Assert.Equal([1u], two.Views[^1].Left);
        Assert.Equal([1u], two.Views[^1].Came);
        Assert.True(two.Views[^1].Members[0].Joined > joinedOfTwo);
        Assert.True(again.Views[^1].Quorate);
    }

    [Fact]
    public void Start_WithAnotherKey_StaysAloneAndIsCounted()
    {
        using var lab = new EngineLab(2);
        string other = lab.KeyPath + ".other";
        File.WriteAllBytes(other, new byte[256]);
        var one = lab.Start(1);
        var two = lab.Start(2, keyPath: other);
        lab.Until(() => one.Engine.Status.Counters.GetValueOrDefault("drop.authentication") > 3, "drops");
        Assert.True(one.Sees(1) && two.Sees(2));
    }

    [Fact]
    public void SetExpectedVotes_OnAllMembers_Ordered()
    {
        using var lab = new EngineLab(3);
        var nodes = new[] { lab.Start(1), lab.Start(2), lab.Start(3) };
        lab.Until(() => nodes.All(n => n.Sees(1, 2, 3)), "one ring");
        Assert.Null(nodes[1].Engine.SetExpectedVotes(5));
        lab.Until(() => nodes.All(n => n.Engine.Status.ExpectedVotes == 5), "expected votes");
        Assert.All(nodes, n => Assert.Equal(3, n.Engine.Status.Quorum));
        Assert.NotNull(nodes[0].Engine.SetExpectedVotes(2));
        Assert.NotNull(nodes[0].Engine.SetExpectedVotes(7));
    }
}
