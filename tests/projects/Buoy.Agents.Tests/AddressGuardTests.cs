using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network;
using Buoy.Network.Floating;

namespace Buoy.Agents.Tests;

/// <summary>IPaddr2 with its guard against the kernel; the other end of the pair plays the segment.</summary>
public sealed class AddressGuardTests
{
    private static readonly IPAddress Vip = IPAddress.Parse("10.9.0.20");

    [Theory]
    [InlineData("10.9.0.20", "24")]
    [InlineData("fd09::20", "64")]
    [Long(Tier.RealTime)]
    public void StartAndStop_OfAFreeAddress_LeaveNothingBehind(string ip, string bits) =>
        InNamespace(bench =>
    {
        Assert.Equal(0, Run(bench, "start", ("ip", ip), ("nic", "v0"), ("cidr_netmask", bits)).Rc);
        Assert.Contains(ip + "/", NetNamespace.Ip("-o addr show dev v0"));
        Assert.True(NetNamespace.IsGuarded());
        Assert.Equal(0, Run(bench, "monitor", ("ip", ip), ("nic", "v0"), ("cidr_netmask", bits)).Rc);
        Assert.Equal(0, Run(bench, "stop", ("ip", ip), ("nic", "v0"), ("cidr_netmask", bits)).Rc);
        Assert.DoesNotContain(ip + "/", NetNamespace.Ip("-o addr show dev v0"));
        bench.Loop.Until(() => !NetNamespace.IsGuarded());
    });

    [Fact]
    [Long(Tier.RealTime)]
    public void Start_StrangerAnswers_IsRefusedWithItsStation() => InNamespace(bench =>
    {
        using var stranger = new Stranger(bench.Loop);
        var result = Run(bench, "start", ("ip", "10.9.0.20"), ("nic", "v0"));
        Assert.Equal(1, result.Rc);
        Assert.Equal(
            "10.9.0.20 is in use by 02:00:00:00:00:99, which is no node of this cluster"
            + " (if the network itself answers ARP, set guard=false)", result.ExitReason);
        Assert.DoesNotContain("10.9.0.20/", NetNamespace.Ip("-o addr show dev v0"));
        bench.Loop.Until(() => !NetNamespace.IsGuarded());
        Assert.Contains(bench.Options.Addresses!.Counters, static c => c is { Key: "guard.conflict", Value: 1 });
    });

    [Fact]
    [Long(Tier.RealTime)]
    public void Start_StrangerAnswersForAMoment_MayBeTriedAgainWhenItHasGone() => InNamespace(bench =>
    {
        var gone = new List<string>();
        bench.Executor.ReasonGone += (resource, _) => gone.Add(resource);
        using (var stranger = new Stranger(bench.Loop))
        {
            Assert.Equal(1, Run(bench, "start", ("ip", "10.9.0.20"), ("nic", "v0")).Rc);
            int asked = stranger.Asked;
            // With the second question the first has had its answer.
            bench.Loop.Until(() => stranger.Asked >= asked + 2);
            Assert.Empty(gone);
        }

        bench.Loop.Until(() => gone.Count > 0);
        Assert.Equal(["r"], gone);
        Assert.Equal(0, Run(bench, "start", ("ip", "10.9.0.20"), ("nic", "v0")).Rc);
    });

    [Fact]
    public void Start_GuardOff_AsksNobodyAndLaysNoRule() => InNamespace(bench =>
    {
        using var stranger = new Stranger(bench.Loop);
        Assert.Equal(0, Run(bench, "start", ("ip", "10.9.0.20"), ("nic", "v0"), ("guard", "off")).Rc);
        Assert.Contains("10.9.0.20/", NetNamespace.Ip("-o addr show dev v0"));
        Assert.False(NetNamespace.IsGuarded());
    });

    [Fact]
    [Long(Tier.RealTime)]
    public void Held_DaemonStandsStill_AddressFallsSilentAndComesBack() => InNamespace(bench =>
    {
        Assert.Equal(0, Run(bench, "start", ("ip", "10.9.0.20"), ("nic", "v0")).Rc);
        using var asker = new AddressAsker(Vip);
        bench.Loop.Until(() => asker.Answers(patienceMs: 1));
        long deadline = EventLoop.Now + 60_000;
        while (asker.Answers())
        {
            Assert.True(EventLoop.Now < deadline, "the lease of a loop that does not turn never ended");
        }

        bench.Loop.Until(() => asker.Answers(patienceMs: 1));
        Assert.Contains(bench.Options.Addresses!.Counters, static c => c is { Key: "guard.lease-lost", Value: 1 });
    });

    [Fact]
    [Long(Tier.RealTime)]
    public void Held_AnotherHasItAfterTheDaemonStoodStill_IsOneFailure() => InNamespace(bench =>
    {
        var news = new List<AgentResult>();
        Assert.Equal(0, Run(bench, "start", ("ip", "10.9.0.20"), ("nic", "v0")).Rc);
        bench.Executor.Execute(Bench.Request(AgentCatalog.IpAddress, "monitor", intervalMs: 3_600_000,
            attributes: [("ip", "10.9.0.20"), ("nic", "v0")]), news.Add);
        bench.Loop.Until(() => news.Count == 1);
        using var asker = new AddressAsker(Vip);
        long deadline = EventLoop.Now + 60_000;
        while (asker.Answers())
        {
            Assert.True(EventLoop.Now < deadline, "the lease of a loop that does not turn never ended");
        }

        using var stranger = new Stranger(bench.Loop);
        bench.Loop.Until(() => news.Count > 1);
        Assert.DoesNotContain("10.9.0.20/", NetNamespace.Ip("-o addr show dev v0"));
        Assert.Equal(7, Run(bench, "monitor", ("ip", "10.9.0.20"), ("nic", "v0")).Rc);
        Assert.Equal([0, 1], news.Select(static r => r.Rc));
    });

    [Fact]
    [Long(Tier.RealTime)]
    public void Monitor_FindsAnAddressWithoutGuard_TakesItOver() => InNamespace(bench =>
    {
        NetNamespace.Ip("addr add 10.9.0.20/24 dev v0");
        Assert.Equal(0, Run(bench, "monitor", ("ip", "10.9.0.20"), ("nic", "v0")).Rc);
        Assert.True(NetNamespace.IsGuarded());
        using var asker = new AddressAsker(Vip);
        bench.Loop.Until(() => asker.Answers(patienceMs: 1));
    });

    [Fact]
    [Long(Tier.RealTime)]
    public void Monitor_FindsAnAddressThatAnotherHasByNow_RemovesIt() => InNamespace(bench =>
    {
        NetNamespace.Ip("addr add 10.9.0.20/24 dev v0");
        using var stranger = new Stranger(bench.Loop);
        Assert.Equal(7, Run(bench, "monitor", ("ip", "10.9.0.20"), ("nic", "v0")).Rc);
        Assert.DoesNotContain("10.9.0.20/", NetNamespace.Ip("-o addr show dev v0"));
        bench.Loop.Until(() => !NetNamespace.IsGuarded());
    });

    [Fact]
    public void Monitor_FindsAKilledDaemonsAddressWhileAnotherNodeServes_RemovesItsRulesToo() =>
        InNamespace(bench =>
    {
        using (var killed = new Bench(guard: new AddressNode()))
        {
            Assert.Equal(0, Run(killed, "start", ("ip", "10.9.0.20"), ("nic", "v0")).Rc);
        }

        Assert.True(NetNamespace.IsGuarded());
        var node = bench.Options.Addresses!;
        var serves = new AddressStatus { Role = AddressRole.Active, IsStarted = true, AnswersArp = true, Epoch = 1 };
        node.SetNodes([node.Node, 2], []);
        node.Receive(2, [AddressNode.StatusPrefix, 1, .. new byte[Heartbeats.KeyBytes]]);
        node.Receive(
            2, [AddressNode.StatusPrefix, 2, .. new StatusMessage("r", 1, serves, AddressDetails.None).Write()]);
        Assert.Equal(7, Run(bench, "monitor", ("ip", "10.9.0.20"), ("nic", "v0")).Rc);
        Assert.DoesNotContain("10.9.0.20/", NetNamespace.Ip("-o addr show dev v0"));
        Assert.False(NetNamespace.IsGuarded());
    });

    [Fact]
    public void Daemon_AfterOneThatWasKilledWhileItDrained_ResetsItsConnections() => NetNamespace.Run(() =>
    {
        NetNamespace.Ip("link set lo up");
        using var stack = new NetworkStack();
        using var sockets = new SocketTable();
        stack.KeepLocal(Vip, stack.Link("v0")!.Index);
        using var listener = new TcpListener(IPAddress.Any, 8443);
        listener.Start();
        using var drained = new TcpClient("10.9.0.20", 8443);
        using var other = new TcpClient("127.0.0.1", 8443);
        Assert.NotEmpty(sockets.Flows(Vip).Open);

        using var bench = new Bench(guard: new AddressNode());

        Assert.False(stack.EndLocal(Vip));
        Assert.Empty(sockets.Flows(Vip).Open);
        Assert.Equal(2, sockets.Flows(IPAddress.Loopback).Open.Count);
    });

    private static void InNamespace(Action<Bench> body) => NetNamespace.Run(() =>
    {
        // The pair's other end is on this host too, and would answer for the address itself.
        File.WriteAllText("/proc/sys/net/ipv4/conf/v1/arp_ignore", "8");
        using var bench = new Bench(guard: new AddressNode());
        body(bench);
    });

    private static AgentResult Run(Bench bench, string task, params (string, string)[] attributes) =>
        bench.Run(Bench.Request(AgentCatalog.IpAddress, task, attributes: attributes));

    /// <summary>A host at the other end that has the address as its own.</summary>
    private sealed class Stranger : IDisposable
    {
        private readonly EventLoop _loop;
        private readonly PacketSocket _socket;

        public Stranger(EventLoop loop)
        {
            _loop = loop;
            using var stack = new NetworkStack();
            _socket = PacketSocket.Open(stack.Link("v1")!.Index, PacketSocket.ProtocolArp, receive: true);
            byte[] buffer = new byte[256];
            loop.Add(_socket.Fd, PollEvents.Readable, events =>
            {
                int n;
                while ((n = _socket.Receive(buffer)) >= 0)
                {
                    if (ArpPacket.Read(buffer.AsSpan(0, n)) is { IsReply: false } p && p.TargetAddress.Equals(Vip))
                    {
                        Asked++;
                        var answer = new ArpPacket(true, [2, 0, 0, 0, 0, 0x99], Vip, p.SenderMac, IPAddress.Any);
                        _ = _socket.Send(answer.ToBytes(), p.SenderMac);
                    }
                }
            });
        }

        public int Asked { get; private set; }

        public void Dispose()
        {
            _loop.Remove(_socket.Fd);
            _socket.Dispose();
        }
    }
}
