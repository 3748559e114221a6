using Buoy.Linux.Netlink;

namespace Buoy.Linux.Tests;

public sealed class NetlinkFramingTests
{
    [Fact]
    public void Writer_WithNestedAttributes_PadsAndCounts()
    {
        var writer = new NetlinkWriter(0x0102, 4, 7, [1, 2, 3, 4]);
        int nest = writer.Open(0x8005);
        writer.Text(6, "ab").Close(nest);
        Assert.Equal(
            "20000000" + "02010500" + "07000000" + "00000000" + "01020304" + "0C000580" + "07000600" + "61620000",
            Convert.ToHexString(writer.Finish()));
    }

    [Fact]
    public void Reader_OfARenumberedBatch_StopsAtTheCutMessage()
    {
        var writer = new NetlinkWriter();
        writer.End(writer.Begin(NetlinkFrame.Error, 0, 0, BitConverter.GetBytes(-17)));
        writer.Begin(20, 0, 0, []);
        byte[] batch = writer.Number(0x8001, 9).Finish();
        uint sequence = 5;
        NetlinkWriter.Renumber(batch, ref sequence);

        ReadOnlySpan<byte> rest = [.. batch, .. batch[..19]];
        Assert.True(NetlinkFrame.Next(ref rest, out var first));
        Assert.True(NetlinkFrame.Next(ref rest, out var second));
        Assert.False(NetlinkFrame.Next(ref rest, out _));
        Assert.Equal((5u, 17, 6u, null, 7u), (first.Sequence, first.Errno, second.Sequence, second.Errno, sequence));
        Assert.Equal([9, 0, 0, 0], NetlinkFrame.Attribute(second.Body, 1).ToArray());
        Assert.True(NetlinkFrame.Attribute(second.Body[..^1], 1).IsEmpty);
    }
}
