using System.Net;
using Buoy.Cluster.Addresses;
using Buoy.Linux.Sockets;

namespace Buoy.Cluster.Tests;

public sealed class HeartbeatSendersTests
{
    [Fact]
    public void Senders_FollowTheNodes_AndAFloodCostsNoReads()
    {
        string node = "192.0.2.1";
        int reads = 0;
        var senders = new HeartbeatSenders(() =>
        {
            reads++;
            return [IPAddress.Parse(node)];
        });
        bool Has(string address, long now) => senders.Has(UdpAddress.Parse(address)!.Value, now);

        Assert.True(Has("192.0.2.1", 0));
        Assert.All(Enumerable.Range(0, 100), now => Assert.False(Has("192.0.2.2", now)));
        Assert.Equal(1, reads);
        node = "192.0.2.2";
        Assert.True(Has("192.0.2.2", 100));
        node = "192.0.2.3";
        Assert.False(Has("192.0.2.2", 10_100));
    }
}
