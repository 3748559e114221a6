using Buoy.Linux.Sockets;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Splice;

/// <summary>One of a connection's two sockets, with the data that is waiting to be written to it.</summary>
internal sealed unsafe class SocketEnd(int fd)
{
    private byte[] _rest = [];
    private int _at;

    /// <summary>The descriptor, or -1 once the socket has been closed or given back.</summary>
    public int Fd { get; private set; } = fd;

    /// <summary>
    /// The sequence numbers of the next byte to write and to read. They are known from the handover on.
    /// </summary>
    public uint Write, Read;

    /// <summary>Whether the socket has failed: it was reset by its peer, or the kernel gave up on it.</summary>
    public bool IsBroken { get; private set; }

    /// <summary>The total number of bytes that were read from the socket.</summary>
    public ulong Taken { get; private set; }

    /// <summary>Whether the peer has sent its FIN.</summary>
    public bool Ended { get; private set; }

    /// <summary>The number of bytes that wait for space in the send buffer.</summary>
    public int Waiting => _rest.Length - _at;

    /// <summary>The sequence number after the last byte that this process has written or queued for the peer.</summary>
    public uint SentTo => Write + (uint)Waiting;

    /// <summary>Returns the epoll events to wait for.</summary>
    public uint Interest(SocketEnd other)
    {
        uint readable = Ended || other.Waiting > 0 ? 0 : EPOLLIN;
        uint writable = Waiting > 0 ? EPOLLOUT : 0;
        return readable | writable;
    }

    /// <summary>The events that are currently registered with epoll, or 0 if the socket is not registered.</summary>
    public uint Watched { get; set; }

    /// <summary>
    /// Sends bytes to the peer, and queues what does not fit. Returns false if the connection is broken.
    /// </summary>
    public bool Send(ReadOnlySpan<byte> bytes)
    {
        if (Waiting > 0)
        {
            _rest = [.. _rest.AsSpan(_at), .. bytes];
            _at = 0;
            return true;
        }

        int sent = Try(bytes);
        if (sent >= 0 && sent < bytes.Length)
        {
            _rest = bytes[sent..].ToArray();
            _at = 0;
        }

        return sent >= 0;
    }

    /// <summary>Tries to send the queued bytes. Returns false if the connection is broken.</summary>
    public bool Flush()
    {
        while (Waiting > 0)
        {
            int sent = Try(_rest.AsSpan(_at));
            if (sent <= 0)
            {
                return sent == 0;
            }

            _at += sent;
        }

        _rest = [];
        _at = 0;
        return true;
    }

    /// <summary>
    /// Returns the number of bytes received, 0 if none are available or the peer has closed (<see cref="Ended"/>), or
    /// -1 if the connection is broken.
    /// </summary>
    public int Receive(Span<byte> into)
    {
        nint n;
        fixed (byte* p = into)
        {
            n = recv(Fd, p, into.Length, MSG_DONTWAIT);
        }

        if (n < 0)
        {
            IsBroken = *ErrnoLocation() is not (EAGAIN or EINTR);
            return IsBroken ? -1 : 0;
        }

        Ended |= n == 0;
        Read += (uint)n;
        Taken += (ulong)n;
        return (int)n;
    }

    /// <summary>Sends a FIN after the data already written. Called when the other peer has sent its FIN.</summary>
    public void End()
    {
        _ = shutdown(Fd, SHUT_WR);
        Write++;
    }

    /// <summary>Closes the socket. If <paramref name="silently"/> is set, nothing is sent to the peer.</summary>
    public void Close(bool silently)
    {
        if (Fd < 0)
        {
            return;
        }

        if (silently)
        {
            _ = TcpSequenceState.CloseSilently(Fd);
        }
        else
        {
            _ = close(Fd);
        }

        Fd = -1;
    }

    /// <summary>Gives up ownership of the socket, and returns the bytes that were still queued.</summary>
    public byte[] GiveAway()
    {
        Fd = -1;
        return _rest[_at..];
    }

    private int Try(ReadOnlySpan<byte> bytes)
    {
        fixed (byte* p = bytes)
        {
            nint n = send(Fd, p, bytes.Length, MSG_NOSIGNAL | MSG_DONTWAIT);
            if (n < 0)
            {
                IsBroken = *ErrnoLocation() is not (EAGAIN or EINTR);
                return IsBroken ? -1 : 0;
            }

            Write += (uint)n;
            return (int)n;
        }
    }
}
