using System.Net;
using System.Net.Sockets;
using Buoy.Linux;

namespace Buoy.Balancer.Language;

/// <summary>Resolves the host names that a configuration needs while it is loaded.</summary>
internal static class NameLookup
{
    /// <summary>Set in a candidate, whose own network namespace reaches no nameserver.</summary>
    public static NetworkNamespace? Outside { get; set; }

    /// <summary>Set on the thread that loads a configuration whose names may have vanished.</summary>
    [field: ThreadStatic]
    public static VanishedNames? Vanished { get; set; }

    /// <summary>Blocks, and throws as <see cref="Dns.GetHostAddresses(string, AddressFamily)"/> does.</summary>
    public static IPAddress[] Resolve(string host, AddressFamily family = AddressFamily.Unspecified)
    {
        if (Vanished is { } vanished && VanishedNames.IsHostName(host))
        {
            return vanished.Resolve(host, family, () => Ask(host, family));
        }

        return Ask(host, family);
    }

    private static IPAddress[] Ask(string host, AddressFamily family)
    {
        if (Outside is { } outside)
        {
            return outside.Visit(() => Dns.GetHostAddresses(host, family));
        }

        return Dns.GetHostAddresses(host, family);
    }
}
