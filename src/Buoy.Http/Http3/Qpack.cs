using System.Text;
using Buoy.Http.Http2;

namespace Buoy.Http.Http3;

/// <summary>
/// Field sections (RFC 9204) without a dynamic table. No stream waits for another, and a connection keeps nothing.
/// </summary>
public static class Qpack
{
    /// <summary>RFC 9204, appendix A.</summary>
    private static readonly (byte[] Name, byte[] Value)[] Table = Array.ConvertAll<(string, string), (byte[], byte[])>(
    [
        (":authority", ""), (":path", "/"), ("age", "0"), ("content-disposition", ""), ("content-length", "0"),
        ("cookie", ""), ("date", ""), ("etag", ""), ("if-modified-since", ""), ("if-none-match", ""),
        ("last-modified", ""), ("link", ""), ("location", ""), ("referer", ""), ("set-cookie", ""),
        (":method", "CONNECT"), (":method", "DELETE"), (":method", "GET"), (":method", "HEAD"), (":method", "OPTIONS"),
        (":method", "POST"), (":method", "PUT"), (":scheme", "http"), (":scheme", "https"), (":status", "103"),
        (":status", "200"), (":status", "304"), (":status", "404"), (":status", "503"), ("accept", "*/*"),
        ("accept", "application/dns-message"), ("accept-encoding", "gzip, deflate, br"), ("accept-ranges", "bytes"),
        ("access-control-allow-headers", "cache-control"), ("access-control-allow-headers", "content-type"),
        ("access-control-allow-origin", "*"), ("cache-control", "max-age=0"), ("cache-control", "max-age=2592000"),
        ("cache-control", "max-age=604800"), ("cache-control", "no-cache"), ("cache-control", "no-store"),
        ("cache-control", "public, max-age=31536000"), ("content-encoding", "br"), ("content-encoding", "gzip"),
        ("content-type", "application/dns-message"), ("content-type", "application/javascript"),
        ("content-type", "application/json"), ("content-type", "application/x-www-form-urlencoded"),
        ("content-type", "image/gif"), ("content-type", "image/jpeg"), ("content-type", "image/png"),
        ("content-type", "text/css"), ("content-type", "text/html; charset=utf-8"), ("content-type", "text/plain"),
        ("content-type", "text/plain;charset=utf-8"), ("range", "bytes=0-"),
        ("strict-transport-security", "max-age=31536000"),
        ("strict-transport-security", "max-age=31536000; includesubdomains"),
        ("strict-transport-security", "max-age=31536000; includesubdomains; preload"), ("vary", "accept-encoding"),
        ("vary", "origin"), ("x-content-type-options", "nosniff"), ("x-xss-protection", "1; mode=block"),
        (":status", "100"), (":status", "204"), (":status", "206"), (":status", "302"), (":status", "400"),
        (":status", "403"), (":status", "421"), (":status", "425"), (":status", "500"), ("accept-language", ""),
        ("access-control-allow-credentials", "FALSE"), ("access-control-allow-credentials", "TRUE"),
        ("access-control-allow-headers", "*"), ("access-control-allow-methods", "get"),
        ("access-control-allow-methods", "get, post, options"), ("access-control-allow-methods", "options"),
        ("access-control-expose-headers", "content-length"), ("access-control-request-headers", "content-type"),
        ("access-control-request-method", "get"), ("access-control-request-method", "post"), ("alt-svc", "clear"),
        ("authorization", ""), ("content-security-policy", "script-src 'none'; object-src 'none'; base-uri 'none'"),
        ("early-data", "1"), ("expect-ct", ""), ("forwarded", ""), ("if-range", ""), ("origin", ""),
        ("purpose", "prefetch"), ("server", ""), ("timing-allow-origin", "*"), ("upgrade-insecure-requests", "1"),
        ("user-agent", ""), ("x-forwarded-for", ""), ("x-frame-options", "deny"), ("x-frame-options", "sameorigin"),
    ], static f => (Encoding.ASCII.GetBytes(f.Item1), Encoding.ASCII.GetBytes(f.Item2)));

    /// <summary>The table's indexes, by a hash of the name.</summary>
    private static readonly int[][] ByName = [.. Enumerable.Range(0, 256).Select(
        static hash => Enumerable.Range(0, Table.Length).Where(i => Hash(Table[i].Name) == hash).ToArray())];

    private static byte Hash(ReadOnlySpan<byte> name)
    {
        if (name.IsEmpty)
        {
            return default;
        }

        return (byte)((name.Length * 31) + (name[0] * 7) + name[^1]);
    }

    /// <summary>Reads a section's prefix. Returns false if it is truncated or needs a dynamic table.</summary>
    public static bool ReadPrefix(ref ReadOnlySpan<byte> section)
    {
        if (section is not [0, < 0x80, ..])
        {
            return false;
        }

        section = section[1..];
        return HpackDecoder.Number(ref section, 7, out _);
    }

    /// <summary>
    /// Reads the next field of a section, which must not be empty. Returns false if the field cannot be decoded.
    /// </summary>
    /// <param name="scratch">For Huffman-coded strings: thirteen eighths of the section's length.</param>
    public static bool Read(
        scoped ref ReadOnlySpan<byte> section, Span<byte> scratch, out ReadOnlySpan<byte> name,
        out ReadOnlySpan<byte> value)
    {
        name = default;
        value = default;
        byte first = section[0];
        if ((first & 0xe0) == 0x20)
        {
            return HpackDecoder.Text(ref section, ref scratch, out name, 3)
                && HpackDecoder.Text(ref section, ref scratch, out value);
        }

        bool whole = first >= 0xc0;
        if ((!whole && (first & 0xd0) != 0x50)
            || !HpackDecoder.Number(ref section, whole ? 6 : 4, out int index) || index >= Table.Length)
        {
            return false;
        }

        name = Table[index].Name;
        value = Table[index].Value;
        return whole || HpackDecoder.Text(ref section, ref scratch, out value);
    }

    /// <summary>Returns the bytes written.</summary>
    public static int WritePrefix(Span<byte> into)
    {
        into[1] = 0;
        into[0] = 0;
        return 2;
    }

    /// <summary>Writes a field with a lower-case name. Returns the bytes written.</summary>
    public static int Write(Span<byte> into, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        int named = -1, at;
        foreach (int index in ByName[Hash(name)])
        {
            if (!name.SequenceEqual(Table[index].Name))
            {
                continue;
            }

            named = index;
            if (value.SequenceEqual(Table[index].Value))
            {
                at = HpackEncoder.WriteNumber(into, 6, index);
                into[0] |= 0xc0;
                return at;
            }
        }

        at = named < 0 ? HpackEncoder.WriteText(into, name, 3) : HpackEncoder.WriteNumber(into, 4, named);
        into[0] |= (byte)(named < 0 ? 0x20 : 0x50);
        return at + HpackEncoder.WriteText(into[at..], value);
    }
}
