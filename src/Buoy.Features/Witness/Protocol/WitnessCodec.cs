using System.Buffers.Binary;
using System.Security.Cryptography;
using Buoy.Cluster.Witness;

namespace Buoy.Features.Witness.Protocol;

/// <summary>
/// Encodes requests and responses as datagrams of the same size, so that a response is never larger than its request:
/// <code>
/// "BUOYW" version:1 kind:1 zero:1 | cluster:16 | number:8 run:8 stamp:8 node:4 token:4 verdict:1 flag:1 zero:6
///     | tag:16
/// </code>
/// Numbers are little-endian. The tag is an HMAC-SHA256, with the cluster's key, of everything before it. Nothing in
/// the datagrams is secret.
/// </summary>
public static class WitnessCodec
{
    /// <summary>Bytes of every datagram.</summary>
    public const int Size = 80;

    /// <summary>Bytes of a cluster's key.</summary>
    public const int KeyBytes = 32;

    /// <summary>UDP port of a witness.</summary>
    public const ushort Port = 5403;

    private const int IdBytes = 16, TagBytes = 16, Tagged = Size - TagBytes;
    private const byte Version = 1, RequestKind = 1, ResponseKind = 2;

    private static ReadOnlySpan<byte> Magic => "BUOYW"u8;

    /// <summary>Derives from a cluster's key the ID that identifies its datagrams.</summary>
    public static UInt128 IdOf(ReadOnlySpan<byte> key)
    {
        Span<byte> hash = stackalloc byte[HMACSHA256.HashSizeInBytes];
        HMACSHA256.HashData(key, "buoy witness 1, cluster"u8, hash);
        return BinaryPrimitives.ReadUInt128LittleEndian(hash);
    }

    /// <summary>Returns the cluster ID of a request, or null if the datagram is not a request.</summary>
    public static UInt128? ClusterOf(ReadOnlySpan<byte> datagram)
    {
        if (!IsOne(datagram, RequestKind))
        {
            return null;
        }

        return BinaryPrimitives.ReadUInt128LittleEndian(datagram[8..]);
    }

    /// <summary>Writes a request.</summary>
    public static void Write(Span<byte> to, in WitnessRequest q, ReadOnlySpan<byte> key)
    {
        Begin(to, RequestKind, key, q.Number, q.Seen);
        BinaryPrimitives.WriteUInt32LittleEndian(to[48..], q.Node);
        BinaryPrimitives.WriteInt32LittleEndian(to[52..], q.TokenMs);
        to[57] = q.Wants ? (byte)1 : (byte)0;
        Tag(to, key, to[Tagged..Size]);
    }

    /// <summary>Writes a response.</summary>
    public static void Write(Span<byte> to, in WitnessResponse a, ReadOnlySpan<byte> key)
    {
        Begin(to, ResponseKind, key, a.Number, a.Stamp);
        to[56] = (byte)a.Verdict;
        to[57] = a.IsLong ? (byte)1 : (byte)0;
        Tag(to, key, to[Tagged..Size]);
    }

    /// <summary>
    /// Reads a request. Returns null if the datagram is not a valid request, or was not authenticated with this key.
    /// </summary>
    public static WitnessRequest? ReadRequest(ReadOnlySpan<byte> datagram, ReadOnlySpan<byte> key)
    {
        if (!IsOne(datagram, RequestKind) || !IsTagged(datagram, key))
        {
            return null;
        }

        int token = BinaryPrimitives.ReadInt32LittleEndian(datagram[52..]);
        if (token is < 1 or > MaxTokenMs)
        {
            return null;
        }

        return new WitnessRequest(
            BinaryPrimitives.ReadUInt32LittleEndian(datagram[48..]), Number(datagram), Stamp(datagram), token,
            datagram[57] == 1);
    }

    /// <summary>
    /// Reads a response. Returns null if the datagram is not a valid response, or was not authenticated with this key.
    /// </summary>
    public static WitnessResponse? ReadResponse(ReadOnlySpan<byte> datagram, ReadOnlySpan<byte> key)
    {
        if (IsOne(datagram, ResponseKind) && IsTagged(datagram, key) && datagram[56] <= (byte)WitnessVerdict.NotYet)
        {
            return new WitnessResponse(
                Number(datagram), Stamp(datagram), (WitnessVerdict)datagram[56], datagram[57] == 1);
        }

        return null;
    }

    /// <summary>The longest token timeout that a request may name.</summary>
    private const int MaxTokenMs = 3_600_000;

    private static bool IsOne(ReadOnlySpan<byte> datagram, byte kind) =>
        datagram.Length == Size && datagram.StartsWith(Magic) && datagram[5] == Version && datagram[6] == kind;

    private static ulong Number(ReadOnlySpan<byte> datagram) => BinaryPrimitives.ReadUInt64LittleEndian(datagram[24..]);

    private static WitnessStamp Stamp(ReadOnlySpan<byte> datagram) => new(
        BinaryPrimitives.ReadUInt64LittleEndian(datagram[32..]),
        BinaryPrimitives.ReadUInt64LittleEndian(datagram[40..]));

    private static void Begin(Span<byte> to, byte kind, ReadOnlySpan<byte> key, ulong number, WitnessStamp stamp)
    {
        to[..Size].Clear();
        Magic.CopyTo(to);
        to[5] = Version;
        to[6] = kind;
        BinaryPrimitives.WriteUInt128LittleEndian(to[8..], IdOf(key));
        BinaryPrimitives.WriteUInt64LittleEndian(to[24..], number);
        BinaryPrimitives.WriteUInt64LittleEndian(to[32..], stamp.Run);
        BinaryPrimitives.WriteUInt64LittleEndian(to[40..], stamp.Number);
    }

    private static void Tag(ReadOnlySpan<byte> datagram, ReadOnlySpan<byte> key, Span<byte> tag)
    {
        Span<byte> hash = stackalloc byte[HMACSHA256.HashSizeInBytes];
        HMACSHA256.HashData(key, datagram[..Tagged], hash);
        hash[..TagBytes].CopyTo(tag);
    }

    private static bool IsTagged(ReadOnlySpan<byte> datagram, ReadOnlySpan<byte> key)
    {
        Span<byte> tag = stackalloc byte[TagBytes];
        Tag(datagram, key, tag);
        return CryptographicOperations.FixedTimeEquals(tag, datagram[Tagged..]);
    }
}
