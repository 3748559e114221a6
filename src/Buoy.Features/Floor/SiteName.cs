using System.Text;
using Buoy.Control;
using Buoy.Linux;

namespace Buoy.Features.Floor;

/// <summary>The one form in which routes, pauses, probes and counts have a typed host name.</summary>
internal static class SiteName
{
    /// <summary>
    /// Returns the name as a browser sends it, without a final dot. The caller judges whether that is a host name.
    /// Throws <see cref="FormatException"/> if it has no form in ASCII.
    /// </summary>
    public static string Canonical(string typed)
    {
        string ascii = (Ascii.IsValid(typed) ? typed : InternationalName.ToAscii(typed))
            ?? throw new FormatException($"libidn2 is missing, or cannot encode '{TerminalText.Of(typed, 60)}'. "
                + "Expected a host name in ASCII, such as its form with xn--");
        return (ascii.EndsWith('.') ? ascii[..^1] : ascii).ToLowerInvariant();
    }

    /// <summary>Returns the URL with its host in that form, and any other text as it is.</summary>
    public static string InUrl(string url)
    {
        if (url.Split("://", 2) is not [var scheme, var rest])
        {
            return url;
        }

        int end = rest.IndexOfAny([':', '/', '?', '#', '@', '[']) is >= 0 and int at ? at : rest.Length;
        return $"{scheme}://{Canonical(rest[..end])}{rest[end..]}";
    }
}
