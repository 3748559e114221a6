using Buoy.Network.Announcing;

namespace Buoy.Simulation.Cluster;

/// <summary>The first node returns. It is either preferred for the floating IP, or one of several active nodes.
/// </summary>
public sealed class ReturnTests
{
    [Theory]
    [InlineData(false, false, "Servers")]
    [InlineData(false, true, "Servers")]
    [InlineData(false, false, "Gateway")]
    [InlineData(true, false, "Servers")]
    [InlineData(true, true, "Servers")]
    [InlineData(true, false, "Route")]
    public void Node_ThatReturnsUnfit_GetsNoClientBeforeItsRepair(bool isShared, bool fromStandby, string lack) =>
        Play(isShared, (world, node) =>
        {
            if (fromStandby)
            {
                world.Operator.SetAside(node, node, aside: true);
            }
            else
            {
                node.Crash();
            }

            world.Run(20_000);
            node.Impairment = Enum.Parse<Impairment>(lack);
            node.Start();
            world.Operator.SetAside(world.Machines[1], node, aside: false);
            AssertStaysOut(world, node);
            node.Impairment = Impairment.None;
            world.Run(15_000);
            Assert.True(node.Kernel.Speaks);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Node_WithAPendingApply_WaitsForIt(bool isShared) => Play(isShared, static (world, node) =>
    {
        RebootWithPendingApply(world, node);
        node.IsApplyPending = false;
        world.Run(7000);
        Assert.True(node.Kernel.Speaks);
    });

    [Fact]
    public void Node_ThatWaits_TakesOverFromADeadOneAtOnce() => Play(false, static (world, node) =>
    {
        RebootWithPendingApply(world, node);
        world.Machines[1].Crash();
        world.Run(600);
        Assert.True(node.Kernel.Speaks);
    });

    [Fact]
    public void Node_ThatWaits_IsMovedToByHandAtOnce() => Play(false, static (world, node) =>
    {
        RebootWithPendingApply(world, node);
        world.Operator.Move(node, node);
        world.Run(1500);
        Assert.True(node.Kernel.Speaks);
    });

    [Fact]
    public void Backend_ThatIsDownEverywhere_KeepsNoNodeOut() => Play(true, static (world, node) =>
    {
        RebootWithPendingApply(world, node);
        (world.Impairment, node.IsApplyPending) = (Impairment.Servers, false);
        world.Run(7000);
        Assert.True(node.Kernel.Speaks);
        world.Impairment = Impairment.None;
    });

    [Fact]
    public void Takeover_FromANodeThatRebootsWithinTheToken_IsNotNeedless() => Play(false, static (world, node) =>
    {
        // The move brings the floating IP back before the cluster has confirmed the takeover.
        world.Operator.Move(node, node);
        world.Run(2000);
        node.Crash();
        world.Run(1000);
        node.Start();
        world.Run(15_000);
        Assert.True(node.Kernel.Speaks);
        Assert.Null(node.Daemon!.Context.Outlooks().Single().Outlook.Obstacle);
    });

    private static void RebootWithPendingApply(ClusterWorld world, Machine node)
    {
        node.Crash();
        world.Run(10_000);
        node.IsApplyPending = true;
        node.Start();
        AssertStaysOut(world, node);
    }

    private static void AssertStaysOut(ClusterWorld world, Machine node)
    {
        for (long end = world.Now + 20_000; world.Now < end; world.Run(50))
        {
            Assert.False(node.Kernel.Speaks);
            Assert.True(world.Watch.Service.IsServed);
        }
    }

    private static void Play(bool isShared, Action<ClusterWorld, Machine> faults)
    {
        var setup = isShared
            ? ClusterSetup.ThreeNodes with { Announce = AnnounceKind.Route, IsShared = true, Order = "Optional" }
            : ClusterSetup.TwoNodes with { PrefersFirstNode = true };
        Assert.Empty(ClusterStory.Run(setup with { TokenMs = 3000 }, world =>
        {
            world.Run(8000);
            Assert.True(world.Machines[0].Kernel.Speaks);
            faults(world, world.Machines[0]);
        }));
    }
}
