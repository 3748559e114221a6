using System.Net;
using Buoy.Cluster.Controller;
using Buoy.Network.Local;
using Buoy.Splice;

namespace Buoy.Cluster.Host;

/// <summary>What this node does about connection protection. Pure.</summary>
/// <param name="Settings">Of all floating IPs, with this node's default.</param>
/// <param name="Variable">BUOY_SPLICE on this node; null: not set.</param>
internal sealed record ProtectionPlan(IReadOnlyList<ProtectionSetting> Settings, bool? Variable)
{
    /// <summary>Some floating IP has protection.</summary>
    public bool Wants => Settings.Any(static s => s.Mode != ProtectionMode.Off);

    /// <summary>The floating IPs that all nodes have.</summary>
    public IReadOnlyList<IPAddress> Shared => [.. Settings.Where(static s => s.IsShared).Select(static s => s.Address)];

    /// <summary>Whether the BPF programs must be loaded here.</summary>
    public bool NeedsService(ProtectionLedger ledger) => Variable != false && (Wants || ledger.AnyWants);

    /// <summary>Nobody asked for protection, and no node can give it: that is no fault to report.</summary>
    public bool IsQuiet(ProtectionLedger ledger) =>
        ledger.AllImpaired && !Settings.Any(static s => s.IsGiven && s.Mode != ProtectionMode.Off);

    /// <summary>Whether the configuration gives a floating IP no protection.</summary>
    public bool IsOff(IPAddress address) =>
        !Settings.Any(s => s.Mode != ProtectionMode.Off && s.Address.Equals(address));

    /// <summary>What the balancers of this node are told.</summary>
    /// <param name="held">The floating IPs that are here.</param>
    /// <param name="nodes">The addresses of all nodes' interfaces.</param>
    /// <param name="subnets">Of this node's addresses.</param>
    public ProtectionScope Fronts(
        ProtectionLedger ledger, IReadOnlySet<IPAddress> held, IEnumerable<IPAddress> nodes,
        (int First, int Last) ports, IReadOnlyList<IPNetwork>? subnets = null)
    {
        List<ProtectionSetting> wanted = Variable == false || ledger.AllImpaired ? []
            : [.. Settings.Where(static s => s.Mode != ProtectionMode.Off)];
        var here = wanted.FindAll(s => held.Contains(s.Address));
        var all = nodes.Where(static a => !a.IsIPv6LinkLocal).Except(Settings.Select(static s => s.Address))
            .OrderBy(static a => a.ToString(), StringComparer.Ordinal).ToList();

        // A node takes packets from a floating IP that is local there only on that address's own interface.
        var colocated = all.FindAll(node => subnets?.Any(subnet => subnet.Contains(node) && Settings.All(s =>
            s.Mode == ProtectionMode.Off || s.Address.AddressFamily != node.AddressFamily
            || (subnet.Contains(s.Address) && !s.IsUnguarded))) == true);
        return new ProtectionScope([.. here.Select(static s => s.Address).Distinct()], ports.First, ports.Last)
        {
            Auto = With(ProtectionMode.Auto),
            Kubernetes = With(ProtectionMode.Kubernetes),
            Shared = [.. here.Where(static s => s.IsShared).Select(static s => s.Address).Distinct()],
            Elsewhere = [.. wanted.Select(static s => s.Address).Except(held)],
            Nodes = ledger.AllRouteLocally ? [.. all.Except(colocated)] : all,
            Colocated = colocated,
            Mapped = [.. Settings.SelectMany(static s => PortMap.Parse(s.PortMaps), static (s, map) => (
                Endpoint.Of(new IPEndPoint(s.Address, map.Port)),
                Endpoint.Of(new IPEndPoint(s.Address, map.ListenerPort))))],
            Paused = !ledger.AllAble,
            IsWanted = NeedsService(ledger),
        };

        IPAddress[] With(ProtectionMode mode) =>
            [.. here.Where(s => s.Mode == mode).Select(static s => s.Address).Distinct()];
    }

    /// <summary>Whether another node may go on with the connections of a floating IP that is stopped here.</summary>
    /// <param name="moves">The cluster starts it on another member.</param>
    /// <param name="decides">This partition runs resources. Else another one may be about to take the address.</param>
    public static bool GoesOn(ProtectionLedger ledger, IPAddress address, uint own, bool moves, bool decides) =>
        !decides || (moves && ledger.AllAble) || ledger.IsContinued(address, own);

    /// <summary>A record compares its lists by reference.</summary>
    public static bool Same(ProtectionScope a, ProtectionScope b) =>
        a.Addresses.SequenceEqual(b.Addresses) && a.Auto.SequenceEqual(b.Auto) && a.Nodes.SequenceEqual(b.Nodes)
        && a.Shared.SequenceEqual(b.Shared) && a.Elsewhere.SequenceEqual(b.Elsewhere)
        && a.Colocated.SequenceEqual(b.Colocated) && a.Mapped.SequenceEqual(b.Mapped)
        && a.Kubernetes.SequenceEqual(b.Kubernetes) && a == b with
        {
            Addresses = a.Addresses, Auto = a.Auto, Nodes = a.Nodes, Shared = a.Shared, Colocated = a.Colocated,
            Mapped = a.Mapped, Elsewhere = a.Elsewhere, Encrypted = a.Encrypted, Kubernetes = a.Kubernetes,
        };
}
