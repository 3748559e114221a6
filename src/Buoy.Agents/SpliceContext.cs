using System.Net;

namespace Buoy.Agents;

/// <summary>
/// The interface between the built-in agents and the daemon's TCP splicing, in which connections that only forward
/// bytes are handled by the kernel of whichever node has their address. The daemon sets its members. Use it only on the
/// event loop.
/// </summary>
public sealed class SpliceContext
{
    /// <summary>
    /// With BUOY_SPLICE=off this node neither splices connections nor continues those of other nodes.
    /// </summary>
    public bool IsOff { get; init; }

    /// <summary>
    /// Returns a descriptor for a balancer that is about to start, or null if it gets none. The caller must close it.
    /// </summary>
    public Func<int?> Connect { get; set; } = static () => null;

    /// <summary>
    /// The source ports from which this node connects to servers with a floating IP, or null if it never does.
    /// </summary>
    public (int First, int Last)? Ports { get; set; }

    /// <summary>Whether a client or a server on this node could keep its connections with a floating IP.</summary>
    public Func<IPAddress, bool> CanRouteLocally { get; set; } = static _ => false;

    /// <summary>Lists the clients of the floating IPs. It is null until the first floating IP is configured.</summary>
    public Network.GuardHost.SocketReader? Sockets { get; set; }

    /// <summary>Raised when this node has taken an address.</summary>
    public event Action<IPAddress>? Taken;

    /// <summary>Raised when an address moves to another node.</summary>
    public event Action<IPAddress>? Given;

    /// <summary>
    /// Raised when an address's packets start or stop arriving here, whichever node owns its connections.
    /// </summary>
    public event Action<IPAddress, bool>? Active;

    /// <summary>The connections that stay here after <see cref="Given"/>.</summary>
    public Network.Floating.ISplicedDrain? Drain { get; set; }

    /// <summary>
    /// Raised when an address was stopped without draining. The flag is true if the cluster starts it on another node.
    /// </summary>
    public event Action<IPAddress, bool>? Stopped;

    internal void OnTaken(IPAddress address) => Taken?.Invoke(address);

    internal void OnGiven(IPAddress address) => Given?.Invoke(address);

    internal void OnActive(IPAddress address, bool isActive) => Active?.Invoke(address, isActive);

    internal void OnStopped(IPAddress address, bool moves) => Stopped?.Invoke(address, moves);
}
