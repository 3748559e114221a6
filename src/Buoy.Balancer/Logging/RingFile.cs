using Buoy.Balancer.Language;
using Microsoft.Win32.SafeHandles;

namespace Buoy.Balancer.Logging;

/// <summary>
/// A ring's <c>backing-file</c>: its lines in a circle of fixed size, with a NUL behind the newest. It outlives a crash
/// of the process. It is written and not mapped, so a full disk or a truncation cannot end the balancer.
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
            // The manual's way to have no backup is a directory that cannot be written to.
        }

        _file = new(path, new FileStreamOptions
        {
            Mode = FileMode.Create, Access = FileAccess.Write, Share = FileShare.ReadWrite,
            UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        });

        // An empty file is not rotated, so after a reload two processes would write to it.
        _file.SetLength(size);
        _handle = _file.SafeFileHandle;
        _size = size;
    }

    public void Add(ReadOnlySpan<byte> line) => _lines.Append(line).Append("\n"u8);

    /// <summary>Writes what was added. False if it is lost.</summary>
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
