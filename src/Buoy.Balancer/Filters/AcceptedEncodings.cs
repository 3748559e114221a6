using System.Text;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Http;

namespace Buoy.Balancer.Filters;

/// <summary>A set of content codings: those that a client accepts, or those of a response's body.</summary>
[Flags]
internal enum ContentCodings : uint
{
    None = 0,
    Identity = 1,
    Gzip = 2,
    Deflate = 4,
    Brotli = 8,
    Compress = 16,
    Zstandard = 32,
    Exi = 64,
    Pack200 = 128,
    AesGcm = 256,

    /// <summary>Every registered coding.</summary>
    All = 0x1ff,

    /// <summary>A coding that is not registered.</summary>
    Unknown = 0x200,
}

/// <summary>Reads Accept-Encoding and Content-Encoding (RFC 9110, 12.5.3).</summary>
internal static class AcceptedEncodings
{
    private const int FullQuality = 1000;

    /// <summary>
    /// Returns the coding of a list element, and its q-value in thousandths. A q-value that is not a number counts as
    /// 0.
    /// </summary>
    public static ReadOnlySpan<byte> Split(ReadOnlySpan<byte> element, out int quality)
    {
        quality = FullQuality;
        int semicolon = element.IndexOf((byte)';');
        if (semicolon < 0)
        {
            return HttpHead.Trim(element);
        }

        var parameter = HttpHead.Trim(element[(semicolon + 1)..]);
        if (parameter.Length > 1 && parameter[0] is (byte)'q' or (byte)'Q' && parameter[1] == '=')
        {
            quality = Quality(parameter[2..]);
        }

        return HttpHead.Trim(element[..semicolon]);
    }

    private static int Quality(ReadOnlySpan<byte> text)
    {
        int value = 0;
        int unit = FullQuality;
        foreach (byte b in text)
        {
            if (b == '.')
            {
                continue;
            }

            if (b is < (byte)'0' or > (byte)'9' || unit == 0)
            {
                break;
            }

            value += (b - '0') * unit;
            unit /= 10;
        }

        return Math.Min(value, FullQuality);
    }

    /// <summary>
    /// Returns the codings that a request accepts. Without Accept-Encoding it accepts all. Identity is accepted unless
    /// it is refused by name.
    /// </summary>
    public static ContentCodings Of(HttpMessage request)
    {
        int i = request.Find("accept-encoding"u8);
        if (i < 0)
        {
            return ContentCodings.All;
        }

        var codings = ContentCodings.Identity;
        for (; i >= 0; i = request.Find("accept-encoding"u8, i + 1))
        {
            var value = request.Lines[i].ValueBytes;
            foreach (var range in value.Split((byte)','))
            {
                var token = Split(value[range], out int quality);
                var coding = token.SequenceEqual("*"u8) ? ContentCodings.All : Coding(token);
                if (quality > 0)
                {
                    codings |= coding;
                }
                else if (coding != ContentCodings.All)
                {
                    codings &= ~coding;
                }
            }
        }

        return codings;
    }

    /// <summary>Returns the codings of a response's body.</summary>
    public static ContentCodings OfResponse(HttpMessage response)
    {
        var codings = ContentCodings.None;
        for (int i = response.Find("content-encoding"u8); i >= 0; i = response.Find("content-encoding"u8, i + 1))
        {
            var value = response.Lines[i].ValueBytes;
            foreach (var range in value.Split((byte)','))
            {
                codings |= Coding(HttpHead.Trim(value[range]));
            }
        }

        return codings == ContentCodings.None ? ContentCodings.Identity : codings;
    }

    private static ContentCodings Coding(ReadOnlySpan<byte> token)
    {
        if (Is(token, "gzip"u8) || Is(token, "x-gzip"u8))
        {
            return ContentCodings.Gzip;
        }

        if (Is(token, "deflate"u8))
        {
            return ContentCodings.Deflate;
        }

        if (Is(token, "br"u8))
        {
            return ContentCodings.Brotli;
        }

        if (Is(token, "identity"u8))
        {
            return ContentCodings.Identity;
        }

        if (Is(token, "compress"u8) || Is(token, "x-compress"u8))
        {
            return ContentCodings.Compress;
        }

        if (Is(token, "zstd"u8))
        {
            return ContentCodings.Zstandard;
        }

        if (Is(token, "exi"u8))
        {
            return ContentCodings.Exi;
        }

        if (Is(token, "pack200-gzip"u8))
        {
            return ContentCodings.Pack200;
        }

        if (Is(token, "aes128gcm"u8))
        {
            return ContentCodings.AesGcm;
        }

        return ContentCodings.Unknown;
    }

    private static bool Is(ReadOnlySpan<byte> token, ReadOnlySpan<byte> name) => Ascii.EqualsIgnoreCase(token, name);
}
