using Buoy.Cluster.Controller;

namespace Buoy.Cluster.Tests;

/// <summary>One of three nodes boots alone, so it has no quorum.</summary>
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
        var cluster = new SimulatedCluster { ExpectedVotes = 3, Scheduler = static () => new ClusterScheduler() };
        cluster.Disk[1] = DangerTests.Disk(
            $"""<primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"/><primitive id="x" {agent}/>""",
            1, 2, 3).Replace(
                """<nvpair name="no-quorum-policy" value="ignore" id="cib-bootstrap-options-no-quorum-policy"/>""",
                options, StringComparison.Ordinal);
        var node = cluster.Boot(1);
        cluster.View(1);
        cluster.Run(120_000);
        Assert.Equal(serves ? ["ip", "x"] : [], node.Running.Order(StringComparer.Ordinal));
        Assert.Equal(serves, node.Controller.IgnoresQuorum);
    }
}
