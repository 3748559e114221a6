using System.Buffers.Binary;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>The result of looking for a TLS hello.</summary>
internal enum HelloResult : byte
{
    /// <summary>Not a TLS handshake.</summary>
    None,

    /// <summary>The bytes begin like a TLS handshake, but the rest has not arrived yet.</summary>
    Incomplete,
    Found,
}

/// <summary>
/// A stateless parser for the first message of a TLS handshake (RFC 8446, 4.1.2) in bytes that are forwarded unchanged.
/// </summary>
internal ref struct TlsHello
{
    private const int RecordHeader = 5;
    private const int MessageHeader = 4;
    private const byte Handshake = 22;

    /// <summary>1 = client hello, 2 = server hello.</summary>
    public int Type { get; private set; }

    /// <summary>Version in the hello: 0x0301 … 0x0303.</summary>
    public int Version { get; private set; }

    /// <summary>Whether the hello continues in further records, which are not read.</summary>
    public bool IsCut { get; private set; }

    /// <summary>A client's ciphers, two bytes each.</summary>
    public ReadOnlySpan<byte> Ciphers { get; private set; }

    /// <summary>Extensions, two bytes each of type and length before their data.</summary>
    public ReadOnlySpan<byte> Extensions { get; private set; }

    /// <summary>
    /// Reads the hello in the first record. If it continues in further records, only the first part is used, as in
    /// HAProxy.
    /// </summary>
    public static HelloResult Read(ReadOnlySpan<byte> data, out TlsHello hello)
    {
        hello = default;
        if (data.Length < RecordHeader + MessageHeader)
        {
            if (data.Length == 0 || data[0] == Handshake)
            {
                return HelloResult.Incomplete;
            }

            return HelloResult.None;
        }

        if (data[0] != Handshake || data[1] < 3)
        {
            return HelloResult.None;
        }

        int record = BinaryPrimitives.ReadUInt16BigEndian(data[3..]);
        int message = (data[6] << 16) | BinaryPrimitives.ReadUInt16BigEndian(data[7..]);
        if (record < MessageHeader)
        {
            return HelloResult.None;
        }

        bool whole = message <= record - MessageHeader;
        hello.IsCut = !whole;
        message = Math.Min(message, record - MessageHeader);
        if (data.Length < RecordHeader + MessageHeader + message)
        {
            return HelloResult.Incomplete;
        }

        hello.Type = data[RecordHeader];
        var body = data.Slice(RecordHeader + MessageHeader, message);
        if (body.Length < 35)
        {
            hello.Version = body.Length < 2 ? 0 : BinaryPrimitives.ReadUInt16BigEndian(body);
            return whole ? HelloResult.None : HelloResult.Found;
        }

        hello.Version = BinaryPrimitives.ReadUInt16BigEndian(body);
        int at = 34;
        at += 1 + body[at];
        if (hello.Type == 1)
        {
            if (at + 2 > body.Length)
            {
                return whole ? HelloResult.None : HelloResult.Found;
            }

            int ciphers = BinaryPrimitives.ReadUInt16BigEndian(body[at..]);
            hello.Ciphers = body.Slice(at + 2, Math.Min(ciphers, body.Length - at - 2));
            at += 2 + ciphers;
            if (at >= body.Length)
            {
                return whole ? HelloResult.None : HelloResult.Found;
            }

            at += 1 + body[at];
        }
        else
        {
            at += 3;
        }

        if (at + 2 <= body.Length)
        {
            int length = BinaryPrimitives.ReadUInt16BigEndian(body[at..]);
            int here = Math.Min(length, body.Length - at - 2);
            hello.Extensions = here == length || !whole ? body.Slice(at + 2, here) : default;
        }

        return HelloResult.Found;
    }

    /// <summary>
    /// Returns the list in an extension, without its length field of <paramref name="head"/> bytes. It is empty if the
    /// extension is absent.
    /// </summary>
    public readonly ReadOnlySpan<byte> ListOf(int type, int head)
    {
        if (TryExtension(type, out var data) && data.Length > head)
        {
            return data[head..];
        }

        return default;
    }

    /// <summary>The host name of the SNI extension (RFC 6066, 3). It is empty if there is none.</summary>
    public readonly ReadOnlySpan<byte> ServerName
    {
        get
        {
            const int ServerNameType = 0;
            if (!TryExtension(ServerNameType, out var data) || data.Length < 5 || data[2] != 0)
            {
                return default;
            }

            int length = BinaryPrimitives.ReadUInt16BigEndian(data[3..]);
            return 5 + length > data.Length ? default : data.Slice(5, length);
        }
    }

    /// <summary>The data of an extension; false where there is none.</summary>
    public readonly bool TryExtension(int type, out ReadOnlySpan<byte> data)
    {
        var e = Extensions;
        while (e.Length >= 4)
        {
            int length = BinaryPrimitives.ReadUInt16BigEndian(e[2..]);
            if (length + 4 > e.Length)
            {
                break;
            }

            if (BinaryPrimitives.ReadUInt16BigEndian(e) == type)
            {
                data = e.Slice(4, length);
                return true;
            }

            e = e[(4 + length)..];
        }

        data = default;
        return false;
    }
}
