using System.Text;
using System.Text.RegularExpressions;

namespace Buoy.Cib;

/// <summary>
/// Reads users' XML files, which may be compressed with bzip2 and may declare any supported encoding.
/// </summary>
public static partial class CibFile
{
    public const int MaxMebibytes = 256;

    private const int MaxBytes = MaxMebibytes << 20;
    private const int DeclarationLength = 200;

    /// <summary>
    /// The text of a file. Throws <see cref="IOException"/> and <see cref="UnauthorizedAccessException"/> as
    /// <see cref="File.ReadAllBytes"/> does, and <see cref="IOException"/> for what cannot be decoded.
    /// </summary>
    /// <param name="open">Opens the file, and refuses what could not be read to its end, such as a device.</param>
    public static string ReadText(string path, Func<string, Stream> open)
    {
        if (Directory.Exists(path))
        {
            throw new IOException($"{path} is a directory, expected a file");
        }

        try
        {
            using var file = open(path);
            long size = file.CanSeek ? file.Length : 0;
            CheckSize(size);
            using var content = new MemoryStream((int)size);
            Copy(file, content);
            return Decode(content.ToArray());
        }
        catch (InvalidDataException e)
        {
            throw new IOException($"{path}: {e.Message}", e);
        }
    }

    /// <summary>
    /// Reads a pipe to its end. Throws <see cref="IOException"/> if the input exceeds the size limit.
    /// </summary>
    public static string ReadToEnd(TextReader input)
    {
        var text = new StringBuilder();
        var buffer = new char[1 << 14];
        for (int count; (count = input.Read(buffer, 0, buffer.Length)) > 0;)
        {
            if (text.Append(buffer, 0, count).Length > MaxBytes)
            {
                throw new IOException($"the input is too large, expected at most {MaxMebibytes} MiB");
            }
        }

        return text.ToString();
    }

    /// <summary>
    /// Works like <see cref="ReadText"/>, but streams the file where possible, because a CIB may have many megabytes.
    /// </summary>
    public static TextReader OpenText(string path, Func<string, Stream> open)
    {
        const int Large = 1 << 20, Piece = 1 << 16;
        if (new FileInfo(path) is not { Exists: true, Length: > Large and <= MaxBytes })
        {
            return new StringReader(ReadText(path, open));
        }

        byte[] start = new byte[DeclarationLength];
        using (FileStream file = File.OpenRead(path))
        {
            file.ReadExactly(start);
        }

        if (Bzip2.Is(start) || Declaration().IsMatch(Encoding.Latin1.GetString(start)))
        {
            return new StringReader(ReadText(path, open));
        }

        return new StreamReader(path, Encoding.UTF8, true, Piece);
    }

    /// <summary>Decompresses and decodes a file's content. Throws <see cref="InvalidDataException"/>.</summary>
    public static string Decode(byte[] data)
    {
        if (Bzip2.Is(data))
        {
            data = Bzip2.Decompress(data);
        }

        // A byte-order mark takes precedence over the declaration (XML 1.0, appendix F).
        string start = Encoding.Latin1.GetString(data, 0, Math.Min(data.Length, DeclarationLength));
        using var reader =
            new StreamReader(new MemoryStream(data), Named(start), detectEncodingFromByteOrderMarks: true);
        return reader.ReadToEnd();
    }

    /// <summary>
    /// Checks the size limit while it copies, because the size of a device or of compressed data is not known in
    /// advance.
    /// </summary>
    internal static void Copy(Stream from, MemoryStream to)
    {
        byte[] buffer = new byte[1 << 14];
        for (int count; (count = from.Read(buffer)) > 0;)
        {
            CheckSize(to.Length + count);
            to.Write(buffer, 0, count);
        }
    }

    private static void CheckSize(long bytes)
    {
        if (bytes > MaxBytes)
        {
            throw new InvalidDataException($"it is too large, expected at most {MaxMebibytes} MiB");
        }
    }

    private static Encoding Named(string start)
    {
        if (Declaration().Match(start) is not { Success: true } m)
        {
            return Encoding.UTF8;
        }

        try
        {
            return Encoding.GetEncoding(m.Groups[1].Value);
        }
        catch (ArgumentException)
        {
            throw new InvalidDataException(
                $"encoding {m.Groups[1].Value} is not known: expected UTF-8, UTF-16, US-ASCII "
                + "or ISO-8859-1");
        }
    }

    [GeneratedRegex(@"^\s*<\?xml[^>]*?\sencoding\s*=\s*[""']([^""']+)[""']")]
    private static partial Regex Declaration();
}
