using Buoy.Demo;
using Buoy.Lab;

namespace Buoy.LabTests;

/// <summary>A changed haproxy.cfg in a living cluster, with clients that notice everything.</summary>
[Long(Tier.RealTime)]
public sealed class ReloadTests
{
    private const string File = "/etc/haproxy/haproxy.cfg";

    [Theory]
    [InlineData("crm resource reload haproxy-resource")]
    [InlineData("buoy reload")]
    [InlineData("kill -USR2")]
    public void Reload_OfAChangedFile_EndsNoConnection(string way)
    {
        using var c = PlannedMoveTests.Start(out var client);
        using var _ = client;
        string active = c.Holder(), other = c.Other(active);
        string before = c.BalancerPid(active);
        Append(c, "listen added\n bind *:32701\n mode http\n http-request return status 200\n");
        Reload(c, active, way);
        c.WaitFor(() => c.World.InNode(active, ["sh", "-c", "ss -Hltn sport = :32701"]).Output.Length > 0,
            "the new file is in effect");

        // The daemon writes the pid file after the new balancer has said that it listens.
        c.WaitFor(() => c.BalancerPid(active) != before, "the pid file names the new balancer");
        client.AssertNothingLost(c, way);
        Assert.Equal("haproxy\n", c.World.InNode(active, ["cat", $"/proc/{c.BalancerPid(active)}/comm"]).Output);

        // The connections of the balancer before, too, go on when the address moves.
        c.World.Buoy(active, null, "crm", "node", "standby", active).Require("standby");
        c.WaitIdle();
        Assert.Equal(other, c.Holder());
        client.AssertNothingLost(c, "a move after the reload");
    }

    [Fact]
    public void Reload_OfAWrongFile_KeepsTheFormerOneAndSaysSo()
    {
        using var c = PlannedMoveTests.Start(out var client);
        using var _ = client;
        string active = c.Holder(), other = c.Other(active), before = c.BalancerPid(active);
        Append(c, "nonsense\n");
        var r = c.World.Buoy(other, null, "crm", "resource", "reload", "haproxy-resource");
        Assert.NotEqual(0, r.Status);
        Assert.Contains($"{active}: haproxy-resource keeps its previous configuration", r.Output + r.Errors);
        Assert.NotEqual(0, c.World.Buoy(active, null, "reload").Status);
        c.WaitFor(() => c.World.Nodes.All(
            n => c.Status(active).Contains($"{n} cannot run haproxy-resource: ", StringComparison.Ordinal)),
            () => c.Status(active));
        Assert.Equal(before, c.BalancerPid(active));
        client.AssertNothingLost(c, "a wrong file");
        foreach (string node in c.World.Nodes)
        {
            c.World.InNode(node, ["sed", "-i", "/^nonsense/d", File]).Require("sed");
        }

        c.WaitFor(() => !c.Status(active).Contains("cannot run", StringComparison.Ordinal), () => c.Status(active));
    }

    [Fact]
    public void Start_OnANodeWithAWrongFile_GoesToTheOtherAndComesBackWhenItIsMended()
    {
        using var c = LabCluster.Bare();
        string bad = c.First, good = c.Second;
        c.World.InNode(bad, ["sh", "-c", $"rm -r /run/haproxy; echo nonsense >> {File}"]).Require("a wrong file");
        c.World.InNode(good, ["rm", "-r", "/run/haproxy"]).Require("as after a boot");
        c.StartServers();
        c.StartDaemons();
        c.AwaitAllOnline();
        c.Configure(SeedFiles.Load().ClusterCrm.Replace(
            "commit", $"location here haproxy-resource 1000: {bad}\ncommit", StringComparison.Ordinal));
        c.WaitFor(() => c.World.Holders() is [var h] && h == good, "the other node serves");
        c.World.InNode(bad, ["sed", "-i", "/^nonsense/d", File]).Require("sed");
        c.WaitFor(() => c.World.Holders() is [var h] && h == bad, "it is tried again where it is preferred");
    }

    private static void Append(LabCluster c, string text)
    {
        foreach (string node in c.World.Nodes)
        {
            c.World.InNode(node, ["tee", "-a", File], text).Require("tee");
        }
    }

    private static void Reload(LabCluster c, string active, string way)
    {
        if (way.StartsWith("kill", StringComparison.Ordinal))
        {
            c.World.InNode(active, ["sh", "-c", "kill -USR2 $(cat /run/haproxy.pid)"]).Require(way);
        }
        else
        {
            string[] words = way.Split(' ');
            c.World.Buoy(active, null, words[0] == "buoy" ? words[1..] : words).Require(way);
        }
    }
}
