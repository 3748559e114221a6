using Buoy.Network.Floating;

namespace Buoy.Simulation.Cluster;

/// <summary>A healthy pair sends few heartbeats.</summary>
public sealed class HeartbeatRestTests
{
    [Fact]
    public void Pair_AfterALostHeartbeatAtAnyMoment_ComesToRestAgain() =>
        Assert.Empty(ClusterStory.Run(ClusterSetup.TwoNodes with { TokenMs = 3000 }, static world =>
        {
            for (int offset = 0; offset < 1000; offset += 50)
            {
                world.Run(offset);
                world.DropsHeartbeats = true;
                world.Run(AddressTimes.TickMs);
                world.DropsHeartbeats = false;
                world.Run(AddressTimes.CalmAfterMs + 1000);
                Assert.All(world.Machines, m => Assert.True(m.Daemon!.Context.IsCalm, $"{m.Name} at {offset}"));
            }
        }));
}
