namespace Buoy.LabTests;

/// <summary>
/// A pair that runs the first release is upgraded node by node, with clients that notice everything, and an operator
/// who works meanwhile. BUOY_FIRST names that release's program, built from the revision that CONTRIBUTING.md names.
/// </summary>
[Long(Tier.RealTime)]
public sealed class RollingUpgradeTests
{
    private const string Dummy =
        "primitive {0} ocf:heartbeat:IPaddr2 params ip=192.168.4.{1} cidr_netmask=24 meta target-role=Stopped\n";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Upgrade_NodeByNode_NothingFailsAndBothFollow(bool activeFirst)
    {
        string? first = Environment.GetEnvironmentVariable("BUOY_FIRST");
        Assert.SkipUnless(File.Exists(first), "BUOY_FIRST does not name the first release's program");
        using var c = PlannedMoveTests.Start(out var client, first);
        using var _ = client;
        string holder = c.Holder(), one = activeFirst ? holder : c.Other(holder), two = c.Other(one);

        Upgrade(one);
        Work("first");
        string resting = c.Other(c.Holder());
        c.World.Crash(resting);
        c.WaitFor(() => c.Online(c.Other(resting)).Length == 1, "the crash is seen");
        c.WaitIdle();
        c.World.Boot(resting);
        c.World.StartDaemon(resting);
        Both();
        // It served old connections: those are over, and no new one failed.
        c.WaitFor(() => client.Read() is { Ended: 0, Alive: PlannedMoveTests.Streams + PlannedMoveTests.Idle },
            "every connection is open again");
        Assert.True(client.Total is { Failed: 0, Wrong: 0 }, $"{client.Total}\n{c.Logs()}");

        Upgrade(two);
        Work("second");

        void Upgrade(string node)
        {
            c.World.Install(node, c.Program);
            // New tools and the daemon of before, until that is restarted.
            Assert.Equal(2, c.Online(node).Length);
            c.World.Buoy(node, string.Format(null, Dummy, "tool-" + node, 90 + node[^1] - '0'), "crm", "configure")
                .Require("new crm, old daemon");
            c.World.InNode(
                node,
                ["sh", "-c",
                    "p=$(cat /run/buoy/cluster.pid); kill $p; while kill -0 $p 2>/dev/null; do sleep 0.02; done"])
                    .Require("stop");
            c.World.StartDaemon(node);
            Both();
            client.AssertNothingLost(c, $"{node} upgraded");
        }

        void Both()
        {
            c.AwaitAllOnline();
            Same();
        }

        void Work(string when)
        {
            foreach (string node in c.World.Nodes)
            {
                string name = $"{when}-{node}";
                c.World.Buoy(node, string.Format(null, Dummy, name, 70 + node[^1] - '0'), "crm", "configure")
                    .Require("crm configure");
                c.World.Buoy(node, null, "crm", "configure", "delete", name).Require("crm configure delete");
                c.World.Buoy(node, null, "crm", "resource", "failcount", "virtual-ip-resource", "set", node, "0")
                    .Require("failcount");
                Same();
            }

            for (int i = 0; i < 2; i++)
            {
                string active = c.Holder(), other = c.Other(active);
                c.World.Buoy(i == 0 ? active : other, null, "crm", "node", "standby", active).Require("standby");
                Same();
                Assert.Equal(other, c.Holder());
                c.World.Buoy(active, null, "crm", "node", "online", active).Require("online");
                Same();
                client.AssertNothingLost(c, $"{when}: moved from {active}");
            }
        }

        // Replicas that differ are made equal again, which says so in the log.
        void Same()
        {
            foreach (string node in c.World.Nodes)
            {
                c.World.Buoy(node, null, "crm_resource", "--wait").Require($"{node} comes to rest");
            }

            string log = string.Concat(c.World.Nodes.Select(
                n => c.World.InNode(n, ["cat", "/var/log/buoy.out", "/var/log/corosync/corosync.log"]).Output));
            foreach (string fault in (string[])["is not the DC's", "dropped", "cannot be read", "cannot decode"])
            {
                Assert.DoesNotContain(fault, log, StringComparison.Ordinal);
            }
        }
    }
}
