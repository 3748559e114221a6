using System.Buffers;

namespace Buoy.Http;

/// <summary>
/// The syntax of request targets and authorities (RFC 9112, 3.2). Rules and servers must find the same host and path in
/// a request, so what they could split in two ways is refused.
/// </summary>
internal static class RequestTarget
{
    private const string LettersAndDigits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

    private static readonly SearchValues<byte> SchemeBytes = Set("+-.");

    /// <summary>
    /// The bytes allowed in a host. They exclude URI delimiters, and the comma, at which <c>hdr(host)</c> would see two
    /// hosts.
    /// </summary>
    private static readonly SearchValues<byte> HostBytes = Set("!\"$%&'()*+-.:;<=>^_`{|}~");

    private static SearchValues<byte> Set(string more) =>
        SearchValues.Create(System.Text.Encoding.ASCII.GetBytes(LettersAndDigits + more));

    /// <summary>Whether the text is a name or address with an optional port, or is empty.</summary>
    public static bool IsAuthority(ReadOnlySpan<byte> text)
    {
        if (!text.ContainsAnyExcept(HostBytes))
        {
            return true;
        }

        // Otherwise it must be an IPv6 address in brackets.
        if (text[0] != '[')
        {
            return false;
        }

        int end = text.IndexOf((byte)']');
        if (end <= 0 || text[1..end].ContainsAnyExcept(HostBytes))
        {
            return false;
        }

        var port = text[(end + 1)..];
        return port is [] or [(byte)':', ..] && !port.ContainsAnyExcept(HostBytes);
    }

    /// <summary>Whether the target has a form that its method allows.</summary>
    public static bool FitsMethod(ReadOnlySpan<byte> target, ReadOnlySpan<byte> method)
    {
        var parts = new TargetParts(target);
        if (method.SequenceEqual("CONNECT"u8))
        {
            return !parts.IsAbsolute && target[0] is not ((byte)'/' or (byte)'*');
        }

        if (target[0] == '/' || (target.SequenceEqual("*"u8) && !NeedsPath(method)))
        {
            return true;
        }

        return parts.IsAbsolute && char.IsAsciiLetter((char)target[0]) && !parts.Scheme.ContainsAnyExcept(SchemeBytes);
    }

    /// <summary>
    /// Whether a method forbids the target "*". Others, such as OPTIONS and UPnP's M-SEARCH, allow it.
    /// </summary>
    private static bool NeedsPath(ReadOnlySpan<byte> method)
    {
        bool isCommon = method.SequenceEqual("GET"u8) || method.SequenceEqual("HEAD"u8)
            || method.SequenceEqual("POST"u8);
        return isCommon
            || method.SequenceEqual("PUT"u8)
            || method.SequenceEqual("DELETE"u8)
            || method.SequenceEqual("TRACE"u8)
            || method.SequenceEqual("PRI"u8);
    }

    /// <summary>
    /// Returns the index of the colon before the port, or the authority's length if there is no port.
    /// </summary>
    public static int PortAt(ReadOnlySpan<byte> authority)
    {
        int colon = authority.LastIndexOf((byte)':');
        if (colon < 0 || authority[colon..].Contains((byte)']'))
        {
            return authority.Length;
        }

        return colon;
    }

    /// <summary>
    /// Whether a port, given with its colon, is empty or the scheme's default. For CONNECT both 80 and 443 count.
    /// </summary>
    public static bool IsDefaultPort(ReadOnlySpan<byte> port, bool connect, ReadOnlySpan<byte> scheme)
    {
        if (port.Length == 1)
        {
            return true;
        }

        if (port.SequenceEqual(":80"u8))
        {
            return connect || System.Text.Ascii.EqualsIgnoreCase(scheme, "http"u8);
        }

        return port.SequenceEqual(":443"u8) && (connect || System.Text.Ascii.EqualsIgnoreCase(scheme, "https"u8));
    }
}
