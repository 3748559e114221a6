using Buoy.Scheduler.Tests.Generated;
using Buoy.Scheduler.Tests.Rules;

namespace Buoy.Scheduler.Tests;

/// <summary>Where the original takes a risk that we do not (scheduler.md, "Differences to Pacemaker 3.0.3").</summary>
public sealed class OnPurposeTests
{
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

    private static IReadOnlyList<Synapse> Plan(params string[] lines) =>
        Scheduler.Compute(SmallCluster.Read(lines), WideCib.Now).Synapses;
}
