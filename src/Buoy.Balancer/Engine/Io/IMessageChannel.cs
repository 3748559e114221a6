using Buoy.Balancer.Rules;
using Buoy.Http;

namespace Buoy.Balancer.Engine;

/// <summary>
/// The channel of a link flagged <see cref="LinkFlags.Stream"/>: one request and its response on a connection that
/// carries many. Packed headers and the plain body are its bytes. The end, trailers and resets are kept beside them.
/// </summary>
internal unsafe interface IMessageChannel : IChannel
{
    /// <summary>
    /// What a read returns, once, for the end of a body whose last bytes were read earlier. No errno.
    /// </summary>
    const int EndOfBody = -4096;

    /// <summary>The link of its connection.</summary>
    Link* MuxLink { get; }

    StreamPosition Position { get; }

    /// <summary>Bytes that can be sent now.</summary>
    int Room { get; }

    /// <summary>Of the peer's message, as far as it was read.</summary>
    Framing Framing { get; }

    /// <summary>Packed fields.</summary>
    ReadOnlySpan<byte> Trailers { get; }

    /// <summary>The request's scheme is https.</summary>
    bool IsSecure { get; }

    /// <summary>The server has not processed the request, so it may be sent again.</summary>
    bool IsRefused { get; }

    /// <summary>That is certain. A proxy also refuses a stream whose own server may have run the request.</summary>
    bool IsUnread => false;

    /// <summary>The client has its whole response and still uploads, and no server has asked it to stop.</summary>
    bool IsUploading { get; }

    /// <summary>What an HTTP/1.1 server must respond to a WebSocket key that was made here.</summary>
    byte[]? WebSocketAccept { get; }

    /// <summary>Why the peer reset it, as a code of RFC 9113, section 7.</summary>
    uint? ResetCode { get; }

    /// <summary>Should this stream be reset, it is for the reason that the other side gave.</summary>
    void TakeReasonOf(IMessageChannel other);

    /// <summary>The next headers are followed by a plain body, which <see cref="EndAfter"/> ends.</summary>
    void BeginPlainBody();

    void DropTrailers();

    /// <summary>The message ends after so many more bytes were sent.</summary>
    void EndAfter(int bytes, ReadOnlySpan<byte> trailers);
}
