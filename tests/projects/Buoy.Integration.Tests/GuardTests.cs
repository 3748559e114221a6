using System.Diagnostics;
using System.Globalization;
using Buoy.Features.Demo;
using Buoy.Features.Demo.Lab;
using Buoy.Integration.Tests;
using Buoy.Linux;

namespace Buoy.Integration.Tests;

/// <summary>
/// The guard of the seed's address among real processes. The client's host asks every few milliseconds who answers for
/// the address: at no moment may two. With <c>BUOY_LONG=1</c> both nodes start together a hundred times, and thirty
/// times with losses, or as often as <c>BUOY_ROUNDS</c> says; each test's output has its figures.
/// </summary>
[Long(Tier.RealTime)]
public sealed class GuardTests
{
    private const int AskMs = 4;

    private static int Rounds(bool lossy) =>
        int.TryParse(Environment.GetEnvironmentVariable("BUOY_ROUNDS"), CultureInfo.InvariantCulture, out int rounds)
        ? rounds
        : Environment.GetEnvironmentVariable("BUOY_LONG") != "1" ? 2 : lossy ? 30 : 100;

    [Fact]
    public void RingCut_SegmentWhole_HolderKeepsAddress_OtherIsRefusedAndForgiven()
    {
        using var c = LabCluster.Running();
        string active = c.Holder(), other = c.Other(active);
        using (var owners = new Owners(c))
        {
            Cut(c, "cut", "5405");
            c.WaitFor(() => c.World.Nodes.All(n => c.Online(n).Length == 1), "each node alone in its view");
            c.WaitFor(() => c.Status(other)
                .Contains("only the ring has failed", StringComparison.Ordinal), "the refusal is shown");
            Assert.Equal([active], c.World.OwnerNodes());
            Cut(c, "mend");
            c.AwaitAllOnline("one view again");
            c.WaitFor(() => !c.Status(other)
                .Contains("only the ring has failed", StringComparison.Ordinal), "the refusal is forgotten");
            c.WaitIdle();
            owners.AssertOneAtATime();
        }

        c.World.Buoy(active, null, "crm", "node", "standby", active).Require("standby");
        c.WaitIdle();
        Assert.Equal(other, c.Holder());
    }

    /// <summary>As a keepalived does that was left running.</summary>
    [Fact]
    public void Address_AddedOnThePassiveNodeByAnotherProgram_IsRemoved()
    {
        using var c = LabCluster.Running();
        string active = c.Holder(), other = c.Other(active);
        var net = c.World.Network;
        c.World.InNode(other, ["ip", "address", "add", $"{net.Vip}/32", "dev", net.Nic]).Require("add");
        c.WaitFor(() => c.Log(other).Contains("perhaps keepalived", StringComparison.Ordinal), "the log says why");
        Assert.Equal([active], c.World.OwnerNodes());
    }

    [Theory]
    [InlineData("STOP", 3000)]
    [InlineData("STOP", 300)]
    [InlineData("KILL", 300)]
    public void HoldersDaemon_StoppedOrKilled_LosesTheAddressAndOtherTakesIt(string signal, int token)
    {
        using var c = LabCluster.Running(LabCluster.WithToken(token));
        string active = c.Holder(), other = c.Other(active);
        string daemon = c.World.InNode(active, ["cat", "/run/buoy/cluster.pid"]).Require("pid file").Output.Trim();
        using var owners = new Owners(c);
        long signalled = EventLoop.Now;
        c.World.Signal(active, signal, daemon).Require(signal);
        c.WaitFor(() => c.World.OwnerNodes().Contains(other), "the other node has the address");
        Assert.True(c.Client!.WaitUp(15_000), c.Logs());
        if (signal == "STOP")
        {
            // It wakes, finds its lease over, and gives the address up for good.
            c.World.Signal(active, "CONT", daemon).Require("CONT");
            c.AwaitAllOnline("one view again");

            // Nothing failed on it: with migration-threshold=2 it would take the address twice more, and then never
            // again.
            c.WaitFor(() => !c.World.Buoy(other, null, "cibadmin", "-Q", "-o", "status").Output.Contains(
                "fail-count-", StringComparison.Ordinal), "its fail count is forgotten");
        }
        else
        {
            // The address was left behind, silent: the daemon that is started next takes it off.
            Assert.Contains(active, c.World.OwnerNodes());
            c.World.StartDaemon(active);
            c.AwaitAllOnline("it is back");
        }

        c.WaitFor(() => c.World.OwnerNodes().Count == 1, "one holder is left");
        c.WaitIdle();
        long answered = owners.AssertOneAtATime();
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"SIG{signal}, token {token}: the other node answers after {answered - signalled} ms");
        Assert.True(c.Client.WaitUp(15_000), c.Logs());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void BothNodes_StartedAtOnce_OneOwnerAsTheSegmentSeesIt(bool lossy)
    {
        using var c = LabCluster.Running();
        using var owners = new Owners(c);
        for (int round = 0; round < Rounds(lossy); round++)
        {
            foreach (string node in c.World.Nodes)
            {
                c.World.Crash(node);
            }

            foreach (string node in c.World.Nodes)
            {
                c.World.Boot(node);
            }

            if (lossy)
            {
                // The namespace outlives a crash, and so does what loses its packets.
                Cut(c, "mend");
                Cut(c, "lose");
            }

            c.StartDaemons();

            // One node may have the address before the other one's daemon listens.
            c.AwaitAllOnline();
            c.WaitFor(() => c.World.OwnerNodes().Count == 1, "the address is up");
            c.WaitIdle();
        }

        owners.AssertOneAtATime();
    }

    [Fact]
    public void Stranger_HasTheAddress_StartIsRefusedWithItsStation()
    {
        var files = ExampleFiles.Load();
        using var c = LabCluster.Bare(files);
        c.StartServers();
        string server = LabNetwork.Servers[2];
        c.World.InHost(server, ["ip", "addr", "add", $"{c.World.Network.Vip}/32", "dev", "eth0"])
            .Require("ip addr add");
        string mac = c.World.InHost(server, ["cat", "/sys/class/net/eth0/address"]).Output.Trim();
        c.StartDaemons();
        c.Configure(files.ClusterCrm);
        c.WaitFor(() => c.Status(c.First)
            .Contains("is no node of this cluster", StringComparison.Ordinal), "the conflict is shown");
        c.WaitIdle();
        Assert.Contains(mac, c.Status(c.First));
        Assert.Empty(c.World.OwnerNodes());
    }

    [Fact]
    public void Router_WithProxyArpForTheAddress_IsNoOwner()
    {
        var files = ExampleFiles.Load();
        using var c = LabCluster.Bare(files);
        c.StartServers();
        c.World.InHost(LabNetwork.Servers[2], ["sh", "-ec", $"""
            ip link add far0 type veth peer name far1
            ip link set far0 up; ip link set far1 up
            ip route add {c.World.Network.Vip}/32 dev far0
            echo 1 >/proc/sys/net/ipv4/ip_forward
            echo 1 >/proc/sys/net/ipv4/conf/eth0/proxy_arp
            """]).Require("proxy ARP");
        c.StartDaemons();
        c.Configure(files.ClusterCrm);
        c.WaitFor(() => c.World.OwnerNodes().Count == 1, "the address is up");
        c.WaitIdle();
        Assert.DoesNotContain("Failed", c.Status(c.First));
    }

    [Fact]
    public void Stop_LeavesNoRuleBehind_AndGuardOffMakesNone()
    {
        var files = ExampleFiles.Load();
        using var c = LabCluster.Running();
        string active = c.Holder();
        Assert.True(IsGuarded(c, active));
        c.World.Buoy(active, null, "crm", "resource", "stop", "virtual-ip-resource").Require("stop");
        c.WaitIdle();
        Assert.False(IsGuarded(c, active));
        c.World.Buoy(active, null, "crm", "resource", "param", "virtual-ip-resource", "set", "guard", "off")
            .Require("param");
        c.World.Buoy(active, null, "crm", "resource", "start", "virtual-ip-resource").Require("start");
        c.WaitIdle();
        Assert.False(IsGuarded(c, c.Holder()));
    }

    [Fact]
    public void FormerHoldersDaemon_KilledWhileOldConnectionsDrain_NextOneLeavesOneOwner()
    {
        const int Streams = 5;
        using var c = LabCluster.Running(streams: Streams, drains: true);

        // Streams that were begun before the address was up open later than the first answer comes.
        c.WaitFor(() => c.Client!.EndInterval("streams").LongAlive == Streams, "the streams are open");
        string former = c.Holder(), holder = c.Other(former), vip = $"{c.World.Network.Vip}";
        c.World.Buoy(c.First, null, "crm", "node", "standby", former).Require("standby");
        c.WaitIdle();
        Assert.True(Listens(c, former), "the balancer is not kept");
        Assert.Contains(vip, LocalRoutes(c, former), StringComparison.Ordinal);
        using var owners = new Owners(c);
        c.World.Signal(former, "KILL", c.World.InNode(former, ["cat", "/run/buoy/cluster.pid"])
            .Require("pid file").Output.Trim()).Require("KILL");
        c.World.StartDaemon(former);
        c.WaitFor(() => c.World.Nodes.All(
            n => c.Status(n).Contains($"Node {former}: standby", StringComparison.Ordinal)), "it is back");
        c.WaitIdle();
        c.WaitFor(() => !IsGuarded(c, former), "no rule of the former daemon is left");
        Assert.DoesNotContain(vip, LocalRoutes(c, former), StringComparison.Ordinal);
        c.WaitFor(() => !Listens(c, former), "the former daemon's balancer has stopped listening");
        owners.AssertOneAtATime();
    }

    private static bool Listens(LabCluster c, string node) => c.World.InNode(
        node, ["ss", "-Hltn", $"sport = :{c.World.Network.Port}"]).Require("ss").Output.Length > 0;

    private static string LocalRoutes(LabCluster c, string node) =>
        c.World.InNode(node, ["ip", "route", "show", "table", "local"]).Require("ip route").Output;

    private static bool IsGuarded(LabCluster c, string node) => System.Text.RegularExpressions.Regex.IsMatch(
        c.World.InNode(node, ["nft", "list", "ruleset"]).Require("nft").Output, "set guarded {[^}]*elements|/drain-");

    private static void Cut(LabCluster c, params string[] words)
    {
        foreach (string node in c.World.Nodes)
        {
            c.World.InNode(node, [LabTools.Self, .. words]).Require(words[0]);
        }
    }

    /// <summary>The third host's look at the segment, while it lives.</summary>
    internal sealed class Owners : IDisposable
    {
        private readonly Process _process;
        private bool _ended;

        public Owners(LabCluster c)
        {
            _process = c.World.StartInHost("client", [LabTools.Self, "owners", "eth0", $"{c.World.Network.Vip}",
                AskMs.ToString(CultureInfo.InvariantCulture)]);
            Assert.Equal("ready", _process.StandardOutput.ReadLine());
        }

        /// <summary>
        /// At no moment did two answer; when the last one that did so began to, in the clock of the loops.
        /// </summary>
        public long AssertOneAtATime()
        {
            _ended = true;
            _process.StandardInput.Close();
            string told = _process.StandardOutput.ReadToEnd();
            TestContext.Current.TestOutputHelper?.WriteLine(told);
            string[] lines = told.Trim().Split('\n');
            Assert.StartsWith("dual 0 of ", lines[^1]);
            return lines[..^1].Select(static l => long.Parse(l.Split(' ')[1], CultureInfo.InvariantCulture))
                .DefaultIfEmpty().Max();
        }

        public void Dispose()
        {
            if (!_ended)
            {
                _process.StandardInput.Close();
            }
        }
    }
}
