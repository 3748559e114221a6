using System.Security.Cryptography;
using CsCheck;

namespace Buoy.Cib.Tests;

public sealed class Md5Tests
{
    [Fact]
    public void Hex_OfAnything_IsWhatTheLibrarySays() =>
        Gen.Byte.Array[0, 300].SampleFixed(b => Assert.Equal(Convert.ToHexStringLower(MD5.HashData(b)), Md5.Hex(b)));

    [Fact]
    public void Hex_OfEachLengthAroundABlock_IsWhatTheLibrarySays() => Assert.All(Enumerable.Range(0, 130), n =>
    {
        byte[] b = [.. Enumerable.Range(0, n).Select(i => (byte)(7 * i))];
        Assert.Equal(Convert.ToHexStringLower(MD5.HashData(b)), Md5.Hex(b));
    });
}
