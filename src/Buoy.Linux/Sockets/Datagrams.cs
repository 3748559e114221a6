using System.Runtime.InteropServices;

namespace Buoy.Linux.Sockets;

/// <summary>Sends many datagrams in one system call.</summary>
public static unsafe partial class Datagrams
{
    private const int MaxBatch = 64, DontWait = 0x40, NoSignal = 0x4000;

    /// <summary>struct mmsghdr.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 64)]
    private struct Message
    {
        [FieldOffset(16)]
        public nint* Vector;

        [FieldOffset(24)]
        public nint VectorLength;
    }

    /// <summary>
    /// Sends on a connected socket without blocking. Returns the number of datagrams sent, or a negated errno.
    /// </summary>
    /// <param name="bounds">Where each datagram starts in the buffer, and where the last one ends.</param>
    public static int Send(int fd, ReadOnlySpan<byte> buffer, ReadOnlySpan<int> bounds)
    {
        int count = Math.Min(bounds.Length - 1, MaxBatch);
        var messages = stackalloc Message[count];
        nint* vectors = stackalloc nint[2 * count];
        fixed (byte* p = buffer)
        {
            for (int i = 0; i < count; i++)
            {
                vectors[2 * i] = (nint)(p + bounds[i]);
                vectors[(2 * i) + 1] = bounds[i + 1] - bounds[i];
                messages[i] = new Message { Vector = vectors + (2 * i), VectorLength = 1 };
            }

            int sent = sendmmsg(fd, messages, count, DontWait | NoSignal);
            return sent >= 0 ? sent : -Marshal.GetLastPInvokeError();
        }
    }

    /// <summary>Returns true if each write to this descriptor is a separate message.</summary>
    public static bool KeepsBoundaries(int fd)
    {
        const int SocketType = 3, Stream = 1;
        int type;
        uint length = sizeof(int);
        return DataSyscalls.getsockopt(fd, DataSyscalls.SOL_SOCKET, SocketType, &type, &length) == 0 && type != Stream;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int sendmmsg(int fd, Message* messages, int count, int flags);
}
