using Buoy.Balancer.Language;
using Microsoft.Win32.SafeHandles;

namespace Buoy.Balancer.Logging;

/// <summary>
/// A ring's <c>backing-file</c>: a circular buffer of fixed size, with a NUL after the newest line. It survives a crash
/// of the process. The file is written and not memory-mapped, so that a full disk or a truncation cannot kill the
/// balancer.
/// </summary>
internal sealed class RingFile : IDisposable
{
    private readonly FileStream _file;
    private readonly SafeFileHandle _handle;
    private readonly RetainedText _lines = new RetainedText().Set([]);
    private readonly int _size;
    private int _at;

    public RingFile(string path, int size)
    {
        try
        {
            if (new FileInfo(path) is { Exists: true, Length: > 0 })
            {
                File.Move(path, path + ".bak", overwrite: true);
            }
        }
        catch (UnauthorizedAccessException)
        {
            // The manual's way to disable the backup is to make the directory read-only.
        }

        _file = new(path, new FileStreamOptions
        {
            Mode = FileMode.Create, Access = FileAccess.Write, Share = FileShare.ReadWrite,
            UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        });

        // The size is set at once, because an empty file is not rotated, and after a reload two processes would write
        // to it.
        _file.SetLength(size);
        _handle = _file.SafeFileHandle;
        _size = size;
    }

    public void Add(ReadOnlySpan<byte> line) => _lines.Append(line).Append("\n"u8);

    /// <summary>Writes the lines that were added. Returns false if they are lost.</summary>
    public bool Flush()
    {
        try
        {
            for (var rest = _lines.Append([0]).Bytes; !rest.IsEmpty;)
            {
                int length = Math.Min(rest.Length, _size - _at);
                RandomAccess.Write(_handle, rest[..length], _at);
                rest = rest[length..];
                _at = (_at + length - (rest.IsEmpty ? 1 : 0)) % _size;
            }

            return true;
        }
        catch (IOException)
        {
            return false;
        }
        finally
        {
            _lines.Set([]);
        }
    }

    public void Dispose() => _file.Dispose();
}
