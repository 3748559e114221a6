namespace Buoy.Control.Tests;

/// <summary>The texts are written out, because they are those that released nodes send and have stored.</summary>
public sealed class PeerTextsTests
{
    [Theory]
    [InlineData(null, false, TakeoverObstacle.None)]
    [InlineData("it is not the failover target (standby, a ban)", false, TakeoverObstacle.NoTarget)]
    [InlineData("no heartbeats are exchanged with the active node", false, TakeoverObstacle.NoHeartbeats)]
    [InlineData("no other host on the segment responds", false, TakeoverObstacle.NoNeighbour)]
    [InlineData("its balancer lb is not ready", false, TakeoverObstacle.NoBalancer)]
    [InlineData("its balancer lb fails: cannot bind", false, TakeoverObstacle.NoBalancer)]
    [InlineData("its balancer lb is not ready", true, TakeoverObstacle.Other)]
    public void Obstacle_OfAPeer_HasItsKind(string? text, bool isConfigured, TakeoverObstacle kind) =>
        Assert.Equal(kind, PeerTexts.ObstacleOf(text, isConfigured));

    [Theory]
    [InlineData("lb1 was lost", true)]
    [InlineData("the check db fails on lb1", true)]
    [InlineData("lb monitor on lb1: not running", true)]
    [InlineData("lb1 left", false)]
    [InlineData("the check db passes on lb1", false)]
    public void Cause_OfAStoredFailover_ShowsAFailure(string cause, bool isUnplanned) =>
        Assert.Equal(isUnplanned, PeerTexts.IsUnplanned(cause));

    [Theory]
    [InlineData("address first answer", "address")]
    [InlineData("address start done on lb2", null)]
    public void Step_OfAFirstClient_NamesItsAddress(string step, string? address) =>
        Assert.Equal(address, PeerTexts.FirstClientOf(step));

    [Theory]
    [InlineData("BIRD does not respond", true)]
    [InlineData("no BGP session is established", false)]
    public void Reason_OfAnImpairedPeer_ShowsASilentBgpDaemon(string reason, bool isSilent) =>
        Assert.Equal(isSilent, PeerTexts.IsSilentBgpDaemon(reason));

    [Fact]
    public void Steps_OfAStoredFailover_HaveTheirKindsAndStarts()
    {
        string[] steps = ["view installed", "scheduled", "ip stop done on lb1", "ip start done on lb2", "idle"];
        var record = new FailoverRecord { At = default, Cause = "", Steps = [.. steps.Select(Step)] };
        Assert.Equal([new ResourceStart("ip", "lb2")], record.Starts);
        Assert.Equal(
            [FailoverStepKind.ViewInstalled, FailoverStepKind.Scheduled, FailoverStepKind.Idle],
            record.Steps.Select(static s => s.Kind).Where(static kind => kind != FailoverStepKind.Other));

        static FailoverStep Step(string what) => new(what, 0);
    }
}
