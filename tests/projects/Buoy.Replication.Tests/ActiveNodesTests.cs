using System.Globalization;

namespace Buoy.Replication.Tests;

/// <summary>Stick tables and certificates while several nodes serve, or none.</summary>
public sealed class ActiveNodesTests
{
    [Theory]
    [InlineData(false, 600, 60, 0)]
    [InlineData(true, 660, 660, 660)]
    public void Counters_OfActiveNodes_AreEachNodesOrAddUp(bool sums, long first, long second, long third)
    {
        using var c = new SimulatedCluster(3, active: 3, sums);
        for (int i = 0; i < 6; i++)
        {
            c[0].Serve("k", 100);
            c[1].Serve("k", 10);
            c.Settle();
        }

        c.Meet();
        Assert.Equal([first, second, third], Values(c, "http_req_cnt"));
        Assert.Equal([first, second, third], Values(c, "http_req_rate"));
        c.Restart(2);
        c.Settle();
        Assert.Equal([first, second, first], Values(c, "http_req_cnt"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Ban_WhileAnotherNodeServesTheClient_HoldsOnBothUntilItIsLifted(int active)
    {
        using var c = new SimulatedCluster(2, active);
        c[0].Serve("k", 1, tag: 1);
        c[1].Serve("k", 1, tag: 0);
        c.Settle();
        Assert.Equal([1, 1], Values(c, "gpt0"));
        c[1].Run("set table f key k data.gpt0 0 data.gpc0 5");
        c[0].Serve("k", 1);
        c.Settle();
        Assert.Equal([0, 0, 5, 5], [.. Values(c, "gpt0"), .. Values(c, "gpc0")]);
    }

    [Fact]
    public void Tags_SetOnTwoNodesAtOnce_EndEqual()
    {
        using var c = new SimulatedCluster(2, active: 2);
        c[0].Serve("k", 1, tag: 1);
        c[1].Serve("k", 1, tag: 2);
        c.Settle();
        Assert.InRange(Assert.Single(Values(c, "gpt0").Distinct()), 1, 2);
    }

    [Fact]
    public void Ban_BehindAPartition_ReachesTheOtherNode()
    {
        using var c = new SimulatedCluster(2, active: 2);
        c.CutOff(1);
        c[0].Serve("k", 5);
        c[1].Serve("k", 1, tag: 1);
        c.Settle();
        c.Meet();
        Assert.Equal([1, 1, 5, 1], [.. Values(c, "gpt0"), .. Values(c, "http_req_cnt")]);
    }

    [Fact]
    public void Requests_OnANodeThatDrains_AddToTheActiveNodes()
    {
        using var c = new SimulatedCluster(2);
        c[0].Serve("k", 10);
        c[1].Serve("k", 3);
        c.Settle();
        Assert.Equal([13, 13], Values(c, "http_req_cnt"));
    }

    [Fact]
    public void Table_InAMoveToANewBalancer_IsLearnedThoughNoNodeIsActive()
    {
        using var c = new SimulatedCluster(3);
        c[0].Serve("k", 7);
        c.Settle();
        c.Rosters[0].SetActive(false);
        c.Restart(2);
        c.Rosters[2].SetActive(true);
        c.Settle();
        Assert.Equal([7, 7, 7], Values(c, "http_req_cnt"));
    }

    [Fact]
    public void Entry_ClearedBeforeItWasSent_DoesNotReturn()
    {
        using var c = new SimulatedCluster(2);
        c[0].RunAll(["set table f key k data.gpt0 1", "clear table f key k"]);
        c.Settle();
        Assert.Equal("", c[1].Run("show table f key k"));
    }

    [Fact]
    public void Certificates_AreOrderedByTheNodeThatHasBeenActiveLongest()
    {
        using var c = new SimulatedCluster(3, active: 0);
        c.Rosters[2].SetActive(true);
        c.Rosters[1].SetActive(true);
        Array.ForEach(c.Nodes, static n => n.Exchange());
        Assert.Equal([false, false, false], Ordering());
        c.Settle();
        c.Rosters[0].SetActive(true);
        c.Settle();
        Assert.Equal([false, true, false], Ordering());
        c.Rosters[1].SetActive(false);
        c.Settle();
        Assert.Equal([false, false, true], Ordering());

        bool[] Ordering() => [.. c.Nodes.Select(static n => n.On(static plane => plane.Acme.MayOrder))];
    }

    private static long[] Values(SimulatedCluster c, string name) => [.. c.Nodes.Select(n => long.Parse(
        n.Run("show table f key k").Split().Single(w => w.StartsWith(name, StringComparison.Ordinal)).Split('=')[1],
        CultureInfo.InvariantCulture))];
}
