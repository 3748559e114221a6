namespace Buoy.Http.Http2;

public enum Http2EventKind : byte
{
    /// <summary>What is left of the input is no whole frame.</summary>
    None,

    /// <summary>A stream began. The bytes are its request's headers, packed; none = they are too long.</summary>
    Request,

    /// <summary>An answer to a stream that we opened, or an interim one, likewise.</summary>
    Answer,

    /// <summary>What came of a server is none. The stream is over.</summary>
    BadAnswer,

    /// <summary>
    /// The peer opens no more streams, and those above <see cref="Http2Connection.LastServed"/> are lost.
    /// </summary>
    Leaving,

    /// <summary>A request came that is none; it was refused, and there is no stream of it.</summary>
    Refused,

    /// <summary>A part of its body.</summary>
    Data,

    /// <summary>Its body is over, and packed fields follow.</summary>
    Trailers,

    /// <summary>It is over, by the peer's will or through its fault.</summary>
    Reset,

    /// <summary>The peer takes more: of this stream, or of all (null), as after a server's first settings.</summary>
    Room,

    /// <summary>The connection is lost; the peer was told why.</summary>
    Failed,
}

/// <summary>
/// What a frame means to whoever serves the connection. Its bytes are good until the next one is asked for.
/// </summary>
public readonly ref struct Http2Event(
    Http2EventKind kind, Http2Stream? stream = null, ReadOnlySpan<byte> bytes = default, bool ended = false,
    ErrorCode code = ErrorCode.InternalError)
{
    public readonly Http2EventKind Kind = kind;
    public readonly Http2Stream? Stream = stream;
    public readonly ReadOnlySpan<byte> Bytes = bytes;

    /// <summary>Nothing more comes of the stream.</summary>
    public readonly bool Ended = ended;

    /// <summary>The reason that the peer gave for a reset.</summary>
    public readonly ErrorCode Code = code;
}
