using System.Buffers.Binary;
using System.Globalization;

namespace Buoy.Network.Guard;

/// <summary>
/// An Ethernet address as a number. It compares as its bytes do, which decides who yields when two nodes probe at once.
/// </summary>
public readonly record struct MacAddress(ulong Value) : IComparable<MacAddress>
{
    /// <summary>Bytes on the wire.</summary>
    public const int Bytes = 6;

    /// <summary>Converts six bytes. Throws <see cref="ArgumentException"/> for any other length.</summary>
    public static MacAddress From(ReadOnlySpan<byte> mac)
    {
        if (mac.Length != Bytes)
        {
            throw new ArgumentException($"a link address of {mac.Length} bytes: expected {Bytes}", nameof(mac));
        }

        Span<byte> whole = stackalloc byte[8];
        whole.Clear();
        mac.CopyTo(whole[2..]);
        return new MacAddress(BinaryPrimitives.ReadUInt64BigEndian(whole));
    }

    /// <summary>Parses <c>aa:bb:cc:dd:ee:ff</c>. Returns null if the text is not a MAC address.</summary>
    public static MacAddress? Parse(string text)
    {
        string[] parts = text.Split(':');
        ulong value = 0;
        foreach (string part in parts)
        {
            if (part.Length != 2
                || !byte.TryParse(part, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out byte b))
            {
                return null;
            }

            value = (value << 8) | b;
        }

        return parts.Length == Bytes ? new MacAddress(value) : null;
    }

    public byte[] ToBytes()
    {
        byte[] whole = new byte[8];
        BinaryPrimitives.WriteUInt64BigEndian(whole, Value);
        return whole[2..];
    }

    /// <inheritdoc/>
    public int CompareTo(MacAddress other) => Value.CompareTo(other.Value);

    /// <inheritdoc/>
    public override string ToString() => string.Join(':', ToBytes().Select(static b => b.ToString("x2")));
}
