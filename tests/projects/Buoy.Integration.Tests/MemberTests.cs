using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests;

/// <summary>A pair from bare machines back to one node, with crmsh's words.</summary>
[Long(Tier.RealTime)]
public sealed class MemberTests
{
    [Fact]
    public void Shell_OnBareMachines_InitsJoinsLinksAndRemoves()
    {
        const string Conf = "/etc/corosync/corosync.conf";
        using var c = LabCluster.Bare();
        Assert.All(c.World.Nodes, n => Sh(n, $"rm -f {Conf} /etc/corosync/authkey"));
        Crm(c.First, "cluster init -y -n web").Require("init");
        c.World.StartDaemon(c.First);
        c.Configure("property fencing-enabled=false\ncommit\n");

        Sh(c.First, $": >/run/invited; setsid {c.Program} invite --wait 60 >/run/invited 2>&1 </dev/null &");
        string[] invitation = [];
        c.WaitFor(
            () => (invitation = Sh(c.First, "sed -n 's/ *buoy join //p' /run/invited").Trim().Split(' ')).Length == 2,
            "the invitation");
        Crm(c.Second, $"cluster join -y -c {invitation[0]} --code {invitation[1]}").Require("join");
        c.World.StartDaemon(c.Second);
        c.WaitFor(
            () => c.World.Nodes.All(n => c.Online(n).Length == 2 && Crm(n, "cluster health").Status == 0), "a pair");
        Assert.Equal("web\n", Crm(c.Second, "corosync get totem.cluster_name").Output);

        string add = $"corosync link add {c.First}=198.51.100.1 {c.Second}=198.51.100.2";
        Assert.Contains("nothing is changed", Crm(c.First, add + " options knet_link_priority=999").Errors);
        foreach ((int i, string node) in c.World.Nodes.Index())
        {
            Sh(node, $"ip address add 198.51.100.{i + 1}/24 dev {c.World.Network.Nic}");
            Crm(node, add).Require("link add");
        }

        Crm(c.First, "corosync reload").Require("reload");
        c.WaitFor(() => Crm(c.Second, "corosync status").Output.Contains("198.51.100.2"), "the second link");

        Assert.Contains("is online", Crm(c.First, $"cluster remove -y {c.Second}").Errors);
        Crm(c.Second, "cluster stop").Require("stop");
        c.WaitFor(() => c.Online(c.First).Length == 1, "one has left");
        Crm(c.First, $"cluster remove -y {c.Second}").Require("remove");
        c.WaitFor(() => Crm(c.First, "cluster health").Output == $"{c.First}: ok\n", "one node with quorum");
        Assert.DoesNotContain(c.Second, Sh(c.First, $"cat {Conf}"));

        LabResult Crm(string node, string words) => c.World.Buoy(node, null, ["crm", .. words.Split(' ')]);

        string Sh(string node, string script) => c.World.InNode(node, ["sh", "-c", script]).Require(script).Output;
    }
}
