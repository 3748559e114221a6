using Buoy.Network.NodeHealth;
using Buoy.Service;

namespace Buoy.Simulation.Cluster;

/// <summary>Nodes that are alive and fail a check. The checks are a model, and all that follows is the product's.
/// </summary>
public sealed class FitnessScenarioTests
{
    private const int InterMs = 1000, Fall = 3;

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void OnlyOneStandbyReachesTheServers_ItGetsTheAddressUnnoticed_AndKeepsIt(int nodes) => Play(nodes, world =>
    {
        var fit = world.Machines.Last(static m => !m.Kernel.Speaks);
        long healsAt = world.Now + 20_000;
        Check(world, "web", m => m == fit || world.Now > healsAt);
        world.Run((Fall * InterMs) + 2000);
        Assert.True(fit.Kernel.Speaks);
        Assert.Equal(world.Machines.Except([fit]).Select(static m => m.Name), Lacks(fit).Select(l => l.Node).Order());
        world.Run(40_000);
        Assert.Empty(Lacks(fit));
        Assert.Equal((2, 0), (world.Watch.Takeovers, world.Segment.Lost));
        Assert.Empty(world.Segment.Faults);
    });

    [Fact]
    public void EachNodeLacksAnotherBackend_BothSaySo_AndNothingMoves() => Play(2, world =>
    {
        var active = world.Machines.Single(static m => m.Kernel.Speaks);
        Check(world, "one", m => m == active);
        world.Run(6000);
        Check(world, "two", m => m != active);
        world.Run(30_000);
        Assert.Equal((2, 1), (Lacks(active).Count(), world.Watch.Takeovers));
    });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void ServersFlapForAll_AndChecksAreLost_NothingMovesInTenMinutes(int seed) => Play(2, world =>
    {
        var (dice, isUp) = (new Random(seed), true);
        Check(world, "web", _ => isUp && dice.Next(100) >= 5);
        for (long end = world.Now + 600_000; world.Now < end; isUp = !isUp)
        {
            world.Run(dice.Next(200, 8000));
        }

        Assert.Equal(1, world.Watch.Takeovers);
    }, seed);

    [Fact]
    public void FaultFollowsTheAddress_EachMoveWaitsLonger() => Play(2, world =>
    {
        Check(world, "web", static m => !m.Kernel.Speaks);
        world.Run(120_000);
        Assert.InRange(world.Watch.Takeovers, 3, 11);
    });

    private static IEnumerable<NodeImpairment> Lacks(Machine at) => NodeImpairment.Certain(at.Daemon!.Controller.Cib);

    /// <summary>Each node checks a backend, at times of its own.</summary>
    private static void Check(ClusterWorld world, string backend, Func<Machine, bool> passes)
    {
        var need = new HealthRequirement(ClusterSetup.Balancer, HealthRequirement.Servers, backend);
        world.Machines.ToList().ForEach(m => Plan(m, world.Chance.Next(InterMs), 0));

        void Plan(Machine m, int ms, int failed) => m.Daemon!.After(ms, () =>
        {
            failed = passes(m) ? 0 : failed + 1;
            if (failed == 0)
            {
                m.Daemon.Context.Health.Pass(need);
            }
            else
            {
                m.NoteTrouble();
                m.Daemon.Context.Health.Fail(need, backend, failed < Fall ? Certainty.Suspected : Certainty.Relative);
            }

            Plan(m, InterMs, failed);
        });
    }

    private static void Play(int nodes, Action<ClusterWorld> faults, int seed = 1) => Assert.Empty(ClusterStory.Run(
        (nodes == 2 ? ClusterSetup.TwoNodes : ClusterSetup.ThreeNodes) with { TokenMs = 3000 }, world =>
        {
            world.Segment.BeginClients();
            world.Run(4000);
            faults(world);
        }, seed));
}
