using System.Runtime.InteropServices;
using System.Text;
using Buoy.Linux.Sockets;
using Microsoft.Win32.SafeHandles;

namespace Buoy.Linux.Files;

/// <summary>A file is past a limit, or is of a kind whose reading would never end. The message names it.</summary>
public sealed class InputRefusedException(string message) : IOException(message);

/// <summary>
/// Reads a file that a user has named, and that may be a directory, a log, a pipe or a device by mistake. The methods
/// throw as those of <see cref="File"/> do, and also <see cref="InputRefusedException"/>.
/// </summary>
public static partial class InputFile
{
    /// <summary>The limit for a configuration file.</summary>
    public const int MaxMebibytes = 16;

    /// <summary>The limits for data such as a map. Only reading it shows that a pipe has too much.</summary>
    public const int MaxDataMebibytes = 512, MaxPipeMebibytes = 64;

    private const int SilentSeconds = 3, NonBlocking = 0x800, NoTerminal = 0x100, CloseOnExec = 0x80000;

    public static string ReadText(string path, int maxMebibytes = MaxMebibytes)
    {
        RefuseDirectory(path);
        using var reader = new StreamReader(new MemoryStream(ReadBytes(path, maxMebibytes)));
        return reader.ReadToEnd();
    }

    public static string[] ReadLines(string path) => LinesOf(ReadBytes(path), Encoding.UTF8);

    public static byte[] ReadBytes(string path) => ReadBytes(path, MaxDataMebibytes);

    /// <summary>
    /// Returns a text for a parser of bytes. If a byte order mark names its encoding, it becomes UTF-8 without the
    /// mark. Otherwise its bytes stay as they are.
    /// </summary>
    public static byte[] AsUtf8(byte[] content)
    {
        using var reader = new StreamReader(new MemoryStream(content), Encoding.Latin1);
        _ = reader.Peek();
        return reader.CurrentEncoding switch
        {
            { Preamble.IsEmpty: true } => content,

            // Decoding would replace the bytes of a line that was added in another encoding.
            UTF8Encoding utf8 => content[utf8.Preamble.Length..],
            _ => Encoding.UTF8.GetBytes(reader.ReadToEnd()),
        };
    }

    /// <summary>
    /// Opens a file. A directory gets its own error message, because .NET would report it as denied access.
    /// </summary>
    public static StreamReader Open(string path)
    {
        RefuseDirectory(path);
        RefuseLarger(path, (long)FileIdentity.SizeOf(path), MaxDataMebibytes);
        return new(OpenRead(path));
    }

    /// <summary>Opens a file, a pipe that somebody writes to, a terminal or /dev/null.</summary>
    public static FileStream OpenRead(string path)
    {
        // Without O_NONBLOCK, opening a named pipe waits for a writer.
        int fd = FileIdentity.IsPipeOrDevice(path) ? open(path, NonBlocking | NoTerminal | CloseOnExec) : -1;
        if (fd < 0)
        {
            return File.OpenRead(path);
        }

        var handle = new SafeFileHandle(fd, ownsHandle: true);
        if (Refusal(path, fd) is { } reason)
        {
            handle.Dispose();
            throw new InputRefusedException($"{path} {reason}, expected a file");
        }

        _ = DataSyscalls.fcntl(fd, DataSyscalls.F_SETFL, 0);
        return new(handle, FileAccess.Read);
    }

    internal static string[] LinesOf(byte[] content, Encoding encoding)
    {
        using var reader = new StreamReader(new MemoryStream(content), encoding);
        var lines = new List<string>();
        while (reader.ReadLine() is { } line)
        {
            lines.Add(line);
        }

        return [.. lines];
    }

    private static string? Refusal(string path, int fd)
    {
        bool isNull = FileIdentity.IsNullDevice(path);
        if (FileIdentity.IsDevice(path) && !isNull && isatty(fd) == 0)
        {
            return "is a device";
        }

        // The caller's own descriptor, as in "-f /dev/stdin" or "<(...)", may take as long as it needs.
        bool isInherited = path == "/dev/stdin" || path.StartsWith("/dev/fd/", StringComparison.Ordinal)
            || path.StartsWith("/proc/self/fd/", StringComparison.Ordinal);
        if (isInherited || ControlSocket.Wait(fd, PollEvents.Readable, SilentSeconds * 1000))
        {
            return null;
        }

        return $"is a pipe or terminal that nothing has written to for {SilentSeconds} s";
    }

    private static byte[] ReadBytes(string path, int maxMebibytes)
    {
        using var file = OpenRead(path);
        long size = file.CanSeek ? file.Length : 0;
        if (size == 0)
        {
            // The files of /proc have no size either.
            return ReadToEnd(file, path, Math.Min(maxMebibytes, MaxPipeMebibytes));
        }

        RefuseLarger(path, size, maxMebibytes);
        byte[] content = new byte[size];
        int length = file.ReadAtLeast(content, content.Length, throwOnEndOfStream: false);
        return length == size ? content : content[..length];
    }

    private static byte[] ReadToEnd(FileStream file, string path, int maxMebibytes)
    {
        using var content = new MemoryStream();
        byte[] buffer = new byte[1 << 16];
        for (int count = file.Read(buffer); count > 0; count = file.Read(buffer))
        {
            RefuseLarger(path, content.Length + count, maxMebibytes);
            content.Write(buffer, 0, count);
        }

        return content.ToArray();
    }

    private static void RefuseLarger(string path, long bytes, int maxMebibytes)
    {
        if (bytes > (long)maxMebibytes << 20)
        {
            throw new InputRefusedException($"{path} is too large, expected at most {maxMebibytes} MiB");
        }
    }

    private static void RefuseDirectory(string path)
    {
        if (Directory.Exists(path))
        {
            throw new IOException($"{path} is a directory, expected a file");
        }
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int open(string path, int flags);

    [LibraryImport("libc")]
    private static partial int isatty(int fd);
}
