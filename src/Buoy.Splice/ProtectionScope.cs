using System.Net;

namespace Buoy.Splice;

/// <summary>
/// Describes which connections may be protected. Their servers must send their replies to a floating IP, and their
/// source port must not be one that another node may use.
/// </summary>
/// <param name="Addresses">The floating IPs that are on this node and have protection.</param>
/// <param name="FirstPort">The first source port of this node.</param>
/// <param name="LastPort">The last source port of this node.</param>
public sealed record ProtectionScope(IReadOnlyList<IPAddress> Addresses, int FirstPort, int LastPort)
{
    /// <summary>The scope in which no connection is protected.</summary>
    public static ProtectionScope None { get; } = new([], 0, 0);

    /// <summary>The members of <see cref="Addresses"/> that have <c>protection=auto</c>.</summary>
    public IReadOnlyList<IPAddress> Auto { get; init; } = [];

    /// <summary>The members of <see cref="Addresses"/> that have <c>protection=kubernetes</c>.</summary>
    public IReadOnlyList<IPAddress> Kubernetes { get; init; } = [];

    /// <summary>
    /// The members of <see cref="Addresses"/> that all nodes have. Servers must send their replies to a different
    /// address.
    /// </summary>
    public IReadOnlyList<IPAddress> Shared { get; init; } = [];

    /// <summary>
    /// The protected floating IPs that are not on this node. If a client connects to one of them here, that address has
    /// moved to this node.
    /// </summary>
    public IReadOnlyList<IPAddress> Elsewhere { get; init; } = [];

    /// <summary>The nodes' own addresses whose connections are not protected.</summary>
    public IReadOnlyList<IPAddress> Nodes { get; init; } = [];

    /// <summary>
    /// The nodes' other addresses. A client or a server on one of them may die together with the active node.
    /// </summary>
    public IReadOnlyList<IPAddress> Colocated { get; init; } = [];

    /// <summary>Servers that an IPsec policy may cover only for the node's own address.</summary>
    public IReadOnlyList<IPNetwork> Encrypted { get; init; } = [];

    /// <summary>The addresses at which clients connect to one port while the balancer listens on another.</summary>
    public IReadOnlyList<(Endpoint Front, Endpoint Listener)> Mapped { get; init; } = [];

    /// <summary>Whether some node protects connections, so that this node must be ready for their packets.</summary>
    public bool IsWanted { get; init; }

    /// <summary>Whether handovers are paused because a cluster member could not continue connections.</summary>
    public bool Paused { get; init; }
}
