using System.Globalization;
using System.Net;

namespace Buoy.Features.Witness.Protocol;

/// <summary>Parses the address of a witness: NAME, ADDRESS, NAME:PORT, ADDRESS:PORT or [IPV6]:PORT.</summary>
public static class WitnessAddress
{
    /// <summary>Returns false if the text is not a valid address.</summary>
    public static bool TryParse(string text, out string host, out ushort port, ushort usualPort = WitnessCodec.Port)
    {
        host = text;
        port = usualPort;
        int colon = text.LastIndexOf(':');
        if (colon >= 0 && (text.Contains("]:", StringComparison.Ordinal) || !IPAddress.TryParse(text, out _)))
        {
            host = text[..colon];
            if (!ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out port)
                || port == 0)
            {
                return false;
            }
        }

        host = host.Trim('[', ']');
        return IPAddress.TryParse(host, out _) || Uri.CheckHostName(host) == UriHostNameType.Dns;
    }
}
