using Buoy.Integration.Tests;

namespace Buoy.Integration.Tests;

/// <summary>
/// The main scenarios with real processes, without a bound on any time. Each has a class of its own, so that they run
/// side by side.
/// </summary>
public static class SmokeTests
{
    public sealed class FirstStart
    {
        [Fact]
        public void Example_OnTwoNewNodes_IsServedAndBothHaveItsConfiguration()
        {
            using var c = new SmokeCluster();
            Assert.Contains("virtual-ip-resource", c.Lab.AwaitSameCib(), StringComparison.Ordinal);
        }
    }

    public sealed class PlannedMove
    {
        [Fact]
        public void Standby_OfEachNodeInTurn_TheOtherServes()
        {
            using var c = new SmokeCluster();
            c.World.Buoy(c.Active, null, "crm", "node", "standby", c.Active).Require("standby");
            c.AwaitServedBy(c.Passive);
            c.World.Buoy(c.Active, null, "crm", "node", "online", c.Active).Require("online");
            c.World.Buoy(c.Active, null, "crm", "node", "standby", c.Passive).Require("standby");
            c.AwaitServedBy(c.Active);
        }
    }

    public sealed class Crash
    {
        [Fact]
        public void ActiveNode_Crashes_TheOtherServesAndItRejoins()
        {
            using var c = new SmokeCluster();
            c.World.Crash(c.Active);
            c.AwaitServedBy(c.Passive);
            c.World.Boot(c.Active);
            c.World.StartDaemon(c.Active);
            c.Lab.AwaitAllOnline();
            c.AwaitServedBy(c.World.Nodes);
        }
    }

    public sealed class Reload
    {
        [Fact]
        public void ChangedFile_Reloaded_IsInEffect()
        {
            using var c = new SmokeCluster();
            foreach (string node in c.World.Nodes)
            {
                c.World.InNode(node, ["tee", "-a", "/etc/haproxy/haproxy.cfg"],
                    "listen added\n bind *:32701\n mode http\n http-request return status 204\n").Require("tee");
            }

            // It finds no balancer if the hang watch has just ended a stalled one; the next one reads the new file.
            var reload = c.World.Buoy(c.Active, null, "crm", "resource", "reload", "haproxy-resource");
            string[] request = ["curl", "-qsim", "10", "--noproxy", "*", $"http://{c.World.Network.Vip}:32701/"];
            c.Await(() => c.World.InHost("client", request).Output.StartsWith("HTTP/1.1 204", StringComparison.Ordinal),
                $"the added frontend answers after {reload}");
            c.AwaitServedBy(c.World.Nodes);
        }
    }

    public sealed class DaemonRestart
    {
        [Fact]
        public void ActiveNodesDaemon_StoppedAndStarted_TheOtherServesAndItRejoins()
        {
            using var c = new SmokeCluster();
            c.World.InNode(c.Active, ["sh", "-c", "kill $(cat /run/buoy/cluster.pid)"]).Require("stop");
            c.Await(() => !c.World.DaemonRuns(c.Active), "the daemon exits");
            c.AwaitServedBy(c.Passive);
            c.World.StartDaemon(c.Active);
            c.Lab.AwaitAllOnline();
            c.AwaitServedBy(c.World.Nodes);
        }
    }

    public sealed class Witness : IDisposable
    {
        private readonly string _state = Directory.CreateTempSubdirectory("buoy-witness").FullName;

        public void Dispose() => Directory.Delete(_state, recursive: true);

        /// <summary>A new witness grants nothing for a token, so either node may win if both reach it.</summary>
        [Theory]
        [InlineData(false)]
        [InlineData(true)]
        public void Partition_WithAWitness_OneNodeHasQuorumAndServes(bool activeLoses)
        {
            using var c = new SmokeCluster();
            WitnessTests.Begin(c.Lab, _state);
            var net = c.World.Network;
            var client = c.World.StartInHost(
                "client", ["bash", "-c", $"exec 3<>/dev/tcp/{net.Vip}/{net.Port} && echo connected && read"]);
            Assert.Equal("connected", client.StandardOutput.ReadLine());
            if (activeLoses)
            {
                c.World.InNode(c.Active, ["ip", "route", "add", "blackhole", net.Dns]).Require("route");
            }

            c.World.Split(true);
            c.Await(() => c.World.Nodes.All(n => c.Lab.Online(n).Length == 1), "each node is alone");
            string[] quorate = [];
            c.Await(() => (quorate = [.. c.World.Nodes.Where(
                n => c.Lab.Status(n).Contains("partition with quorum", StringComparison.Ordinal))]).Length == 1,
                "one node has quorum");

            // A node without quorum keeps its open connections, but must neither list the floating IP nor answer.
            c.AwaitServedBy(quorate);
            c.AwaitServedBy(c.Answering, quorate);
        }
    }
}
