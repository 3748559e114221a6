using System.Buffers.Binary;
using System.IO.Hashing;

namespace Buoy.Balancer.Filters;

/// <summary>
/// Compresses one body at a time, and frames it in chunks. It keeps only checksums between calls. Its output is in a
/// buffer that all bodies of a shard share, and is valid until the next call.
/// </summary>
internal sealed class BodyEncoder(EncodedBytes into)
{
    private readonly Crc32 _crc = new();
    private CompressionAlgorithm _algorithm;
    private uint _adler, _length;
    private bool _begun, _ended;

    /// <summary>
    /// The gzip header (RFC 1952) or the zlib header (RFC 1950). Both declare the fastest compression level.
    /// </summary>
    private ReadOnlySpan<byte> Header => _algorithm switch
    {
        CompressionAlgorithm.Gzip => [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 4, 3],
        CompressionAlgorithm.Deflate => [0x78, 1],
        _ => [],
    };

    public CompressionAlgorithm Algorithm => _algorithm;

    /// <summary>The number of bytes before compression.</summary>
    public long Taken { get; private set; }

    /// <summary>The number of bytes after compression.</summary>
    public long Given { get; private set; }

    /// <summary>Begins a body.</summary>
    public void Start(CompressionAlgorithm algorithm)
    {
        _algorithm = algorithm;
        _adler = 1;
        _length = 0;
        _begun = false;
        _ended = false;
        _crc.Reset();
        Taken = 0;
        Given = 0;
    }

    /// <summary>Begins a piece of output.</summary>
    public void Begin() => into.Reset();

    public void Add(ReadOnlySpan<byte> content)
    {
        into.Write(_begun ? default : Header);
        _begun = true;
        Taken += content.Length;
        switch (_algorithm)
        {
            case CompressionAlgorithm.Identity:
                into.Write(content);
                return;
            case CompressionAlgorithm.Gzip:
                _crc.Append(content);
                _length += (uint)content.Length;
                break;
            case CompressionAlgorithm.Deflate:
                AddToAdler(content);
                break;
        }

        into.Compress(content);
    }

    /// <summary>
    /// Finishes the piece, and returns it as a chunk that contains everything added so far. If <paramref name="last"/>
    /// is true, the body ends with these trailers.
    /// </summary>
    public ReadOnlySpan<byte> End(bool last, ReadOnlySpan<byte> trailers)
    {
        if (_algorithm != CompressionAlgorithm.Identity && !_ended)
        {
            _ended = last;
            into.Write(last && !_begun ? Header : default);
            into.EndBlock(last);
            Span<byte> sums = stackalloc byte[8];
            if (last && _algorithm == CompressionAlgorithm.Gzip)
            {
                BinaryPrimitives.WriteUInt64LittleEndian(sums, _crc.GetCurrentHashAsUInt32() | ((ulong)_length << 32));
                into.Write(sums);
            }
            else if (last && _algorithm == CompressionAlgorithm.Deflate)
            {
                BinaryPrimitives.WriteUInt32BigEndian(sums, _adler);
                into.Write(sums[..4]);
            }
        }

        var chunk = into.Chunk(last, trailers);
        Given += chunk.Length;
        return chunk;
    }

    private void AddToAdler(ReadOnlySpan<byte> content)
    {
        const int Modulus = 65521, WithoutOverflow = 5552;
        for (int at = 0; at < content.Length; at += WithoutOverflow)
        {
            uint low = _adler & 0xffff, high = _adler >> 16;
            foreach (byte b in content.Slice(at, Math.Min(WithoutOverflow, content.Length - at)))
            {
                low += b;
                high += low;
            }

            _adler = (low % Modulus) | ((high % Modulus) << 16);
        }
    }
}
