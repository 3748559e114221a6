using Buoy.Linux;
using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>Keeps a floating IP's <see cref="ForwardPlan"/> in the kernel, and probes the other nodes' rules.</summary>
internal sealed class Forwarder(AddressHost host, AddressNode node)
{
    private readonly TunnelWatch _tunnel = new(host, node);
    private long _probeAt;
    private bool _holdsResets;

    /// <summary>The plan that is installed, or null if the kernel has no forwarding rule.</summary>
    public ForwardPlan? Plan { get; set; }

    public int ProbeMs => Math.Max(ForwardPlan.ProbeMs, node.SpacingMs);

    private long Now => node.Clock.Now;

    /// <param name="isLocal">Whether a local route keeps the address on this node.</param>
    public void Route(AddressMachine m, IAddressKernel kernel, bool isLocal)
    {
        ForwardPlan? plan = null;
        if (host.IsOpen && kernel.CanBeMuted)
        {
            plan = ForwardPlan.Of(m, node.Node, host.Peers, isLocal, Now)?.After(node.Handovers, Now);
        }

        bool holdsResets = plan is { IsShared: true } && IsAnyInDoubt();
        if (holdsResets != _holdsResets)
        {
            _holdsResets = holdsResets;
            host.Try("reset delay", () => host.Kernel!.HoldResets(_holdsResets ? AddressTimes.ResetDelayMs : 0));
        }

        bool hasChanged = plan is null ? Plan is not null : !plan.IsSame(Plan);
        if (hasChanged)
        {
            Plan = plan;
            host.Try("forwarding", () => host.Kernel!.Forward(Plan));
        }
    }

    /// <summary>
    /// Prepares a drain, and returns true while that is under way. The rule of a draining node must know all its
    /// connections, so the node keeps serving while they are added to the kernel's set.
    /// </summary>
    public bool IsPreparingDrain(AddressMachine m, IAddressKernel kernel)
    {
        try
        {
            // A node that requests the address has its own rule, so unknown packets can already be forwarded to it.
            var taker = m is { Role: AddressRole.Active, IsStarted: false }
                ? new PeerSummary(host.Peers, Now).Taker : null;
            MacAddress? next = taker is { Status.Role: AddressRole.Requesting } ? taker.Status.Mac : null;
            return !kernel.PrepareForwarding(taker is null ? null : new(next, 2, false, []) { Node = node.Node });
        }
        catch (LinuxException e)
        {
            host.Report("forwarding", e.Message);
            return false;
        }
    }

    public void Poll(IAddressKernel kernel)
    {
        // Probe only while this node's own link works, because probes lost there say nothing about the other node.
        if (Plan is not null && Now >= _probeAt && kernel.IsUsable)
        {
            _probeAt = Now + ProbeMs;
            host.Try("forwarding", () => Probe(host.Machine!, host.Kernel!));
        }
    }

    private bool IsAnyInDoubt() => host.Peers.Any(p => ForwardPlan.IsInDoubt(host.Machine!, p, Now));

    private void Probe(AddressMachine m, IAddressKernel kernel)
    {
        _tunnel.Poll(m, kernel);
        foreach (var peer in host.Peers.Where(peer => ForwardPlan.IsProbed(m, peer, Now)))
        {
            FlowKey? sample = peer.Details.Clients is [var first, ..] ? first : null;

            // If probes are sent less often, fewer lost ones suffice to give up a node that sends no heartbeats either.
            int before = peer.Misses, weight = peer.IsInContact(Now) ? 1 : Math.Min(ProbeMs / ForwardPlan.ProbeMs, 4);
            bool isOldResult = _tunnel.HandOver(peer);
            peer.Misses = kernel.ProbeForwarding(peer.Status.Mac, sample) && !isOldResult ? 0 : before + weight;
            if (before < ForwardPlan.MaxMisses && peer.Misses >= ForwardPlan.MaxMisses
                && m.Role == AddressRole.Active)
            {
                host.Log(AddressNotice.ForwardingLost, $"packets forwarded to {peer.Status.Mac} do not come back: "
                    + "the node has finished or is gone, or the network drops them (port security, allowed address "
                    + "pairs). Its clients are reset");
            }
        }
    }
}
