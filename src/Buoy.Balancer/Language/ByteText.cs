using System.Text;

namespace Buoy.Balancer.Language;

/// <summary>
/// Text of configuration files, of the network and of the runtime API is kept byte for byte, one character for each
/// byte (Latin-1), so that nothing is lost whatever its encoding. What the system is asked by name (paths, users,
/// environment variables, the command line) is ordinary text, which .NET reads and writes as UTF-8. Both meet here and
/// nowhere else.
/// </summary>
public static class ByteText
{
    /// <summary>The text of these bytes.</summary>
    public static string Of(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    /// <summary>The bytes of a text.</summary>
    public static byte[] Bytes(string text) => Encoding.Latin1.GetBytes(text);

    /// <summary>Writes the bytes of a text; returns how many there are.</summary>
    public static int Bytes(ReadOnlySpan<char> text, Span<byte> into) => Encoding.Latin1.GetBytes(text, into);

    /// <summary>The bytes of an ordinary text, one character each.</summary>
    public static string FromSystem(string text)
    {
        if (Ascii.IsValid(text))
        {
            return text;
        }

        return Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));
    }

    /// <summary>The ordinary text whose bytes these characters are.</summary>
    public static string ToSystem(string bytes)
    {
        if (Ascii.IsValid(bytes))
        {
            return bytes;
        }

        return Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(bytes));
    }

    /// <summary>Bytes of a string of hexadecimal digits; null with the reason where it is not one.</summary>
    public static byte[]? Hex(string text, out string wrong)
    {
        wrong = "an even number of hex digit is expected";
        if (text.Length % 2 != 0)
        {
            return null;
        }

        foreach (char c in text)
        {
            if (!char.IsAsciiHexDigit(c))
            {
                wrong = $"an hex digit is expected (found '{c}')";
                return null;
            }
        }

        return Convert.FromHexString(text);
    }
}
