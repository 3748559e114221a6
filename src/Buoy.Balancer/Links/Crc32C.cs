using System.Numerics;

namespace Buoy.Balancer.Links;

/// <summary>CRC-32C (Castagnoli), RFC 4960 appendix B.</summary>
internal static class Crc32C
{
    /// <summary>Returns the checksum of the two parts with that many zero bytes between them.</summary>
    public static uint Of(ReadOnlySpan<byte> before, int zeros, ReadOnlySpan<byte> after)
    {
        uint crc = uint.MaxValue;
        foreach (byte b in before)
        {
            crc = BitOperations.Crc32C(crc, b);
        }

        for (int i = 0; i < zeros; i++)
        {
            crc = BitOperations.Crc32C(crc, (byte)0);
        }

        foreach (byte b in after)
        {
            crc = BitOperations.Crc32C(crc, b);
        }

        return ~crc;
    }
}
