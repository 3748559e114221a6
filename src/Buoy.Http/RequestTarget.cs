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

    /// <summary>A name or address with an optional port, or nothing.</summary>
    public static bool IsAuthority(ReadOnlySpan<byte> text) => !text.ContainsAnyExcept(HostBytes)
        || (text[0] == '[' && text.IndexOf((byte)']') is > 0 and var end && !text[1..end].ContainsAnyExcept(HostBytes)
            && text[(end + 1)..] is [] or [(byte)':', ..] && !text[(end + 1)..].ContainsAnyExcept(HostBytes));

    /// <summary>Whether the target has a form that its method allows.</summary>
    public static bool FitsMethod(ReadOnlySpan<byte> target, ReadOnlySpan<byte> method)
    {
        var parts = new TargetParts(target);
        if (method.SequenceEqual("CONNECT"u8))
        {
            return !parts.IsAbsolute && target[0] is not ((byte)'/' or (byte)'*');
        }

        return target[0] == '/' || (target.SequenceEqual("*"u8) && !NeedsPath(method))
            || (parts.IsAbsolute && char.IsAsciiLetter((char)target[0])
                && !parts.Scheme.ContainsAnyExcept(SchemeBytes));
    }

    /// <summary>Other methods may have the target "*", such as OPTIONS and UPnP's M-SEARCH.</summary>
    private static bool NeedsPath(ReadOnlySpan<byte> method) =>
        method.SequenceEqual("GET"u8) || method.SequenceEqual("HEAD"u8) || method.SequenceEqual("POST"u8)
        || method.SequenceEqual("PUT"u8) || method.SequenceEqual("DELETE"u8) || method.SequenceEqual("TRACE"u8)
        || method.SequenceEqual("PRI"u8);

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

    /// <summary>The port, with its colon, that the scheme has anyway; for CONNECT that of either scheme.</summary>
    public static bool IsOwnPort(ReadOnlySpan<byte> port, bool connect, ReadOnlySpan<byte> scheme) =>
        port.Length == 1
        || (port.SequenceEqual(":80"u8) && (connect || System.Text.Ascii.EqualsIgnoreCase(scheme, "http"u8)))
        || (port.SequenceEqual(":443"u8) && (connect || System.Text.Ascii.EqualsIgnoreCase(scheme, "https"u8)));
}
