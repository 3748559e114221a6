using System.Net;
using Buoy.Cluster.Controller;
using Buoy.Network.Local;
using Buoy.Splice;

namespace Buoy.Features.Protection;

/// <summary>Decides what this node does about connection protection. It does no I/O.</summary>
/// <param name="Settings">The settings of all floating IPs, with the cluster's default applied.</param>
/// <param name="IsNodeOff">This node has BUOY_SPLICE=off.</param>
internal sealed record ProtectionPlan(IReadOnlyList<ProtectionSetting> Settings, bool IsNodeOff)
{
    /// <summary>Whether any floating IP has protection.</summary>
    public bool Wants => Settings.Any(static s => s.Mode != ProtectionMode.Off);

    /// <summary>The floating IPs that all nodes have.</summary>
    public IReadOnlyList<IPAddress> Shared => [.. Settings.Where(static s => s.IsShared).Select(static s => s.Address)];

    /// <summary>Whether the BPF programs must be loaded here.</summary>
    public bool NeedsService(ProtectionLedger ledger) => !IsNodeOff && (Wants || ledger.AnyWants);

    /// <summary>
    /// Returns true if no node can protect connections and nobody asked for it explicitly. That is not reported as a
    /// fault.
    /// </summary>
    public bool IsQuiet(ProtectionLedger ledger) =>
        ledger.AllImpaired && !Settings.Any(static s => s.IsGiven && s.Mode != ProtectionMode.Off);

    /// <summary>Whether the configuration gives a floating IP no protection.</summary>
    public bool IsOff(IPAddress address) =>
        !Settings.Any(s => s.Mode != ProtectionMode.Off && s.Address.Equals(address));

    /// <summary>Returns the scope of protection that is sent to this node's balancers.</summary>
    /// <param name="held">The floating IPs that are on this node.</param>
    /// <param name="nodes">The addresses of all nodes' interfaces.</param>
    /// <param name="subnets">The subnets of this node's addresses.</param>
    public ProtectionScope Fronts(
        ProtectionLedger ledger, IReadOnlySet<IPAddress> held, IEnumerable<IPAddress> nodes,
        (int First, int Last) ports, IReadOnlyList<IPNetwork>? subnets = null)
    {
        List<ProtectionSetting> wanted = IsNodeOff || ledger.AllImpaired ? []
            : [.. Settings.Where(static s => s.Mode != ProtectionMode.Off)];
        var here = wanted.FindAll(s => held.Contains(s.Address));
        var all = nodes.Where(static a => !a.IsIPv6LinkLocal).Except(Settings.Select(static s => s.Address))
            .OrderBy(static a => a.ToString(), StringComparer.Ordinal).ToList();

        // A node on which a floating IP is local accepts packets from that address only on the address's own interface.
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

    /// <summary>Whether another node may continue the connections of a floating IP that is stopped here.</summary>
    /// <param name="moves">Whether the cluster starts the address on another member.</param>
    /// <param name="decides">
    /// Whether this partition runs resources. If not, another partition may be about to take the address.
    /// </param>
    public static bool GoesOn(ProtectionLedger ledger, IPAddress address, uint own, bool moves, bool decides) =>
        !decides || (moves && ledger.AllAble) || ledger.IsContinued(address, own);

    /// <summary>Compares two scopes by content. A record's own equality compares its lists by reference.</summary>
    public static bool Same(ProtectionScope a, ProtectionScope b)
    {
        if (!a.Addresses.SequenceEqual(b.Addresses) || !a.Auto.SequenceEqual(b.Auto) || !a.Nodes.SequenceEqual(b.Nodes))
        {
            return false;
        }

        bool areOtherListsEqual = a.Shared.SequenceEqual(b.Shared)
            && a.Elsewhere.SequenceEqual(b.Elsewhere)
            && a.Colocated.SequenceEqual(b.Colocated)
            && a.Mapped.SequenceEqual(b.Mapped)
            && a.Kubernetes.SequenceEqual(b.Kubernetes);
        return areOtherListsEqual && a == b with
        {
            Addresses = a.Addresses, Auto = a.Auto, Nodes = a.Nodes, Shared = a.Shared, Colocated = a.Colocated,
            Mapped = a.Mapped, Elsewhere = a.Elsewhere, Encrypted = a.Encrypted, Kubernetes = a.Kubernetes,
        };
    }
}
