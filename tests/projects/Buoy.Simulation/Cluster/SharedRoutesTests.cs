using Buoy.Network.Floating;

namespace Buoy.Simulation.Cluster;

public sealed class SharedRoutesTests
{
    [Fact]
    public void Peer_ThatMatchesEachBidAndThenDies_IsOutbidOnceMore()
    {
        var routes = new SharedRoutes();
        var peer = new AddressPeer(2, new PeerContact { ReceivedAt = 0, ContactAt = 0 }) { IsInView = true };
        ulong number = 0;
        bool IsOutbid(ulong epoch, long now)
        {
            peer.Receive(++number, new AddressStatus { Role = AddressRole.Active, Epoch = epoch });
            return routes.Check(peer, epoch, now) is not null;
        }

        Assert.False(IsOutbid(1, 0));
        peer.IsInView = false;
        Assert.Equal((true, true, false), (IsOutbid(1, 0), IsOutbid(2, 20), IsOutbid(3, 40)));
        Assert.Equal((true, false), (IsOutbid(3, AddressTimes.TakeMs), IsOutbid(4, AddressTimes.TakeMs)));
    }
}
