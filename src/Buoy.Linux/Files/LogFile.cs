using System.Runtime.InteropServices;
using System.Text;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Linux.Files;

/// <summary>
/// A log file that works with logrotate(8). Each line is written at the file's current end (O_APPEND, which .NET's
/// class library does not use), so a file that was copied and truncated starts again from the top. If the file was
/// renamed or removed, a new one of the same name is opened, without any signal.
/// </summary>
public sealed unsafe partial class LogFile : IDisposable
{
    private const int WriteOnly = 1, Create = 0x40, Append = 0x400, CloseOnExec = 0x80000, Interrupted = 4;
    private const int OwnerWritesGroupReads = 0b110_100_000;

    private readonly string _path;
    private readonly int? _group;
    private int _fd = -1;
    private FileIdentity _file;

    /// <summary>
    /// Opens the file, and creates it and its directory if they are missing. It throws as <see cref="WriteLine"/> does.
    /// </summary>
    /// <param name="group">The group of a new file, which may read it.</param>
    public LogFile(string path, int? group = null)
    {
        _path = path;
        _group = group;
        Open();
    }

    /// <summary>
    /// Writes a line. Throws <see cref="LinuxException"/>, or IOException or UnauthorizedAccessException if the
    /// directory cannot be created.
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
        bool isNew = !Path.Exists(_path);
        _fd = open(_path, WriteOnly | Create | Append | CloseOnExec, OwnerWritesGroupReads);
        _file = (_fd < 0 ? null : FileIdentity.Of(_fd))
            ?? throw new LinuxException("open", Marshal.GetLastPInvokeError());
        if (isNew && _group is { } group)
        {
            _ = ControlSocket.ChangeOwner(_path, -1, group);
        }
    }

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int open(string path, int flags, int mode);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint write(int fd, byte* bytes, nint length);
}
