using System.Text;

namespace Buoy.Http;

/// <summary>Edits the comma-separated values of Connection and Upgrade in place.</summary>
public static unsafe class TokenList
{
    /// <summary>Removes close and keep-alive, which concern one hop. Returns the new length.</summary>
    public static int RemovePersistence(byte* value, int length) => Remove(new(value, length), &IsPersistence);

    /// <summary>Removes the protocols that carry HTTP from an Upgrade value. Returns the new length.</summary>
    internal static int RemoveHttpProtocols(byte* value, int length) => Remove(new(value, length), &CarriesHttp);

    /// <summary>Removes "upgrade" from a Connection value. Returns the new length.</summary>
    internal static int RemoveUpgrade(byte* value, int length) => Remove(new(value, length), &IsUpgrade);

    /// <summary>
    /// Whether the server would read more requests after an upgrade to this protocol, unseen by any rule. That is true
    /// of HTTP/2 and its drafts, any HTTP version, and TLS (RFC 2817). Anything after the name is ignored, because
    /// lenient servers ignore it too.
    /// </summary>
    internal static bool CarriesHttp(ReadOnlySpan<byte> protocol)
    {
        int end = protocol.IndexOfAny("/; \t"u8);
        var name = end >= 0 ? protocol[..end] : protocol;
        int dash = name.IndexOf((byte)'-');
        var family = dash >= 0 ? name[..dash] : name;
        return Ascii.EqualsIgnoreCase(family, "h2c"u8) || Ascii.EqualsIgnoreCase(family, "h2"u8)
            || Ascii.EqualsIgnoreCase(name, "http"u8) || Ascii.EqualsIgnoreCase(name, "tls"u8);
    }

    private static bool IsPersistence(ReadOnlySpan<byte> token) =>
        Ascii.EqualsIgnoreCase(token, "close"u8) || Ascii.EqualsIgnoreCase(token, "keep-alive"u8);

    private static bool IsUpgrade(ReadOnlySpan<byte> token) => Ascii.EqualsIgnoreCase(token, "upgrade"u8);

    private static int Remove(Span<byte> list, delegate*<ReadOnlySpan<byte>, bool> unwanted)
    {
        bool any = false;
        foreach (var range in list.Split((byte)','))
        {
            any |= unwanted(HttpHead.Trim(list[range]));
        }

        if (!any)
        {
            return list.Length;
        }

        int kept = 0;
        foreach (var range in list.Split((byte)','))
        {
            var token = HttpHead.Trim(list[range]);
            if (token.IsEmpty || unwanted(token))
            {
                continue;
            }

            if (kept > 0)
            {
                list[kept++] = (byte)',';
            }

            token.CopyTo(list[kept..]);
            kept += token.Length;
        }

        // Headers are parsed again when more bytes arrive, and must give the same result.
        if (kept > 0)
        {
            list[kept..].Fill((byte)' ');
        }

        return kept;
    }
}
