using System.Runtime.InteropServices;

namespace Buoy.Linux.Processes;

/// <summary>
/// A pipe to or from a child process. Both ends are closed on exec, and the read end is non-blocking.
/// </summary>
public sealed unsafe partial class SpawnPipe : IDisposable
{
    private const int Cloexec = 0x80000, Nonblock = 0x800, SetFl = 4, Eagain = 11, Eintr = 4;

    private SpawnPipe(int read, int write)
    {
        ReadFd = read;
        WriteFd = write;
    }

    /// <summary>The read end, or -1 once it is closed.</summary>
    public int ReadFd { get; private set; }

    /// <summary>The write end, or -1 once it is closed.</summary>
    public int WriteFd { get; private set; }

    /// <summary>Creates a pipe with pipe2(2). Only the read end is non-blocking.</summary>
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

    /// <summary>
    /// The kernel's default pipe size (pipe(7)). This many bytes can be written before anything is read.
    /// </summary>
    public const int Capacity = 64 << 10;

    /// <summary>Writes all the data, at most <see cref="Capacity"/> bytes, for a child that reads it later.</summary>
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

    /// <summary>
    /// Returns the number of bytes read, 0 if the writer has closed the pipe, or -1 if no data is available yet.
    /// </summary>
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

    /// <summary>Closes this process's copy of the write end, for example after the child has inherited it.</summary>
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
