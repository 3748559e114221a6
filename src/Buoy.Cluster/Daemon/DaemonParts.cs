using System.Xml.Linq;
using Buoy.Agents;
using Buoy.Cluster.Controller;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Network.Floating;
using Microsoft.Extensions.Logging;

namespace Buoy.Cluster.Daemon;

/// <summary>The components of a <see cref="DaemonCore"/>.</summary>
/// <param name="Addresses">The floating IPs of this node, or null if none is guarded.</param>
internal sealed record DaemonParts(
    IDaemonHost Host, ILoopClock Loop, ILogger Logger, IClusterEngine Engine, IAgentExecutor Executor,
    IClusterScheduler Scheduler, AddressNode? Addresses)
{
    /// <summary>The controller's options, as far as they follow from the parts.</summary>
    public ControllerOptions OptionsFor(XElement cib, string transitionUuid) => new()
    {
        NodeId = Engine.LocalNodeId,
        NodeName = Engine.LocalNodeName,
        ClusterName = Engine.ClusterName,
        ConfiguredNodes = [.. Engine.ConfiguredNodes.Select(static n => n.NodeId)],
        TransitionUuid = transitionUuid,
        Scheduler = new PlacingScheduler(
            Scheduler, resource => Addresses?.OwnerOf(resource), resource => Addresses?.BalancerOf(resource)),
        Editor = CibEditing.Apply,
        InitialCib = cib,
    };
}
