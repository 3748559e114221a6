using System.Text;

namespace Buoy.Linux;

/// <summary>Reads a file that a user has named, and that may be a directory, a log or a device by mistake.</summary>
public static class InputFile
{
    /// <summary>The limit for a configuration file.</summary>
    public const int MaxMebibytes = 16;

    /// <summary>Throws as <see cref="File.ReadAllText(string)"/> does, and also for a file that is too large.</summary>
    public static string ReadText(string path, int maxMebibytes = MaxMebibytes)
    {
        using var reader = Open(path);
        long max = (long)maxMebibytes << 20, size = reader.BaseStream.CanSeek ? reader.BaseStream.Length : 0;
        var text = new StringBuilder();
        var buffer = new char[4096];
        while (Math.Max(size, text.Length) <= max)
        {
            int count = reader.Read(buffer);
            if (count <= 0)
            {
                return text.ToString();
            }

            text.Append(buffer, 0, count);
        }

        throw new IOException($"{path} is too large, expected at most {maxMebibytes} MiB");
    }

    /// <summary>
    /// Opens a file. A directory gets its own error message, because .NET would report it as denied access.
    /// </summary>
    public static StreamReader Open(string path)
    {
        if (Directory.Exists(path))
        {
            throw new IOException($"{path} is a directory, expected a file");
        }

        return new(path);
    }
}
