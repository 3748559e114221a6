using Buoy.Cluster.Controller;
using Buoy.Control;

namespace Buoy.Cluster.Tests;

/// <summary>A member whose release is too old meets this one. The side that serves must go on.</summary>
public sealed class ReleaseGateTests
{
    private readonly SimulatedCluster _c = new()
    {
        Scheduler = static () => new ClusterScheduler(), Editor = CibEditing.Apply,
    };

    [Theory]
    [InlineData("0.9.0-buoy", true)]
    [InlineData("0.1.0", true)]
    [InlineData(null, true)]
    [InlineData("0.10.0-buoy", false)]
    [InlineData("0.11.0-buoy", false)]
    public void Release_IsComparedByItsNumbers(string? release, bool isTooOld) =>
        Assert.Equal(isTooOld, SupportedReleases.IsTooOld(release));

    [Theory]
    [InlineData(0)]
    [InlineData(5000)]
    public void NewNode_ThatMeetsAServingOldOne_LeavesWithoutAnOperation(int aloneMs)
    {
        Serve(1);
        _c.Releases[1] = "0.9.0";
        var fresh = Boot(2);
        _c.View(2);
        _c.Run(aloneMs);
        int operations = fresh.Done.Count;
        _c.View(1, 2);
        _c.Run(100);
        Assert.True(fresh.Left);
        Assert.Empty(fresh.Expelled);
        Assert.Equal(operations, fresh.Done.Count);
        Assert.Contains(_c.Log, static line => line.Contains(
            "node2 Problem: this node cannot take part: node1 runs Buoy 0.9.0. Upgrade all nodes to 0.10.0 first",
            StringComparison.Ordinal));
    }

    [Fact]
    public void OldNode_ThatMeetsAServingNewOne_IsToldToExit_AndTheServiceStays()
    {
        var serving = Serve(1);
        _c.Releases[2] = "0.9.0";
        Boot(2);
        _c.View(1, 2);
        _c.Run(100);
        Assert.Equal([2u], serving.Expelled);
        _c.Crash(2);
        _c.View(1);
        _c.Run(5000);
        Assert.False(serving.Left);
        Assert.True(serving.Controller.Idle);
        Assert.DoesNotContain("vip stop 0", serving.Done);
    }

    [Fact]
    public void NewNode_ThatMeetsAClusterWithAnOldPassiveNode_LeavesAndExpelsNobody()
    {
        Serve(1);
        Boot(2);
        _c.View(1, 2);
        _c.Run(5000);
        _c.Releases[2] = "0.9.0";
        _c.Releases[1] = "0.10.0";
        var fresh = Boot(3);
        _c.View(1, 2, 3);
        _c.Run(100);
        Assert.True(fresh.Left);
        Assert.Empty(fresh.Expelled);
    }

    [Fact]
    public void OldNode_ThatBootsWithAMajorityOfNewOnes_IsToldToExit()
    {
        _c.Releases[1] = "0.9.0";
        Boot(1);
        SimulatedNode[] fresh = [Boot(2), Boot(3)];
        _c.View(1, 2, 3);
        _c.Run(100);
        Assert.All(fresh, static node => Assert.Equal((false, 1u), (node.Left, node.Expelled.Single())));
    }

    private SimulatedNode Boot(uint id) => _c.Boot(id, DangerTests.Disk(FencedWorld.Thing, [1, 2]));

    private SimulatedNode Serve(uint id)
    {
        var node = Boot(id);
        _c.View(id);
        _c.RunUntil(() => node.Running.Contains("vip") && node.Controller.Idle);
        return node;
    }
}
