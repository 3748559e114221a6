using Buoy.Balancer.Rules;
using Buoy.Http;

namespace Buoy.Balancer.Engine.Io;

/// <summary>
/// The channel of a link flagged <see cref="LinkFlags.Stream"/>: one request and its response on a multiplexed
/// connection. Its bytes are the packed headers and the unframed body. The end of the message, trailers and resets are
/// kept separately.
/// </summary>
internal unsafe interface IMessageChannel : IChannel
{
    /// <summary>
    /// A read returns this once at the end of a body whose last bytes were read earlier. It is not an errno.
    /// </summary>
    const int EndOfBody = -4096;

    /// <summary>The link of its connection.</summary>
    Link* MuxLink { get; }

    StreamPosition Position { get; }

    /// <summary>Bytes that can be sent now.</summary>
    int Room { get; }

    /// <summary>The framing of the peer's message, as far as it has been read.</summary>
    Framing Framing { get; }

    /// <summary>The trailers, as packed fields.</summary>
    ReadOnlySpan<byte> Trailers { get; }

    /// <summary>The request's scheme is https.</summary>
    bool IsSecure { get; }

    /// <summary>The server has not processed the request, so it may be sent again.</summary>
    bool IsRefused { get; }

    /// <summary>
    /// Whether it is certain that the server has not processed the request. A refusal does not prove that, because a
    /// proxy also refuses a stream whose own server may have run the request.
    /// </summary>
    bool IsUnread => false;

    /// <summary>The client has its whole response and still uploads, and no server has asked it to stop.</summary>
    bool IsUploading { get; }

    /// <summary>
    /// The value with which an HTTP/1.1 server must respond to a WebSocket key that was generated here.
    /// </summary>
    byte[]? WebSocketAccept { get; }

    /// <summary>Why the peer reset it, as a code of RFC 9113, section 7.</summary>
    uint? ResetCode { get; }

    /// <summary>Makes a later reset of this stream carry the reason that the other stream's peer gave.</summary>
    void TakeReasonOf(IMessageChannel other);

    /// <summary>The next headers are followed by a plain body, which <see cref="EndAfter"/> ends.</summary>
    void BeginPlainBody();

    void DropTrailers();

    /// <summary>Ends the message, with these trailers, once this many more bytes have been sent.</summary>
    void EndAfter(int bytes, ReadOnlySpan<byte> trailers);
}
