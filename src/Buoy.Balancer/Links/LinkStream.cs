using System.Net;
using System.Runtime.InteropServices;
using Buoy.Balancer.Engine.Io;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Tls;

namespace Buoy.Balancer.Links;

/// <summary>
/// A connection of the runtime API, a peer, a log or a nameserver, with its TLS and PROXY header. No call blocks.
/// </summary>
internal sealed class LinkStream : IDisposable
{
    /// <summary>Bytes that one call reads from the socket, or encrypts.</summary>
    public const int Slice = 16384;
    public const int Again = -ControlSocket.EAgain;

    private readonly TlsPipe? _tls;
    private readonly List<byte> _wire;
    private bool _expectsHeader;

    /// <summary>
    /// The number of the caller's bytes that have been encrypted, but still wait in <see cref="_wire"/>.
    /// </summary>
    private int _encrypted;

    public LinkStream(int fd, ListenerConfig? listener = null)
        : this(fd, listener?.LinkTls, []) => _expectsHeader = listener is { AcceptProxy: true };

    public LinkStream(int fd, LinkTls? tls, ReadOnlySpan<byte> header)
    {
        Fd = fd;
        _tls = tls?.Open();
        _wire = _tls?.Records ?? [];
        _wire.InsertRange(0, header);
    }

    public int Fd { get; }

    /// <summary>The client's address from a PROXY header, or null.</summary>
    public IPEndPoint? Client { get; private set; }

    /// <summary>
    /// Whether the other side has closed or the connection has failed. The call that detects this may still deliver
    /// data.
    /// </summary>
    public bool HasEnded { get; private set; }

    /// <summary>Whether the connection was closed by a reset or a protocol error.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>The events to wait for. During a handshake the caller's data cannot be written.</summary>
    public PollEvents Interest(bool hasData) =>
        PollEvents.Readable | (_wire.Count > 0 || (hasData && _tls is not { IsOpen: false }) ? PollEvents.Writable : 0);

    /// <summary>
    /// Reads from the socket once, and appends the plaintext to the list. Returns false if nothing had arrived.
    /// </summary>
    public unsafe bool Receive(List<byte> clear)
    {
        Span<byte> buffer = stackalloc byte[Slice];
        int count = ControlSocket.Receive(Fd, buffer), start = 0;
        if (count > 0 && _expectsHeader)
        {
            var result = ProxyProtocol.Read(buffer[..count], out start, out var source, out _);
            _expectsHeader = result is not (ProxyHeaderResult.Addresses or ProxyHeaderResult.Own);
            if (_expectsHeader)
            {
                count = -ControlSocket.EInvalid;
            }

            Client = Sockets.Read(&source);
        }

        if (count <= 0)
        {
            HasFailed |= count is not (0 or Again);
            HasEnded |= count != Again;
            return HasEnded;
        }

        if (_tls is null)
        {
            clear.AddRange(buffer[start..count]);
            return true;
        }

        HasEnded = !_tls.Receive(buffer[start..count], clear);
        HasFailed = HasEnded && !_tls.IsOpen;

        // Errors are ignored: the sender may have closed before our session tickets reach it, and its data is still
        // valid.
        _ = Flush();
        return true;
    }

    /// <summary>
    /// Returns the number of bytes sent, or a negated errno. After <see cref="Again"/>, the next call must begin with
    /// the same data.
    /// </summary>
    public int Send(ReadOnlySpan<byte> data)
    {
        if (_tls is { IsOpen: true } && _encrypted == 0 && !data.IsEmpty)
        {
            _encrypted = Math.Min(data.Length, Slice);
            if (!_tls.Send(data[.._encrypted]))
            {
                return -ControlSocket.ENotConn;
            }
        }

        int error = Flush();
        if (error < 0)
        {
            return error;
        }

        int sent = _encrypted;
        _encrypted = 0;
        if (_tls is null)
        {
            return ControlSocket.Send(Fd, data);
        }

        if (_tls.IsOpen)
        {
            return sent;
        }

        if (HasEnded)
        {
            return -ControlSocket.ENotConn;
        }

        return Again;
    }

    /// <summary>
    /// Sends as much as the socket takes, and removes it from the list. Returns false if the connection is broken.
    /// </summary>
    public bool SendFrom(List<byte> waiting)
    {
        int sent = 0;
        int last = Flush();
        while (last >= 0 && sent < waiting.Count)
        {
            last = Send(CollectionsMarshal.AsSpan(waiting)[sent..]);
            if (last <= 0)
            {
                break;
            }

            sent += last;
        }

        waiting.RemoveRange(0, sent);
        return last is >= 0 or Again;
    }

    public void Dispose()
    {
        _tls?.Dispose();
        ControlSocket.Close(Fd);
    }

    private int Flush()
    {
        int sent = _wire.Count == 0 ? 0 : ControlSocket.Send(Fd, CollectionsMarshal.AsSpan(_wire));
        _wire.RemoveRange(0, Math.Max(sent, 0));
        if (sent < 0)
        {
            return sent;
        }

        if (_wire.Count > 0)
        {
            return Again;
        }

        return 0;
    }
}
