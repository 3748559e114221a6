using Buoy.Network.NodeHealth;

namespace Buoy.Network.Floating;

/// <summary>
/// If all nodes are active, sends a forwarding probe to each of them even when none drains. So a closed tunnel port is
/// reported before a connection depends on it. The result does not affect forwarding.
/// </summary>
internal sealed class TunnelWatch(AddressHost host, AddressNode node)
{
    /// <summary>
    /// The interval between probes, normally and after a lost one, and how many may be lost in a row.
    /// </summary>
    private const int CalmMs = 2000, UrgentMs = 200, MaxMisses = 8;

    private readonly Dictionary<AddressPeer, (int Misses, long DueAt)> _probes = [];

    public void Poll(AddressMachine machine, IAddressKernel kernel)
    {
        long now = node.Clock.Now;
        foreach (var peer in host.Peers)
        {
            var (misses, dueAt) = _probes.GetValueOrDefault(peer);
            bool areBothActive = machine is { IsShared: true, Role: AddressRole.Active }
                && peer is { IsInView: true, Status.Role: AddressRole.Active };
            if (!areBothActive || now < dueAt || node.Suspicious || ForwardPlan.IsProbed(machine, peer, now))
            {
                continue;
            }

            misses = kernel.ProbeForwarding(peer.Status.Mac, null) ? 0 : Math.Min(misses + 1, MaxMisses);
            _probes[peer] = (misses, now + (misses is 0 or MaxMisses ? CalmMs : UrgentMs));

            // The requirement is specific to this pair of nodes, so no other node can count as healthier because of it.
            node.Health.Note(new("", HealthRequirement.Tunnel, $"{host.Resource} {node.Node} {peer.Node}"),
                misses < MaxMisses ? null : $"packets of {host.Resource} that are forwarded to node {peer.Node} do "
                    + "not come back, so a standby would end connections: open UDP port 5416 between the nodes");
        }
    }

    /// <summary>
    /// Called when the forwarder takes over probing the peer. Returns true if the last probe was sent by this class.
    /// </summary>
    public bool HandOver(AddressPeer peer) => _probes.Remove(peer);
}
