using System.Net;

namespace Buoy.Agents;

/// <summary>
/// What the built-in agents and the daemon's splicing of connections say to each other: connections that only pass
/// bytes live in the kernel, on whichever node has their address. The daemon fills it; all on the loop.
/// </summary>
public sealed class SpliceContext
{
    /// <summary>
    /// BUOY_SPLICE. True: protection is on by default here. False: this node neither splices nor continues connections.
    /// </summary>
    public bool? Variable { get; init; }

    /// <summary>
    /// A descriptor for a balancer that is about to be started, the caller's to close; null: it gets none.
    /// </summary>
    public Func<int?> Connect { get; set; } = static () => null;

    /// <summary>From these ports this node connects to servers as a floating IP; null: it never does.</summary>
    public (int First, int Last)? Ports { get; set; }

    /// <summary>Whether a client or a server on this node could keep its connections with a floating IP.</summary>
    public Func<IPAddress, bool> CanRouteLocally { get; set; } = static _ => false;

    /// <summary>Knows the clients of the floating IPs; null until the first one is configured.</summary>
    public Network.GuardHost.SocketReader? Sockets { get; set; }

    /// <summary>An address is here from now on.</summary>
    public Action<IPAddress> Taken { get; set; } = static _ => { };

    /// <summary>It goes to another node.</summary>
    public Action<IPAddress> Given { get; set; } = static _ => { };

    /// <summary>Its packets come here, or no more, whichever node owns its connections.</summary>
    public Action<IPAddress, bool> Active { get; set; } = static (_, _) => { };

    /// <summary>The connections that stay here after <see cref="Given"/>.</summary>
    public Network.Floating.ISplicedDrain? Drain { get; set; }

    /// <summary>It was stopped and does not drain. The flag: the cluster starts it on another node.</summary>
    public Action<IPAddress, bool> Stopped { get; set; } = static (_, _) => { };
}
