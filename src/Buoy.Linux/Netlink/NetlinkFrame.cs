using System.Buffers.Binary;

namespace Buoy.Linux.Netlink;

/// <summary>
/// One received message of any netlink protocol (netlink(7)), with methods that read attributes. No length is trusted:
/// reading stops at one that does not fit.
/// </summary>
public readonly ref struct NetlinkFrame
{
    /// <summary>The size of struct nlmsghdr.</summary>
    public const int HeaderBytes = 16;

    /// <summary>NLMSG_ERROR, which is also the acknowledgement, and NLMSG_DONE.</summary>
    public const ushort Error = 2, Done = 3;

    internal const int AttributeHeaderBytes = 4;
    private const ushort DumpInterrupted = 0x10, TypeBits = 0x3FFF;
    private readonly ReadOnlySpan<byte> _bytes;

    private NetlinkFrame(ReadOnlySpan<byte> bytes) => _bytes = bytes;

    public ushort Type => BinaryPrimitives.ReadUInt16LittleEndian(_bytes[4..]);

    public uint Sequence => BinaryPrimitives.ReadUInt32LittleEndian(_bytes[8..]);

    public ReadOnlySpan<byte> Body => _bytes[HeaderBytes..];

    /// <summary>Whether the message belongs to a dump during which something changed.</summary>
    public bool IsInterrupted => (BinaryPrimitives.ReadUInt16LittleEndian(_bytes[6..]) & DumpInterrupted) != 0;

    /// <summary>The errno(3) of an acknowledgement, which is 0 for success, or null for any other message.</summary>
    public int? Errno
    {
        get
        {
            if (Type == Error && Body.Length >= 4)
            {
                return unchecked(-BinaryPrimitives.ReadInt32LittleEndian(Body));
            }

            return null;
        }
    }

    /// <summary>
    /// Takes the next message off a datagram. If there is none, it returns false and leaves <paramref name="rest"/>
    /// unchanged.
    /// </summary>
    public static bool Next(scoped ref ReadOnlySpan<byte> rest, out NetlinkFrame frame)
    {
        int length = rest.Length < HeaderBytes ? 0 : BinaryPrimitives.ReadInt32LittleEndian(rest);
        if (length < HeaderBytes || length > rest.Length)
        {
            frame = default;
            return false;
        }

        frame = new NetlinkFrame(rest[..length]);
        rest = rest[Math.Min(Align(length), rest.Length)..];
        return true;
    }

    /// <summary>Takes the next attribute off a list. Its type comes without the flag bits.</summary>
    public static bool NextAttribute(scoped ref ReadOnlySpan<byte> rest, out ushort type, out ReadOnlySpan<byte> value)
    {
        int length = rest.Length < AttributeHeaderBytes ? 0 : BinaryPrimitives.ReadUInt16LittleEndian(rest);
        if (length < AttributeHeaderBytes || length > rest.Length)
        {
            type = 0;
            value = default;
            return false;
        }

        type = (ushort)(BinaryPrimitives.ReadUInt16LittleEndian(rest[2..]) & TypeBits);
        value = rest[AttributeHeaderBytes..length];
        rest = rest[Math.Min(Align(length), rest.Length)..];
        return true;
    }

    /// <summary>Returns the value of the first attribute of a type, or an empty span if there is none.</summary>
    public static ReadOnlySpan<byte> Attribute(ReadOnlySpan<byte> attributes, ushort type)
    {
        while (NextAttribute(ref attributes, out ushort found, out var value))
        {
            if (found == type)
            {
                return value;
            }
        }

        return default;
    }

    internal static int Align(int length) => (length + 3) & ~3;
}
