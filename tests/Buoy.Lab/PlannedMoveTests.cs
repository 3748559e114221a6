using System.Diagnostics;
using System.Globalization;
using Buoy.Demo;
using Buoy.Lab;
using Buoy.Lab.Pattern;

namespace Buoy.LabTests;

/// <summary>
/// Planned moves among real processes, with clients that notice everything: a new connection every 5 ms, streams whose
/// bytes are checked, and idle connections. <c>BUOY_LONG=1</c> plays each story twenty times.
/// </summary>
[Long(Tier.RealTime)]
public sealed class PlannedMoveTests
{
    internal const int Streams = 25, Idle = 25;
    private static readonly bool s_long = Environment.GetEnvironmentVariable("BUOY_LONG") == "1";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Standby_ToAndFro_NothingFailsNothingEnds(bool splices)
    {
        using var c = Start(out var client, splices: splices);
        using var _ = client;
        for (int round = 0; round < (s_long ? 20 : 2); round++)
        {
            string active = c.Holder(), other = c.Other(active);
            c.World.Buoy(active, null, "crm", "node", "standby", active).Require("standby");

            // The other node is idle for as long as it has not heard of the change.
            c.World.Buoy(active, null, "crm_resource", "--wait").Require("crm_resource --wait");
            Assert.Equal(other, c.Holder());
            Assert.Contains($"Node {active}: standby", c.Status(active));
            client.AssertNothingLost(c, $"{round}: {active} to {other}");
            c.World.Buoy(active, null, "crm", "node", "online", active).Require("online");
            c.WaitIdle();
            Assert.Equal(other, c.Holder());
            client.AssertNothingLost(c, $"{round}: {active} online");
        }
    }

    [Fact]
    public void ClusterStopped_OnTheActiveNode_ThenStartedAgain_NothingFailsNothingEnds()
    {
        using var c = Start(out var client);
        using var _ = client;
        string active = c.Holder(), other = c.Other(active);
        StopDaemon(c, active);
        Assert.Equal(other, c.Holder());
        client.AssertNothingLost(c, "the cluster is stopped on the active node");
        c.World.StartDaemon(active);
        c.AwaitAllOnline("it is back");
        c.WaitIdle();
        client.AssertNothingLost(c, "it is back");
        c.World.Buoy(other, null, "crm", "node", "standby", other).Require("standby");
        c.WaitIdle();
        c.WaitFor(() => c.World.Holders().SequenceEqual([active]), "the address is back");
        client.AssertNothingLost(c, "moved back to a daemon that knows nothing of the old connections");
    }

    [Fact]
    public void Drain_LeftByAFormerDaemon_OutlastsAHolderThatIsLateForAMoment()
    {
        using var c = Start(out var client);
        using var _ = client;
        string active = c.Holder(), other = c.Other(active);
        StopDaemon(c, active);
        c.World.StartDaemon(active);
        c.AwaitAllOnline("it is back");
        c.WaitIdle();
        c.WaitFor(() => EarlyTakeoverTests.Waits(c, active), "a balancer waits for an early takeover");

        // Longer than the standby's patience, shorter than the holder's lease.
        c.World.InNode(other, ["sh", "-c", "p=$(cat /run/buoy/cluster.pid); kill -STOP $p; sleep 0.35; kill -CONT $p"])
            .Require("the holder's daemon stands still");
        c.WaitIdle();
        client.AssertNothingLost(c, "the holder was late");
        Assert.Contains($"(on {active}):\t draining", c.World.Buoy(active, null, "drain").Output);
    }

    [Fact]
    public void Drain_ShownAndEndedByHand_LeavesNothingBehind()
    {
        using var c = Start(out var client);
        using var _ = client;
        string active = c.Holder(), other = c.Other(active);
        c.World.Buoy(active, null, "crm", "node", "standby", active).Require("standby");
        c.WaitIdle();
        Assert.Matches($@"Draining Addresses:\n  \* virtual-ip-resource\t\(on {active}\):\t draining, \d+ connections",
            c.Status(other));
        string drains = "";
        c.WaitFor(() => (drains = c.World.Buoy(other, null, "drain", "--json").Output)
            .Contains("\"Connections\":50,", StringComparison.Ordinal),
            () => $"fifty are left: {drains}");
        Assert.NotEqual(0, c.World.Buoy(other, null, "drain", "--now").Status);
        client.AssertNothingLost(c, "standby");
        c.World.Buoy(active, null, "drain", "--now").Require("drain --now");
        client.AwaitOpenedAnew(c, Streams + Idle);
        Assert.True(client.Total is { Failed: 0, Ended: Streams + Idle }, $"{client.Total}\n{c.Logs()}");
        c.WaitFor(
            () => c.World.InNode(active, [LabTools.Self, "rules"]).Output.Trim().Length == 0, "no rule is left");
        c.WaitFor(() => c.Status(other) is { Length: > 0 } s && !s.Contains("Draining", StringComparison.Ordinal),
            "the other node knows that the drain is over");
        Assert.DoesNotContain(
            c.World.Network.Vip.ToString(), c.World.InNode(active, ["ip", "route", "show", "table", "local"]).Output,
            StringComparison.Ordinal);
    }

    [Fact]
    public void Drain_LeftByAStoppedDaemon_IsListedAndEnded()
    {
        using var c = Start(out var client);
        using var _ = client;
        string active = c.Holder(), other = c.Other(active);
        StopDaemon(c, active);
        Assert.Matches($@"\(on {active}\):\t draining, \d+ connections, 9:\d\d left", Drain("--limit", "599"));
        Drain("--idle");
        c.World.StartDaemon(active);
        c.AwaitAllOnline("it is back");
        c.WaitFor(() => Drain().Contains($" {Streams} connections", StringComparison.Ordinal), () => Drain());

        Assert.Equal("no address has old connections elsewhere\n", Drain("--now", "virtual-ip-resource"));
        c.WaitFor(() => !c.World.InNode(active, ["ip", "route", "show", "table", "local"]).Output
            .Contains(c.World.Network.Vip.ToString(), StringComparison.Ordinal),
            "the route goes after the connections' last packets");
        client.AwaitOpenedAnew(c, Streams + Idle);
        Assert.Equal(Streams + Idle, client.Total.Ended);

        string Drain(params string[] words) => c.World.Buoy(active, null, ["drain", .. words]).Require("drain").Output;
    }

    [Fact]
    public void OldConnections_AskedToEndWhenIdle_OnlyThoseThatCarryNothingDo()
    {
        using var c = StartMoved(out var client, out string active);
        using var _ = client;
        string[] words = ["drain", "--idle"];
        Assert.Matches(
            @"\n    from 192\.168\.4\.\d+\n", c.World.Buoy(active, null, words).Require("drain --idle").Output);
        c.WaitFor(() => c.World.Buoy(
            active, null, "drain", "--json").Output.Contains($"\"Connections\":{Streams},", StringComparison.Ordinal),
            "only those that carry something are left");
        client.AwaitOpenedAnew(c, Idle);
        Assert.True(client.Total is { Failed: 0, Wrong: 0, Ended: Idle }, $"{client.Total}\n{c.Logs()}");
    }

    [Fact]
    public void HolderCrashes_ClientThatOnlyListens_LearnsItAtOnce()
    {
        using var c = Start(out var client);
        using var _ = client;
        string active = c.Holder(), other = c.Other(active);
        var listener = c.World.StartInHost("client",
            ["bash", "-c",
                $"exec 3<>/dev/tcp/{c.World.Network.Vip}/{c.World.Network.Port}; echo connected; cat <&3; echo ended"]);
        Assert.Equal("connected", listener.StandardOutput.ReadLine());
        var end = listener.StandardOutput.ReadLineAsync();
        c.WaitFor(() => Known() > Streams + Idle, () => $"the other node is told of the client: {Known()}");
        Assert.False(end.IsCompleted);
        c.World.Crash(active);
        c.WaitFor(() => c.World.Holders().Contains(other), "the other node has the address");
        c.WaitFor(() => end.IsCompleted, "the client has heard of it");

        int Known() => c.World.Buoy(other, null, "metrics").Output.Split('\n')
            .Where(static l => l.StartsWith("buoy_known_client_connections ", StringComparison.Ordinal))
            .Select(static l => int.Parse(l.Split(' ')[1], CultureInfo.InvariantCulture)).SingleOrDefault();
    }

    [Fact]
    public void FirewallReloaded_OnBothNodesWhileOldConnectionsDrain_NothingEndsAndOneAnswers()
    {
        using var c = StartMoved(out var client, out string active);
        using var _ = client;
        using var owners = new GuardTests.Owners(c);
        foreach (string node in c.World.Nodes)
        {
            // As Debian's /etc/nftables.conf begins.
            c.World.InNode(node, ["nft", "flush", "ruleset"]).Require("nft");
        }

        client.AssertNothingLost(c, "firewall reloaded");
        owners.AssertOneAtATime();
    }

    [Fact]
    public void NewHolderCrashes_WhileOldConnectionsDrain_TheyGoOnAtTheFormerOne()
    {
        using var c = StartMoved(out var client, out string active);
        using var _ = client;
        string other = c.Other(active);
        c.World.Crash(other);
        // Nothing may run on a node in standby, as the cluster sees it: yet it still has its connections.
        c.WaitFor(() => c.World.Holders() is [var h] && h == active, "the former holder has the address again");
        c.WaitFor(() => client.Read() is { Failed: 0, New: > 0 }, "new connections are answered");
        var seen = client.Total;
        Assert.True(seen is { Ended: 0, Wrong: 0 }, $"{seen}\n{c.Logs()}");
    }

    [Fact]
    public void FormerHolderCrashes_WhileItDrains_ItsConnectionsEndAtOnceAndNewOnesAreServed()
    {
        using var c = StartMoved(out var client, out string active);
        using var _ = client;
        string other = c.Other(active);
        c.World.Crash(active);
        c.WaitFor(() => c.Status(other).Contains("OFFLINE", StringComparison.Ordinal), "the crash is seen");
        client.AwaitOpenedAnew(c, Streams + Idle);
        var seen = client.Total;
        Assert.True(seen is { Failed: 0, Wrong: 0, Ended: Streams + Idle }, $"{seen}\n{c.Logs()}");
        Assert.DoesNotContain("time-out", seen.Errors, StringComparison.Ordinal);
        Assert.Equal(other, c.Holder());
    }

    /// <param name="former">The node that had the address, and is in standby now.</param>
    private static LabCluster StartMoved(out Client client, out string former)
    {
        var c = Start(out client);
        former = c.Holder();
        c.World.Buoy(former, null, "crm", "node", "standby", former).Require("standby");
        c.WaitIdle();
        client.AssertNothingLost(c, "standby");
        return c;
    }

    /// <param name="program">What the nodes run; null: the program under test.</param>
    /// <param name="splices">
    /// Connections may leave their balancer; false: old ones stay on their node, and are passed on to it. Null: the
    /// cluster's default.
    /// </param>
    internal static LabCluster Start(out Client client, string? program = null, bool? splices = false)
    {
        var files = SeedFiles.Load();
        var c = LabCluster.Bare(files);
        c.World.Splices = splices;
        try
        {
            foreach (string node in c.World.Nodes)
            {
                c.World.Install(node, program ?? c.Program);
            }

            foreach (string server in LabNetwork.Servers)
            {
                int number = server[^1] - '0';
                var p = c.World.StartInHost(server,
                    [LabTools.Self, "pattern", "serve", $"{c.World.Network.Server(number)}:{c.World.Network.Port}"]);
                Assert.Equal("ready", p.StandardOutput.ReadLine());
            }

            c.StartDaemons();

            // A node serves alone when the other one is late: the address would have nowhere to move.
            c.AwaitAllOnline();
            c.Configure(files.ClusterCrm);
            c.WaitFor(() => c.World.Holders().Count == 1, "the address is up");
            c.WaitIdle();
            client = new Client(c);
            return c;
        }
        catch
        {
            c.Dispose();
            throw;
        }
    }

    private static void StopDaemon(LabCluster c, string node) => c.World.InNode(
        node,
        ["sh", "-c", "p=$(cat /run/buoy/cluster.pid); kill $p; while kill -0 $p 2>/dev/null; do sleep 0.02; done"])
        .Require("stop");

    internal sealed class Client : IDisposable
    {
        private readonly Process _process;

        public Client(LabCluster c)
        {
            string[] numbers = [.. ((int[])[5, Streams, Idle]).Select(n => n.ToString(CultureInfo.InvariantCulture))];
            _process = c.World.StartInHost("client",
                [LabTools.Self, "pattern", "watch", $"{c.World.Network.Vip}:{c.World.Network.Port}", .. numbers]);
            Assert.Equal("ready", _process.StandardOutput.ReadLine());
            c.WaitFor(() => Read() is { Alive: Streams + Idle, Failed: 0 }, "all connections are open");
            Total = PatternFigures.None;
        }

        /// <summary>All that was seen since the start.</summary>
        public PatternFigures Total { get; private set; } = PatternFigures.None;

        public PatternFigures Read()
        {
            _process.StandardInput.WriteLine();
            _process.StandardInput.Flush();
            var f = PatternFigures.Parse(
                _process.StandardOutput.ReadLine() ?? throw new LabException("the client has ended"));
            Total = Total.And(f);
            return f;
        }

        public void AwaitOpenedAnew(LabCluster c, int ended) => c.WaitFor(
            () => Read() is { Ended: 0, Alive: Streams + Idle } && Total.Ended >= ended,
            () => $"{ended} connections have ended and are open again: {Total}");

        /// <summary>Two seconds later everything has shown itself that a move leaves behind.</summary>
        public void AssertNothingLost(LabCluster c, string what)
        {
            Thread.Sleep(2000);
            var f = Read();
            TestContext.Current.TestOutputHelper?.WriteLine($"{what}: {f}");
            Assert.True(f is { Failed: 0, Ended: 0, Wrong: 0, Alive: Streams + Idle }, $"{what}: {f}\n{c.Logs()}");
        }

        public void Dispose()
        {
            if (!_process.HasExited)
            {
                _process.StandardInput.Close();
            }
        }
    }
}
