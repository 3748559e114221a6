using Buoy.Network.Floating;
using Buoy.Network.Guard;

namespace Buoy.Network.Tests.Floating;

/// <summary>Heartbeats and statuses on the wire.</summary>
public sealed class HeartbeatsTests
{
    private static readonly AddressStatus Status = new()
    {
        Role = AddressRole.Active, AnswersArp = true, IsStopped = true, Drains = true, Epoch = 1UL << 40,
        Mac = new MacAddress(0xFE0000000001), Request = uint.MaxValue, Released = (7, 9),
    };

    private readonly Heartbeats _one = new(Key(1)), _two = new(Key(2));
    private readonly List<AddressStatus> _heard = [];
    private ulong _number;

    public HeartbeatsTests()
    {
        _one.SetKey(2, Key(2));
        _two.SetKey(1, Key(1));
    }

    [Fact]
    public void Heartbeat_CountsOnce_AndNotWithAnyByteChangedOrMissing()
    {
        byte[] datagram = Write(_one, 1, 100);
        for (int i = 0; i < datagram.Length; i++)
        {
            byte[] changed = [.. datagram];
            changed[i] ^= 0x40;
            Assert.False(Read(_two, 2, changed, 100));
            Assert.False(Read(_two, 2, datagram[..i], 100));
        }

        Assert.True(Read(_two, 2, datagram, 100));
        Assert.False(Read(_two, 2, datagram, 101));
        Assert.Equal([Status], _heard);
    }

    [Fact]
    public void NodeThatIsHeardAndHearsNothing_IsOutOfContact_AndGetsNoConsent()
    {
        for (long now = 0; now <= 600; now += AddressTimes.HeartbeatMs)
        {
            Assert.True(Read(_two, 2, Write(_one, 1, now), now));
            byte[] back = Write(_two, 2, now);
            _ = now <= 200 && Read(_one, 1, back, now);
        }

        Assert.Equal((600, 220, 300), (_two.Of(1).ReceivedAt, _two.Of(1).ContactAt, _two.Of(1).ConsentedAt));

        // What arrives now shows that it is heard, but prolongs no right.
        Assert.True(Read(_one, 1, Write(_two, 2, 601), 601));
        Assert.Equal((601, 200), (_one.Of(2).ContactAt, _one.Of(2).Evidence));
    }

    [Fact]
    public void OwnStall_IsNotTheOthersSilence()
    {
        Assert.True(Read(_two, 2, Write(_one, 1, 0), 0));
        Assert.True(Read(_one, 1, Write(_two, 2, 0), 0));
        _one.Tick(5000, late: 5000 - AddressTimes.HeartbeatMs);
        Assert.Equal(5000 - AddressTimes.HeartbeatMs, _one.Of(2).ContactAt);
    }

    [Fact]
    public void StatusMessage_SurvivesTheWire_AndAPartOfItIsRefused()
    {
        var details = new AddressDetails
        {
            LeftMs = 5, Connections = 3, Ports = [80, 443], Clients = [new(UInt128.MaxValue, 1, 2)],
            Outlook = new(3000, "why"), Neighbours = [System.Net.IPAddress.Parse("192.0.2.1")],
        };
        byte[] bytes = new StatusMessage("vip-ü", 4, Status, details).Write();
        var read = StatusMessage.Read([.. bytes, 1, 2, 3])!;
        Assert.Equal(("vip-ü", 4UL, Status), (read.Resource, read.Number, read.Status));
        Assert.Equal(details.Neighbours, read.Details.Neighbours);
        Assert.Equivalent(details with { Neighbours = [] }, read.Details with { Neighbours = [] }, strict: true);
        Assert.All(Enumerable.Range(0, bytes.Length), n => Assert.Null(StatusMessage.Read(bytes.AsSpan(0, n))));
    }

    private static byte[] Key(byte fill) => [.. Enumerable.Repeat(fill, Heartbeats.KeyBytes)];

    private byte[] Write(Heartbeats from, uint node, long now)
    {
        byte[] buffer = new byte[Heartbeats.MaxBytes];
        from.Tick(now, late: 0);
        return buffer[..from.Write(buffer, node, ++_number, promises: false, [(5, Status)], now)];
    }

    private bool Read(Heartbeats at, uint node, byte[] datagram, long now) =>
        at.Read(datagram, node, now, (_, _, _, status) => _heard.Add(status));
}
