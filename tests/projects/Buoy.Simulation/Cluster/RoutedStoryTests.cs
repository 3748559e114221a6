using Buoy.Network.Announcing;

namespace Buoy.Simulation.Cluster;

/// <summary>Floating IPs behind a router or a provider. More: <c>./buoy sim --cluster --routed --seeds N</c>.</summary>
public sealed class RoutedStoryTests
{
    private static readonly ClusterSetup Shared =
        ClusterSetup.ThreeNodes with { Announce = AnnounceKind.Route, IsShared = true, TokenMs = 3000 };

    [Theory]
    [InlineData(1, 10)]
    [InlineData(11, 30, Traits = [LongAttribute.Trait, "sweeps"])]
    [InlineData(41, 30, Traits = [LongAttribute.Trait, "sweeps"])]
    public void Stories_KeepEveryInvariant(int from, int count) =>
        Assert.Empty(ClusterStory.Many(from, count, ClusterCommand.Routed).Failures);

    [Fact]
    public void DrainingNode_AsTheRingForms_WaitsForTheOthersStatus() =>
        Assert.Null(ClusterStory.Run(14100172, ClusterCommand.Routed(14100172)).Failure);

    [Theory]
    [InlineData(AnnounceKind.Route, 550)]
    [InlineData(AnnounceKind.Command, 3100)]
    [InlineData(AnnounceKind.Probe, 1400)]
    public void Move_IsUnnoticed_AndACrashIsShort(AnnounceKind kind, int limitMs) =>
        Play(ClusterSetup.TwoNodes with { Announce = kind, TokenMs = 3000 }, world =>
        {
            var first = Assert.Single(world.Router!.Best);
            world.Operator.SetAside(first, first, aside: true);
            world.Run(60_000);
            world.Operator.SetAside(first, first, aside: false);
            world.Run(5000);
            AssertUnnoticed(world);
            Assert.Single(world.Router.Best, m => m != first).Crash();
            world.Run(limitMs);
            Assert.Equal([first], world.Router.Best);
        });

    [Fact]
    public void Move_WhileTheApiIsDown_LeavesTheClientsWithThePreviousNode() =>
        Play(ClusterSetup.TwoNodes with { Announce = AnnounceKind.Command }, static world =>
        {
            var first = Assert.Single(world.Router!.Best);
            world.Router.IsApiDown = true;
            world.Operator.SetAside(first, first, aside: true);
            world.Run(60_000);
            Assert.Equal([first], world.Router.Best);
            world.Router.IsApiDown = false;
            world.Run(15_000);
            Assert.DoesNotContain(first, world.Router.Best);
            AssertUnnoticed(world);
        });

    [Fact]
    public void AllActive_NodesLeaveAndJoinWhileTheHashChanges_NobodyNotices() => Play(Shared, static world =>
    {
        Assert.Equal(0, world.Segment.Forwarded);
        for (int step = 0; step < 120; step++)
        {
            var machine = world.Machines[step / 20 % 3];
            if (step % 10 == 0)
            {
                world.Operator.SetAside(machine, machine, aside: step % 20 == 0);
            }

            world.Router!.Rehash();

            // Ten steps must outlast the checks of a node that leaves standby.
            world.Run(700);
        }

        AssertUnnoticed(world);
        Assert.True(world.Segment.Forwarded > 100);
        Assert.Equal(world.Machines, world.Router!.Best);
    });

    [Fact]
    public void AllActive_OneDies_TheOthersOutbidIt_AndEndOnlyItsConnections() => Play(Shared, static world =>
    {
        world.Machines[0].Crash();
        world.Run(600);
        Assert.Equal(world.Machines.Skip(1), world.Router!.Best);
        world.Run(10_000);

        // That only the dead node's have ended is C12.
        Assert.NotEmpty(world.Segment.Faults);
        Assert.Empty(world.Segment.Hanging());
    });

    private static void AssertUnnoticed(ClusterWorld world)
    {
        Assert.Empty(world.Segment.Faults);
        Assert.Equal(0, world.Segment.Lost);
    }

    private static void Play(ClusterSetup setup, Action<ClusterWorld> story) =>
        Assert.Empty(ClusterStory.Run(setup, world =>
        {
            world.Segment.BeginClients();
            world.Run(4000);
            story(world);
        }));
}
