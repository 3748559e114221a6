using System.Net;
using Buoy.Network.Announcing;
using Buoy.Network.Floating;
using Buoy.Network.Local;

namespace Buoy.Network.GuardHost;

/// <summary>What a <see cref="LinuxAddressKernel"/> is given.</summary>
/// <param name="Address">As it is added.</param>
/// <param name="Rules">Null: the kernel has no nf_tables, and the address's lifetime is its lease.</param>
public sealed record AddressKernelOptions(string Resource, LinkInfo Link, AddressInfo Address, Ruleset? Rules,
    NetworkStack Stack, SocketTable Sockets, SharedSockets Shared, AddressNode Node, ILinuxAddressAgent Agent)
{
    public AnnounceKind Kind { get; init; }

    /// <summary>All nodes are active. That can change while the address is served.</summary>
    public bool IsShared => Node.Find(Resource)?.Machine?.IsShared == true;

    public IReadOnlyList<PortMap> PortMaps { get; init; } = [];

    /// <summary>Other containers are clients, and no daemon may follow that would remove the address.</summary>
    public bool IsInContainer { get; init; }

    /// <inheritdoc cref="IAddressKernel.Announcer"/>
    public IAnnouncer? Announcer { get; init; }

    /// <summary>The announcer's own port, which is open on the active node only.</summary>
    public ushort? AnnouncerPort { get; init; }

    /// <summary>Null: packets are forwarded on the segment.</summary>
    public Tunnel? Tunnel { get; init; }
}

/// <summary>What a <see cref="LinuxAddressKernel"/> needs of its resource agent.</summary>
public interface ILinuxAddressAgent
{
    /// <summary>Null: there is no built-in balancer.</summary>
    IQuicConnections? Quic => null;

    /// <summary>The ports from which this node connects to servers as a floating IP; null: all.</summary>
    (int First, int Last)? OwnPorts => null;

    /// <summary>Whether a balancer has the address behind <c>source</c>.</summary>
    bool IsSource(IPAddress address) => false;

    /// <summary>Makes an announcer of a packet; it may only announce while the function says so.</summary>
    Announcer? Announce(string resource, LinkInfo link, Func<bool> may, byte[] packet);
}
