using System.Buffers.Binary;

namespace Buoy.Membership.Links;

/// <summary>
/// Requests or carries one page of a member's description: <c>type:1 offset:4 total:4 page</c>. Request and response
/// have the same size, so a ring without a key cannot be used for traffic amplification.
/// </summary>
internal sealed record InquiryMessage(bool IsResponse, int Offset, int Total, byte[] Page)
{
    public const int PageSize = 1000;
    private const int HeaderSize = 9;
    private const byte RequestType = 0x42, ResponseType = 0x43;

    public static InquiryMessage? Decode(ReadOnlySpan<byte> from)
    {
        if (from is not [RequestType or ResponseType, ..] || from.Length != HeaderSize + PageSize)
        {
            return null;
        }

        int offset = BinaryPrimitives.ReadInt32LittleEndian(from[1..]);
        int total = BinaryPrimitives.ReadInt32LittleEndian(from[5..]);
        if (offset < 0 || total < 0)
        {
            return null;
        }

        return new(from[0] == ResponseType, offset, total,
            from.Slice(HeaderSize, Math.Clamp(total - offset, 0, PageSize)).ToArray());
    }

    public byte[] Encode()
    {
        byte[] bytes = new byte[HeaderSize + PageSize];
        bytes[0] = IsResponse ? ResponseType : RequestType;
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(1), Offset);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(5), Total);
        Page.CopyTo(bytes, HeaderSize);
        return bytes;
    }
}
