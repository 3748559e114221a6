using System.Text;
using Buoy.Balancer.Health;

namespace Buoy.Balancer.Tests.Health;

/// <summary>Replies to built-in checks, byte by byte: the verdict must not depend on how they are cut.</summary>
public sealed class BuiltInReplyTests
{
    /// <summary>A BindResponse whose lengths take four bytes, as Active Directory writes them.</summary>
    private static readonly byte[] LongBind =
        [0x30, 0x84, 0, 0, 0, 16, 2, 1, 1, 0x61, 0x84, 0, 0, 0, 7, 10, 1, 0, 4, 0, 4, 0];

    [Fact]
    public void Ldap_InPieces_IsAwaitedToItsEnd()
    {
        for (int length = 0; length < LongBind.Length; length++)
        {
            Assert.Null(BuiltInReplies.Ldap(LongBind.AsSpan(0, length), closed: false));
            Assert.Equal(CheckStatus.L7Response, BuiltInReplies.Ldap(LongBind.AsSpan(0, length), closed: true)!.Status);
        }

        Assert.Equal(CheckStatus.L7Ok, BuiltInReplies.Ldap(LongBind, closed: false)!.Status);
    }

    /// <summary>The text for each frame.</summary>
    [Theory]
    [InlineData("version=1.3", "unsupported version")]
    [InlineData("max-frame-size=#16380 version=1.3", "unsupported version")]
    [InlineData("max-frame-size=#5 version=1.3", "max-frame-size too big or too small")]
    [InlineData("version=2.0 max-frame-size=#5", "max-frame-size too big or too small")]
    [InlineData("version=2.0", "max-frame-size value not found")]
    [InlineData("max-frame-size=#16380", "version value not found")]
    [InlineData("version=1.0 max-frame-size=#16380", "unsupported version")]
    [InlineData("version=2.1 max-frame-size=#16380", "unsupported version")]
    [InlineData("version=#2 max-frame-size=#16380", "invalid frame received")]
    [InlineData("version=2.0 max-frame-size=a", "invalid frame received")]
    [InlineData("version=2.00 max-frame-size=#16380", "SPOA server is ok")]
    [InlineData("status-code=#3 message=bye", "frame is too big")]
    [InlineData("status-code=#0 message=bye", "normal")]
    [InlineData("message=bye status-code=#99", "an unknown error occurred")]
    public void Spop_FirstThatIsWrong_IsNamed(string values, string said)
    {
        byte type = (byte)(values.Contains("status-code", StringComparison.Ordinal) ? 102 : 101);
        byte[] frame = [type, 0, 0, 0, 1, 0, 0, .. values.Split(' ').SelectMany(Pair)];
        var report = SpopReply.Read([0, 0, 0, (byte)frame.Length, .. frame], closed: false, 16384);
        Assert.Equal(said, report!.Info);
    }

    [Fact]
    public void Spop_FrameOfAnotherTypeWithoutFlags_IsInvalid() => Assert.Equal(
        "invalid frame received", SpopReply.Read([0, 0, 0, 7, 9, 0, 0, 0, 0, 0, 0], closed: false, 16384)!.Info);

    private static byte[] Pair(string pair)
    {
        string[] sides = pair.Split('=');
        byte[] name = [(byte)sides[0].Length, .. Encoding.ASCII.GetBytes(sides[0])];
        if (sides[1][0] != '#')
        {
            return [.. name, 8, (byte)sides[1].Length, .. Encoding.ASCII.GetBytes(sides[1])];
        }

        // 16380 as a varint, or one byte.
        int number = int.Parse(sides[1][1..]);
        return number < 240 ? [.. name, 3, (byte)number] : [.. name, 3, 0xFC, 0xF0, 6];
    }
}
