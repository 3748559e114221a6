namespace Buoy.Http;

/// <summary>What tells where a message's body ends. In HTTP/2 it is the stream, and no header field.</summary>
public enum Framing : byte
{
    /// <summary>HTTP/1: Content-Length, Transfer-Encoding, or the close.</summary>
    Fields,

    /// <summary>HTTP/2: there is no body.</summary>
    Empty,

    /// <summary>HTTP/2: the bytes behind the headers are body, and its end is still to come.</summary>
    Open,

    /// <summary>HTTP/2: the bytes behind the headers are the whole body.</summary>
    Ended,
}
