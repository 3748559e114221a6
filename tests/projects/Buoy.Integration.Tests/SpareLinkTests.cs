namespace Buoy.Integration.Tests;

/// <summary>A pair whose ring has a network of its own, beside the segment of the address.</summary>
[Long(Tier.RealTime)]
public sealed class SpareLinkTests
{
    [Fact]
    public void RingNetworkCut_NoViewChanges_AndTheHoldersDeathIsAFailoverAsEver()
    {
        var files = LabCluster.WithToken(1000);
        using var c = LabCluster.Bare(files with
        {
            CorosyncConf = files.CorosyncConf.Replace(
                "bindnetaddr: 192.168.4.0", "bindnetaddr: 10.9.0.0", StringComparison.Ordinal),
        });
        c.World.InHost("client",
            ["ip", "link", "add", "ring", "netns", c.First, "type", "veth", "peer", "name", "ring", "netns", c.Second])
            .Require("the ring's network");
        foreach (string node in c.World.Nodes)
        {
            c.World.InNode(node, ["ip", "addr", "add", $"10.9.0.{node[^1]}/24", "dev", "ring"]).Require("address");
            c.World.InNode(node, ["ip", "link", "set", "ring", "up"]).Require("link");
        }

        c.StartServers();
        c.StartDaemons();
        c.Configure(files.ClusterCrm);
        c.StartClient(0);
        Assert.True(c.Client!.WaitUp(30_000), c.Logs());
        c.WaitFor(() => c.World.Nodes.All(
            n => Links(c, n).Contains("(spare)", StringComparison.Ordinal) && Connected(c, n) == 2),
            () => "both links\n" + Links(c, c.First));
        c.WaitIdle();
        string active = c.Holder(), other = c.Other(active), ring = Ring(c, other);

        c.World.InNode(other, ["ip", "link", "set", "ring", "down"]).Require("cut");
        c.WaitFor(() => c.World.Nodes.All(n => Connected(c, n) == 1), () => "the ring's own link is down\n"
            + Links(c, other));
        c.World.Buoy(other, null, "crm_attribute", "-n", "told-over-the-spare-link", "-v", "yes")
            .Require("a change of the configuration");
        Assert.All(c.World.Nodes, n => Assert.Equal(ring, Ring(c, n)));
        Assert.Equal(active, c.Holder());

        c.World.Crash(active);
        c.WaitFor(() => c.World.OwnerNodes().Contains(other), "the other node has the address");
        Assert.True(c.Client.WaitUp(30_000), c.Logs());
    }

    private static string Links(LabCluster c, string node) => c.World.Buoy(node, null, "corosync-cfgtool", "-s").Output;

    private static int Connected(LabCluster c, string node) => Links(c, node).Split("\tconnected").Length - 1;

    private static string Ring(LabCluster c, string node) =>
        c.World.Buoy(node, null, "corosync-quorumtool", "-s").Require("quorumtool")
        .Output.Split('\n').Single(static l => l.StartsWith("Ring ID:", StringComparison.Ordinal));
}
