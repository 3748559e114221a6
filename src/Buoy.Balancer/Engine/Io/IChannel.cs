using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Engine;

/// <summary>
/// What carries a link's bytes where that is not its socket alone: a TLS session, or one stream of an HTTP/2
/// connection. Calls come from the shard's thread only.
/// </summary>
internal unsafe interface IChannel
{
    /// <summary>May bytes bypass it, from socket to socket in the kernel?</summary>
    bool MaySplice { get; }

    /// <summary>
    /// What both ends agreed to speak (ALPN), known once it is open: <c>h2</c>, <c>http/1.1</c>; null = they said
    /// nothing of it.
    /// </summary>
    string? Protocol { get; }

    /// <summary>Its TLS, for rules and logs; null = there is none.</summary>
    Buoy.Tls.TlsConnection? Tls { get; }

    /// <summary>Why it did not open.</summary>
    ConnectionError Failure { get; }

    /// <summary>It has given up on a peer that sent too many records without content.</summary>
    bool IsFlooded => false;

    /// <summary>
    /// Since its last payload it has met a protocol error, or sent bytes of its own such as a TLS alert. Those draw a
    /// reset from a peer that has closed in good order, so TCP no longer tells whether the payload was read.
    /// </summary>
    bool HidesPeersClose => false;

    /// <summary>
    /// After a short read: the channel itself still holds bytes, an end or an error. This says nothing of its socket,
    /// which <see cref="Wire{TPoller}"/> keeps track of.
    /// </summary>
    bool HasMore { get; }

    /// <summary>
    /// Goes on with what both ends say before the first byte, as in a TLS handshake: 0 once that is done, -EAGAIN while
    /// the other end has to speak, another negative errno where it failed.
    /// </summary>
    nint Open();

    /// <summary>
    /// As recv(2) on a socket that does not block: the number of bytes, 0 for the end, or a negative errno. A channel
    /// with a socket returns -EAGAIN only after it has read that socket in the same call.
    /// </summary>
    nint Receive(byte* into, nint length);

    /// <summary>
    /// As send(2) on a socket that does not block: how many bytes are on their way, or a negative errno. Less than was
    /// offered says that there is no more room: the rest is offered again, the same bytes first, when the link is
    /// writable. The channel may have begun with them.
    /// </summary>
    /// <param name="data">The bytes.</param>
    /// <param name="length">Of them.</param>
    /// <param name="more">The end, or more bytes, follow at once.</param>
    nint Send(byte* data, nint length, bool more);

    /// <summary>No more will be sent.</summary>
    void End();

    /// <summary>The link is closed, its socket right after.</summary>
    void Close();
}

/// <summary>The socket beneath a channel; as <see cref="IPoller"/> has it.</summary>
internal unsafe interface IUnderlyingSocket
{
    nint Receive(byte* into, nint length);

    nint Send(byte* data, nint length, bool more);

    /// <summary>shutdown(2) of the sending side.</summary>
    void End();
}

/// <summary>Makes the channels of a data plane; one for all shards, called by each of them.</summary>
internal interface IChannelFactory
{
    /// <summary>A client's connection begins; null = its socket alone carries it.</summary>
    /// <param name="bind">Where it came in.</param>
    /// <param name="below">Its socket.</param>
    /// <param name="first">Bytes of it that came with its PROXY header.</param>
    IChannel? Accept(BindConfig bind, IUnderlyingSocket below, ReadOnlySpan<byte> first);

    /// <summary>A connection to a server was begun; likewise.</summary>
    /// <param name="server">The server.</param>
    /// <param name="below">Its socket.</param>
    /// <param name="name">The name that it is asked for (SNI); null = none.</param>
    /// <param name="isRetry">An attempt has failed, perhaps over the session that it resumed.</param>
    IChannel? Connect(ServerConfig server, IUnderlyingSocket below, string? name, bool isRetry = false);
}
