using System.Net;

namespace Buoy.Splice;

/// <summary>
/// Which connections may be protected. Their servers must answer to a floating IP, and their source port must not be
/// one that another node may use.
/// </summary>
/// <param name="Addresses">The floating IPs that are here and have protection.</param>
/// <param name="FirstPort">The first source port of this node.</param>
/// <param name="LastPort">The last one.</param>
public sealed record ProtectionScope(IReadOnlyList<IPAddress> Addresses, int FirstPort, int LastPort)
{
    /// <summary>None.</summary>
    public static ProtectionScope None { get; } = new([], 0, 0);

    /// <summary>Those of <see cref="Addresses"/> that have <c>protection=auto</c>.</summary>
    public IReadOnlyList<IPAddress> Auto { get; init; } = [];

    /// <summary>Those that have <c>protection=kubernetes</c>.</summary>
    public IReadOnlyList<IPAddress> Kubernetes { get; init; } = [];

    /// <summary>Those of <see cref="Addresses"/> that all nodes have. Servers must answer to another one.</summary>
    public IReadOnlyList<IPAddress> Shared { get; init; } = [];

    /// <summary>The protected floating IPs that are not here. A client there means that one has arrived.</summary>
    public IReadOnlyList<IPAddress> Elsewhere { get; init; } = [];

    /// <summary>The nodes' own addresses whose connections are not protected.</summary>
    public IReadOnlyList<IPAddress> Nodes { get; init; } = [];

    /// <summary>Their other addresses. A client or a server there may die together with the active node.</summary>
    public IReadOnlyList<IPAddress> Colocated { get; init; } = [];

    /// <summary>Servers that an IPsec policy may cover only for the node's own address.</summary>
    public IReadOnlyList<IPNetwork> Encrypted { get; init; } = [];

    /// <summary>Where clients connect to one port, and the balancer listens on another.</summary>
    public IReadOnlyList<(Endpoint Front, Endpoint Listener)> Mapped { get; init; } = [];

    /// <summary>Some node protects connections, so this one must be ready for their packets.</summary>
    public bool IsWanted { get; init; }

    /// <summary>A member could not continue connections, so none is handed over now.</summary>
    public bool Paused { get; init; }
}
