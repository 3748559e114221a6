using System.Runtime.InteropServices;

namespace Buoy.Linux;

/// <summary>An end of a pipe that we hold: non-blocking, closed on exec.</summary>
public sealed unsafe partial class SpawnPipe : IDisposable
{
    private const int Cloexec = 0x80000, Nonblock = 0x800, SetFl = 4, Eagain = 11, Eintr = 4;

    private SpawnPipe(int read, int write)
    {
        ReadFd = read;
        WriteFd = write;
    }

    /// <summary>Our end; -1 once closed.</summary>
    public int ReadFd { get; private set; }

    /// <summary>The end for the child; -1 once closed.</summary>
    public int WriteFd { get; private set; }

    /// <summary>pipe2(2); only the reading end does not block.</summary>
    public static SpawnPipe Create()
    {
        int* ends = stackalloc int[2];
        if (pipe2(ends, Cloexec) < 0)
        {
            throw new LinuxException("pipe2", Marshal.GetLastPInvokeError());
        }

        _ = fcntl(ends[0], SetFl, Nonblock);
        return new SpawnPipe(ends[0], ends[1]);
    }

    /// <summary>The kernel's default size of a pipe (pipe(7)): so much can be written before anybody reads.</summary>
    public const int Capacity = 64 << 10;

    /// <summary>Writes all of it, at most <see cref="Capacity"/>, for a child that reads it later.</summary>
    public void Write(ReadOnlySpan<byte> data)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(data.Length, Capacity);
        while (!data.IsEmpty)
        {
            nint n;
            fixed (byte* p = data)
            {
                n = write(WriteFd, p, data.Length);
            }

            int errno = n < 0 ? Marshal.GetLastPInvokeError() : 0;
            if (errno is not 0 and not Eintr)
            {
                throw new LinuxException("write", errno);
            }

            data = data[(int)Math.Max(0, n)..];
        }
    }

    /// <summary>Reads what is there. 0: the other side closed it. -1: nothing now.</summary>
    public int Read(Span<byte> buffer)
    {
        while (true)
        {
            nint n;
            fixed (byte* p = buffer)
            {
                n = read(ReadFd, p, buffer.Length);
            }

            if (n >= 0)
            {
                return (int)n;
            }

            int errno = Marshal.GetLastPInvokeError();
            if (errno != Eintr)
            {
                if (errno == Eagain)
                {
                    return -1;
                }

                throw new LinuxException("read", errno);
            }
        }
    }

    /// <summary>Closes the end that the child has by now.</summary>
    public void CloseWrite()
    {
        if (WriteFd >= 0)
        {
            _ = close(WriteFd);
            WriteFd = -1;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        CloseWrite();
        if (ReadFd >= 0)
        {
            _ = close(ReadFd);
            ReadFd = -1;
        }
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int pipe2(int* ends, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fcntl(int fd, int command, int value);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint read(int fd, void* data, nint length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint write(int fd, void* data, nint length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int close(int fd);
}
