using Buoy.Network.Floating;

namespace Buoy.Simulation.Cluster;

/// <summary>What the simulated nodes cannot show, because all of them are of this release.</summary>
public sealed class SharedRoutesTests
{
    /// <summary>Release 0.5.0 follows the others' epoch also without a lease.</summary>
    [Fact]
    public void Peer_ThatMatchesEachBidAndThenDies_IsOutbidOnceMore()
    {
        var routes = new SharedRoutes();
        var peer = new AddressPeer(2, new PeerContact { ReceivedAt = 0, ContactAt = 0 }) { IsInView = true };
        bool IsOutbid(ulong epoch, long now)
        {
            peer.Set(new AddressStatus { Role = AddressRole.Active, Epoch = epoch }, isLegacy: false);
            return routes.Check(peer, epoch, now) is not null;
        }

        Assert.False(IsOutbid(1, 0));
        peer.IsInView = false;
        Assert.Equal((true, true, false), (IsOutbid(1, 0), IsOutbid(2, 20), IsOutbid(3, 40)));
        Assert.Equal((true, false), (IsOutbid(3, AddressTimes.TakeMs), IsOutbid(4, AddressTimes.TakeMs)));
    }
}
