namespace Buoy.Balancer.Filters;

/// <summary>
/// Removes the framing from a chunked body that arrives in pieces. It checks nothing, because
/// <see cref="Http.BodyTracker"/> has already validated the framing.
/// </summary>
internal struct ChunkDecoder
{
    private enum Part : byte { Size, Extension, Data, DataEnd, Trailer, Done }

    private Part _part;
    private long _left;
    private byte[] _trailers;
    private int _trailerLength;
    private bool _skipsTrailers;

    /// <summary>Prepares the decoder for another body.</summary>
    public void Reset()
    {
        _part = Part.Size;
        _left = 0;
        _trailerLength = 0;
    }

    /// <summary>Whether the last chunk and the trailers have been read.</summary>
    public readonly bool Done => _part == Part.Done;

    /// <summary>The trailer lines with their line ends, without the empty line that follows them.</summary>
    public readonly ReadOnlySpan<byte> Trailers => _trailers.AsSpan(0, _trailerLength);

    /// <summary>
    /// Reads up to the end of the next piece of content, which it returns in <paramref name="data"/>. Returns the
    /// number of bytes consumed.
    /// </summary>
    public int Read(ReadOnlySpan<byte> bytes, out ReadOnlySpan<byte> data)
    {
        data = default;
        int i = 0;
        while (i < bytes.Length && _part != Part.Done)
        {
            if (_part == Part.Data)
            {
                int n = (int)Math.Min(_left, bytes.Length - i);
                data = bytes.Slice(i, n);
                _left -= n;
                _part = _left == 0 ? Part.DataEnd : Part.Data;
                return i + n;
            }

            Step(bytes[i++]);
        }

        return i;
    }

    /// <summary>Decodes the beginning of a chunked body into a buffer, and returns the length of the content.</summary>
    public static int Decode(ReadOnlySpan<byte> bytes, Span<byte> into)
    {
        var decoder = new ChunkDecoder { _skipsTrailers = true };
        int length = 0;
        while (!bytes.IsEmpty && !decoder.Done)
        {
            bytes = bytes[decoder.Read(bytes, out var content)..];
            content.CopyTo(into[length..]);
            length += content.Length;
        }

        return length;
    }

    private void Step(byte b)
    {
        switch (_part)
        {
            case Part.Size when char.IsAsciiHexDigit((char)b):
                _left = (_left << 4) | (uint)(b <= '9' ? b - '0' : (b & 0xf) + 9);
                break;
            case Part.Size or Part.Extension:
                if (b != '\n')
                {
                    _part = Part.Extension;
                }
                else if (_left > 0)
                {
                    _part = Part.Data;
                }
                else
                {
                    _part = _skipsTrailers ? Part.Done : Part.Trailer;
                }

                break;
            case Part.DataEnd when b == '\n':
                _part = Part.Size;
                break;
            case Part.Trailer:
                Trailer(b);
                break;
        }
    }

    private void Trailer(byte b)
    {
        _trailers ??= new byte[64];
        if (_trailerLength == _trailers.Length)
        {
            Array.Resize(ref _trailers, _trailers.Length * 2);
        }

        _trailers[_trailerLength++] = b;
        if (b == '\n' && (_trailerLength <= 2 || _trailers[_trailerLength - 3] == '\n'))
        {
            _trailerLength -= 2;
            _part = Part.Done;
        }
    }
}
