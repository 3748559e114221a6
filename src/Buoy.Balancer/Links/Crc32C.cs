using System.Numerics;

namespace Buoy.Balancer.Links;

/// <summary>CRC-32C (Castagnoli), RFC 4960 appendix B.</summary>
internal static class Crc32C
{
    public static uint Of(ReadOnlySpan<byte> data) => ~Append(uint.MaxValue, data);

    /// <summary>Returns the checksum of the two parts with that many zero bytes between them.</summary>
    public static uint Of(ReadOnlySpan<byte> before, int zeros, ReadOnlySpan<byte> after)
    {
        uint crc = Append(uint.MaxValue, before);
        for (int i = 0; i < zeros; i++)
        {
            crc = BitOperations.Crc32C(crc, (byte)0);
        }

        return ~Append(crc, after);
    }

    private static uint Append(uint crc, ReadOnlySpan<byte> data)
    {
        foreach (byte b in data)
        {
            crc = BitOperations.Crc32C(crc, b);
        }

        return crc;
    }
}
