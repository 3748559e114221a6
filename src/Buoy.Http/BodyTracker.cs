namespace Buoy.Http;

/// <summary>How a message's body ends (RFC 9112, 6.3).</summary>
public enum BodyKind : byte
{
    None,
    Length,
    Chunked,

    /// <summary>The body lasts until the connection closes. Only responses can have this kind.</summary>
    Close,

    /// <summary>
    /// The body is plain bytes, and lasts until its HTTP/2 stream ends (<see cref="BodyTracker.End"/>).
    /// </summary>
    Frames,
}

/// <summary>Finds the end of a body in bytes that are forwarded unchanged.</summary>
[System.Runtime.InteropServices.StructLayout(System.Runtime.InteropServices.LayoutKind.Auto)]
public struct BodyTracker
{
    private enum Chunk : byte
    {
        SizeStart,
        Size,
        SizeBlank,
        Extension,
        SizeLineFeed,
        Data,
        DataReturn,
        DataLineFeed,
        TrailerStart,
        TrailerName,
        TrailerBlank,
        Trailer,
        TrailerLineFeed,
        EndLineFeed,
        Done,
    }

    /// <summary>Bytes that one chunk's size line or the trailers may have, unless the buffer is larger.</summary>
    private const int MaxOverhead = 16384;

    /// <summary>Servers that count in floating point would round a larger size.</summary>
    private const long MaxChunk = (1L << 52) - 1;

    /// <summary>
    /// Returned by <see cref="Advance"/> for chunks that must be normalized by <see cref="Rewrite"/>.
    /// </summary>
    public const int Unusual = -2;

    /// <summary>
    /// The most bytes that <see cref="Rewrite"/> can write for an input of this length, including bytes it held back
    /// earlier.
    /// </summary>
    public static int SpaceFor(int length) => (2 * length) + 32;

    private static ReadOnlySpan<byte> LengthName => "content-length"u8;

    private Chunk _chunk;

    /// <summary>
    /// Whether a trailer line's CR LF is still to be written, because the next line may continue it by folding.
    /// </summary>
    private bool _lineOpen;

    /// <summary>Whether the current trailer line is being dropped.</summary>
    private bool _dropped;

    /// <summary>
    /// How many bytes of a trailer's name are held back because it may turn out to be Content-Length, or -1 if it
    /// cannot.
    /// </summary>
    private sbyte _matched;
    private int _overhead;
    private int _framing;

    public BodyKind Kind { get; private set; }

    /// <summary>
    /// The bytes still to come: of the body if it has a length, or of the current chunk if it is chunked.
    /// </summary>
    public long Left { get; private set; }

    /// <summary>The body is complete.</summary>
    public readonly bool Done => Kind switch
    {
        BodyKind.None => true,
        BodyKind.Length => Left == 0,
        BodyKind.Chunked or BodyKind.Frames => _chunk == Chunk.Done,
        _ => false,
    };

    public static BodyTracker None => default;

    public static BodyTracker OfLength(long length) => new() { Kind = BodyKind.Length, Left = length };

    public static BodyTracker Chunks => new() { Kind = BodyKind.Chunked };

    public static BodyTracker UntilClose => new() { Kind = BodyKind.Close };

    /// <summary>The body of an HTTP/2 message.</summary>
    public static BodyTracker Of(Framing framing)
    {
        if (framing == Framing.Empty)
        {
            return None;
        }

        return new() { Kind = BodyKind.Frames, _chunk = framing == Framing.Ended ? Chunk.Done : Chunk.Data };
    }

    /// <summary>Called when the HTTP/2 stream that carries the body has ended.</summary>
    public void End() => _chunk = Chunk.Done;

    /// <summary>
    /// Accounts for bytes that were forwarded unseen by splice(2). Only for the kinds Length and Close.
    /// </summary>
    public void Skip(long bytes)
    {
        if (Kind == BodyKind.Length)
        {
            Left -= bytes;
        }
    }

    /// <summary>
    /// Returns and resets the count of framing bytes, which are neither data nor the text of trailers. One byte that
    /// stands for the end of the body is not counted.
    /// </summary>
    public int TakeFraming()
    {
        int n = _framing;
        _framing = 0;
        return n;
    }

    /// <summary>
    /// Returns how many of these bytes belong to the body, or -1 for broken chunk framing. Returns
    /// <see cref="Unusual"/>, and consumes nothing, if the chunks are not in the plain form that can be forwarded
    /// unchanged.
    /// </summary>
    public unsafe int Advance(byte* data, int length)
    {
        switch (Kind)
        {
            case BodyKind.Close or BodyKind.Frames:
                return length;
            case BodyKind.Length:
                int n = (int)Math.Min(length, Left);
                Left -= n;
                return n;
            case BodyKind.Chunked:
                return AdvanceChunks(data, length);
            default:
                return 0;
        }
    }

    private unsafe int AdvanceChunks(byte* data, int length)
    {
        var chunk = _chunk;
        long left = Left;
        int framing = _framing;
        int i = 0;
        while (i < length && _chunk != Chunk.Done)
        {
            if (_chunk == Chunk.Data)
            {
                int n = (int)Math.Min(length - i, Left);
                Left -= n;
                i += n;
                if (Left == 0)
                {
                    _chunk = Chunk.DataReturn;
                }

                continue;
            }

            if (!PlainStep(data[i++]))
            {
                _chunk = chunk;
                Left = left;
                _framing = framing;
                return Unusual;
            }

            _framing++;
        }

        return i;
    }

    /// <summary>
    /// Consumes one byte of plain chunk framing: sizes without extensions or leading zeros, no trailers, and CR LF
    /// after each line. Returns false for anything else.
    /// </summary>
    private bool PlainStep(byte b)
    {
        switch (_chunk)
        {
            case Chunk.SizeStart:
                Left = 0;
                return Digit(b);
            case Chunk.Size when b == '\r':
                _chunk = Chunk.SizeLineFeed;
                return true;
            case Chunk.Size:
                return Left > 0 && Digit(b);
            case Chunk.SizeLineFeed:
                _chunk = Left == 0 ? Chunk.TrailerStart : Chunk.Data;
                return b == '\n';
            case Chunk.DataReturn:
                _chunk = Chunk.DataLineFeed;
                return b == '\r';
            case Chunk.DataLineFeed:
                _chunk = Chunk.SizeStart;
                return b == '\n';
            case Chunk.TrailerStart when !_lineOpen:
                _chunk = Chunk.EndLineFeed;
                _framing--; // one byte stands for the end of the body, and is not framing
                return b == '\r';
            case Chunk.EndLineFeed when !_lineOpen:
                _chunk = Chunk.Done;
                return b == '\n';
            default:
                return false;
        }
    }

    /// <summary>
    /// Reads chunks and writes them in a normal form, so that no later recipient can see a different end of the body.
    /// The output has no extensions or leading zeros, and each line ends with CR LF. Each trailer is one line with a
    /// name and a value, and a Content-Length trailer is dropped. Returns the number of bytes read, or -1 for broken
    /// framing.
    /// </summary>
    public unsafe int Rewrite(byte* data, int length, byte* into, out int written, int bufferSize = 0)
    {
        int i = 0;
        byte* to = into;
        while (i < length && _chunk != Chunk.Done)
        {
            if (_chunk == Chunk.Data)
            {
                int n = (int)Math.Min(length - i, Left);
                Buffer.MemoryCopy(data + i, to, n, n);
                Left -= n;
                i += n;
                to += n;
                _chunk = Left == 0 ? Chunk.DataReturn : Chunk.Data;
                continue;
            }

            bool isValid = _chunk >= Chunk.TrailerStart
                ? TrailerStep(data[i], ref to)
                : SizeStep(data[i], ref to, into);
            if (!isValid || _overhead > Math.Max(MaxOverhead, bufferSize))
            {
                written = 0;
                return -1;
            }

            i++;
            _framing++;
        }

        written = (int)(to - into);
        return i;
    }

    private unsafe bool SizeStep(byte b, ref byte* to, byte* into)
    {
        switch (_chunk)
        {
            case Chunk.SizeStart:
                Left = 0;
                *to++ = b;
                return Digit(b);
            case Chunk.Size or Chunk.SizeBlank or Chunk.Extension when b is (byte)'\r' or (byte)'\n':
                *to++ = (byte)'\r';
                _chunk = Chunk.SizeLineFeed;
                return b == '\r'; // a proxy before us may read a bare LF as part of an extension
            case Chunk.Size or Chunk.SizeBlank when b is (byte)';' or (byte)' ' or (byte)'\t':
                _chunk = b == ';' ? Chunk.Extension : Chunk.SizeBlank;
                _overhead++;
                return true;
            case Chunk.Size:
                // Drop a leading zero.
                if (Left == 0 && to > into && to[-1] == '0')
                {
                    to--;
                }

                *to++ = b;
                _overhead++;
                return Digit(b);
            case Chunk.Extension:
                _overhead++;
                return b != 0;
            case Chunk.SizeLineFeed:
                *to++ = b;
                _overhead = 0;
                _chunk = Left == 0 ? Chunk.TrailerStart : Chunk.Data;
                return b == '\n';
            case Chunk.DataReturn:
                *to++ = (byte)'\r';
                _chunk = Chunk.DataLineFeed;
                return b == '\r';
            case Chunk.DataLineFeed:
                *to++ = b;
                _chunk = Chunk.SizeStart;
                return b == '\n';
            default:
                return false; // a blank in the midst of a size
        }
    }

    private unsafe bool TrailerStep(byte b, ref byte* to)
    {
        _overhead++;
        if (b == 0)
        {
            return false;
        }

        switch (_chunk)
        {
            case Chunk.TrailerStart when b is (byte)' ' or (byte)'\t':
                // A folded line is joined to the previous one (RFC 9112, 5.2).
                if (!_dropped)
                {
                    Write("  "u8, ref to);
                    *to++ = b;
                }

                _chunk = Chunk.Trailer;
                return _lineOpen;
            case Chunk.TrailerStart:
                if (_lineOpen && !_dropped)
                {
                    Write("\r\n"u8, ref to);
                }

                _framing--; // this byte is trailer text, or the one that stands for the end of the body
                _dropped = false;
                _lineOpen = false;
                if (b is (byte)'\r' or (byte)'\n')
                {
                    *to++ = (byte)'\r';
                    _chunk = Chunk.EndLineFeed;
                    return b == '\r' || TrailerStep(b, ref to);
                }

                _matched = 0;
                _chunk = Chunk.TrailerName;
                return b != ':' && NameStep(b, ref to);
            case Chunk.TrailerName:
                _framing--;
                return NameStep(b, ref to);
            case Chunk.TrailerBlank when b is (byte)' ' or (byte)'\t':
                _framing--;
                return true;
            case Chunk.TrailerBlank or Chunk.Trailer when b is (byte)'\r' or (byte)'\n':
                _framing += 2; // the colon and its space
                _lineOpen = true;
                _chunk = b == '\r' ? Chunk.TrailerLineFeed : Chunk.TrailerStart;
                return true;
            case Chunk.TrailerBlank or Chunk.Trailer:
                _framing--;
                _chunk = Chunk.Trailer;
                if (!_dropped)
                {
                    *to++ = b;
                }

                return true;
            case Chunk.TrailerLineFeed:
                _chunk = Chunk.TrailerStart;
                return b == '\n';
            case Chunk.EndLineFeed when b == '\n':
                *to++ = b;
                _chunk = Chunk.Done;
                return true;
            default:
                return false;
        }
    }

    /// <summary>Consumes a byte of a trailer's name, or the colon after it.</summary>
    private unsafe bool NameStep(byte b, ref byte* to)
    {
        if (b == ':' && _matched == LengthName.Length)
        {
            _dropped = true;
            _chunk = Chunk.TrailerBlank;
            return true;
        }

        if (b != ':' && !HttpHead.IsToken([b]))
        {
            // This rejects a line without a colon, and a blank before the colon.
            return false;
        }

        byte lower = b is >= (byte)'A' and <= (byte)'Z' ? (byte)(b | 0x20) : b;
        if (_matched >= 0 && _matched < LengthName.Length && LengthName[_matched] == lower)
        {
            _matched++;
            return true;
        }

        if (_matched > 0)
        {
            Write(LengthName[.._matched], ref to);
        }

        _matched = -1;
        *to++ = lower;
        if (b == ':')
        {
            *to++ = (byte)' ';
            _chunk = Chunk.TrailerBlank;
        }

        return true;
    }

    private static unsafe void Write(ReadOnlySpan<byte> text, ref byte* to)
    {
        text.CopyTo(new Span<byte>(to, text.Length));
        to += text.Length;
    }

    private bool Digit(byte b)
    {
        int v = b switch
        {
            >= (byte)'0' and <= (byte)'9' => b - '0',
            >= (byte)'a' and <= (byte)'f' => b - 'a' + 10,
            >= (byte)'A' and <= (byte)'F' => b - 'A' + 10,
            _ => -1,
        };
        if (v < 0 || Left > (MaxChunk >> 4))
        {
            return false;
        }

        Left = (Left << 4) | (uint)v;
        _chunk = Chunk.Size;
        return true;
    }
}
