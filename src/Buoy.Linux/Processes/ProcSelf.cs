using System.Runtime.InteropServices;
using System.Text;

namespace Buoy.Linux;

/// <summary>
/// /proc/self, also behind a chroot(2) that hides it: <see cref="Keep"/> opens it before. What it holds is text of the
/// kernel's, told as null or an empty list where it cannot be read.
/// </summary>
public static unsafe partial class ProcSelf
{
    private const int PathOnly = 0x200000, CloseOnExec = 0x80000, CurrentDirectory = -100;
    private const int MaxLink = 4096;
    private static int _directory = -1;

    /// <summary>
    /// Opens the folder for later. Not before the last fork: it is that of the process that opens it.
    /// </summary>
    public static void Keep()
    {
        if (_directory < 0)
        {
            _directory = openat(CurrentDirectory, "/proc/self", PathOnly | CloseOnExec);
        }
    }

    /// <summary>Names in a folder below it (<c>fd</c>, <c>task</c>), in the kernel's order.</summary>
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

    /// <summary>Where a link leads.</summary>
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
