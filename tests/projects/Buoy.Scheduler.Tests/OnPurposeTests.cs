using Buoy.Scheduler.Tests.Generated;
using Buoy.Scheduler.Tests.Rules;

namespace Buoy.Scheduler.Tests;

/// <summary>Where the original takes a risk that we do not (scheduler.md, "Differences to Pacemaker 3.0.3").</summary>
public sealed class OnPurposeTests
{
    private static readonly string[] s_tooLargeGroup =
    [
        "option placement-strategy=minimal", "primitive a", "primitive b needs cpu=2", "group g a b", "node n1 cpu:1",
        "node n2 cpu:1",
    ];

    [Theory]
    [InlineData("quorum")]
    [InlineData("nothing")]
    public void Promotion_AfterAnInstanceOnALostNode_WaitsForTheFencing(string requires)
    {
        IReadOnlyList<Synapse> all = Plan(
            "option stonith-enabled=true", "primitive f stonith:fence_xvm", "primitive a",
            $"clone c a promotable=true requires={requires}", "node n1 +master-a=5", "node n2 lost",
            "on n1 a running", "on n2 a promoted");
        bool WaitsForFencing(Synapse s) =>
            s.Action.Task == "stonith" || all.Any(t => s.Inputs.Contains(t.Action.Id) && WaitsForFencing(t));
        Assert.True(WaitsForFencing(all.Single(s => s.Action.Key == "a_promote_0")));
    }

    [Fact]
    public void Primitive_FoundPromotedWithoutQuorum_IsNotStartedAgain() => Assert.Equal(
        ["demote", "stop"],
        Plan("option no-quorum-policy=demote", "no quorum", "primitive a", "on n1 a promoted")
            .Select(s => s.Action.Task).Order(StringComparer.Ordinal));

    [Theory]
    [InlineData("op monitor/10s on-fail=stop")]
    [InlineData("multiple-active=block op monitor/10s")]
    public void ExpiredMonitor_WhoseFailureWouldCostMoreThanARestart_IsNotRenewedOnTheOldNode(string words) =>
        Assert.Equal(
            ["n2"],
            Plan($"primitive a failure-timeout=10 {words}", "location a n2 100", "on n1 a start monitor/10s=5")
                .Where(s => s.Action.IntervalMs > 0).Select(s => s.Action.Node));

    [Fact]
    public void Clone_UnderWhatCannotBeStopped_IsNotDemoted() => Assert.DoesNotContain(
        Plan(
            "primitive a", "clone c a promotable=true", "primitive b",
            "order c b first-action=promote then-action=start", "on n1 a promoted", "on n1 b stop=1"),
        s => s.Action.Key == "a_demote_0");

    [Theory]
    [InlineData("primitive b", "primitive a op monitor/10s", "clone c a promotable=true")]
    [InlineData("primitive a op monitor/10s", "clone c a promotable=true", "primitive b")]
    public void Resource_AfterACloneThatRecoversUnpromoted_RestartsWhereverItIsListed(params string[] resources) =>
        Assert.Contains(
            Plan(["nodes n1", .. resources, "order c b", "on n1 a start monitor/10s=8", "on n1 b start"]),
            s => s.Action.Key == "b_stop_0");

    [Theory]
    [InlineData("n1")]
    [InlineData("n2")]
    public void Group_ThatFitsNowhere_KeepsItsNode(string node) =>
        Assert.DoesNotContain(Plan([.. s_tooLargeGroup, $"on {node} a running"]), s => s.Action.Task == "stop");

    [Fact]
    public void Group_ThatFitsNowhereAndIsStopped_TakesTheFirstNode() =>
        Assert.Equal("n1", Plan(s_tooLargeGroup).Single(s => s.Action.Key == "a_start_0").Action.Node);

    [Fact]
    public void Address_OfAContainerOnAGuest_IsOnTheSameGuest() => Assert.Single(
        Plan(
            "nodes n1", "primitive f", "primitive a remote-node=ga",
            """<bundle id="u"><podman image="i" replicas="2"/><network ip-range-start="10.0.0.1"/></bundle>""",
            "primitive b remote-node=gb")
            .Where(s => s.Action.Key is "u-podman-1_start_0" or "u-ip-10.0.0.2_start_0")
            .GroupBy(s => s.Action.Node), g => g.Count() == 2);

    [Fact]
    public void Resource_OfARemoteNodeThatIsDown_IsRecoveredUnderShutdownLockToo() => Assert.Contains(
        Plan("option shutdown-lock=true", "primitive r remote target-role=Stopped", "primitive a", "on r a running"),
        s => s.Action.Key == "a_start_0");

    private static IReadOnlyList<Synapse> Plan(params string[] lines) =>
        Scheduler.Compute(SmallCluster.Read(lines), WideCib.Now, PosixRegex.Match).Synapses;
}
