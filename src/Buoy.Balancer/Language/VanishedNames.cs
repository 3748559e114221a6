using System.Net;
using System.Net.Sockets;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Language;

/// <summary>
/// Lets one load of a cluster's configuration go on without the names that do not resolve, and notes them. A revision
/// must start whatever has happened to DNS since its commit.
/// </summary>
/// <param name="place">Returns the line that is being read.</param>
/// <param name="known">Null if the load is not that of a revision that serves on this node.</param>
internal sealed class VanishedNames(Func<SourcePlace> place, KnownNames? known)
{
    /// <summary>
    /// How long a start waits for the C library, in milliseconds. That outlasts the 5 s after which it asks its second
    /// nameserver. Without a limit, a few dead nameservers would make the start time out.
    /// </summary>
    public const int PatienceMs = 7000;

    /// <summary>After that time, a further name gets enough for /etc/hosts or a cache.</summary>
    private const int MinWaitMs = 100;

    /// <summary>
    /// Stands for such a name. No client has the broadcast address, and the kernel refuses at once to connect or send
    /// to it, so nothing goes to a wrong host.
    /// </summary>
    private static readonly IPAddress Nowhere = IPAddress.Broadcast, NowhereInIpv6 = Nowhere.MapToIPv6();

    private long _waitedMs;

    public List<(string Name, SourcePlace Place)> Missing { get; } = [];

    public static bool IsStandIn(IPAddress? address) =>
        ReferenceEquals(address, Nowhere) || ReferenceEquals(address, NowhereInIpv6);

    /// <summary>A mistyped address such as 10.0.0.300 has never resolved, so it stays an error.</summary>
    public static bool IsHostName(string text) =>
        Uri.CheckHostName(text) == UriHostNameType.Dns && text.Any(char.IsAsciiLetter);

    public IPAddress[] Resolve(string name, AddressFamily family, Func<IPAddress[]> lookup)
    {
        long began = Environment.TickCount64;
        var found = Threads.Run("names", () => OrNone(lookup));
        bool hasEnded = Task.WaitAny([found], (int)Math.Max(MinWaitMs, PatienceMs - _waitedMs)) == 0;
        _waitedMs += Environment.TickCount64 - began;
        if (hasEnded && found.GetAwaiter().GetResult() is [_, ..] addresses)
        {
            return addresses;
        }

        Missing.Add((name, place()));
        return [family == AddressFamily.InterNetworkV6 ? NowhereInIpv6 : Nowhere];
    }

    /// <summary>Returns the address for a name in an ACL, given what <see cref="Resolve"/> has found.</summary>
    public IPAddress ForPattern(string name, IPAddress found)
    {
        if (IsStandIn(found))
        {
            return known?.Recall(name) ?? found;
        }

        known?.Note(name, found);
        return found;
    }

    private static IPAddress[] OrNone(Func<IPAddress[]> lookup)
    {
        try
        {
            return lookup();
        }
        catch (SocketException)
        {
            return [];
        }
    }
}
