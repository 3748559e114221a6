namespace Buoy.Simulation.Cluster;

/// <summary>Told stories in which the node that serves the address must keep it, and be the only one.</summary>
public sealed class TakeoverStoryTests
{
    /// <summary>Its ring has send_join set.</summary>
    private const int SendJoinSeed = 3;

    [Fact]
    public void Node_WhoseSleepWasToldAtAMeeting_DoesNotYieldForItAgain() =>
        Assert.Empty(ClusterStory.Run(ClusterSetup.TwoNodes, static world =>
        {
            var first = Owner(world);
            first.Pause(5000);
            world.Run(6000);

            // Both answer when they meet again, so only their sleeps tell who goes on.
            world.CutRing(1, 2);
            world.CutRing(2, 1);
            world.CutSegment(1, 2);
            Owner(world).Pause(3000);
            world.Run(4000);
            Assert.All(world.Machines, static m => Assert.True(m.Speaks(ClusterSetup.Address1)));
            int takeovers = world.Watch.Takeovers;
            world.HealRing();
            world.Run(10_000);
            Assert.Equal((first, takeovers), (Owner(world), world.Watch.Takeovers));
        }));

    [Fact]
    public void Node_ThatTookTheAddressBackWhileTheRingWasCut_DoesNotYieldForItsOlderSleep() =>
        Assert.Empty(ClusterStory.Run(ClusterSetup.TwoNodes, static world =>
        {
            var first = Owner(world);
            world.CutRing(1, 2);
            world.CutRing(2, 1);
            first.Pause(9000);
            world.Run(12_000);
            SleepShorter(world, first, world.HealRing);
        }));

    [Fact]
    public void Node_ThatSleptLongerAndHasItsAddressAgain_DoesNotYield() =>
        Assert.Empty(ClusterStory.Run(ClusterSetup.TwoNodes, static world =>
        {
            var first = Owner(world);
            first.Pause(6000);
            world.Run(3000);
            SleepShorter(world, first, static () => { });
        }));

    [Theory]
    [InlineData(400)]
    [InlineData(900)]
    [InlineData(1400)]
    public void Node_ThatIsPaused_LosesNoConnection_AndTheTakeoverIsRecorded(int ms) =>
        Assert.Empty(ClusterStory.Run(ClusterSetup.TwoNodes with { TokenMs = 3000 }, world =>
        {
            world.Segment.BeginClients();
            world.Run(4000);
            Owner(world).Sleep(ms);
            world.Run(6000);
            Assert.Empty(world.Segment.Faults);
            Assert.All(world.Machines, static m =>
                Assert.EndsWith("took over until it returned", m.Daemon!.Controller.LastFailover!.Cause));
        }));

    /// <summary>A machine that shuts down may be gone before a second look at its sockets.</summary>
    [Fact]
    public void Node_ThatGivesTheAddressAway_TellsItsYoungestClientsToo() =>
        Assert.Empty(ClusterStory.Run(ClusterSetup.TwoNodes, static world =>
        {
            var first = Owner(world);
            var second = world.Machines.Single(m => m != first);
            world.Segment.BeginClients();
            world.Run(3000);
            world.Operator.Move(first, second);
            for (int ms = 0; ms < 3000 && first.Speaks(ClusterSetup.Address1); ms += 10)
            {
                world.Run(10);
            }

            var open = first.Kernel.Established();
            world.Run(60);
            Assert.NotEmpty(open);
            Assert.Empty(open.Intersect(first.Kernel.Established())
                .Except(second.Daemon!.Context.Find(ClusterSetup.Address1)!.Peers.Single().Clients));
        }));

    /// <summary>Both new daemons take the address at once, with one epoch, and miss each other's probes.</summary>
    [Fact]
    public void Nodes_ThatTookTheSameEpoch_LeaveOneOwner() =>
        Assert.Empty(ClusterStory.Run(ClusterSetup.TwoNodes, static world =>
        {
            var (first, second) = (world.Machines[0], world.Machines[1]);
            world.CutRing(1, 2);
            world.CutRing(2, 1);
            world.CutSegment(1, 2);
            world.Run(6000);
            first.KillDaemon();
            second.KillDaemon();
            world.HealRing();
            world.Run(3000);
            first.Start();
            second.Start();
            world.Run(5000);
            Assert.Same(second, Owner(world));
        }));

    /// <summary>The second loss keeps the exchange of CIBs from ending, and the plans were made for three.</summary>
    [Fact]
    public void Standby_ThatNeedsTheActiveNodeForQuorum_DoesNotTakeOverEarly() =>
        Assert.Empty(ClusterStory.Run(ClusterSetup.ThreeNodes with { TokenMs = 1500 }, static world =>
        {
            var (active, standby, third) = (Owner(world), world.Machines[1], world.Machines[2]);
            third.Crash();
            for (int ms = 0; ms < 10_000 && standby.Daemon!.Context.Nodes.Count > 2; ms++)
            {
                world.Run(1);
            }

            world.CutRing(active.Id, standby.Id);
            world.CutRing(standby.Id, active.Id);
            world.CutSegment(active.Id, standby.Id);
            world.Run(3000);
            Assert.Empty(world.Segment.Overlaps());
        }));

    /// <summary>F5 at the moment of a power cut: the request is acknowledged, so the browser only waits.</summary>
    [Theory]
    [InlineData(5)]
    [InlineData(300)]
    [InlineData(900)]
    [InlineData(2100)]
    public void Client_ThatConnectedJustBeforeACrash_IsResetAtTheTakeover(int ageMs) =>
        Assert.Empty(ClusterStory.Run(ClusterSetup.TwoNodes, world =>
        {
            var owner = Owner(world);
            world.Run(3000);
            int connection = world.Segment.BeginRequest();
            world.Run(ageMs);
            Assert.True(world.Segment.IsOpen(connection));
            owner.Crash();
            Assert.True(world.Segment.IsOpen(connection));
            world.Run(1500);
            Assert.False(world.Segment.IsOpen(connection));
        }));

    /// <summary>Two round trips fit into the right, but not with the time that a question waits for its turn.</summary>
    [Fact]
    public void Node_AloneWithADistantLease_IsNeverSilent() =>
        Assert.Empty(ClusterStory.Run(ClusterSetup.Witnessed with { IsWitnessALease = true }, static world =>
        {
            var owner = Owner(world);
            world.Machines.Single(m => m != owner).Crash();
            world.Run(2000);
            world.Witness!.WayMs = 62;
            int takeovers = world.Watch.Takeovers;
            world.Run(10_000);
            Assert.Equal((owner, takeovers), (Owner(world), world.Watch.Takeovers));
        }));

    /// <summary>Each cut that leaves the holder a ring with quorum: its right must not end for lack of signs.</summary>
    [Theory]
    [InlineData("2>3")]
    [InlineData("3>2")]
    [InlineData("2>1 1>3")]
    [InlineData("2>1 3>2 1>3")]
    [InlineData("1>3 3>1 2>3 3>2")]
    public void Holder_InARingWithQuorum_IsNeverSilent(string cuts) =>
        Assert.Empty(ClusterStory.Run(ClusterSetup.ThreeNodes, world =>
        {
            int takeovers = world.Watch.Takeovers;
            Assert.Equal(1u, Owner(world).Id);
            foreach (uint[] cut in cuts.Split(' ').Select(static c => c.Split('>').Select(uint.Parse).ToArray()))
            {
                world.CutRing(cut[0], cut[1]);
            }

            world.Run(15_000);
            Assert.Equal((1u, takeovers), (Owner(world).Id, world.Watch.Takeovers));
        }));

    /// <summary>Both halves of the rule are needed: the holder's right ends, and the others wait for that.</summary>
    [Fact]
    public void Holder_ThatGetsNoView_IsSilentBeforeTheMajorityBegins()
    {
        static bool HasTwoOwners(ClusterMutation mutation)
        {
            bool two = false;
            _ = ClusterStory.Run(ClusterSetup.ThreeNodes with { Mutation = mutation }, world =>
            {
                TearTheRing(world);
                two = world.Segment.Overlaps().Any();
            }, SendJoinSeed);
            return two;
        }

        Assert.False(HasTwoOwners(ClusterMutation.None));
        Assert.True(HasTwoOwners(ClusterMutation.TrustsItsView));
        Assert.True(HasTwoOwners(ClusterMutation.TakesTooEarly));
    }

    /// <summary>
    /// The holder and the third node cannot reach each other at all, and the node between them is on a ring with one,
    /// then with the other. With send_join that mostly leaves the holder without a view for seconds.
    /// </summary>
    internal static void TearTheRing(ClusterWorld world)
    {
        var (between, holder, third) = (world.Machines[0], world.Machines[1], world.Machines[2]);
        world.Operator.SetAside(between, between, aside: true);
        world.Operator.Move(between, holder);
        for (int round = 0; round < 4; round++)
        {
            third.KillDaemon();
            world.HealRing();
            world.HealSegment();
            world.Run(12_000);
            Assert.Same(holder, Owner(world));
            world.CutSegment(holder.Id, third.Id);
            world.CutRing(holder.Id, third.Id);
            world.CutRing(third.Id, holder.Id);
            third.Start();
            world.Run(5000);
        }
    }

    /// <summary>The node that has taken over sleeps too, not as long, and the first one takes over from it.</summary>
    private static void SleepShorter(ClusterWorld world, Machine first, Action beforeItWakes)
    {
        var second = Owner(world);
        Assert.NotSame(first, second);
        second.Pause(4500);
        world.Run(4400);
        Assert.Same(first, Owner(world));
        int takeovers = world.Watch.Takeovers;
        beforeItWakes();
        world.Run(10_000);
        Assert.Equal((first, takeovers), (Owner(world), world.Watch.Takeovers));
    }

    private static Machine Owner(ClusterWorld world) =>
        Assert.Single(world.Machines, static m => m.Speaks(ClusterSetup.Address1));
}
