using Buoy.Scheduler.Tests.Generated;
using Buoy.Scheduler.Tests.Made;
using Buoy.Scheduler.Tests.Rules;

namespace Buoy.Scheduler.Tests;

/// <summary>Clusters in which the original restarts or moves for ever (scheduler.md, "Coming to rest").</summary>
public sealed class RestTests
{
    private const string Bundle = """<bundle id="u"><podman image="i" replicas="2"/></bundle>""";

    [Fact]
    public void Restart_AfterAnInstanceWithoutPartner_IsLeftOut() => ComesToRest(
        "primitive a", "clone ac a clone-max=1", "primitive b", "clone bc b interleave=true", "primitive c",
        "order ac bc", "order bc c");

    [Fact]
    public void Restart_AfterAnInstanceThatIsBlocked_IsLeftOut() => ComesToRest(
        "primitive a", "primitive b", "group g a b", "clone c g", "primitive d", "order c d", "on n2 b stop=1");

    [Fact]
    public void Member_AfterOneThatAColocationBlocks_DoesNotStartAlone() => ComesToRest(
        "primitive a", "primitive b op monitor/10s on-fail=block", "group g a b", "primitive c", "primitive d",
        "group h c d", "colocation c g INFINITY", "on n2 b monitor/10s=8");

    [Fact]
    public void Clone_ThatMustNotBeWithABundle_AvoidsAllContainers() =>
        ComesToRest("primitive a", "clone c a", Bundle, "colocation c u -INFINITY");

    [Fact]
    public void Primary_OfAMachineWithoutInfluence_KeepsOffItsGuest() => ComesToRest(
        "primitive m remote-node=guest critical=false", "primitive a", "location a guest 100",
        "colocation m a INFINITY");

    [Fact]
    public void Clone_AfterAStartThatAColocationBlocks_DoesNotRestartForIt() => ComesToRest(
        "primitive a", "primitive z", "primitive b1", "primitive b2", "group g b1 b2", "primitive d", "clone c d",
        "colocation a g INFINITY", "order a c", "on n2 b1", "on n2 b2 stop=1");

    [Fact]
    public void Resource_RecoveredFromAGuestThatStaysOff_IsRecoveredOnce() => ComesToRest(
        "option stonith-enabled=true", "primitive f stonith:fence_xvm",
        "primitive m remote-node=guest target-role=Stopped", "primitive a", "on n1 m start monitor/10s=1",
        "on n1 guest start", "on guest a start");

    [Theory]
    [InlineData(202035)]
    [InlineData(306361)]
    [InlineData(306923)]
    [InlineData(400294)]
    [InlineData(402989)]
    [InlineData(404256)]
    [InlineData(416506)]
    [InlineData(508813)]
    [InlineData(516255)]
    [InlineData(518084)]
    [InlineData(518791)]
    public void MadeUpCluster_OnWhichTheOriginalGivesUp_ComesToRest(int seed) => ComesToRest(ClusterMaker.Make(seed));

    private static void ComesToRest(params string[] lines) =>
        Assert.True(FinishedWork.ComesToRest(SmallCluster.Read(lines)));
}
