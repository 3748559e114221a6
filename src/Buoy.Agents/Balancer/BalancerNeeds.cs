using Buoy.Network.Floating;

namespace Buoy.Agents.Balancer;

/// <summary>Tells what the floating IPs need of one resource's balancer on this node.</summary>
/// <param name="isInDoubt">A start has failed here, and no check can predict whether the next one would.</param>
internal sealed class BalancerNeeds(AgentExecutorOptions options, string resource, Func<bool> isInDoubt)
{
    public BalancerDemand Demand
    {
        get
        {
            if (options.Addresses is not { } node)
            {
                return BalancerDemand.None;
            }

            return node.DemandOf(resource) | (NeedsTestStandby(node) ? BalancerDemand.Standby : BalancerDemand.None);
        }
    }

    /// <summary>Whether new clients reach this node. Null if the balancer has no floating IP.</summary>
    public bool? GetsNewClients
    {
        get
        {
            if (options.Addresses is not { } node)
            {
                return null;
            }

            var hosts = node.Hosts.Where(h => (node.BalancerOf(h.Resource) ?? resource) == resource).ToList();
            return hosts.Count == 0 ? null : hosts.Exists(static h => h.AnswersArp);
        }
    }

    /// <summary>Whether the floating IPs have moved away, and have left connections to drain.</summary>
    public bool HasOnlyDrains =>
        Demand.HasFlag(BalancerDemand.Keep) && options.Addresses?.IsReached(resource) == false;

    public bool HasReadyPeer => options.Addresses is { } node
        && node.Hosts.Where(h => node.BalancerOf(h.Resource) == resource).SelectMany(static h => h.Peers)
            .Any(static p => p is { IsInView: true, Details.Outlook: { Ms: > 0, Obstacle: null } });

    /// <summary>
    /// Returns true if a standby should run to test this node after a failed start. The failure bans the node, and the
    /// cluster attempts no other start while clients are served. A standby that starts shows that the cause is gone.
    /// </summary>
    private bool NeedsTestStandby(AddressNode node) => isInDoubt() && !node.IsReached(resource)
        && node.Plans.Any(p => p.Value.Balancer == resource && p.Value.HasStandby && node.ServerOf(p.Key) is not null);
}
