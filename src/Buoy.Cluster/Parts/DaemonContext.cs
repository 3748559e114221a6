using System.Net;
using Buoy.Agents;
using Buoy.Cluster.Controller;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Network.Floating;
using Microsoft.Extensions.Logging;

namespace Buoy.Cluster.Parts;

/// <summary>What the daemon offers to an <see cref="IDaemonPart"/>.</summary>
public sealed class DaemonContext
{
    public required EventLoop Loop { get; init; }

    public required IClusterEngine Engine { get; init; }

    public required IAgentExecutor Executor { get; init; }

    public required ClusterController Controller { get; init; }

    public required ILogger Logger { get; init; }

    /// <summary>The floating IPs of this node, or null if none is guarded.</summary>
    public required AddressNode? Addresses { get; init; }

    /// <summary>The directory of what outlives a reboot, such as /var/lib/buoy.</summary>
    public required string StateDirectory { get; init; }

    /// <summary>The directory of sockets and pid files.</summary>
    public required string RunDirectory { get; init; }

    /// <summary>Sends a message through the ring to all members, this node too.</summary>
    public required Action<byte[]> Send { get; init; }

    /// <summary>Responds to the request with that id.</summary>
    public required Action<long, ControlResponse> Respond { get; init; }

    /// <summary>Asks this daemon as a tool does. It waits for the loop, so only other threads may call it.</summary>
    public required DaemonCall Call { get; init; }

    /// <summary>Returns a node's name.</summary>
    public required Func<uint, string> NameOf { get; init; }

    /// <summary>Returns the addresses that the other nodes reported last, also those of absent nodes.</summary>
    public required Func<IEnumerable<IPAddress>> ReportedAddresses { get; init; }
}
