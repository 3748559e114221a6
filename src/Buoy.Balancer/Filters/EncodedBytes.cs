namespace Buoy.Balancer.Filters;

/// <summary>
/// The buffers that all compressed bodies of a shard share: the compressor, its input, and one chunk of output.
/// </summary>
internal sealed class EncodedBytes
{
    /// <summary>The space reserved for the chunk's size line: eight digits and CRLF.</summary>
    private const int Front = 10;
    private readonly Deflater _deflater = new();

    /// <summary>Content is gathered, so that a server's small chunks share one block.</summary>
    private readonly byte[] _block = new byte[Deflater.MaxBlock];
    private int _gathered;
    private byte[] _bytes = new byte[16384];
    private int _end = Front;

    private int Count => _end - Front;

    public void Reset()
    {
        _end = Front;
        _gathered = 0;
    }

    public void Compress(ReadOnlySpan<byte> content)
    {
        while (!content.IsEmpty)
        {
            if (_gathered == _block.Length)
            {
                EndBlock(last: false);
            }

            int n = Math.Min(content.Length, _block.Length - _gathered);
            content[..n].CopyTo(_block.AsSpan(_gathered));
            _gathered += n;
            content = content[n..];
        }
    }

    public void EndBlock(bool last)
    {
        if (_gathered > 0 || last)
        {
            _end += _deflater.Write(_block.AsSpan(0, _gathered), last, Reserve(Deflater.MaxOutput(_gathered)));
            _gathered = 0;
        }
    }

    /// <summary>Returns the output as a chunk. If it is the last, the final chunk and the trailers follow it.</summary>
    public ReadOnlySpan<byte> Chunk(bool last, ReadOnlySpan<byte> trailers)
    {
        int start = Front;
        if (Count > 0)
        {
            Span<byte> size = stackalloc byte[8];
            _ = Count.TryFormat(size, out int digits, "X", System.Globalization.CultureInfo.InvariantCulture);
            start = Front - digits - 2;
            size[..digits].CopyTo(_bytes.AsSpan(start));
            "\r\n"u8.CopyTo(_bytes.AsSpan(Front - 2));
            Write("\r\n"u8);
        }

        if (last)
        {
            Write("0\r\n"u8);
            Write(trailers);
            Write("\r\n"u8);
        }

        return _bytes.AsSpan(start, _end - start);
    }

    public void Write(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(Reserve(bytes.Length));
        _end += bytes.Length;
    }

    private Span<byte> Reserve(int length)
    {
        if (_end + length > _bytes.Length)
        {
            Array.Resize(ref _bytes, Math.Max(_bytes.Length * 2, _end + length));
        }

        return _bytes.AsSpan(_end);
    }
}
