using System.Text;

namespace Buoy.Balancer.Language;

/// <summary>
/// Converts between the two kinds of strings. Text from configuration files, the network and the runtime API has one
/// character for each byte (Latin-1), so that nothing is lost, whatever its encoding. Strings that are exchanged with
/// the operating system (paths, users, environment variables, the command line) are ordinary text, which .NET reads and
/// writes as UTF-8. Only this class converts between them.
/// </summary>
public static class ByteText
{
    /// <summary>The text of these bytes.</summary>
    public static string Of(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    /// <summary>The bytes of a text.</summary>
    public static byte[] Bytes(string text) => Encoding.Latin1.GetBytes(text);

    /// <summary>Writes the bytes of a text; returns how many there are.</summary>
    public static int Bytes(ReadOnlySpan<char> text, Span<byte> into) => Encoding.Latin1.GetBytes(text, into);

    /// <summary>Appends the text of these bytes, and makes no string of a short one.</summary>
    public static StringBuilder AppendBytes(this StringBuilder text, ReadOnlySpan<byte> bytes)
    {
        const int Short = 128;
        var room = bytes.Length <= Short ? stackalloc char[Short] : new char[bytes.Length];
        return text.Append(room[..Encoding.Latin1.GetChars(bytes, room)]);
    }

    /// <summary>Converts ordinary text to a string with one character for each of its UTF-8 bytes.</summary>
    public static string FromSystem(string text)
    {
        if (Ascii.IsValid(text))
        {
            return text;
        }

        return Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));
    }

    /// <summary>Converts a string with one character for each byte to ordinary text, by decoding it as UTF-8.</summary>
    public static string ToSystem(string bytes)
    {
        if (Ascii.IsValid(bytes))
        {
            return bytes;
        }

        return Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(bytes));
    }

    /// <summary>
    /// Decodes hexadecimal digits. Returns null, with the reason in <paramref name="wrong"/>, if the text is invalid.
    /// </summary>
    public static byte[]? Hex(string text, out string wrong)
    {
        wrong = "each byte needs two hexadecimal digits, but one is left over";
        if (text.Length % 2 != 0)
        {
            return null;
        }

        foreach (char c in text)
        {
            if (!char.IsAsciiHexDigit(c))
            {
                wrong = $"expected only 0 to 9 and a to f, but got '{c}'";
                return null;
            }
        }

        return Convert.FromHexString(text);
    }
}
