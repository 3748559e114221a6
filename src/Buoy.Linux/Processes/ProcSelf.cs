using System.Runtime.InteropServices;
using System.Text;

namespace Buoy.Linux.Processes;

/// <summary>
/// Reads /proc/self, even after a chroot(2) has hidden it, if <see cref="Keep"/> was called before. What cannot be read
/// is returned as null or an empty list.
/// </summary>
public static unsafe partial class ProcSelf
{
    private const int PathOnly = 0x200000, CloseOnExec = 0x80000, CurrentDirectory = -100;
    private const int MaxLink = 4096;
    private static int _directory = -1;

    /// <summary>
    /// Opens the directory for later use. Call it only after the last fork, because it refers to the process that opens
    /// it.
    /// </summary>
    public static void Keep()
    {
        if (_directory < 0)
        {
            _directory = openat(CurrentDirectory, "/proc/self", PathOnly | CloseOnExec);
        }
    }

    /// <summary>Lists the names in a subdirectory such as <c>fd</c> or <c>task</c>, in the kernel's order.</summary>
    public static IReadOnlyList<string> List(string directory)
    {
        var names = new List<string>();
        int fd = Open(directory, CloseOnExec);
        nint stream = fd < 0 ? 0 : fdopendir(fd);
        if (stream == 0)
        {
            return names;
        }

        // struct dirent of 64-bit Linux: inode, offset, length, type, name.
        const int NameOffset = 19;
        for (nint entry = readdir(stream); entry != 0; entry = readdir(stream))
        {
            string name = Marshal.PtrToStringUTF8(entry + NameOffset)!;
            if (name is not ("." or ".."))
            {
                names.Add(name);
            }
        }

        _ = closedir(stream);
        return names;
    }

    /// <summary>A file's text.</summary>
    public static string? Read(string file)
    {
        int fd = Open(file, CloseOnExec);
        if (fd < 0)
        {
            return null;
        }

        var bytes = new List<byte>();
        byte* buffer = stackalloc byte[MaxLink];
        nint n;
        while ((n = read(fd, buffer, MaxLink)) > 0)
        {
            bytes.AddRange(new ReadOnlySpan<byte>(buffer, (int)n));
        }

        _ = close(fd);
        return Encoding.UTF8.GetString([.. bytes]);
    }

    /// <summary>Returns the target of a symbolic link.</summary>
    public static string? Link(string link)
    {
        byte* buffer = stackalloc byte[MaxLink];
        nint n = _directory >= 0 ? readlinkat(_directory, link, buffer, MaxLink)
            : readlinkat(CurrentDirectory, "/proc/self/" + link, buffer, MaxLink);
        return n < 0 ? null : Encoding.UTF8.GetString(buffer, (int)n);
    }

    private static int Open(string path, int flags)
    {
        if (_directory >= 0)
        {
            return openat(_directory, path, flags);
        }

        return openat(CurrentDirectory, "/proc/self/" + path, flags);
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int openat(int directory, string path, int flags);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint readlinkat(int directory, string path, byte* buffer, nint size);

    [LibraryImport("libc")]
    private static partial nint fdopendir(int fd);

    [LibraryImport("libc")]
    private static partial nint readdir(nint stream);

    [LibraryImport("libc")]
    private static partial int closedir(nint stream);

    [LibraryImport("libc")]
    private static partial nint read(int fd, byte* buffer, nint count);

    [LibraryImport("libc")]
    private static partial int close(int fd);
}
