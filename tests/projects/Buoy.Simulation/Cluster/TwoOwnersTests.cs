namespace Buoy.Simulation.Cluster;

/// <summary>A node is cut off while its gateway still answers ARP, so that two owners meet at its return.</summary>
public sealed class TwoOwnersTests
{
    private const int Seeds = 6;

    private static readonly ClusterSetup Pair = ClusterSetup.TwoNodes with { TokenMs = 3000 };

    /// <summary>Each node serves without quorum, as those of a Kubernetes control plane do.</summary>
    private static readonly ClusterSetup Three =
        ClusterSetup.ThreeNodes with { TokenMs = 3000, WithoutQuorum = "ignore" };

    public enum Clients
    {
        None,
        Quiet,
        Busy,
    }

    private enum Winner
    {
        Active,
        Standby,
    }

    [Theory]
    [InlineData(2, Clients.Busy, 2000)]
    [InlineData(2, Clients.Busy, 10_000)]
    [InlineData(2, Clients.Busy, 90_000)]
    [InlineData(2, Clients.Quiet, 10_000)]
    [InlineData(3, Clients.Busy, 10_000)]
    [InlineData(3, Clients.Quiet, 10_000)]
    [InlineData(3, Clients.None, 10_000)]
    public void Standby_ThatReturnsWithTheLaterEpoch_Yields(int nodes, Clients clients, int ms) =>
        Play(nodes, clients, Winner.Active, (world, active, standby) =>
        {
            int[] before = [.. active.Kernel.Sockets];
            world.Strand(standby);
            world.Run(ms);
            Assert.True(EpochOf(standby) > EpochOf(active));
            int answers = active.Kernel.Spoken.Count;
            Heal(world);
            Assert.Equal(answers, active.Kernel.Spoken.Count);
            Assert.Empty(world.Segment.Faults);
            Assert.True(clients != Clients.Quiet || (before.Length > 0 && before.All(world.Segment.IsOpen)));
        });

    [Theory]
    [InlineData(2, Clients.Busy)]
    [InlineData(2, Clients.Quiet)]
    [InlineData(2, Clients.None)]
    [InlineData(3, Clients.Busy)]
    [InlineData(3, Clients.Quiet)]
    [InlineData(3, Clients.None)]
    public void ActiveNode_ThatReturns_YieldsToItsSuccessor(int nodes, Clients clients) =>
        Play(nodes, clients, Winner.Standby, static (world, active, standby) =>
        {
            world.Strand(active);
            world.Run(10_000);
            Assert.True(active.Kernel.Speaks && standby.Kernel.Speaks);
            int answers = standby.Kernel.Spoken.Count;
            Heal(world);
            Assert.Equal(answers, standby.Kernel.Spoken.Count);
        });

    [Fact]
    public void ActiveNode_ThatAloneHasTheClients_KeepsTheAddressAgainstTheMajority() =>
        Play(3, Clients.Busy, Winner.Active, static (world, active, standby) =>
        {
            foreach (var other in world.Machines.Where(m => m != active))
            {
                other.IsStranded = true;
                world.CutSegment(active.Id, other.Id);
                world.CutRing(active.Id, other.Id);
                world.CutRing(other.Id, active.Id);
            }

            world.Run(10_000);
            Assert.True(EpochOf(standby) > EpochOf(active));
            Heal(world);
            Assert.Empty(world.Segment.Faults);
        });

    /// <summary>Nothing speaks for either node, so the epoch decides.</summary>
    [Fact]
    public void Standby_OfAPairWithoutClients_KeepsTheAddress() =>
        Play(2, Clients.None, Winner.Standby, static (world, active, standby) =>
        {
            world.Strand(standby);
            world.Run(10_000);
            Heal(world);
        });

    /// <summary>The ring stays cut and no heartbeat passes, so the standings meet in ARP packets alone.</summary>
    [Fact]
    public void Standby_ThatReturnsOnlyToTheSegment_Yields() =>
        Play(2, Clients.Busy, Winner.Active, static (world, active, standby) =>
        {
            world.Strand(standby);
            world.Run(10_000);
            world.DropsHeartbeats = true;
            world.HealSegment();
            world.Run(1200);
            Assert.True(active.Kernel.Speaks && !standby.Kernel.Speaks);
            world.DropsHeartbeats = false;
            Heal(world);
            Assert.Empty(world.Segment.Faults);
        });

    private static ulong EpochOf(Machine machine) => machine.Daemon!.Context.Find(ClusterSetup.Address1)!.Status.Epoch;

    private static void Heal(ClusterWorld world)
    {
        world.HealSegment();
        world.HealRing();
        world.Run(15_000);
    }

    private static void Play(int nodes, Clients clients, Winner winner, Action<ClusterWorld, Machine, Machine> story)
    {
        for (int seed = 1; seed <= Seeds; seed++)
        {
            Assert.Empty(ClusterStory.Run(nodes == 2 ? Pair : Three, world =>
            {
                world.Run(8000);
                var active = Assert.Single(world.Machines, static m => m.Kernel.Speaks);
                var standby = world.Machines.First(m => m != active);
                if (clients == Clients.Busy)
                {
                    world.Segment.BeginClients();
                }
                else if (clients == Clients.Quiet)
                {
                    world.Segment.BeginRequest();
                }

                // Each seed lets the partition end at another point between two probes.
                world.Run(3000 + (41 * seed));
                story(world, active, standby);
                var owner = Assert.Single(world.Machines, static m => m.Kernel.Speaks);
                Assert.Same(winner == Winner.Active ? active : standby, owner);
                world.Watch.CheckRest();
            }, seed));
        }
    }
}
