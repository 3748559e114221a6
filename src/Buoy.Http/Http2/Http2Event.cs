namespace Buoy.Http.Http2;

public enum Http2EventKind : byte
{
    /// <summary>There is no event: the rest of the input is less than a whole frame.</summary>
    None,

    /// <summary>
    /// The peer has opened a stream. The bytes are its request's packed headers, or empty if those are too long.
    /// </summary>
    Request,

    /// <summary>
    /// A final or interim response has arrived on a stream that this side opened. The bytes are its packed headers.
    /// </summary>
    Answer,

    /// <summary>The server's response is malformed, and the stream has been reset.</summary>
    BadAnswer,

    /// <summary>
    /// The peer has sent GOAWAY. It will not process streams above <see cref="Http2Connection.LastServed"/>.
    /// </summary>
    Leaving,

    /// <summary>A malformed request was refused, and no stream was created for it.</summary>
    Refused,

    /// <summary>The bytes are a part of a stream's body.</summary>
    Data,

    /// <summary>A stream's body has ended, and the bytes are its packed trailers.</summary>
    Trailers,

    /// <summary>A stream was reset, by the peer or because of the peer's error.</summary>
    Reset,

    /// <summary>
    /// More may be sent on this stream, or on all streams if the stream is null, as after a server's first SETTINGS.
    /// </summary>
    Room,

    /// <summary>A connection error has occurred, and a GOAWAY with the reason has been written.</summary>
    Failed,
}

/// <summary>
/// What a frame means to the code that serves the connection. Its bytes are valid until the next event is read.
/// </summary>
public readonly ref struct Http2Event(
    Http2EventKind kind, Http2Stream? stream = null, ReadOnlySpan<byte> bytes = default, bool ended = false,
    ErrorCode code = ErrorCode.InternalError)
{
    public readonly Http2EventKind Kind = kind;
    public readonly Http2Stream? Stream = stream;
    public readonly ReadOnlySpan<byte> Bytes = bytes;

    /// <summary>Whether the peer has ended the stream.</summary>
    public readonly bool Ended = ended;

    /// <summary>The reason that the peer gave for a reset.</summary>
    public readonly ErrorCode Code = code;
}
