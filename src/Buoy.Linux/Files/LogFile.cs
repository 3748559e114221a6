using System.Runtime.InteropServices;
using System.Text;

namespace Buoy.Linux;

/// <summary>
/// A log file as logrotate(8) wants it: each line goes to the end of what the file has then (O_APPEND, which the class
/// library does not use), so that one that was copied and cut to nothing begins anew; and one that was renamed or
/// removed is left, for a new one of the same name, without anybody having to say so.
/// </summary>
public sealed unsafe partial class LogFile : IDisposable
{
    private const int WriteOnly = 1, Create = 0x40, Append = 0x400, CloseOnExec = 0x80000, Interrupted = 4;
    private const int AllMayReadAndWrite = 0x1B6;

    private readonly string _path;
    private int _fd = -1;
    private FileIdentity _file;

    /// <summary>
    /// Opens it, and makes it and its folder where they are missing. Throws what <see cref="WriteLine"/> does.
    /// </summary>
    public LogFile(string path)
    {
        _path = path;
        Open();
    }

    /// <summary>
    /// Writes a line. Throws <see cref="LinuxException"/>, or IOException and UnauthorizedAccessException for the
    /// folder.
    /// </summary>
    public void WriteLine(string line)
    {
        if (FileIdentity.Of(_path) != _file)
        {
            Open();
        }

        ReadOnlySpan<byte> rest = Encoding.UTF8.GetBytes(line + "\n");
        while (!rest.IsEmpty)
        {
            nint n;
            fixed (byte* p = rest)
            {
                n = write(_fd, p, rest.Length);
            }

            if (n < 0 && Marshal.GetLastPInvokeError() != Interrupted)
            {
                throw new LinuxException("write", Marshal.GetLastPInvokeError());
            }

            rest = rest[(int)Math.Max(0, n)..];
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_fd >= 0)
        {
            ProcessControl.Close(_fd);
            _fd = -1;
        }
    }

    private void Open()
    {
        Dispose();
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(_path))!);
        _fd = open(_path, WriteOnly | Create | Append | CloseOnExec, AllMayReadAndWrite);
        _file = (_fd < 0 ? null : FileIdentity.Of(_fd))
            ?? throw new LinuxException("open", Marshal.GetLastPInvokeError());
    }

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int open(string path, int flags, int mode);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint write(int fd, byte* bytes, nint length);
}
