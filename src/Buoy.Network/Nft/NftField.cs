namespace Buoy.Network.Nft;

/// <summary>Bytes of a packet that a rule reads or writes.</summary>
/// <param name="Header">
/// The header that holds the field. If null, <paramref name="Offset"/> is a key of the meta expression.
/// </param>
internal readonly record struct NftField(uint? Header, int Offset, int Length)
{
    public const byte Tcp = 6, Udp = 17, IcmpV6 = 58, Fin = 1, Syn = 2, Rst = 4, Ack = 16;

    public static readonly NftField EtherType = new(null, 1, 2), Priority = new(null, 2, 4), Mark = new(null, 3, 4);
    public static readonly NftField InLink = new(null, 4, 4), OutLink = new(null, 5, 4), InName = new(null, 6, 16);
    public static readonly NftField InType = new(null, 8, 2), InKind = new(null, 26, 16);
    public static readonly NftField Family = new(null, 15, 1), Protocol = new(null, 16, 1);
    public static readonly NftField PacketType = new(null, 19, 1), ToMac = Link(0, 6), FromMac = Link(6, 6);
    public static readonly NftField FromPort = Transport(0, 2), ToPort = Transport(2, 2), TcpFlags = Transport(13, 1);

    public static NftField Link(int offset, int length) => new(0, offset, length);

    public static NftField Ip(int offset, int length) => new(1, offset, length);

    public static NftField Transport(int offset, int length) => new(2, offset, length);

    public static NftField Source(bool v4) => v4 ? Ip(12, 4) : Ip(8, 16);

    public static NftField Destination(bool v4) => v4 ? Ip(16, 4) : Ip(24, 16);

    /// <summary>A number in network order.</summary>
    public static byte[] Bytes(long value, int length) =>
        [.. Enumerable.Range(1, length).Select(i => length - i < 8 ? (byte)(value >> (8 * (length - i))) : default)];

    /// <summary>Encodes a number for this field. The kernel's own numbers are in host byte order.</summary>
    public byte[] Encode(long value)
    {
        if (Header is null && this != EtherType)
        {
            return BitConverter.GetBytes(value)[..Length];
        }

        return Bytes(value, Length);
    }
}
