using System.Buffers.Text;

namespace Buoy.Http.Http2;

/// <summary>
/// Turns a response, or a request to a server, into frames. The headers must be passed whole
/// (<see cref="StoredHeaders"/>). The body may come in any pieces, and is consumed as far as the peer's windows allow.
/// A body from HTTP/1.1 ends where its headers say. A body from another stream is plain bytes, whose end and trailers
/// are passed separately (<see cref="EndAfter"/>).
/// </summary>
public struct MessageWriter
{
    private enum Part : byte
    {
        Head,

        /// <summary>A body whose length is given by Content-Length.</summary>
        Length,
        ChunkSize,
        ChunkData,

        /// <summary>The CR LF after a chunk's data.</summary>
        ChunkEnd,
        Trailers,

        /// <summary>A body that lasts until the caller signals its end.</summary>
        Rest,
        Done,
    }

    private Part _part;
    private long _left;

    /// <summary>Collects the trailers, or a chunk's size line.</summary>
    private ByteQueue? _line;

    /// <summary>
    /// The bytes still to be consumed before the end that <see cref="EndAfter"/> announced, or 0 if none was announced.
    /// </summary>
    private int _untilEnd;

    /// <summary>Whether the body is plain bytes, regardless of Content-Length and Transfer-Encoding.</summary>
    public bool IsPlain { get; set; }

    /// <summary>Whether anything other than interim responses has been written.</summary>
    public readonly bool IsBegun => _part != Part.Head;

    /// <summary>Resets the writer for another message.</summary>
    public void Clear()
    {
        _line?.Clear();
        this = new MessageWriter { _line = _line };
    }

    /// <summary>
    /// Consumes bytes of the message, and returns how many. That is fewer than were passed if there is no space for
    /// more, and -1 if they are not a valid message.
    /// </summary>
    /// <param name="frames">Receives the frames.</param>
    /// <param name="data">The next bytes of the message.</param>
    /// <param name="max">
    /// A further limit on the bytes of body to write, in addition to the flow-control windows.
    /// </param>
    /// <param name="scratch">Space for encoding field blocks, twice as large as the longest headers.</param>
    public int Take<T>(T frames, ReadOnlySpan<byte> data, int max, byte[] scratch)
        where T : struct, IFrameWriter
    {
        int all = data.Length;
        while (!data.IsEmpty)
        {
            int taken;
            switch (_part)
            {
                case Part.Head:
                    taken = TakeHead(frames, data, scratch);
                    if (taken == 0)
                    {
                        return all - data.Length;
                    }

                    break;
                case Part.Length or Part.ChunkData or Part.Rest:
                    int room = Math.Min(max, frames.Space);
                    taken = (int)Math.Min(Math.Min(data.Length, room), _part == Part.Rest ? int.MaxValue : _left);
                    if (taken == 0)
                    {
                        return all - data.Length;
                    }

                    max -= taken;
                    TakeBody(frames, data[..taken]);
                    break;
                case Part.Done:
                    return all; // bytes beyond the announced end are discarded
                default:
                    taken = TakeLine(frames, data, scratch);
                    break;
            }

            if (taken < 0)
            {
                return -1;
            }

            data = data[taken..];
            if (_untilEnd > 0)
            {
                _untilEnd -= taken;
                if (_untilEnd == 0)
                {
                    End(frames, scratch);
                }
            }
        }

        return all;
    }

    private void TakeBody<T>(T frames, ReadOnlySpan<byte> data)
        where T : struct, IFrameWriter
    {
        _left -= data.Length;
        bool last = (_part == Part.Length && _left == 0) || EndsWith(data.Length);
        frames.SendData(data, last);
        if (last)
        {
            _part = Part.Done;
        }
        else if (_part == Part.ChunkData && _left == 0)
        {
            _part = Part.ChunkEnd;
        }
    }

    /// <summary>Whether a frame with this many bytes ends the stream. It does not if trailers follow.</summary>
    private readonly bool EndsWith(int bytes) => _untilEnd == bytes && _line is not { Length: > 0 };

    /// <summary>
    /// Announces that a plain body ends after this many more bytes have been consumed, including any bytes of the
    /// headers.
    /// </summary>
    /// <param name="trailers">Packed fields.</param>
    public void EndAfter<T>(T frames, int bytes, ReadOnlySpan<byte> trailers, byte[] scratch)
        where T : struct, IFrameWriter
    {
        if (!trailers.IsEmpty)
        {
            _line ??= new ByteQueue();
            _line.Append(trailers);
        }

        _untilEnd = bytes;
        if (bytes == 0)
        {
            End(frames, scratch);
        }
    }

    /// <summary>
    /// Signals the end of the input. That ends a body without a stated length; any other body stays unfinished.
    /// </summary>
    public void End<T>(T frames, byte[] scratch)
        where T : struct, IFrameWriter
    {
        if (_part == Part.Rest)
        {
            EndBody(frames, _line is null ? default : _line.Bytes, packed: true, scratch);
        }
    }

    private int TakeHead<T>(T frames, ReadOnlySpan<byte> data, byte[] scratch)
        where T : struct, IFrameWriter
    {
        var head = new StoredHeaders(data);
        int end = head.Length;
        if (end == 0)
        {
            return -1;
        }

        if (frames is Http2Frames { Connection: { IsClient: true } connection, Stream: var stream })
        {
            var protocol = stream.IsUpgrade ? UpgradeOf(head.Find("upgrade"u8)) : default;
            if (!protocol.IsEmpty && !connection.TakesUpgrades
                && (!connection.IsSettled || protocol.SequenceEqual("websocket"u8)))
            {
                // Wait for the server's settings, which say whether it accepts upgrades. If it does not, a WebSocket
                // fails. Other upgrades are only offers, and are left out.
                return connection.IsSettled ? -1 : 0;
            }

            stream.IsUpgrade = !protocol.IsEmpty && connection.TakesUpgrades;
            stream.Upgrade = stream.IsUpgrade ? protocol.ToArray() : null;
            TakeRequest(connection, stream, head, scratch);
            return end;
        }

        var status = head.First;
        bool switches = frames.IsUpgrade && status.SequenceEqual("101"u8);
        bool tunnel = switches || (frames.IsConnect && !frames.IsUpgrade && status[0] == '2');
        int at = frames.BeginBlock(scratch);
        at += T.WriteStatus(scratch.AsSpan(at), switches ? "200"u8 : status);
        _part = Part.Rest;
        _left = 0;
        at += WriteFields<T>(head.Fields, scratch.AsSpan(at), switches ? "sec-websocket-accept"u8 : default);
        if (status[0] == '1' && !switches)
        {
            frames.SendBlock(scratch.AsSpan(0, at), ended: false);
            _part = Part.Head;
            return end;
        }

        bool empty = false;
        if (tunnel)
        {
            _part = Part.Rest;
        }
        else
        {
            bool isBodiless = frames.IsHead || status.SequenceEqual("204"u8) || status.SequenceEqual("304"u8);
            empty = isBodiless || (_part == Part.Length && _left == 0) || EndsWith(end);
            if (empty)
            {
                _part = Part.Done;
            }
        }

        frames.SendBlock(scratch.AsSpan(0, at), empty);
        return end;
    }

    /// <summary>RFC 9113, 8.3.1: a request's method, target and Host become pseudo-fields.</summary>
    private void TakeRequest(Http2Connection connection, Http2Stream stream, in StoredHeaders head, byte[] scratch)
    {
        // The stream gets its id only here, because ids must rise in the order in which requests are sent (RFC 9113,
        // 5.1.1).
        connection.Open(stream);
        var method = head.First;
        var target = head.Second;
        stream.IsHead = method.SequenceEqual("HEAD"u8);
        stream.IsConnect = stream.IsUpgrade || method.SequenceEqual("CONNECT"u8);
        int at = connection.BeginBlock(scratch);
        at += HpackEncoder.WriteMethod(scratch.AsSpan(at), stream.IsUpgrade ? "CONNECT"u8 : method);
        var host = head.Find("host"u8);
        if (stream.IsConnect && !stream.IsUpgrade)
        {
            host = target;
        }
        else
        {
            var parts = new TargetParts(target);
            if (host.IsEmpty && parts.IsAbsolute)
            {
                host = parts.HostAndPort;
            }

            scratch[at++] = stream.IsSecure ? HpackEncoder.Https : HpackEncoder.Http;
            at += HpackEncoder.Write(scratch.AsSpan(at), HpackEncoder.Path, parts.OriginForm);
        }

        if (stream.IsUpgrade)
        {
            at += HpackEncoder.Write(scratch.AsSpan(at), ":protocol"u8, stream.Upgrade);
            stream.WebSocketAccept = WebSocketKey.AcceptOf(head.Find("sec-websocket-key"u8), connection.Limits);
        }

        if (!host.IsEmpty)
        {
            at += HpackEncoder.Write(scratch.AsSpan(at), HpackEncoder.Authority, host);
        }

        _part = Part.Rest;
        _left = 0;
        at += WriteFields<Http2Frames>(head.Fields, scratch.AsSpan(at), "host"u8);
        bool empty = !stream.IsConnect
            && (IsPlain ? EndsWith(head.Length) : _part == Part.Rest || (_part == Part.Length && _left == 0));
        if (empty)
        {
            _part = Part.Done;
        }
        else if (stream.IsConnect)
        {
            _part = Part.Rest;
        }

        connection.SendBlock(stream, scratch.AsSpan(0, at), empty);
    }

    /// <summary>
    /// Chooses which of a request's offered protocols to ask for in HTTP/2. Returns an empty span if none fits.
    /// </summary>
    private static ReadOnlySpan<byte> UpgradeOf(ReadOnlySpan<byte> offered)
    {
        if (HttpHead.Contains(offered, "websocket"u8))
        {
            return "websocket"u8;
        }

        int comma = offered.IndexOf((byte)',');
        var first = HttpHead.Trim(comma >= 0 ? offered[..comma] : offered);
        return HeaderValidator.MayUpgradeTo(first) ? first : default;
    }

    /// <summary>
    /// Encodes headers or trailers, except the connection-specific fields of HTTP/1.1 (RFC 9113, 8.2.2). It also notes
    /// how the fields frame the body.
    /// </summary>
    private int WriteFields<T>(FieldReader fields, Span<byte> into, ReadOnlySpan<byte> without)
        where T : struct, IFrameWriter
    {
        int written = 0;
        Span<byte> lower = stackalloc byte[PackedHeaders.MaxName];
        while (fields.Next(out var given, out var value))
        {
            if (given.Length > lower.Length)
            {
                // The names of trailers have no limit of their own.
                lower = new byte[given.Length];
            }

            scoped var name = given;
            if (!fields.IsPacked)
            {
                given.CopyTo(lower);
                _ = System.Text.Ascii.ToLowerInPlace(lower[..given.Length], out _);
                name = lower[..given.Length];
            }
            else if (value is [<= (byte)' ', ..] or [.., <= (byte)' '])
            {
                // A rule may write blanks around a value, for which a peer may refuse the message (RFC 9113, 8.2.1).
                value = HttpHead.Trim(value);
            }

            if (!IsOfConnection(name, value) && !name.SequenceEqual(without))
            {
                written += T.WriteField(into[written..], name, value);
            }
        }

        return written;
    }

    private bool IsOfConnection(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        switch (name.Length)
        {
            case 14 when _part == Part.Rest && !IsPlain && name.SequenceEqual("content-length"u8):
                _part = Utf8Parser.TryParse(value, out _left, out _) ? Part.Length : Part.Rest;
                return false;
            case 17 when name.SequenceEqual("transfer-encoding"u8):
                if (!IsPlain && _part != Part.Done)
                {
                    _part = Part.ChunkSize;
                }

                return true;
            case 7 or 10 or 16:
                return name.SequenceEqual("connection"u8) || name.SequenceEqual("keep-alive"u8)
                    || name.SequenceEqual("proxy-connection"u8) || name.SequenceEqual("upgrade"u8);
            default:
                return false;
        }
    }

    /// <summary>
    /// Consumes the lines between chunks, and the trailers after the last one. The balancer has written them itself, so
    /// they end in CR LF and have no extensions.
    /// </summary>
    private int TakeLine<T>(T frames, ReadOnlySpan<byte> data, byte[] scratch)
        where T : struct, IFrameWriter
    {
        int end = data.IndexOf((byte)'\n') + 1;
        _line ??= new ByteQueue();
        _line.Append(end == 0 ? data : data[..end]);
        if (end == 0)
        {
            return data.Length;
        }

        var lines = _line.Bytes;
        if (_part == Part.Trailers)
        {
            if (lines.SequenceEqual("\r\n"u8) || lines.EndsWith("\n\r\n"u8))
            {
                EndBody(frames, lines[..^2], packed: false, scratch);
            }

            return end;
        }

        if (_part == Part.ChunkEnd)
        {
            _part = Part.ChunkSize;
        }
        else
        {
            if (!Utf8Parser.TryParse(lines, out _left, out int digits, 'x') || digits == 0)
            {
                return -1;
            }

            _part = _left == 0 ? Part.Trailers : Part.ChunkData;
        }

        _line.Clear();
        return end;
    }

    private void EndBody<T>(T frames, ReadOnlySpan<byte> trailers, bool packed, byte[] scratch)
        where T : struct, IFrameWriter
    {
        _part = Part.Done;
        if (trailers.IsEmpty)
        {
            frames.SendData(default, ended: true);
        }
        else
        {
            int at = frames.BeginBlock(scratch);
            at += WriteFields<T>(new FieldReader(trailers, packed), scratch.AsSpan(at), default);
            frames.SendBlock(scratch.AsSpan(0, at), ended: true);
        }

        _line?.Clear();
    }
}
