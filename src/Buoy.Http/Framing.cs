namespace Buoy.Http;

/// <summary>
/// How the end of a message's body is determined. In HTTP/2 the stream determines it, and not a header field.
/// </summary>
public enum Framing : byte
{
    /// <summary>HTTP/1: by Content-Length, Transfer-Encoding, or the closing of the connection.</summary>
    Fields,

    /// <summary>HTTP/2: there is no body.</summary>
    Empty,

    /// <summary>HTTP/2: the bytes after the headers are part of the body, and more may follow.</summary>
    Open,

    /// <summary>HTTP/2: the bytes after the headers are the whole body.</summary>
    Ended,
}
