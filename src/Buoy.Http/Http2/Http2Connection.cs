using System.Buffers.Binary;

namespace Buoy.Http.Http2;

/// <summary>
/// One side of an HTTP/2 connection (RFC 9113), without its socket. <see cref="Next"/> takes the peer's bytes and the
/// time, and returns events for the streams; the frames to send collect in <see cref="Output"/>. All connection errors
/// go through <see cref="Fail"/>, which closes the connection, and all stream errors through <see cref="Refuse"/>,
/// which resets the stream.
/// </summary>
public sealed class Http2Connection
{
    /// <summary>What a client begins with (RFC 9113, 3.4).</summary>
    public static ReadOnlySpan<byte> Preface => "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8;

    /// <summary>The largest frame payload that either side sends. A larger one is never negotiated.</summary>
    public const int MaxFrame = 16384;

    /// <summary>
    /// The PING that is sent with the first GOAWAY. Its acknowledgement shows that the peer has read the GOAWAY.
    /// </summary>
    private static ReadOnlySpan<byte> FarewellPing => "farewell"u8;

    private readonly Http2Scratch _tools;
    private readonly Http2Limits _limits;
    private readonly Func<Http2Stream> _newStream;
    private readonly ulong _seed;

    /// <summary>Whether this side is the client, which opened the connection and opens its streams.</summary>
    private readonly bool _client;
    private readonly HpackDecoder _decoder = new();
    private readonly FieldBlock _block = new();
    private readonly StreamTable _streams = new();
    private readonly ReceiveWindows _windows;
    private FrameFloodBudget _floodBudget;
    private PeerSettings _peer = new();

    /// <summary>The number of bytes of the preface that are still to come.</summary>
    private int _preface = Preface.Length;
    private bool _settled;

    /// <summary>When the frame that is being read came, ms.</summary>
    private long _now;

    /// <summary>The lowest stream id that the peer may no longer open, after the final GOAWAY.</summary>
    private int _end = int.MaxValue;

    /// <param name="tools">The buffers and limits that the shard's connections share.</param>
    /// <param name="newStream">Makes the streams that the peer opens.</param>
    /// <param name="seed">The seed for values that should look random, such as WebSocket keys.</param>
    /// <param name="now">The current time in ms.</param>
    /// <param name="client">Whether this side is the client.</param>
    public Http2Connection(Http2Scratch tools, Func<Http2Stream> newStream, ulong seed, long now, bool client = false)
    {
        _client = client;
        Output = new FrameBuffer(tools.Spare);
        _tools = tools;
        _limits = tools.Limits;
        _newStream = newStream;
        _seed = seed;
        _floodBudget = new FrameFloodBudget(_limits, now);
        if (client)
        {
            _preface = 0;
            Output.Append(Preface);
            Output.WriteSettings((Setting.EnablePush, 0), (Setting.InitialWindowSize, _limits.StreamWindow));
            _windows = new ReceiveWindows(_limits, Output);
            return;
        }

        Output.WriteSettings(
            (Setting.MaxConcurrentStreams, _limits.Streams), (Setting.InitialWindowSize, _limits.StreamWindow),
            (Setting.EnableConnectProtocol, _limits.WebSockets ? 1 : 0));
        _windows = new ReceiveWindows(_limits, Output);
    }

    /// <summary>Frames to send.</summary>
    public FrameBuffer Output { get; }

    /// <summary>The streams that are not closed.</summary>
    public List<Http2Stream> Streams => _streams.Open;

    /// <summary>
    /// Whether the last GOAWAY has been written. Nothing more is read, and the connection is to be closed.
    /// </summary>
    public bool IsOver { get; private set; }

    /// <summary>The number of streams that have ever been opened.</summary>
    public int Opened { get; private set; }

    /// <summary>The bytes of DATA that the connection's flow-control window still allows to be sent.</summary>
    public long SendWindow { get; private set; } = ReceiveWindows.First;

    public Http2Counts Counts;

    /// <summary>Whether a graceful shutdown has begun. The connection closes once its streams have finished.</summary>
    public bool IsLeaving { get; private set; }

    /// <summary>
    /// Whether no more streams will be opened: the peer has sent GOAWAY, or has read this side's GOAWAY.
    /// </summary>
    public bool HasLeft => _peerLeaves || _end != int.MaxValue;

    private bool _peerLeaves;

    /// <summary>The id of the last stream that the peer will process, from its GOAWAY.</summary>
    public int LastServed { get; private set; } = int.MaxValue;

    /// <summary>The peer's settings are known.</summary>
    public bool IsSettled => _settled;

    /// <summary>Whether the server accepts WebSockets and other upgrades (RFC 8441, 3).</summary>
    public bool TakesUpgrades => _peer.TakesUpgrades;

    internal Http2Limits Limits => _limits;

    /// <summary>The number of streams that the peer may have open at once.</summary>
    public int MaxStreams => _limits.Streams;

    /// <summary>
    /// Whether another stream may be opened. That needs the server's settings, which say whether it accepts a second
    /// one.
    /// </summary>
    public bool CanOpenStream =>
        _settled && !IsOver && !HasLeft && Streams.Count < Math.Min(_peer.Streams, _limits.Streams)
        && _streams.Highest < int.MaxValue - 2;

    /// <summary>
    /// Consumes whole frames from the input until one produces an event. The caller must pass the remaining input
    /// again, followed by any new bytes.
    /// </summary>
    public Http2Event Next(ref ReadOnlySpan<byte> input, long now)
    {
        _now = now;
        if (_preface > 0 && !TakePreface(ref input))
        {
            return Fail(ErrorCode.ProtocolError);
        }

        while (!IsOver && _preface == 0 && input.Length >= FrameHeader.Size)
        {
            var frame = FrameHeader.Read(input);
            if (frame.Length > MaxFrame)
            {
                return Fail(ErrorCode.FrameSizeError);
            }

            if (input.Length < FrameHeader.Size + frame.Length)
            {
                break;
            }

            var payload = input.Slice(FrameHeader.Size, frame.Length);
            input = input[(FrameHeader.Size + frame.Length)..];
            var met = Take(frame, payload);
            if (met.Kind != Http2EventKind.None)
            {
                return met;
            }
        }

        return default;
    }

    private bool TakePreface(ref ReadOnlySpan<byte> input)
    {
        int length = Math.Min(_preface, input.Length);
        bool right = input[..length].SequenceEqual(Preface.Slice(Preface.Length - _preface, length));
        _preface -= length;
        input = input[length..];
        return right;
    }

    private Http2Event Take(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        // No other frame may interrupt a field block, and SETTINGS must come first (RFC 9113, 4.3 and 3.4).
        bool interruptsBlock = _block.Stream != 0
            && (frame.Type != FrameType.Continuation || frame.Stream != _block.Stream);
        if (interruptsBlock || (!_settled && (frame.Type != FrameType.Settings || frame.Has(FrameFlags.Ack))))
        {
            return Fail(ErrorCode.ProtocolError);
        }

        switch (frame.Type)
        {
            case FrameType.Data:
                Counts.Data++;
                return TakeData(frame, payload);
            case FrameType.Headers:
                Counts.Headers++;
                return TakeHeaders(frame, payload);
            case FrameType.Priority:
                return TakePriority(frame, payload);
            case FrameType.RstStream:
                Counts.Resets++;
                return TakeReset(frame, payload);
            case FrameType.Settings:
                Counts.Settings++;
                return TakeSettings(frame, payload);
            case FrameType.PushPromise:
                return Fail(ErrorCode.ProtocolError); // clients never push, and push is disabled for servers (8.4)
            case FrameType.Ping:
                return TakePing(frame, payload);
            case FrameType.GoAway:
                Counts.GoAways++;
                return TakeGoAway(frame, payload);
            case FrameType.WindowUpdate:
                return TakeWindowUpdate(frame, payload);
            case FrameType.Continuation:
                return TakeContinuation(frame, payload);
            default:
                return CountOverheadFrame(); // unknown frame types are ignored (5.5)
        }
    }

    /// <summary>
    /// Charges an overhead frame to the flood budget, and returns false if that is exceeded. Servers are not limited,
    /// because the operator has chosen them.
    /// </summary>
    private bool AllowsOverheadFrame() => _client || _floodBudget.Take(_limits, _now);

    private bool AllowsUpdate() => _floodBudget.TakeUpdate() || AllowsOverheadFrame();

    /// <summary>Whether the peer has exceeded its <see cref="FrameFloodBudget"/>.</summary>
    public bool IsFlooded => _floodBudget.IsExceeded;

    /// <summary>Counts a frame that produces no event, and fails the connection if the peer is flooding.</summary>
    private Http2Event CountOverheadFrame() => AllowsOverheadFrame() ? default : Fail(ErrorCode.EnhanceYourCalm);

    /// <summary>Returns the event. If there is none, the frame counts as overhead.</summary>
    private Http2Event EventOrOverhead(Http2Event met) => met.Kind == Http2EventKind.None ? CountOverheadFrame() : met;

    /// <summary>Handles a connection error (RFC 9113, 5.4.1).</summary>
    private Http2Event Fail(ErrorCode code)
    {
        Counts.ConnectionErrors++;
        Close(code);
        return new Http2Event(Http2EventKind.Failed, code: code);
    }

    /// <summary>Handles a stream error (RFC 9113, 5.4.2). The stream may be closed already.</summary>
    private Http2Event Refuse(int id, Http2Stream? stream, ErrorCode code)
    {
        Counts.StreamErrors++;
        Output.Write(FrameType.RstStream, id, (int)code);
        if (stream is not null)
        {
            Remove(stream, byPeer: false);
        }

        if (!AllowsOverheadFrame())
        {
            return Fail(ErrorCode.EnhanceYourCalm);
        }

        if (stream is null)
        {
            return default;
        }

        return new Http2Event(Http2EventKind.Reset, stream);
    }

    // Streams.

    /// <summary>
    /// Handles a frame on a stream that is not open. <paramref name="mayBeLate"/> is true for types of frames that may
    /// still arrive after a stream was closed.
    /// </summary>
    private Http2Event OnClosed(FrameHeader frame, bool mayBeLate)
    {
        switch (_streams.PastOf(frame.Stream))
        {
            case StreamCloseState.Idle:
                return Fail(ErrorCode.ProtocolError);
            case StreamCloseState.ResetByUs:
            case var _ when mayBeLate:
                return default;
            case StreamCloseState.ResetByPeer:
                return Refuse(frame.Stream, null, ErrorCode.StreamClosed);
            case StreamCloseState.Skipped:
                return Fail(ErrorCode.ProtocolError); // 5.1.1
            default:
                return Fail(ErrorCode.StreamClosed);
        }
    }

    private void Remove(Http2Stream stream, bool? byPeer)
    {
        if (!stream.IsClosed)
        {
            _streams.Close(stream, byPeer);
            _windows.Close(stream);
        }
    }

    private void RemoveEnded(Http2Stream stream)
    {
        if (stream is { LocalEnded: true, RemoteEnded: true })
        {
            Remove(stream, byPeer: null);
        }
    }

    // Field blocks.

    private Http2Event TakeHeaders(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        if ((frame.Stream & 1) == 0)
        {
            return Fail(ErrorCode.ProtocolError); // the id is 0, or an even one, which only servers use (5.1.1)
        }

        if (!frame.TakePadding(ref payload, out var error))
        {
            return Fail(error);
        }

        bool dependsOnItself = false;
        if (frame.Has(FrameFlags.Priority))
        {
            if (payload.Length < 5)
            {
                return Fail(ErrorCode.FrameSizeError);
            }

            dependsOnItself = DependsOnItself(frame, payload);
            payload = payload[5..];
        }

        if (!frame.Has(FrameFlags.EndHeaders))
        {
            _block.Begin(frame, dependsOnItself, payload, _limits);
            return default;
        }

        return TakeBlock(frame, payload, dependsOnItself);
    }

    private Http2Event TakeContinuation(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        if (_block.Stream == 0)
        {
            return Fail(ErrorCode.ProtocolError);
        }

        if (!_block.Add(payload, _limits))
        {
            return Fail(ErrorCode.EnhanceYourCalm);
        }

        if (!frame.Has(FrameFlags.EndHeaders))
        {
            return default;
        }

        var met = TakeBlock(_block.First, _block.Bytes, _block.DependsOnItself);
        _block.End();
        return met;
    }

    /// <summary>
    /// Handles a complete field block. It is decoded even if it is then discarded, to keep the HPACK table in step with
    /// the peer's (4.3).
    /// </summary>
    private Http2Event TakeBlock(FrameHeader frame, ReadOnlySpan<byte> block, bool dependsOnItself)
    {
        int id = frame.Stream;
        var stream = _streams.Find(id);
        var head = _tools.Head;
        bool isResponse = _client && stream is not { HasResponse: true };
        var kind = FieldBlockKind.Answer;
        if (!isResponse)
        {
            kind = stream is null ? FieldBlockKind.Request : FieldBlockKind.Trailers;
        }

        head.Begin(kind);
        _decoder.Begin();
        HpackResult result;
        int room = _limits.Unpacked;
        while ((result = _decoder.Next(ref block, _tools.Scratch, out var name, out var value)) == HpackResult.Field)
        {
            // Limit the decoded size, because each byte of the block can expand to an entry as large as the whole
            // table.
            room -= name.Length + value.Length;
            if (room < 0)
            {
                return Fail(ErrorCode.EnhanceYourCalm);
            }

            head.Add(name, value);
        }

        if (result == HpackResult.Broken)
        {
            return Fail(ErrorCode.CompressionError);
        }

        if (stream is not null)
        {
            return isResponse ? TakeResponse(frame, stream) : TakeTrailers(frame, stream);
        }

        if (_client || id <= _streams.Highest)
        {
            return EventOrOverhead(OnClosed(frame, mayBeLate: false));
        }

        if (id >= _end)
        {
            return CountOverheadFrame(); // the GOAWAY has told the peer that this stream will be ignored (6.8)
        }

        _streams.Use(id);
        return Open(frame, dependsOnItself);
    }

    private Http2Event Open(FrameHeader frame, bool dependsOnItself)
    {
        int id = frame.Stream;
        bool ended = frame.Has(FrameFlags.EndStream);
        if (Streams.Count >= _limits.Streams)
        {
            return RefuseNew(id, ErrorCode.RefusedStream); // 5.1.2
        }

        var head = _tools.Head;
        var text = head.Finish(_seed + (uint)id);
        if (head.IsMalformed || dependsOnItself || (ended && head.Length > 0))
        {
            var met = RefuseNew(id, ErrorCode.ProtocolError); // 8.1.1
            if (met.Kind == Http2EventKind.Failed)
            {
                return met;
            }

            return new Http2Event(Http2EventKind.Refused);
        }

        Opened++;
        var stream = _newStream();
        stream.Id = id;
        stream.OpenedAt = _now;
        stream.SendWindow = _peer.Window;
        _windows.Open(stream);
        stream.Promised = head.IsConnect ? -1 : head.Length;
        stream.RemoteEnded = ended;
        stream.IsHead = head.IsHead;
        stream.IsSecure = head.IsSecure;
        stream.IsConnect = head.IsConnect;
        stream.IsUpgrade = head.IsUpgrade;
        stream.WebSocketAccept = WebSocketKey.AcceptOf(head.GeneratedKey, _limits);
        Streams.Add(stream);
        return new Http2Event(Http2EventKind.Request, stream, text, ended);
    }

    private Http2Event RefuseNew(int id, ErrorCode code)
    {
        _streams.NoteReset(id, byPeer: false);
        return Refuse(id, null, code);
    }

    /// <summary>Handles the headers of a response (RFC 9113, 8.1 and 8.3.2).</summary>
    private Http2Event TakeResponse(FrameHeader frame, Http2Stream stream)
    {
        bool ended = frame.Has(FrameFlags.EndStream);
        var head = _tools.Head;
        bool interim = head.Status < 200;
        bool tunnel = stream.IsConnect && head.Status is >= 200 and < 300;
        bool bodiless = stream.IsHead || head.Status is 204 or 304 || tunnel;
        var text = head.FinishResponse(tunnel && stream.IsUpgrade ? stream : null);
        bool lacksPromisedBody = ended && head.Length > 0 && !stream.IsHead && head.Status is not (204 or 304);
        if (head.IsMalformed || (interim && ended) || lacksPromisedBody)
        {
            return RefuseResponse(stream);
        }

        stream.HasResponse = !interim;
        stream.IsConnect &= interim || tunnel;
        if (interim || tunnel || ended)
        {
            stream.Promised = -1;
        }
        else
        {
            stream.Promised = bodiless ? 0 : head.Length;
        }

        stream.RemoteEnded = ended;
        RemoveEnded(stream);
        return new Http2Event(Http2EventKind.Answer, stream, text, ended);
    }

    private Http2Event RefuseResponse(Http2Stream stream)
    {
        var met = Refuse(stream.Id, stream, ErrorCode.ProtocolError);
        if (met.Kind == Http2EventKind.Failed)
        {
            return met;
        }

        return new Http2Event(Http2EventKind.BadAnswer, stream);
    }

    /// <summary>
    /// Handles a stream's second field block, which must end the stream and hold no pseudo-fields (RFC 9113, 8.1).
    /// </summary>
    private Http2Event TakeTrailers(FrameHeader frame, Http2Stream stream)
    {
        if (stream.RemoteEnded)
        {
            return Refuse(stream.Id, stream, ErrorCode.StreamClosed);
        }

        if (!frame.Has(FrameFlags.EndStream) || _tools.Head.IsMalformed || stream.Promised > 0)
        {
            return Refuse(stream.Id, stream, ErrorCode.ProtocolError);
        }

        if (_tools.Head.IsTooLong)
        {
            return Refuse(stream.Id, stream, ErrorCode.EnhanceYourCalm);
        }

        stream.RemoteEnded = true;
        RemoveEnded(stream);
        return new Http2Event(Http2EventKind.Trailers, stream, _tools.Head.Trailers, ended: true);
    }

    // Bodies.

    private Http2Event TakeData(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        if (frame.Stream == 0)
        {
            return Fail(ErrorCode.ProtocolError);
        }

        if (!frame.TakePadding(ref payload, out var error))
        {
            return Fail(error);
        }

        if (!_windows.Arrive(frame.Length))
        {
            return Fail(ErrorCode.FlowControlError);
        }

        var stream = _streams.Find(frame.Stream);
        if (stream is null || stream.RemoteEnded || frame.Length > stream.ReceiveWindow)
        {
            _windows.Take(frame.Length);
            Http2Event met;
            if (stream is null)
            {
                met = OnClosed(frame, mayBeLate: false);
            }
            else
            {
                var code = stream.RemoteEnded ? ErrorCode.StreamClosed : ErrorCode.FlowControlError;
                met = Refuse(stream.Id, stream, code);
            }

            return payload.IsEmpty ? EventOrOverhead(met) : met;
        }

        bool ended = frame.Has(FrameFlags.EndStream);
        stream.ReceiveWindow -= frame.Length;
        stream.Untaken += frame.Length;
        if (_client && !stream.HasResponse)
        {
            return RefuseResponse(stream); // the headers must come first (8.1)
        }

        if (stream.Promised >= 0)
        {
            stream.Promised -= payload.Length;
            if (stream.Promised < 0 || (ended && stream.Promised > 0))
            {
                return Refuse(stream.Id, stream, ErrorCode.ProtocolError); // 8.1.1
            }
        }

        stream.RemoteEnded = ended;
        RemoveEnded(stream);
        _windows.Take(stream, frame.Length - payload.Length); // padding counts as consumed at once
        if (payload.IsEmpty && !ended && !AllowsOverheadFrame())
        {
            return Fail(ErrorCode.EnhanceYourCalm);
        }

        return new Http2Event(Http2EventKind.Data, stream, payload, ended);
    }

    /// <summary>
    /// Marks bytes of a stream's body as forwarded, so that they can be returned to the receive windows.
    /// </summary>
    public void Take(Http2Stream stream, int bytes)
    {
        if (!IsOver)
        {
            _windows.Take(stream, bytes);
        }
    }

    public void UpdateWindow() => _windows.Update();

    // Other frames.

    private Http2Event TakeGoAway(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        if (frame.Stream != 0 || payload.Length < 8)
        {
            return Fail(frame.Stream != 0 ? ErrorCode.ProtocolError : ErrorCode.FrameSizeError);
        }

        _peerLeaves = true;
        LastServed = BinaryPrimitives.ReadInt32BigEndian(payload) & int.MaxValue;
        if (AllowsOverheadFrame())
        {
            return new Http2Event(Http2EventKind.Leaving);
        }

        return Fail(ErrorCode.EnhanceYourCalm);
    }

    private Http2Event TakePriority(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        if (frame.Stream == 0)
        {
            return Fail(ErrorCode.ProtocolError);
        }

        // Priorities are ignored (5.3.2), but RFC 7540 forbids a stream that depends on itself.
        var error = ErrorCode.NoError;
        if (payload.Length != 5)
        {
            error = ErrorCode.FrameSizeError;
        }
        else if (DependsOnItself(frame, payload))
        {
            error = ErrorCode.ProtocolError;
        }

        if (error == ErrorCode.NoError)
        {
            return CountOverheadFrame();
        }

        // An idle stream cannot be reset.
        if (frame.Stream > _streams.Highest)
        {
            return Fail(error);
        }

        return Refuse(frame.Stream, _streams.Find(frame.Stream), error);
    }

    private static bool DependsOnItself(FrameHeader frame, ReadOnlySpan<byte> priority) =>
        (BinaryPrimitives.ReadInt32BigEndian(priority) & int.MaxValue) == frame.Stream;

    private Http2Event TakeReset(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        if (frame.Stream == 0)
        {
            return Fail(ErrorCode.ProtocolError);
        }

        if (payload.Length != 4)
        {
            return Fail(ErrorCode.FrameSizeError);
        }

        var stream = _streams.Find(frame.Stream);
        var code = (ErrorCode)BinaryPrimitives.ReadInt32BigEndian(payload);
        var met = stream is null ? OnClosed(frame, mayBeLate: true) : new(Http2EventKind.Reset, stream, code: code);
        if (stream is not null)
        {
            Remove(stream, byPeer: true);
        }
        else
        {
            _streams.NotePeersReset(frame.Stream);
        }

        if (met.Kind == Http2EventKind.Failed || _now - stream?.OpenedAt >= Http2Stream.RapidResetMs
            || AllowsOverheadFrame())
        {
            return met;
        }

        return Fail(ErrorCode.EnhanceYourCalm);
    }

    private Http2Event TakePing(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        if (frame.Stream != 0)
        {
            return Fail(ErrorCode.ProtocolError);
        }

        if (payload.Length != 8)
        {
            return Fail(ErrorCode.FrameSizeError);
        }

        if (!frame.Has(FrameFlags.Ack))
        {
            Output.Write(FrameType.Ping, FrameFlags.Ack, 0, payload);
        }
        else if (IsLeaving && _end == int.MaxValue && payload.SequenceEqual(FarewellPing))
        {
            _end = _streams.Highest + 1;
            Output.WriteGoAway(_streams.Highest, ErrorCode.NoError);
        }

        return CountOverheadFrame();
    }

    private Http2Event TakeWindowUpdate(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        if (payload.Length != 4)
        {
            return Fail(ErrorCode.FrameSizeError);
        }

        int more = BinaryPrimitives.ReadInt32BigEndian(payload) & int.MaxValue;
        if (frame.Stream == 0)
        {
            SendWindow += more;
            if (more == 0)
            {
                return Fail(ErrorCode.ProtocolError);
            }

            if (SendWindow > int.MaxValue)
            {
                return Fail(ErrorCode.FlowControlError);
            }

            if (!AllowsUpdate())
            {
                return Fail(ErrorCode.EnhanceYourCalm);
            }

            return new Http2Event(Http2EventKind.Room);
        }

        var stream = _streams.Find(frame.Stream);
        if (stream is null)
        {
            var met = OnClosed(frame, mayBeLate: true);
            if (met.Kind != Http2EventKind.None)
            {
                return met;
            }

            if (more == 0)
            {
                return Refuse(frame.Stream, null, ErrorCode.ProtocolError);
            }

            if (AllowsUpdate())
            {
                return default;
            }

            return Fail(ErrorCode.EnhanceYourCalm);
        }

        stream.SendWindow += more;
        if (more == 0)
        {
            return Refuse(stream.Id, stream, ErrorCode.ProtocolError);
        }

        if (stream.SendWindow > int.MaxValue)
        {
            return Refuse(stream.Id, stream, ErrorCode.FlowControlError);
        }

        if (!AllowsUpdate())
        {
            return Fail(ErrorCode.EnhanceYourCalm);
        }

        return new Http2Event(Http2EventKind.Room, stream);
    }

    private Http2Event TakeSettings(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        if (frame.Stream != 0)
        {
            return Fail(ErrorCode.ProtocolError);
        }

        if (payload.Length % 6 != 0 || (frame.Has(FrameFlags.Ack) && payload.Length > 0))
        {
            return Fail(ErrorCode.FrameSizeError);
        }

        if (frame.Has(FrameFlags.Ack))
        {
            _windows.Settle(Streams);
            return CountOverheadFrame();
        }

        int before = _peer.Window;
        bool first = !_settled;
        var error = _peer.Take(payload, isServer: _client);
        if (error != ErrorCode.NoError)
        {
            return Fail(error);
        }

        _settled = true;
        Output.Write(FrameType.Settings, FrameFlags.Ack, 0, default);
        if (!AllowsOverheadFrame())
        {
            return Fail(ErrorCode.EnhanceYourCalm);
        }

        foreach (var stream in Streams)
        {
            // The window may become negative (6.9.2).
            stream.SendWindow += _peer.Window - before;
            if (stream.SendWindow > int.MaxValue)
            {
                return Fail(ErrorCode.FlowControlError);
            }
        }

        if (_peer.Window > before || (first && _client))
        {
            return new Http2Event(Http2EventKind.Room);
        }

        return default;
    }

    // Sending on streams.

    /// <summary>Opens a stream to the server; <see cref="CanOpenStream"/> says whether that is possible.</summary>
    public void Open(Http2Stream stream)
    {
        stream.Id = _streams.Highest == 0 ? 1 : _streams.Highest + 2;
        _streams.Use(stream.Id);
        stream.SendWindow = _peer.Window;
        _windows.Open(stream);
        Streams.Add(stream);
        Opened++;
    }

    public bool IsClient => _client;

    /// <summary>Returns how many bytes of body the flow-control windows allow to be sent on a stream now.</summary>
    public int SpaceFor(Http2Stream stream) => (int)Math.Max(0, Math.Min(stream.SendWindow, SendWindow));

    /// <summary>
    /// Writes the table size update that must start a block, if one is due. Returns the number of bytes written, 0 or
    /// 1.
    /// </summary>
    public int BeginBlock(Span<byte> into)
    {
        if (!_peer.AwaitsTableSize)
        {
            return 0;
        }

        _peer.AwaitsTableSize = false;
        into[0] = HpackEncoder.NoTable;
        return 1;
    }

    /// <summary>Sends a field block as HEADERS, and as many CONTINUATION frames as it needs.</summary>
    public void SendBlock(Http2Stream stream, ReadOnlySpan<byte> block, bool ended)
    {
        var type = FrameType.Headers;
        var flags = ended ? FrameFlags.EndStream : FrameFlags.None;
        do
        {
            var part = block[..Math.Min(block.Length, MaxFrame)];
            block = block[part.Length..];
            Output.Write(type, block.IsEmpty ? flags | FrameFlags.EndHeaders : flags, stream.Id, part);
            type = FrameType.Continuation;
            flags = FrameFlags.None;
        }
        while (!block.IsEmpty);
        if (ended)
        {
            EndSending(stream);
        }
    }

    /// <summary>Sends DATA frames. The data must be no longer than <see cref="SpaceFor"/> allows.</summary>
    public void SendData(Http2Stream stream, ReadOnlySpan<byte> data, bool ended)
    {
        stream.SendWindow -= data.Length;
        SendWindow -= data.Length;
        _floodBudget.ExpectUpdates(data.Length);
        _ = Output.Reserve(data.Length + ((1 + (data.Length / MaxFrame)) * FrameHeader.Size));
        do
        {
            var part = data[..Math.Min(data.Length, MaxFrame)];
            data = data[part.Length..];
            Output.Write(
                FrameType.Data, ended && data.IsEmpty ? FrameFlags.EndStream : FrameFlags.None, stream.Id, part);
            _floodBudget.Earn(_limits);
        }
        while (!data.IsEmpty);
        if (ended)
        {
            EndSending(stream);
        }
    }

    private void EndSending(Http2Stream stream)
    {
        _floodBudget.Earn(_limits);
        stream.LocalEnded = true;
        RemoveEnded(stream);
    }

    /// <summary>
    /// Abandons a stream, and resets it if it is not closed. If the whole response was sent, the reset has NO_ERROR,
    /// which tells the client that the rest of the request is not needed (RFC 9113, 8.1).
    /// </summary>
    public void Leave(Http2Stream stream, ErrorCode code)
    {
        if (!IsOver)
        {
            _windows.Take(stream.Untaken);
        }

        stream.Untaken = 0;
        if (stream.Id == 0 || stream.IsClosed)
        {
            return;
        }

        if (!IsOver)
        {
            Output.Write(
                FrameType.RstStream, stream.Id, (int)(stream.LocalEnded && !_client ? ErrorCode.NoError : code));
        }

        Remove(stream, byPeer: false);
    }

    // Shutdown.

    /// <summary>
    /// Starts a graceful shutdown with a GOAWAY that tells the peer to open no more streams. Streams that it opens
    /// before it has read that are still served. A second GOAWAY then names the last one (RFC 9113, 6.8).
    /// </summary>
    public void BeginLeaving()
    {
        if (!IsLeaving && !IsOver)
        {
            IsLeaving = true;
            Output.WriteGoAway(int.MaxValue, ErrorCode.NoError);
            Output.Write(FrameType.Ping, FrameFlags.None, 0, FarewellPing);
        }
    }

    /// <summary>Stops reading, and sends a GOAWAY with the error code and the highest stream id.</summary>
    public void Close(ErrorCode code)
    {
        if (!IsOver)
        {
            IsOver = true;
            Output.WriteGoAway(_streams.Highest, code);
        }
    }
}
