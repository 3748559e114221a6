using System.Net;

namespace Buoy.Network.Announcing;

/// <summary>
/// Keeps one host route in kernel table 198, which BIRD or FRR announces. Its metric becomes BGP's MED and falls with
/// each epoch, so the router prefers the new active node long before it notices that the old one is dead.
/// </summary>
/// <param name="isConnected">Whether the routing daemon has a session.</param>
public sealed class RouteAnnouncer(NetworkStack stack, IPAddress address, int link, Func<bool> isConnected)
    : IAnnouncer
{
    /// <summary>
    /// The same routing table and protocol number as kube-vip uses, so that its recipes for routing daemons apply.
    /// </summary>
    public const byte Table = 198, Protocol = 248;

    /// <summary>
    /// FRR reads a metric's top byte as a distance. The lower half of the rest is left to other users of the table.
    /// </summary>
    private const uint WorstMetric = (1 << 24) - 1, Epochs = 1 << 23;

    private uint? _metric;

    public bool IsWritten => _metric is not null;

    public bool IsAnnounced => IsWritten && isConnected();

    public static uint MetricOf(ulong epoch) => WorstMetric - (uint)(epoch % Epochs);

    /// <summary>
    /// Gives a /32 address a peer address, the dummy address of RFC 7600. Otherwise FRR would treat the /32 as a
    /// connected route, which hides Buoy's route. With a peer, FRR's connected route is the peer's instead.
    /// </summary>
    public static AddressInfo ForFrr(AddressInfo address)
    {
        if (address is { IsIPv4: true, PrefixLength: 32 })
        {
            return address with { Peer = IPAddress.Parse("192.0.0.8"),
                Flags = address.Flags | AddressFlags.NoPrefixRoute };
        }

        return address;
    }

    /// <summary>Removes an address's route, also that of a previous daemon.</summary>
    public static void Remove(NetworkStack stack, IPAddress address)
    {
        while (stack.DeleteHostRoute(address, Table, Protocol))
        {
            // Each call removes one metric.
        }
    }

    /// <summary>The addresses for which some daemon of Buoy has written a route.</summary>
    public static IEnumerable<IPAddress> Written(NetworkStack stack) => stack.View.Routes()
        .Where(static r => r is { Table: Table, Metric: > WorstMetric - Epochs and <= WorstMetric })
        .Select(static r => r.Destination);

    public void Claim(ulong epoch)
    {
        // Never have two routes at once, because FRR 8 withdraws the address when either of them is removed.
        Withdraw();
        _metric = MetricOf(epoch);
        Repair();
    }

    public void Withdraw()
    {
        _metric = null;
        Remove(stack, address);
    }

    public void Repair()
    {
        if (_metric is { } metric)
        {
            stack.AddHostRoute(address, link, Table, Protocol, metric);
        }
    }

    public void Dispose() => _metric = null;
}
