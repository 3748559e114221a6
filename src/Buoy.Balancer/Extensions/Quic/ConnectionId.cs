using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Buoy.Linux;

namespace Buoy.Balancer.Extensions.Quic;

/// <summary>
/// A QUIC connection ID as a value type. Buoy's IDs have 18 bytes: 0xB0 0x79, the node (4), the process (2), the shard
/// (2) and 8 random bytes. The fields are unencrypted and big-endian, because the kernel forwards a draining node's
/// packets by the first six bytes.
/// </summary>
[StructLayout(LayoutKind.Sequential)]
internal readonly unsafe record struct ConnectionId
{
    public const int OwnLength = 18, MaxLength = 20;

    private const ulong Magic = 0xB079;

    private readonly ulong _first, _second;
    private readonly uint _third;
    private readonly int _length;

    public ConnectionId(ReadOnlySpan<byte> bytes)
    {
        _first = 0;
        _second = 0;
        _third = 0;
        _length = bytes.Length;
        fixed (ulong* p = &_first)
        {
            bytes.CopyTo(new(p, MaxLength));
        }
    }

    [System.Diagnostics.CodeAnalysis.UnscopedRef]
    public ReadOnlySpan<byte> Bytes => MemoryMarshal.AsBytes(new ReadOnlySpan<ConnectionId>(in this))[.._length];

    /// <summary>
    /// Whether a Buoy process, on any node, made this ID. The first ID that a client sends is random.
    /// </summary>
    public bool IsOfBuoy => _length == OwnLength && Owner >> 48 == Magic;

    /// <summary>The first 8 bytes: the magic number, the node and the process.</summary>
    public ulong Owner => BinaryPrimitives.ReverseEndianness(_first);

    public int Shard => BinaryPrimitives.ReverseEndianness((ushort)_second);

    public static ulong OwnerOf(uint node, int process) => (Magic << 48) | ((ulong)node << 16) | (ushort)process;

    public static ConnectionId Make(ulong owner, int shard)
    {
        Span<byte> bytes = stackalloc byte[OwnLength];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, owner);
        BinaryPrimitives.WriteUInt16BigEndian(bytes[8..], (ushort)shard);
        RandomNumberGenerator.Fill(bytes[10..]);
        return new(bytes);
    }

    public static ConnectionId Of(Ngtcp2.Cid* id) => new(new(id->Data, (int)id->Length));

    public Ngtcp2.Cid ToNative()
    {
        var id = new Ngtcp2.Cid { Length = _length };
        Bytes.CopyTo(new(id.Data, MaxLength));
        return id;
    }

    /// <summary>
    /// The hash is randomly seeded and covers every bit, because clients choose some of the IDs in our tables.
    /// </summary>
    public override int GetHashCode() =>
        HashCode.Combine((int)_first, (int)(_first >> 32), (int)_second, (int)(_second >> 32), _third);

    public override string ToString() => Convert.ToHexStringLower(Bytes);
}
