using Buoy.Service;

namespace Buoy.Simulation.Cluster;

/// <summary>Half-broken nodes, as clients see them. More: <c>./buoy sim --cluster --impaired --seeds N</c>.</summary>
public sealed class ImpairedScenarioTests
{
    private const int FallMs = SimulatedChecks.Fall * SimulatedChecks.InterMs;

    internal static readonly ClusterSetup Pair =
        ClusterSetup.TwoNodes with { TokenMs = 3000, RouterMemory = RouterMemory.Long };

    private static readonly ClusterSetup Three = ClusterSetup.ThreeNodes with { TokenMs = 3000 };

    [Theory]
    [InlineData(1, 5)]
    [InlineData(6, 25, Traits = [LongAttribute.Trait, "sweeps"])]
    public void DrawnScenarios_KeepEveryInvariant(int from, int seeds) =>
        Assert.Empty(ClusterStory.Many(from, seeds, ClusterCommand.Impaired).Failures);

    [Theory]
    [InlineData(441)] // clients were reset while the node had no route
    [InlineData(332)] // a gateway that had never responded was asked too seldom for a proof
    [InlineData(51000183)]
    public void SeedThatFailed_KeepsEveryInvariant(int seed) =>
        Assert.Empty(ClusterStory.Many(seed, 1, ClusterCommand.Impaired).Failures);

    [Theory]
    [InlineData("Gateway", 2000)]
    [InlineData("Route", 2000)]
    [InlineData("Servers", FallMs + 2000)]
    public void ActiveNode_LacksSomething_TheOtherServes(string what, int withinMs) => Play(Pair, (world, active) =>
    {
        active.Impairment = Enum.Parse<Impairment>(what);
        AssertServedAfter(world, withinMs);
    });

    [Fact]
    public void ActiveNode_ItsPortBlocksAndTheRingHolds_TheOtherServes() => Play(Pair, static (world, active) =>
    {
        world.BlockPort(active);
        AssertServedAfter(world, 2000);
    });

    [Theory]
    [InlineData("Gateway")]
    [InlineData("Servers")]
    [InlineData("Route")]
    public void AllNodes_LackTheSame_TheStatusSaysSo_AndNothingMoves(string what) => Play(Pair, (world, active) =>
    {
        world.Impairment = Enum.Parse<Impairment>(what);
        world.Run(15_000);
        Assert.Equal(2, NodeImpairment.Certain(active.Daemon!.Controller.Cib).Count());
        world.Impairment = Impairment.None;
        world.Run(5000);
        Assert.Equal(1, world.Watch.Takeovers);
    });

    [Theory]
    [InlineData("Full")]
    [InlineData("ReadOnly")]
    [InlineData("Hangs")]
    public void Standby_WithAFailedDisk_IsReported_AndTakesOver(string fault) => Play(Pair, (world, active) =>
    {
        world.Machines.Single(m => m != active).Disk = Enum.Parse<DiskFault>(fault);
        world.Operator.Change(active);
        world.Run(12_000);
        Assert.Equal(NodeImpairment.Disk, Assert.Single(NodeImpairment.Certain(active.Daemon!.Controller.Cib)).Kind);
        active.Crash();
        AssertServedAfter(world, 700);
    });

    [Theory]
    [InlineData("Long", 2000, 3000)]
    [InlineData("Stubborn", 0, 1000)]
    [InlineData("Stubborn", 2000, 4500)]
    [InlineData("Stubborn", 5000, 7500)]
    public void Crash_WhileTheRouterMissesArp_ItLearnsLater(string memory, int missesMs, int withinMs) =>
        Play(Pair with { RouterMemory = Enum.Parse<RouterMemory>(memory) }, (world, active) =>
        {
            world.Gateway.MissesUntil = world.Now + missesMs;
            active.Crash();
            AssertServedAfter(world, withinMs);
        });

    /// <summary>Without the active node the last one would have no quorum, so it is not next in line.</summary>
    [Fact]
    public void ServersLost_WithOneOfThreeNodesDown_TheLastOneServes() => Play(Three, static (world, active) =>
    {
        world.Machines.Single(static m => m.HasStandby).Crash();
        world.Run(5000);
        active.Impairment = Impairment.Servers;
        AssertServedAfter(world, FallMs + 2000);
    });

    [Fact]
    public void ServersLost_OnTheNextInLineToo_TheThirdNodeServes() => Play(Three, static (world, active) =>
    {
        active.Impairment = world.Machines.Single(static m => m.HasStandby).Impairment = Impairment.Servers;
        AssertServedAfter(world, FallMs + 2000);
    });

    [Fact]
    public void ServersLost_WithATokenTooShortForEarlyTakeovers_TheOtherServes() =>
        Play(Pair with { TokenMs = 300 }, static (world, active) =>
        {
            active.Impairment = Impairment.Servers;
            AssertServedAfter(world, FallMs + 2000);
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ServersDown_AThirdNodeChecksThemMeanwhile_UnlessItIsInStandby(bool isInStandby) =>
        Play(Three, (world, active) =>
        {
            var third = world.Machines.Single(static m => !m.Listens);
            world.Operator.SetAside(active, third, isInStandby);
            world.Run(1000);
            world.Impairment = Impairment.Servers;
            world.Run(5000);
            Assert.Equal(!isInStandby, third.Listens);
            world.Impairment = Impairment.None;
            world.Run(13_000);
            Assert.Equal((false, 1), (third.Listens, world.Watch.Takeovers));
        });

    private static void AssertServedAfter(ClusterWorld world, int ms)
    {
        Assert.False(world.Watch.Service.IsServed);
        world.Run(ms);
        for (long end = world.Now + 5000; world.Now < end; world.Run(50))
        {
            Assert.True(world.Watch.Service.IsServed, $"no client is served at {world.Now}");
        }
    }

    private static void Play(ClusterSetup setup, Action<ClusterWorld, Machine> faults) =>
        Assert.Empty(ClusterStory.Run(setup, world =>
        {
            world.Segment.BeginClients();
            world.Run(1000);
            faults(world, world.Machines.Single(static m => m.Kernel.Speaks));
        }));
}
