using System.Buffers.Binary;
using System.Numerics;

namespace Buoy.Balancer.Logging;

/// <summary>Writes CBOR values (RFC 8949), as hexadecimal digits unless the flags ask for binary output.</summary>
internal static class LogCbor
{
    public const byte False = 0xF4, True = 0xF5, Null = 0xF6;

    private const byte NegativeType = 0x20, BytesType = 0x40, TextType = 0x60, Indefinite = 31, Break = 0xFF;

    public static void Number(ref LogText into, LogFlags flags, long n)
    {
        if (n < 0)
        {
            Head(ref into, flags, NegativeType, ~n);
        }
        else
        {
            Head(ref into, flags, 0, n);
        }
    }

    /// <summary>Writes a text string. An empty text is written as null, as in HAProxy.</summary>
    public static void Text(ref LogText into, LogFlags flags, scoped ReadOnlySpan<byte> text)
    {
        if (text.IsEmpty)
        {
            Add(ref into, flags, [Null]);
            return;
        }

        Head(ref into, flags, TextType, text.Length);
        Add(ref into, flags, text);
    }

    /// <summary>Writes the bytes as the only chunk of a string of indefinite length.</summary>
    public static void Chunked(ref LogText into, LogFlags flags, scoped ReadOnlySpan<byte> bytes, bool isText)
    {
        int type = isText ? TextType : BytesType;
        Add(ref into, flags, [(byte)(type | Indefinite)]);
        if (!bytes.IsEmpty)
        {
            Head(ref into, flags, type, bytes.Length);
            Add(ref into, flags, bytes);
        }

        Add(ref into, flags, [Break]);
    }

    public static void Add(ref LogText into, LogFlags flags, scoped ReadOnlySpan<byte> bytes)
    {
        if ((flags & LogFlags.Binary) != 0)
        {
            into.Add(bytes);
            return;
        }

        foreach (byte b in bytes)
        {
            into.AddHex(b, 2);
        }
    }

    private static void Head(ref LogText into, LogFlags flags, int type, long n)
    {
        int size = n switch { < 24 => 0, <= 0xFF => 1, <= 0xFFFF => 2, <= 0xFFFF_FFFF => 4, _ => 8 };
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, n);
        Add(ref into, flags, [(byte)(type + (size == 0 ? n : 24 + BitOperations.Log2((uint)size)))]);
        Add(ref into, flags, bytes[^size..]);
    }
}
