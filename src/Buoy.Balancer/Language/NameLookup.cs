using System.Net;
using System.Net.Sockets;
using Buoy.Linux;

namespace Buoy.Balancer.Language;

/// <summary>Resolves the host names that a configuration needs while it is loaded.</summary>
internal static class NameLookup
{
    /// <summary>Set in a candidate, whose own network namespace reaches no nameserver.</summary>
    public static NetworkNamespace? Outside { get; set; }

    /// <summary>Blocks, and throws as <see cref="Dns.GetHostAddresses(string, AddressFamily)"/> does.</summary>
    public static IPAddress[] Resolve(string host, AddressFamily family = AddressFamily.Unspecified)
    {
        if (Outside is { } outside)
        {
            return outside.Visit(() => Dns.GetHostAddresses(host, family));
        }

        return Dns.GetHostAddresses(host, family);
    }
}
