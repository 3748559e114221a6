namespace Buoy.Balancer.Tests.Channels;

public sealed unsafe class OutboxTests
{
    /// <summary>The end of a turn repeats if a connection fails in it, and an HTTP/2 stream then writes.</summary>
    [Fact]
    public void Messages_OfATurnWhoseEndRepeats_AreSentOnceAndInOrder()
    {
        using var rig = new ChannelRig([]);
        for (byte message = 1; message <= 3; message++)
        {
            Assert.True(rig.Wire.Send(rig.Link, &message, 1));
            Assert.Empty(rig.TakeSent());
            Assert.True(rig.Wire.DeliverAll() == null);
            Assert.Equal([message], rig.TakeSent());
        }
    }
}
