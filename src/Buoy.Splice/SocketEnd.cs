using Buoy.Linux;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Splice;

/// <summary>One of a connection's two sockets, with what was read for it and does not fit into it yet.</summary>
internal sealed unsafe class SocketEnd(int fd)
{
    private byte[] _rest = [];
    private int _at;

    /// <summary>The descriptor; -1: the kernel's part has taken its place.</summary>
    public int Fd { get; private set; } = fd;

    /// <summary>Numbers of the next byte to write and to read; known from the hand-over on.</summary>
    public uint Write, Read;

    /// <summary>It failed: reset by its peer, or given up by the kernel.</summary>
    public bool IsBroken { get; private set; }

    /// <summary>Bytes that the socket has taken in all.</summary>
    public ulong Taken { get; private set; }

    /// <summary>Its peer has said that nothing more comes.</summary>
    public bool Ended { get; private set; }

    /// <summary>Bytes that wait for room.</summary>
    public int Waiting => _rest.Length - _at;

    /// <summary>Where the bytes for this peer end that are in this process's hands.</summary>
    public uint SentTo => Write + (uint)Waiting;

    /// <summary>What the poller is to report.</summary>
    public uint Interest(SocketEnd other) => (Ended || other.Waiting > 0 ? 0 : EPOLLIN) | (Waiting > 0 ? EPOLLOUT : 0);

    /// <summary>What the poller was told last; 0: it does not have the socket.</summary>
    public uint Watched { get; set; }

    /// <summary>More for this peer. What does not fit waits.</summary>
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

    /// <summary>Tries again with what waits. False: the connection is broken.</summary>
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

    /// <summary>Bytes that came; 0: none now, or the end (<see cref="Ended"/>); -1: the connection is broken.</summary>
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

    /// <summary>The other side has ended: so does this one, behind all that waits.</summary>
    public void End()
    {
        _ = shutdown(Fd, SHUT_WR);
        Write++;
    }

    /// <summary>Ends the socket, with a word to the peer or without one.</summary>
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

    /// <summary>The socket is somebody else's from now on, and so is what waits.</summary>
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
