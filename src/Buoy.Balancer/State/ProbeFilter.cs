using System.Net;
using Buoy.Replication;

namespace Buoy.Balancer.State;

/// <summary><see cref="ProbeFlows"/> as numbers, so that a shard looks a client up without an allocation.</summary>
internal sealed class ProbeFilter(ProbeFlows flows)
{
    private readonly HashSet<UInt128> _sources = [.. flows.Sources.Select(NumberOf)];
    private readonly HashSet<(UInt128, int)> _targets = [.. flows.Targets.Select(t => (NumberOf(t.Address), t.Port))];

    /// <summary>Returns null if no probes are configured.</summary>
    public static ProbeFilter? For(ProbeFlows flows) => flows.Targets.Count == 0 ? null : new(flows);

    public bool Contains(UInt128 source, UInt128 address, int port) =>
        _sources.Contains(source) && _targets.Contains((address, port));

    private static UInt128 NumberOf(IPAddress address) =>
        address.GetAddressBytes().Aggregate(UInt128.Zero, static (number, next) => (number << 8) | next);
}
