using Buoy.Network;
using Buoy.Network.Guard;

namespace Buoy.Features.Traffic;

/// <summary>
/// Finds the ports at which clients keep arriving although nothing listens, on a floating IP that has never had a
/// client. Scanners arrive at such ports too, so only those hosts count that try no port other than a likely one. It
/// does no I/O. verdict.md, "Clients that are refused", has the reasons.
/// </summary>
/// <param name="warn">Logs a failed assertion.</param>
internal sealed class UnboundPorts(Action<string> warn)
{
    /// <summary>A port is reported if new connections have arrived in this many seconds of the window.</summary>
    private const int MinSeconds = 8, WindowMs = 30_000;

    /// <summary>Limits the memory that a flood can take.</summary>
    private const int MaxPerSecond = 32;
    private const int Http = 80, Https = 443, KubernetesApi = 6443;

    /// <summary>The connection attempts of the window, the oldest first.</summary>
    private readonly List<Arrival> _arrivals = [];
    private readonly Assertions _assertions = new(static () => "the ports without a listener", warn);

    private enum HostKind
    {
        /// <summary>The host has tried only ports at which it may expect the service.</summary>
        Client,

        /// <summary>The host has tried another port too, so none of its attempts counts.</summary>
        Scanner,
    }

    /// <summary>Returns the ports at which clients keep arriving, in ascending order. Called once a second.</summary>
    /// <param name="syns">The connection attempts since the last call.</param>
    /// <param name="listens">Whether the balancer has a port, on any address.</param>
    /// <param name="hasHadClients">
    /// Whether the balancer has had clients on another address, which shows that its ports are the intended ones.
    /// </param>
    public List<int> Poll(IEnumerable<FlowKey> syns, Func<int, bool> listens, bool hasHadClients, long now)
    {
        _arrivals.RemoveAll(a => now - a.At > WindowMs);
        Remember(syns, now);
        return
        [
            .. from host in _arrivals.GroupBy(static a => a.Flow.Client)
               where KindOf(host, IsLikely) == HostKind.Client
               from arrival in host
               group arrival.At by (int)arrival.Flow.Port into port
               where port.Distinct().Count() >= MinSeconds
               orderby port.Key
               select port.Key,
        ];

        bool IsLikely(int port) => listens(port) || (!hasHadClients && port is Http or Https or KubernetesApi);
    }

    private static HostKind KindOf(IEnumerable<Arrival> host, Func<int, bool> isLikely) =>
        host.All(a => isLikely(a.Flow.Port)) ? HostKind.Client : HostKind.Scanner;

    private void Remember(IEnumerable<FlowKey> syns, long now)
    {
        // The seconds are counted by their times, and the window is cut by them.
        _assertions.That(_arrivals.Count == 0 || _arrivals[^1].At <= now);

        // One connection that a firewall drops repeats its SYN, so only new connections count.
        var fresh = syns.Except(_arrivals.Select(static a => a.Flow))
            .DistinctBy(static s => (s.Client, s.Port)).Take(MaxPerSecond).ToList();
        _arrivals.AddRange(fresh.Select(flow => new Arrival(flow, now)));
    }

    private readonly record struct Arrival(FlowKey Flow, long At);
}
