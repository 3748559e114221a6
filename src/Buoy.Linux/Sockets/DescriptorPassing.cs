using System.Runtime.InteropServices;
using System.Text;

namespace Buoy.Linux.Sockets;

/// <summary>
/// Passes descriptors between processes (unix(7), SCM_RIGHTS), and inspects listening sockets that were received from
/// another process. Where failure is common, a call returns a negated errno(3).
/// </summary>
public static unsafe partial class DescriptorPassing
{
    /// <summary>Descriptors per message: the kernel's SCM_MAX_FD is 253.</summary>
    public const int MaxPerMessage = 252;

    private const int Unix = 1, Stream = 1, Packets = 5, CloseOnExec = 0x80000, NoSignal = 0x4000,
        CmsgCloseOnExec = 0x40000000;
    private const int WaitAll = 0x100, SolSocket = 1, Rights = 1, ReceiveTimeout = 20;
    private const int SocketType = 3;

    /// <summary>sizeof(struct cmsghdr): length, level, type.</summary>
    private const int ControlHeaderSize = 16;

    /// <summary>
    /// A pair of connected stream sockets that children do not inherit. Throws <see cref="LinuxException"/>.
    /// </summary>
    /// <param name="packets">Uses SOCK_SEQPACKET, where each message is received whole or not at all.</param>
    public static (int One, int Other) SocketPair(bool packets = false)
    {
        int* ends = stackalloc int[2];
        if (socketpair(Unix, (packets ? Packets : Stream) | CloseOnExec, 0, ends) != 0)
        {
            throw new LinuxException("socketpair", Marshal.GetLastPInvokeError());
        }

        return (ends[0], ends[1]);
    }

    /// <summary>Sends bytes, with up to <see cref="MaxPerMessage"/> descriptors attached to the first byte.</summary>
    /// <returns>Bytes sent, or a negated errno.</returns>
    public static int Send(int fd, ReadOnlySpan<byte> data, ReadOnlySpan<int> descriptors)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(descriptors.Length, MaxPerMessage);
        int length = ControlHeaderSize + (descriptors.Length * sizeof(int)), space = (length + 7) & ~7;
        byte* control = stackalloc byte[space];
        new Span<byte>(control, space).Clear();
        *(nint*)control = length;
        *(int*)(control + 8) = SolSocket;
        *(int*)(control + 12) = Rights;
        descriptors.CopyTo(new Span<int>(control + ControlHeaderSize, descriptors.Length));
        fixed (byte* bytes = data)
        {
            Vector v = new() { Base = bytes, Length = data.Length };
            Message m = new() { Vectors = &v, VectorCount = 1 };
            if (descriptors.Length > 0)
            {
                m.Control = control;
                m.ControlLength = space;
            }

            nint n = sendmsg(fd, &m, NoSignal);
            return n >= 0 ? (int)n : -Marshal.GetLastPInvokeError();
        }
    }

    /// <summary>Receives bytes and the descriptors that came with them, which children will not inherit.</summary>
    /// <param name="fd">The socket.</param>
    /// <param name="into">The buffer for the received bytes.</param>
    /// <param name="descriptors">The list to which received descriptors are added.</param>
    /// <param name="all">Wait until <paramref name="into"/> is full.</param>
    /// <returns>Bytes received, 0 at the end, or a negated errno.</returns>
    public static int Receive(int fd, Span<byte> into, List<int> descriptors, bool all = false)
    {
        const int Space = ControlHeaderSize + ((MaxPerMessage + 1) * sizeof(int));
        byte* control = stackalloc byte[Space];
        fixed (byte* bytes = into)
        {
            Vector v = new() { Base = bytes, Length = into.Length };
            Message m = new() { Vectors = &v, VectorCount = 1, Control = control, ControlLength = Space };
            nint n;
            while ((n = recvmsg(fd, &m, CmsgCloseOnExec | (all ? WaitAll : 0))) < 0)
            {
                // If the socket has a receive timeout, the kernel does not restart an interrupted call.
                int errno = Marshal.GetLastPInvokeError();
                if (errno != DataSyscalls.EINTR)
                {
                    return -errno;
                }
            }

            for (nint at = 0; at + ControlHeaderSize <= m.ControlLength;)
            {
                nint length = *(nint*)(control + at);
                if (length < ControlHeaderSize)
                {
                    break;
                }

                if (*(int*)(control + at + 8) == SolSocket && *(int*)(control + at + 12) == Rights)
                {
                    for (nint i = ControlHeaderSize; i + sizeof(int) <= length; i += sizeof(int))
                    {
                        descriptors.Add(*(int*)(control + at + i));
                    }
                }

                at += (length + 7) & ~(nint)7;
            }

            return (int)n;
        }
    }

    /// <summary>Sets the receive timeout, in milliseconds. A receive that waits longer fails with EAGAIN.</summary>
    public static void LimitReceive(int fd, int ms)
    {
        long* time = stackalloc long[2];
        time[0] = ms / 1000;
        time[1] = ms % 1000 * 1000;
        _ = setsockopt(fd, SolSocket, ReceiveTimeout, time, 16);
    }

    /// <summary>Sets whether child processes inherit a descriptor. Returns false if it is not open.</summary>
    public static bool SetInheritable(int fd, bool inheritable) => fcntl(fd, 2, inheritable ? 0 : 1) >= 0;

    /// <summary>Connects a blocking stream socket to a Unix path. Returns the socket or a negated errno.</summary>
    public static int ConnectUnix(string path)
    {
        byte[] name = Encoding.UTF8.GetBytes(path);
        byte* address = stackalloc byte[110];
        new Span<byte>(address, 110).Clear();
        if (name.Length > 107)
        {
            return -36;
        }

        *(ushort*)address = Unix;
        name.CopyTo(new Span<byte>(address + 2, 107));
        if (path.StartsWith('@'))
        {
            address[2] = 0;
        }

        int fd = socket(Unix, Stream | CloseOnExec, 0);
        if (fd >= 0 && connect(fd, address, 3 + name.Length) < 0)
        {
            int errno = Marshal.GetLastPInvokeError();
            _ = close(fd);
            return -errno;
        }

        return fd >= 0 ? fd : -Marshal.GetLastPInvokeError();
    }

    /// <summary>
    /// Returns the address that a socket is bound to, as a struct sockaddr. The result is empty if the descriptor is
    /// not a socket.
    /// </summary>
    public static byte[] LocalAddress(int fd)
    {
        byte* address = stackalloc byte[128];
        int length = 128;
        if (getsockname(fd, address, &length) < 0)
        {
            return [];
        }

        return new ReadOnlySpan<byte>(address, Math.Min(length, 128)).ToArray();
    }

    /// <summary>Returns true if the descriptor is a stream socket.</summary>
    public static bool IsStream(int fd) => Option(fd, SocketType) == Stream;

    private static int Option(int fd, int option)
    {
        int value = 0, length = 4;
        return getsockopt(fd, SolSocket, option, &value, &length) < 0 ? -1 : value;
    }

    private struct Vector
    {
        public byte* Base;
        public nint Length;
    }

    private struct Message
    {
        public void* Name;
        public nint NameLength;
        public Vector* Vectors;
        public nint VectorCount;
        public byte* Control;
        public nint ControlLength;
        public nint Flags;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int socketpair(int family, int type, int protocol, int* ends);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint sendmsg(int fd, Message* message, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint recvmsg(int fd, Message* message, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int socket(int family, int type, int protocol);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int connect(int fd, byte* address, int length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int getsockname(int fd, byte* address, int* length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int getsockopt(int fd, int level, int option, void* value, int* length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setsockopt(int fd, int level, int option, void* value, int length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fcntl(int fd, int command, int value);

    [LibraryImport("libc")]
    private static partial int close(int fd);
}
