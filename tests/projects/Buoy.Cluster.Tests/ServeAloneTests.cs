using Buoy.Cluster.Controller;

namespace Buoy.Cluster.Tests;

/// <summary>Where nodes without quorum serve.</summary>
public sealed class ServeAloneTests
{
    private const string On = """<nvpair id="a" name="serve-alone" value="true"/>""";

    [Theory]
    [InlineData(On, """class="ocf" provider="heartbeat" type="haproxy" """, true)]
    [InlineData(On, """class="systemd" type="haproxy" """, true)]
    [InlineData(On, """class="ocf" provider="buoy" type="Check" """, true)]
    [InlineData(On, """class="ocf" provider="heartbeat" type="redis" """, false)]
    [InlineData(On, """class="systemd" type="postgresql" """, false)]
    [InlineData(On + """<nvpair id="b" name="no-quorum-policy" value="stop"/>""", """class="systemd" type="haproxy" """,
        false)]
    [InlineData("", """class="systemd" type="haproxy" """, false)]
    public void LoneNode_Serves_OnlyIfNothingCanBeDamagedAndNoPolicyIsWritten(string options, string agent, bool serves)
    {
        var cluster = Start(2, [1, 2], [1], options, agent);
        Assert.Equal(serves ? ["ip", "x"] : [], cluster.Nodes[1].Running.Order(StringComparer.Ordinal));
        Assert.Equal(serves, cluster.Nodes[1].Controller.IgnoresQuorum);
    }

    [Theory]
    [InlineData("haproxy", 2)]
    [InlineData("postgresql", 0)]
    public void OneOfThree_ServesWithAlways_IfNothingCanBeDamaged(string unit, int running) => Assert.Equal(running,
        Start(3, [1, 2, 3], [1], On.Replace("true", "always"), $"""class="systemd" type="{unit}" """)
            .Nodes[1].Running.Count);

    [Theory]
    [InlineData(3, 1)]
    [InlineData(4, 1)]
    [InlineData(5, 1)]
    [InlineData(5, 2)]
    public void Minority_ServesNeitherAfterACutNorAfterABoot(int count, int cut)
    {
        uint[] all = [.. Enumerable.Range(1, count).Select(i => (uint)i)];
        var cluster = Start(count, all, all);
        cluster.View(all[..cut]);
        cluster.View(all[cut..]);
        Assert.Contains(Assert.Single(Owners(cluster)), all[cut..]);
        Array.ForEach(all[..cut], id => cluster.Crash(id));
        Array.ForEach(all[..cut], id => cluster.Boot(id));
        cluster.View(all[..cut]);
        Assert.Contains(Assert.Single(Owners(cluster)), all[cut..]);
    }

    /// <summary>The third vote is a quorum device's, or that of a node which this one has never met.</summary>
    [Fact]
    public void Pair_ServesAlone_OnlyWhileThereIsNoThirdVote()
    {
        var cluster = Start(2, [1, 2], [1]);
        foreach (int votes in (int[])[3, 2])
        {
            cluster.ExpectedVotes = votes;
            cluster.View(1);
            Assert.Equal(votes == 2 ? [1u] : [], Owners(cluster));
            Assert.Equal(votes == 2, cluster.Nodes[1].Controller.KeepsWithoutQuorum);
        }
    }

    private static List<uint> Owners(SimulatedCluster cluster)
    {
        cluster.Run();
        cluster.AssertReplicasEqual();
        return [.. cluster.Nodes.Values.Where(n => n.Running.Contains("ip")).Select(n => n.Id)];
    }

    private static SimulatedCluster Start(
        int votes, uint[] known, uint[] booted, string options = On, string agent = "class='systemd' type='haproxy'")
    {
        var cluster = new SimulatedCluster
        {
            ExpectedVotes = votes, HasTwoNodeRule = false, Scheduler = static () => new ClusterScheduler(),
        };
        foreach (uint id in booted)
        {
            cluster.Disk[id] = DangerTests.Disk(
                $"""<primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"/><primitive id="x" {agent}/>""",
                known).Replace(
                    """<nvpair name="no-quorum-policy" value="ignore" id="cib-bootstrap-options-no-quorum-policy"/>""",
                    options, StringComparison.Ordinal);
            cluster.Boot(id);
        }

        cluster.View(booted);
        cluster.Run(120_000);
        return cluster;
    }
}
