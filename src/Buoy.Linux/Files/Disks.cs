using System.Runtime.InteropServices;

namespace Buoy.Linux.Files;

/// <summary>The state of file systems.</summary>
public static partial class Disks
{
    private const int Writable = 2, ReadOnlyFileSystem = 30;

    /// <summary>Whether the path exists on a file system that is read-only, as after an I/O error.</summary>
    public static bool IsReadOnly(string path) =>
        access(path, Writable) < 0 && Marshal.GetLastPInvokeError() == ReadOnlyFileSystem;

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int access(string path, int mode);
}
