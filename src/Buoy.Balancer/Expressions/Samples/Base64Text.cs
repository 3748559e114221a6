using System.Buffers.Text;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>Base64 and base64url (RFC 4648) as HAProxy reads and writes them.</summary>
internal static class Base64Text
{
    /// <summary>Bytes that the encoding of <paramref name="length"/> bytes takes at most.</summary>
    public static int EncodedLength(int length) => ((length + 2) / 3) * 4;

    public static int Encode(ReadOnlySpan<byte> data, Span<byte> into, bool url)
    {
        if (url)
        {
            return Base64Url.EncodeToUtf8(data, into);
        }

        _ = Base64.EncodeToUtf8(data, into, out _, out int written);
        return written;
    }

    /// <summary>Returns the number of bytes decoded, or -1 if the text is not base64.</summary>
    public static int Decode(ReadOnlySpan<byte> text, Span<byte> into, bool url)
    {
        if (!url && text.Length % 4 != 0)
        {
            return -1;
        }

        // Any group of four may end in padding.
        int n = 0;
        while (!url)
        {
            int at = text.IndexOf((byte)'=');
            int end = (at | 3) + 1;
            if (at < 0 || end >= text.Length)
            {
                break;
            }

            int part = Decode(text[..end], into[n..], url);
            if (part < 0)
            {
                return -1;
            }

            n += part;
            text = text[end..];
        }

        int pad = 0;
        while (pad < 2 && pad < text.Length && text[text.Length - 1 - pad] == '=')
        {
            pad++;
        }

        // In base64url, HAProxy reads each padding character as six set bits.
        int ones = url ? text.Length - pad : text.Length;
        if (!url)
        {
            text = text[..^pad];
        }

        if (text.Length % 4 == 1)
        {
            return -1;
        }

        int bits = 0;
        for (int i = 0; i < text.Length; i++)
        {
            int value = i >= ones ? 63 : Value(text[i], url);
            if (value < 0)
            {
                return -1;
            }

            bits = (bits << 6) | value;
            if (i % 4 == 3)
            {
                into[n++] = (byte)(bits >> 16);
                into[n++] = (byte)(bits >> 8);
                into[n++] = (byte)bits;
                bits = 0;
            }
        }

        switch (text.Length % 4)
        {
            case 2:
                into[n++] = (byte)(bits >> 4);
                break;
            case 3:
                into[n++] = (byte)(bits >> 10);
                into[n++] = (byte)(bits >> 2);
                break;
            default:
                break;
        }

        return n;
    }

    private static int Value(byte b, bool url) => b switch
    {
        >= (byte)'A' and <= (byte)'Z' => b - 'A',
        >= (byte)'a' and <= (byte)'z' => b - 'a' + 26,
        >= (byte)'0' and <= (byte)'9' => b - '0' + 52,
        (byte)'+' when !url => 62,
        (byte)'/' when !url => 63,
        (byte)'-' when url => 62,
        (byte)'_' when url => 63,
        _ => -1,
    };
}
