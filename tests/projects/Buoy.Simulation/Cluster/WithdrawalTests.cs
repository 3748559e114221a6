using Buoy.Network.Announcing;

namespace Buoy.Simulation.Cluster;

/// <summary>Half-broken nodes that are all active. More: <c>./buoy sim --cluster --all-active --seeds N</c>.</summary>
public sealed class WithdrawalTests
{
    private const int LeavesMs = (SimulatedChecks.Fall * SimulatedChecks.InterMs) + 3000;

    private static readonly ClusterSetup Three = ClusterSetup.ThreeNodes with
    {
        Announce = AnnounceKind.Route, IsShared = true, TokenMs = 3000, Order = "Optional",
    };

    [Theory]
    [InlineData(1, 6)]
    [InlineData(7, 14, Traits = [LongAttribute.Trait, "sweeps"])]
    public void DrawnScenarios_KeepEveryInvariant(int from, int seeds) =>
        Assert.Empty(ClusterStory.Many(from, seeds, ClusterCommand.AllActive).Failures);

    [Fact]
    public void Node_ThatIsSilentWithoutAMajority_LosesItsShare() =>
        Assert.Empty(ClusterStory.Many(204, 1, ClusterCommand.AllActive).Failures);

    [Theory]
    [InlineData("Servers", "Optional")]
    [InlineData("Servers", "Mandatory")]
    [InlineData("Gateway", "Optional")]
    [InlineData("Route", "Optional")]
    public void Node_ThatServesNobody_IsOutUntilItsRepair(string what, string order) =>
        Play(Three with { Order = order, Interleave = null }, world =>
        {
            world.Machines[0].Impairment = Enum.Parse<Impairment>(what);
            world.Run(LeavesMs);
            AssertHops(world, world.Machines.Skip(1), 40_000);
            world.Machines[0].Impairment = Impairment.None;
            world.Run(15_000);
            AssertHops(world, world.Machines, 1000);
            Assert.Empty(world.Segment.Faults);
        });

    [Fact]
    public void Node_WhoseWithdrawalIsLost_IsOutbid() => Play(Three, static world =>
    {
        (world.Router!.Ignored, world.Machines[0].Impairment) = (world.Machines[0], Impairment.Servers);
        world.Run(LeavesMs);
        AssertHops(world, world.Machines.Skip(1), 5000);
    });

    [Fact]
    public void LastNode_NeverWithdraws_AndMakesWayForTheFirstThatIsRepaired() => Play(Three, static world =>
    {
        foreach (var machine in world.Machines)
        {
            machine.Impairment = Impairment.Servers;
            world.Run(LeavesMs);
        }

        for (long end = world.Now + 30_000; world.Now < end; world.Run(50))
        {
            Assert.Contains(world.Machines[2], world.Router!.Best);
        }

        world.Machines[0].Impairment = Impairment.None;
        world.Run(20_000);
        AssertHops(world, [world.Machines[0]], 5000);
    });

    [Fact]
    public void Node_WhoseHealthyPeersAreInStandby_KeepsItsRoute() => Play(Three, static world =>
    {
        world.Machines[0].Impairment = Impairment.Route;
        world.Run(LeavesMs);
        world.Machines.Skip(1).ToList().ForEach(m => world.Operator.SetAside(m, m, aside: true));
        world.Run(5000);
        AssertHops(world, [world.Machines[0]], 5000);
    });

    [Fact]
    public void AllNodes_LackTheirServers_NoneWithdraws() => Play(Three, static world =>
    {
        world.Impairment = Impairment.Servers;
        AssertHops(world, world.Machines, 20_000);
        world.Impairment = Impairment.None;
        AssertHops(world, world.Machines, 10_000);
    });

    [Theory]
    [InlineData(6000, 3000)]
    [InlineData(8000, 12_000)]
    [InlineData(20_000, 12_000)]
    public void Fault_ThatComesAndGoes_DoesNotMakeTheRouteFlap(int badMs, int goodMs) => Play(Three, world =>
    {
        var (sick, withdrawals, hadRoute) = (world.Machines[0], 0, true);
        for (int ms = 0; ms < 10 * (badMs + goodMs); ms += 100)
        {
            sick.Impairment = ms % (badMs + goodMs) < badMs ? Impairment.Servers : Impairment.None;
            world.Run(100);
            bool hasRoute = world.Router!.Best.Contains(sick);
            (withdrawals, hadRoute) = (withdrawals + (hadRoute && !hasRoute ? 1 : 0), hasRoute);
        }

        Assert.InRange(withdrawals, 1, 2);
    });

    [Fact]
    public void Node_WithMoveToFittestOff_KeepsItsRoute() => Play(Three with { MovesToFittest = false }, static world =>
    {
        world.Machines[0].Impairment = Impairment.Servers;
        AssertHops(world, world.Machines, 2 * LeavesMs);
    });

    [Fact]
    public void Node_WhoseReturnWouldRestartAllBalancers_KeepsItsRoute() =>
        Play(Three with { Order = "Mandatory", Interleave = "false" }, static world =>
        {
            world.Machines[0].Impairment = Impairment.Servers;
            AssertHops(world, world.Machines, 2 * LeavesMs);
        });

    private static void AssertHops(ClusterWorld world, IEnumerable<Machine> hops, int forMs)
    {
        for (long end = world.Now + forMs; world.Now < end; world.Run(50))
        {
            Assert.Equal(hops.Select(static m => m.Name), world.Router!.Best.Select(static m => m.Name));
        }
    }

    private static void Play(ClusterSetup setup, Action<ClusterWorld> faults) =>
        Assert.Empty(ClusterStory.Run(setup, world =>
        {
            world.Segment.BeginClients();
            world.Run(4000);
            faults(world);
        }));
}
