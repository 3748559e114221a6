using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Language;
using Buoy.Balancer.Links;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>A header of the PROXY protocol. What follows it changes nothing, and no part of it is a header.</summary>
internal sealed class ProxyTarget : IFuzzTarget
{
    private static readonly byte[] Signature = [.. "\r\n\r\n\0\r\nQUIT\n"u8];

    public IEnumerable<byte[]> Examples() =>
    [
        ByteText.Bytes("PROXY TCP4 192.0.2.1 192.0.2.2 1111 2222\r\n"), ByteText.Bytes("PROXY UNKNOWN\r\n"),
        ByteText.Bytes("PROXY TCP6 ::1 2001:db8::2 1111 2222\r\n"), [.. Signature, 0x20, 0, 0, 0],
        [.. Signature, 0x21, 0x11, 0, 12, .. new byte[12]], [.. Signature, 0x21, 0x21, 0, 36, .. new byte[36]],
    ];

    /// <summary>One more value of version 2, with the length that holds it.</summary>
    public byte[] Grow(byte[] input, Random random)
    {
        int size = random.Next(6), all = input.Length - 16 + 3 + size;
        return input.Length < 16 ? [.. Signature, .. input] :
        [
            .. input[..14], (byte)(all >> 8), (byte)all, .. input[16..], (byte)random.Next(7), 0, (byte)size,
            .. new byte[size],
        ];
    }

    public void Check(byte[] input)
    {
        if (ProxyProtocol.Check(Guarded.Copy(input), out int length, out _, out _) != ConnectionError.None)
        {
            return;
        }

        var header = Guarded.Copy(input.AsSpan(0, length));
        Assert.True(ProxyProtocol.Check(header, out int again, out _, out _) == ConnectionError.None);
        Assert.Equal(length, again);
        Assert.True(ProxyProtocol.Check(Guarded.Copy(header[..^1]), out _, out _, out _) != ConnectionError.None);
        Assert.False(ProxyProtocol.Value(header, ProxyProtocol.UniqueId)?.Length > length);
    }
}
