using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;

namespace Buoy.Balancer.Engine.Io;

/// <summary>
/// A layer between a link and its socket: a TLS session, or one stream of an HTTP/2 connection. It is called only from
/// the shard's thread.
/// </summary>
internal unsafe interface IChannel
{
    /// <summary>May bytes bypass it, from socket to socket in the kernel?</summary>
    bool MaySplice { get; }

    /// <summary>
    /// The protocol negotiated by ALPN (<c>h2</c> or <c>http/1.1</c>), or null if there is none. It is known once the
    /// channel is open.
    /// </summary>
    string? Protocol { get; }

    /// <summary>The channel's TLS connection, for rules and logs, or null if it has none.</summary>
    Buoy.Tls.TlsConnection? Tls { get; }

    /// <summary>The reason why the channel failed to open.</summary>
    ConnectionError Failure { get; }

    /// <summary>It has given up on a peer that sent too many records without content.</summary>
    bool IsFlooded => false;

    /// <summary>
    /// Whether, since its last payload, the channel has met a protocol error or sent bytes of its own, such as a TLS
    /// alert. Those provoke a reset from a peer that has closed cleanly, so TCP no longer shows whether the payload was
    /// read.
    /// </summary>
    bool HidesPeersClose => false;

    /// <summary>
    /// Whether, after a short read, the channel itself still holds bytes, an end of file or an error. This does not
    /// cover its socket, which <see cref="Wire"/> keeps track of.
    /// </summary>
    bool HasMore { get; }

    /// <summary>
    /// Continues the handshake, such as that of TLS. Returns 0 once it is done, -EAGAIN while it waits for the peer, or
    /// another negative errno if it failed.
    /// </summary>
    nint Open();

    /// <summary>
    /// Works like a non-blocking recv(2). Returns the number of bytes, 0 at the end of file, or a negative errno. A
    /// channel with a socket returns -EAGAIN only after it has read that socket in the same call.
    /// </summary>
    nint Receive(byte* into, nint length);

    /// <summary>
    /// Works like a non-blocking send(2). Returns the number of bytes accepted, or a negative errno. A short count
    /// means that the send buffer is full. The caller must offer the rest again, starting with the same bytes, when the
    /// link is writable, because the channel may already have begun to process them.
    /// </summary>
    /// <param name="data">The bytes.</param>
    /// <param name="length">The number of bytes.</param>
    /// <param name="more">Whether more bytes, or the end of the output, follow at once.</param>
    nint Send(byte* data, nint length, bool more);

    /// <summary>Ends the channel's output. Nothing more will be sent.</summary>
    void End();

    /// <summary>Called when the link is closed. Its socket is closed right afterwards.</summary>
    void Close();
}

/// <summary>The socket beneath a channel. Its methods behave like those of <see cref="Poller"/>.</summary>
internal unsafe interface IUnderlyingSocket
{
    nint Receive(byte* into, nint length);

    nint Send(byte* data, nint length, bool more);

    /// <summary>shutdown(2) of the sending side.</summary>
    void End();
}

/// <summary>Creates the channels of a data plane. All shards call the same instance.</summary>
internal interface IChannelFactory
{
    /// <summary>Returns the channel for a new client connection, or null if it is a plain socket.</summary>
    /// <param name="bind">The bind line that accepted the client.</param>
    /// <param name="below">Its socket.</param>
    /// <param name="first">The connection's first bytes, which arrived together with its PROXY header.</param>
    IChannel? Accept(BindConfig bind, IUnderlyingSocket below, ReadOnlySpan<byte> first);

    /// <summary>Returns the channel for a new server connection, or null if it is a plain socket.</summary>
    /// <param name="server">The server.</param>
    /// <param name="below">Its socket.</param>
    /// <param name="name">The server name to send (SNI), or null for none.</param>
    /// <param name="isRetry">
    /// Whether an earlier attempt has failed, perhaps because of the TLS session that it resumed.
    /// </param>
    IChannel? Connect(ServerConfig server, IUnderlyingSocket below, string? name, bool isRetry = false);
}
