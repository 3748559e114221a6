using Buoy.Cluster.Parts;

namespace Buoy.Cluster.Tests;

public sealed class RingMessageKindTests
{
    /// <summary>A node of another release must hand each message to the same part.</summary>
    [Fact]
    public void Values_OfAllKinds_AreDistinctAndAsReleased() => Assert.Equal(
        "Services=1 MacAddresses=2 Clients=3 Reload=4 Protection=5 AddressStatus=6 WitnessReach=7 Acme=12 "
            + "Replica=13 Quic=14 Traffic=20 Probe=21 Faults=30 Part=31 Evidence=32 ProbeResults=33 Alerts=34 "
            + "Clocks=35 Controller=123",
        string.Join(' ', Enum.GetNames<RingMessageKind>().Select(n => $"{n}={(byte)Enum.Parse<RingMessageKind>(n)}")));
}
