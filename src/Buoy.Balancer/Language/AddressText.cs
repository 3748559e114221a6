using System.Buffers.Binary;

namespace Buoy.Balancer.Language;

/// <summary>Prints an address as <see cref="System.Net.IPAddress"/> does (RFC 5952), without allocating one.</summary>
internal static class AddressText
{
    public const int MaxLength = 46;

    /// <param name="address">4 or 16 bytes.</param>
    /// <returns>Bytes written.</returns>
    public static int Write(ReadOnlySpan<byte> address, Span<byte> into)
    {
        if (address.Length == 16)
        {
            return WriteV6(address, into);
        }

        int n = 0;
        foreach (byte b in address)
        {
            if (n > 0)
            {
                into[n++] = (byte)'.';
            }

            b.TryFormat(into[n..], out int digits);
            n += digits;
        }

        return n;
    }

    private static int WriteV6(ReadOnlySpan<byte> address, Span<byte> into)
    {
        Span<ushort> groups = stackalloc ushort[8];
        for (int i = 0; i < groups.Length; i++)
        {
            groups[i] = BinaryPrimitives.ReadUInt16BigEndian(address[(2 * i)..]);
        }

        // Compatible, mapped, translated and ISATAP addresses end in the notation of IPv4.
        bool dotted = groups is [0, 0, 0, 0, 0, 0 or 0xffff, not 0, _] or [0, 0, 0, 0, 0xffff, 0, not 0, _]
            or [_, _, _, _, 0, 0x5efe, _, _];
        int count = dotted ? 6 : 8, gap = -1, longest = 1, n = 0;
        for (int i = 0, zeros = 0; i < count; i++)
        {
            zeros = groups[i] == 0 ? zeros + 1 : 0;
            if (zeros > longest)
            {
                gap = i + 1 - zeros;
                longest = zeros;
            }
        }

        for (int i = 0; i < groups.Length; i++)
        {
            if (i == gap || (n > 0 && into[n - 1] != ':'))
            {
                into[n++] = (byte)':';
            }

            if (i == count)
            {
                return n + Write(address[12..], into[n..]);
            }

            if (i == gap)
            {
                into[n++] = (byte)':';
                i += longest - 1;
                continue;
            }

            groups[i].TryFormat(into[n..], out int digits, "x");
            n += digits;
        }

        return n;
    }
}
