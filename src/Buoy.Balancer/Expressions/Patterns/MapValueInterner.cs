using System.IO.Hashing;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>Lets the lines of a map share equal values while it is loaded: most large maps have few of them.</summary>
internal sealed class MapValueInterner(int lines)
{
    private const int MaxPlaces = 1 << 16;

    private byte[]?[] Texts => field ??= new byte[Math.Min(lines, MaxPlaces)][];

    private MapValue?[] Values => field ??= new MapValue[Math.Min(lines, MaxPlaces)];

    /// <summary>Returns a shared array with these bytes, which must not be changed.</summary>
    public byte[] Copy(ReadOnlySpan<byte> text)
    {
        ref byte[]? known = ref Texts[Hash(text) % (uint)Texts.Length];
        if (known is null || !text.SequenceEqual(known))
        {
            known = text.ToArray();
        }

        return known;
    }

    /// <summary>Returns a shared value for an array that <see cref="Copy"/> has returned.</summary>
    public MapValue Share(byte[] text)
    {
        ref var known = ref Values[Hash(text) % (uint)Values.Length];
        if (known is null || known.Text != text)
        {
            known = new MapValue(text, 0);
        }

        return known;
    }

    private static uint Hash(ReadOnlySpan<byte> text) => (uint)XxHash3.HashToUInt64(text);
}
