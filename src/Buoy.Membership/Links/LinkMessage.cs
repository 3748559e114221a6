using System.Buffers.Binary;

namespace Buoy.Membership.Links;

/// <summary>
/// A ping or pong, sent in the same envelope as the ring's messages: <c>type:1 link:1 number:8 padding</c>. A pong has
/// no padding.
/// </summary>
public readonly record struct LinkMessage(bool IsPong, int Link, ulong Number)
{
    /// <summary>Bytes without padding.</summary>
    public const int Size = 10;

    private const byte PingType = 0x40;
    private const byte PongType = 0x41;

    /// <summary>Writes it, padded with zeros to <paramref name="size"/> bytes.</summary>
    public int Encode(Span<byte> to, int size = Size)
    {
        size = Math.Max(size, Size);
        to[..size].Clear();
        to[0] = IsPong ? PongType : PingType;
        to[1] = (byte)Link;
        BinaryPrimitives.WriteUInt64LittleEndian(to[2..], Number);
        return size;
    }

    /// <summary>Returns true if the bytes have the type of a ping or pong, even if they are malformed.</summary>
    public static bool IsLinkMessage(ReadOnlySpan<byte> from) => from.Length > 0 && from[0] is PingType or PongType;

    /// <summary>Decodes a message. Returns null if it is malformed.</summary>
    public static LinkMessage? Decode(ReadOnlySpan<byte> from)
    {
        if (from.Length < Size || !IsLinkMessage(from) || from[1] > 7)
        {
            return null;
        }

        bool isPaddedPong = from[0] == PongType && from.Length != Size;
        if (isPaddedPong || from[Size..].ContainsAnyExcept((byte)0))
        {
            return null;
        }

        return new LinkMessage(from[0] == PongType, from[1], BinaryPrimitives.ReadUInt64LittleEndian(from[2..]));
    }
}
