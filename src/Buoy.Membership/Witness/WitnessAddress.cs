using System.Globalization;
using System.Net;

namespace Buoy.Membership.Witness;

/// <summary>Where a witness is, as people write it: NAME, ADDRESS, NAME:PORT, ADDRESS:PORT, [IPV6]:PORT.</summary>
public static class WitnessAddress
{
    /// <summary>Reads it; false: it is none.</summary>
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
