using System.Net;
using System.Net.Sockets;
using Buoy.Linux.Sockets;

namespace Buoy.Features.Floor;

/// <summary>Reads addresses as operators and corosync.conf write them.</summary>
internal static class HostText
{
    /// <summary>Returns the address of an IP[/LENGTH], or null if the text does not have that form.</summary>
    public static UdpAddress? AddressOf(string? text)
    {
        if (text?.Split('/') is not [var first, .. var rest] || UdpAddress.Parse(first) is not { } address)
        {
            return null;
        }

        if (rest is not [var length, ..])
        {
            return address;
        }

        int maxBits = address.IsV6 ? 128 : 32;
        return int.TryParse(length, out int bits) && bits >= 0 && bits <= maxBits ? address : null;
    }

    /// <summary>
    /// Resolves a node's address, which in corosync.conf may be a host name. Returns no address for an unknown host.
    /// </summary>
    public static IEnumerable<IPAddress> Resolve(string? host)
    {
        try
        {
            return string.IsNullOrEmpty(host) ? [] : Dns.GetHostAddresses(host);
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            return [];
        }
    }
}
