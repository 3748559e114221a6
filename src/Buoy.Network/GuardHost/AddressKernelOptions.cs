using System.Net;
using Buoy.Network.Announcing;
using Buoy.Network.Floating;
using Buoy.Network.Local;

namespace Buoy.Network.GuardHost;

/// <summary>The constructor arguments of a <see cref="LinuxAddressKernel"/>.</summary>
/// <param name="Address">The address as it is added to the interface.</param>
/// <param name="Rules">Null if the kernel has no nf_tables. The address's lifetime then serves as its lease.</param>
public sealed record AddressKernelOptions(string Resource, LinkInfo Link, AddressInfo Address, Ruleset? Rules,
    NetworkStack Stack, SocketTable Sockets, SharedSockets Shared, AddressNode Node, ILinuxAddressAgent Agent)
{
    public AnnounceKind Kind { get; init; }

    /// <summary>All nodes are active. That can change while the address is served.</summary>
    public bool IsShared => Node.Find(Resource)?.Machine?.IsShared == true;

    public IReadOnlyList<PortMap> PortMaps { get; init; } = [];

    /// <summary>
    /// Whether the daemon runs in a container. Other containers are then clients, and there may be no later daemon that
    /// would remove the address.
    /// </summary>
    public bool IsInContainer { get; init; }

    /// <inheritdoc cref="IAddressKernel.Announcer"/>
    public IAnnouncer? Announcer { get; init; }

    /// <summary>The announcer's own port, which is open on the active node only.</summary>
    public ushort? AnnouncerPort { get; init; }

    /// <summary>Null if packets are forwarded directly on the segment.</summary>
    public Tunnel? Tunnel { get; init; }
}

/// <summary>What a <see cref="LinuxAddressKernel"/> needs of its resource agent.</summary>
public interface ILinuxAddressAgent
{
    /// <summary>Null if there is no built-in balancer.</summary>
    IQuicConnections? Quic => null;

    /// <summary>
    /// The source ports that this node uses to connect to servers from a floating IP, or null if it may use all.
    /// </summary>
    (int First, int Last)? OwnPorts => null;

    /// <summary>Returns whether a balancer's configuration names the address in <c>source</c>.</summary>
    bool IsSource(IPAddress address) => false;

    /// <summary>
    /// Creates an announcer that sends the packet, but only while <paramref name="may"/> returns true.
    /// </summary>
    Announcer? Announce(string resource, LinkInfo link, Func<bool> may, byte[] packet);
}
