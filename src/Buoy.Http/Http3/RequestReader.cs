using Buoy.Http.Http2;

namespace Buoy.Http.Http3;

/// <summary>
/// Reads a request stream (RFC 9114, 4.1) into packed headers, a plain body and trailers. The fields are checked as
/// those of HTTP/2 are.
/// </summary>
public sealed class RequestReader(Http2Scratch tools)
{
    private readonly ByteQueue _section = new(tools.Spare);
    private FrameReader _frames;
    private bool _hasTrailers;

    /// <summary>The bytes that are still to come according to Content-Length, or -1 if the length is unknown.</summary>
    private long _promised;

    /// <summary>The packed headers, followed by the body. The caller removes what it has forwarded.</summary>
    public ByteQueue Message { get; } = new(tools.Spare);

    public ByteQueue Trailers { get; } = new(tools.Spare);

    public bool HasHeaders { get; private set; }

    /// <summary>The headers do not fit the buffer. The rest of the stream is discarded.</summary>
    public bool IsTooLong { get; private set; }

    /// <summary>Whether the whole request has been received.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>The number of body bytes received so far.</summary>
    public long BodyLength { get; private set; }

    public bool IsHead { get; private set; }

    public bool IsConnect { get; private set; }

    public bool IsSecure { get; private set; }

    /// <summary>Whether an error resets only its stream. All other errors close the connection.</summary>
    public static bool IsOfStream(Http3Error error) => error is Http3Error.Message or Http3Error.RequestIncomplete;

    /// <summary>Takes the stream's next bytes. It must not be called again after an error.</summary>
    /// <param name="last">Whether the stream ends with these bytes.</param>
    /// <param name="idle">Counts the frames that carried nothing.</param>
    public Http3Error Read(ReadOnlySpan<byte> input, bool last, ref int idle)
    {
        while (!IsTooLong && _frames.Next(ref input, out var piece, out bool begins))
        {
            if (begins && (_frames.Type > Http3Frames.Headers || piece.Length + _frames.Left == 0))
            {
                idle++;
            }

            var error = _frames.Type switch
            {
                Http3Frames.Data when HasHeaders && !_hasTrailers => ReadBody(piece),
                Http3Frames.Headers when !_hasTrailers && !IsConnect => Collect(piece),
                var type => Http3Frames.IsKnown(type) ? Http3Error.FrameUnexpected : Http3Error.None,
            };
            if (error != Http3Error.None)
            {
                return error;
            }
        }

        if (!last || IsTooLong)
        {
            return Http3Error.None;
        }

        var end = Http3Error.None;
        if (!_frames.IsBetweenFrames)
        {
            end = Http3Error.Frame;
        }
        else if (!HasHeaders)
        {
            end = Http3Error.RequestIncomplete;
        }
        else if (_promised > 0)
        {
            end = Http3Error.Message;
        }

        HasEnded = end == Http3Error.None;
        return end;
    }

    private Http3Error ReadBody(ReadOnlySpan<byte> piece)
    {
        if (_promised >= 0 && piece.Length + _frames.Left > _promised)
        {
            return Http3Error.Message;
        }

        if (_promised >= 0)
        {
            _promised -= piece.Length;
        }

        BodyLength += piece.Length;
        Message.Append(piece);
        return Http3Error.None;
    }

    private Http3Error Collect(ReadOnlySpan<byte> piece)
    {
        if (_section.Length + piece.Length + _frames.Left > 2 * tools.Limits.Head)
        {
            return RefuseLong();
        }

        if (_frames.Left > 0 || _section.Length > 0)
        {
            _section.Append(piece);
            piece = _section.Bytes;
        }

        if (_frames.Left > 0)
        {
            return Http3Error.None;
        }

        var error = Http3Error.Decompression;
        if (Decode(piece))
        {
            error = HasHeaders ? TakeTrailers() : TakeHeaders();
        }

        _section.Clear();
        return error;
    }

    private bool Decode(ReadOnlySpan<byte> section)
    {
        tools.Head.Begin(HasHeaders ? FieldBlockKind.Trailers : FieldBlockKind.Request);
        if (!Qpack.ReadPrefix(ref section))
        {
            return false;
        }

        while (!section.IsEmpty && !tools.Head.IsTooLong)
        {
            if (!Qpack.Read(ref section, tools.Scratch, out var name, out var value))
            {
                return false;
            }

            tools.Head.Add(name, value);
        }

        return true;
    }

    private Http3Error TakeHeaders()
    {
        var head = tools.Head;
        var packed = head.IsTooLong ? default : head.Finish(0);

        // We do not offer the extended CONNECT of RFC 9220. A host is required (RFC 9114, 4.3.1).
        if (head.IsMalformed || head.IsUpgrade || (!packed.IsEmpty && new StoredHeaders(packed).Find("host"u8).IsEmpty))
        {
            return Http3Error.Message;
        }

        if (packed.IsEmpty)
        {
            return RefuseLong();
        }

        HasHeaders = true;
        IsHead = head.IsHead;
        IsConnect = head.IsConnect;
        IsSecure = head.IsSecure;
        _promised = IsConnect ? -1 : head.Length;
        Message.Append(packed);
        return Http3Error.None;
    }

    private Http3Error TakeTrailers()
    {
        if (tools.Head.IsMalformed || tools.Head.IsTooLong || _promised > 0)
        {
            return Http3Error.Message;
        }

        _hasTrailers = true;
        Trailers.Append(tools.Head.Trailers);
        return Http3Error.None;
    }

    /// <summary>
    /// Handles a section that is too long. Headers get an error response; for trailers it is too late, so the stream is
    /// reset.
    /// </summary>
    private Http3Error RefuseLong()
    {
        IsTooLong = !HasHeaders;
        return IsTooLong ? Http3Error.None : Http3Error.Message;
    }

    /// <summary>Resets the reader for another stream.</summary>
    public void Clear()
    {
        _section.Clear();
        Message.Clear();
        Trailers.Clear();
        _frames = default;
        _promised = 0;
        BodyLength = 0;
        IsSecure = false;
        IsConnect = false;
        IsHead = false;
        HasEnded = false;
        IsTooLong = false;
        HasHeaders = false;
        _hasTrailers = false;
    }
}
