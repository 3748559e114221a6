using System.Globalization;
using System.Text;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Http;

namespace Buoy.Balancer.Filters.Caching;

/// <summary>
/// Decides whether a response may be cached, and for how long (configuration manual 6.1, RFC 9111). Times are in
/// seconds since 1970.
/// </summary>
internal static class Freshness
{
    /// <summary>Returns null if the response must not be stored.</summary>
    public static CacheTimes? Of(HttpMessage m, CacheConfig config, long now)
    {
        if (m.Status != 200 || !Lifetime(m, now, out long? lifetime))
        {
            return null;
        }

        long? modified = Date(m, "last-modified"u8);
        if (lifetime is null && m.Find("etag"u8) < 0 && m.Find("last-modified"u8) < 0)
        {
            return null;
        }

        if (!ReadAge(m, out long age) || (lifetime is { } given && age > given))
        {
            return null;
        }

        long expires = now + Math.Min(lifetime ?? config.MaxAge, config.MaxAge);
        return new(age, now, expires, modified ?? Date(m, "date"u8) ?? now);
    }

    /// <summary>
    /// Gets the freshness lifetime from s-maxage, or else max-age, or else Expires. It is null if the response has none
    /// of them. Returns false if the headers forbid caching.
    /// </summary>
    private static bool Lifetime(HttpMessage m, long now, out long? lifetime)
    {
        lifetime = null;
        long? shared = null;
        long? plain = null;
        for (int i = m.Find("cache-control"u8); i >= 0; i = m.Find("cache-control"u8, i + 1))
        {
            var value = m.Lines[i].ValueBytes;
            foreach (var range in value.Split((byte)','))
            {
                var token = HttpHead.Trim(value[range]);
                if (Is(token, "no-store"u8) || Names(token, "no-cache"u8) || Names(token, "private"u8))
                {
                    return false;
                }

                // If a directive is repeated with different values, a 0 wins in any position (RFC 9111, 4.2.1).
                shared = shared == 0 ? 0 : Seconds(token, "s-maxage="u8) ?? shared;
                plain = plain == 0 ? 0 : Seconds(token, "max-age="u8) ?? plain;
            }
        }

        if (Is(Line(m, "pragma"u8), "no-cache"u8))
        {
            return false;
        }

        lifetime = shared ?? plain;
        if (lifetime is null && m.Find("expires"u8) >= 0)
        {
            // An invalid date means that the response has already expired (RFC 9111, 5.3).
            lifetime = Math.Max(0, (Date(m, "expires"u8) ?? 0) - now);
        }

        return lifetime is not 0;
    }

    /// <summary>Returns false if the Age header is not a number, because the response's age is then unknown.</summary>
    private static bool ReadAge(HttpMessage m, out long age)
    {
        age = 0;
        return Text(m, "age"u8) is not { } text
            || long.TryParse(text.Split(',')[0].Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out age);
    }

    private static long? Seconds(ReadOnlySpan<byte> token, ReadOnlySpan<byte> name)
    {
        if (token.Length < name.Length || !Ascii.EqualsIgnoreCase(token[..name.Length], name))
        {
            return null;
        }

        var number = token[name.Length..].Trim((byte)'"');
        return Units.Atol(ByteText.Of(number), out _);
    }

    /// <summary>Returns true if the token is that directive, with or without an argument after "=".</summary>
    public static bool Names(ReadOnlySpan<byte> token, ReadOnlySpan<byte> name) => token.Length >= name.Length
        && Ascii.EqualsIgnoreCase(token[..name.Length], name)
        && (token.Length == name.Length || token[name.Length] == '=');

    private static bool Is(ReadOnlySpan<byte> token, ReadOnlySpan<byte> name) => Ascii.EqualsIgnoreCase(token, name);

    private static ReadOnlySpan<byte> Line(HttpMessage m, ReadOnlySpan<byte> name)
    {
        int i = m.Find(name);
        return i < 0 ? default : m.Lines[i].ValueBytes;
    }

    private static string? Text(HttpMessage m, ReadOnlySpan<byte> name)
    {
        int i = m.Find(name);
        return i < 0 ? null : ByteText.Of(m.Lines[i].ValueBytes);
    }

    private static long? Date(HttpMessage m, ReadOnlySpan<byte> name) =>
        Text(m, name) is { } text ? HttpDates.Read(text) : null;
}
