using System.Net;
using Buoy.Splice;

namespace Buoy.Balancer.Engine.Splicing;

/// <summary>The daemon's latest report about the floating IPs. Shards read it without allocating.</summary>
internal sealed class KnownFloatingIps
{
    private readonly Dictionary<WireAddress, Local> _here = [];
    private readonly Dictionary<WireAddress, Arrival> _elsewhere = [];

    /// <param name="former">The previous report. A floating IP that stays keeps its probe results.</param>
    public KnownFloatingIps(ProtectionScope fronts, int servers, KnownFloatingIps? former, long now)
    {
        Fronts = fronts;
        Nodes = [.. fronts.Nodes.Concat(fronts.Addresses).Select(WireAddress.Of)];
        HashSet<IPAddress> auto = [.. fronts.Auto], shared = [.. fronts.Shared], kubernetes = [.. fronts.Kubernetes];
        foreach (var address in fronts.Addresses)
        {
            var key = WireAddress.Of(address);
            _here[key] = new Local(former?.Find(key)?.Front ?? new(address, servers),
                auto.Contains(address), kubernetes.Contains(address), shared.Contains(address));
        }

        Own = [.. _here.Values.Where(static l => !l.IsShared).Select(static l => l.Front)];
        foreach (var key in fronts.Elsewhere.Select(WireAddress.Of))
        {
            _elsewhere[key] = former?._elsewhere.GetValueOrDefault(key)
                ?? new Arrival(leftAt: former?.Find(key) is null ? null : now);
        }
    }

    /// <summary>A floating IP on this node.</summary>
    public sealed record Local(SpliceProbes.ProbedIp Front, bool IsAuto, bool IsForKubernetes, bool IsShared);

    public ProtectionScope Fronts { get; }

    /// <summary>The floating IPs that only this node has.</summary>
    public SpliceProbes.ProbedIp[] Own { get; }

    /// <summary>
    /// The addresses that a program on a node can connect from: the nodes' own, and the floating IPs on this node.
    /// </summary>
    public HashSet<WireAddress> Nodes { get; }

    public bool IsEmpty => _here.Count + _elsewhere.Count == 0;

    public Local? Find(WireAddress address) => _here.GetValueOrDefault(address);

    public bool IsEncrypted(IPAddress server)
    {
        for (int i = 0; i < Fronts.Encrypted.Count; i++)
        {
            if (Fronts.Encrypted[i].Contains(server))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Whether a client of this floating IP should wait for the daemon to report that the address is on this node.
    /// </summary>
    public bool IsArriving(WireAddress address, long now) =>
        _elsewhere.TryGetValue(address, out var arrival) && arrival.IsAwaited(now);

    /// <summary>
    /// The first clients of a floating IP can be faster than the daemon's message. If the message does not come, only
    /// the first clients after a pause have waited. Shards race here; that costs one wait at most.
    /// </summary>
    /// <param name="leftAt">
    /// When the floating IP left this node, if it did. Its last clients have nothing to wait for.
    /// </param>
    private sealed class Arrival(long? leftAt)
    {
        private const int WaitMs = 50, PauseMs = 1000;
        private long _until, _quietFrom = leftAt + PauseMs ?? 0;

        public bool IsAwaited(long now)
        {
            if (now >= Volatile.Read(ref _quietFrom))
            {
                Volatile.Write(ref _until, now + WaitMs);
            }

            Volatile.Write(ref _quietFrom, now + PauseMs);
            return now < Volatile.Read(ref _until);
        }
    }
}
