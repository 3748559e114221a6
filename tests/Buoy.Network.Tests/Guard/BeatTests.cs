using Buoy.Network.Guard;

namespace Buoy.Network.Tests.Guard;

/// <summary>Beats on the wire: what is not whole, or not sealed by the member, is none.</summary>
public sealed class BeatTests
{
    private static readonly byte[] Key = [.. Enumerable.Range(1, Beat.KeyBytes).Select(static i => (byte)(i * 7))];

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(Beat.Most)]
    public void Beat_ComesBackAsItWas(int claims)
    {
        var beat = new Beat(7, 1234, [.. Enumerable.Range(0, claims).Select(i => ((uint)i, (Standing)(i % 5)))]);
        byte[] wire = new byte[Beat.MostBytes];
        int length = beat.Write(wire, Key);
        var read = Beat.Read(wire.AsSpan(0, length), Key);
        Assert.Equal(7u, Beat.SenderOf(wire.AsSpan(0, length)));
        Assert.Equal((beat.Node, beat.Number), (read!.Node, read.Number));
        Assert.Equal(beat.Claims, read.Claims);
    }

    [Fact]
    public void AnyOtherByteKeyOrLength_IsRefused()
    {
        byte[] wire = new byte[Beat.MostBytes];
        int length = new Beat(7, 1234, [(3, Standing.Speaks)]).Write(wire, Key);
        for (int i = 0; i < length; i++)
        {
            wire[i] ^= 1;
            Assert.Null(Beat.Read(wire.AsSpan(0, length), Key));
            wire[i] ^= 1;
            Assert.Null(Beat.Read(wire.AsSpan(0, i), Key));
        }

        Assert.Null(Beat.Read(wire.AsSpan(0, length), new byte[Beat.KeyBytes]));
        Assert.NotNull(Beat.Read(wire.AsSpan(0, length), Key));
    }
}
