using System.Globalization;

namespace Buoy.Http.FastCgi;

/// <summary>Turns the path of a request into that of a file below the document root.</summary>
public static class CgiPath
{
    /// <summary>
    /// Decodes a path, then resolves its dot segments. Returns the new length, which is at most the path's, or -1 for a
    /// bad escape, a NUL, a line break or a path that is not absolute.
    /// </summary>
    public static int Decode(ReadOnlySpan<byte> path, Span<byte> into)
    {
        if (path is not [(byte)'/', ..])
        {
            return -1;
        }

        int length = 0;
        for (int i = 0; i < path.Length; i++)
        {
            byte b = path[i];
            if (b == '%')
            {
                if (path[i..] is not [_, var high, var low, ..] || !char.IsAsciiHexDigit((char)high)
                    || !char.IsAsciiHexDigit((char)low))
                {
                    return -1;
                }

                b = byte.Parse([high, low], NumberStyles.AllowHexSpecifier, null);
                i += 2;
            }

            if (b is 0 or (byte)'\n' or (byte)'\r')
            {
                return -1;
            }

            int resolved = b == '/' ? WithoutDots(into[..length]) : length;
            if (resolved < length)
            {
                length = resolved;
            }
            else
            {
                into[length++] = b;
            }
        }

        return WithoutDots(into[..length]);
    }

    private static int WithoutDots(ReadOnlySpan<byte> path)
    {
        if (path.EndsWith("/."u8))
        {
            return path.Length - 1;
        }

        if (path.EndsWith("/.."u8))
        {
            return Math.Max(0, path[..^3].LastIndexOf((byte)'/')) + 1;
        }

        return path.Length;
    }
}
