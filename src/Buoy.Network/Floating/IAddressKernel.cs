using System.Net;
using Buoy.Network.Announcing;
using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// Everything that one floating IP does in the kernel or on the network. The simulator has its own implementation. An
/// operation that fails throws <see cref="Linux.LinuxException"/>.
/// </summary>
public interface IAddressKernel : IDisposable
{
    IPAddress Address { get; }

    MacAddress Mac { get; }

    /// <summary>Whether the address can stay on the interface without the kernel answering ARP for it.</summary>
    bool CanBeMuted { get; }

    /// <summary>The interface is up and has a carrier.</summary>
    bool IsUsable { get; }

    /// <summary>
    /// False if NetworkManager manages the interface and it has lost its carrier or all its own addresses.
    /// NetworkManager would take an address that appears there for a manual setup, and not configure the interface
    /// again.
    /// </summary>
    bool IsConfigured => true;

    /// <summary>
    /// False while the last <see cref="Forward"/> is under way. The <see cref="AddressHost"/> is called when it has
    /// finished.
    /// </summary>
    bool IsForwardingSettled => true;

    /// <summary>Null if ARP or another resource directs the packets to this node.</summary>
    IAnnouncer? Announcer { get; }

    /// <summary>Sets the <see cref="AddressHost"/> that gets the received packets about the address.</summary>
    void Attach(AddressHost host);

    /// <summary>
    /// Puts the address under the lease's rules, and starts to listen for packets about it. From then on the address is
    /// muted unless it has a lease.
    /// </summary>
    /// <param name="openMs">How long packets to the address are accepted.</param>
    /// <param name="leaseMs">If the kernel already answers for the address, how long it continues to.</param>
    void Open(long openMs, long leaseMs);

    /// <summary>
    /// Removes the local route, and exempts the address from the lease's rules. If the address is on the interface, the
    /// kernel answers ARP for it again.
    /// </summary>
    void Close();

    /// <summary>Delivers the packets about the address that have been received.</summary>
    void Read();

    /// <summary>Sends a probe or one announcement. Returns the error message, or null on success.</summary>
    string? Send(AddressPacketKind kind, ulong epoch, MacAddress? to);

    /// <summary>Announces the address several times, as long as <paramref name="may"/> returns true.</summary>
    void Announce(ulong epoch, Func<bool> may);

    void PlaceTicket(int ms);

    /// <summary>
    /// Adds the address and grants it a lease. Returns false if the ticket, the short-lived entry from
    /// <see cref="PlaceTicket"/>, has expired.
    /// </summary>
    bool Activate(int ms);

    /// <summary>Renews the lease. Returns false if it has already expired.</summary>
    bool Renew(int ms, long until);

    /// <summary>Ends the lease. Packets to the address are still accepted for <paramref name="openMs"/>.</summary>
    void Drop(long openMs);

    /// <summary>Puts the address on the interface, or takes it off.</summary>
    void SetAddress(bool isThere);

    /// <summary>Adds or removes the local route that keeps the address local while it is off the interface.</summary>
    void SetLocal(bool isLocal);

    /// <summary>
    /// Installs the forwarding rule for a coming drain, or cancels that if the plan is null. Returns false while the
    /// work is under way. The <see cref="AddressHost"/> is called when it has finished.
    /// </summary>
    bool PrepareForwarding(ForwardPlan? drain) => true;

    /// <summary>Installs a forwarding plan. With null, nothing is forwarded and no probe is returned.</summary>
    void Forward(ForwardPlan? plan);

    /// <summary>
    /// Sends a probe through another node's forwarding rule. Returns true if an earlier probe has come back.
    /// </summary>
    /// <param name="sample">
    /// A connection of that node. The probe imitates it, so that the network treats both alike.
    /// </param>
    bool ProbeForwarding(MacAddress to, FlowKey? sample);

    /// <summary>Responses go to <see cref="AddressHost.OnNeighbour"/>.</summary>
    void AskNeighbours();

    SocketFlows Connections();

    /// <summary>Calls back at once if there are few connections, and otherwise later.</summary>
    void CountConnections(Action<SocketFlows> counted) => counted(Connections());

    /// <summary>Gives <see cref="Established"/> to a function on any thread, and runs its result on the loop.</summary>
    void ReadEstablished(Func<IReadOnlyCollection<FlowKey>, Action> work) => work(Established())();

    /// <summary>Returns the connections that their clients still consider open.</summary>
    IReadOnlyCollection<FlowKey> Established();

    /// <summary>
    /// Calls back with up to <see cref="NewClients.AtOnce"/> connections whose SYN has arrived, and then pauses until
    /// any address calls again. It listens from the first call until <see cref="Close"/>. The callback can come before
    /// this returns.
    /// </summary>
    void AwaitNewClients(Action<IReadOnlyList<FlowKey>> received);

    /// <summary>
    /// Returns whether another host has used a TCP connection or an open UDP port since the last call. It watches from
    /// the first call until <see cref="IgnoreClientPackets"/>.
    /// </summary>
    bool TakeClientPackets();

    void IgnoreClientPackets();

    IReadOnlyCollection<ushort> OpenPorts();

    void CloseConnections(bool onlyIdle);

    /// <summary>
    /// Rewrites the rules for this node's own packets. An address that is active on all nodes has no such rules.
    /// </summary>
    void OnOwnAddress();

    /// <summary>
    /// Suppresses, for the given time, the resets for packets of connections that this node does not know. A time of 0
    /// ends the suppression.
    /// </summary>
    void HoldResets(long ms);

    /// <summary>
    /// Makes each client send a packet. The active node responds with a reset if that client's connection is over.
    /// </summary>
    void ResetClients(IEnumerable<FlowKey> flows);

    /// <summary>Makes each socket send a packet, to which a client that has forgotten it responds with a reset.
    /// </summary>
    void ProbeClients(IEnumerable<FlowKey> flows);
}

/// <summary>Keeps the known clients of floating IPs over a restart or a reboot.</summary>
public interface IClientStore
{
    IReadOnlyCollection<FlowKey> Load(string resource, IPAddress address);

    /// <summary>
    /// Saves the clients without waiting for the disk. The caller must not modify <paramref name="flows"/> afterwards.
    /// </summary>
    /// <param name="address">The floating IP, or null if the resource has been deleted.</param>
    void Save(string resource, IPAddress? address, IReadOnlyCollection<FlowKey> flows);
}

/// <summary>The clock and timers of the daemon's event loop, or of the simulator.</summary>
public interface IAddressClock
{
    long Now { get; }

    Linux.ILoopTimer Schedule(long ms, Action action);

    void After(long ms, Action action) => Schedule(ms, action);
}

/// <summary>The resource agent of a floating IP.</summary>
public interface IAddressAgent
{
    /// <summary>The protected connections that have no sockets, or null if there are none.</summary>
    ISplicedDrain? Spliced { get; }

    /// <summary>Called when the resource was started here but the address cannot be acquired.</summary>
    void OnFailure(string resource, string reason);

    /// <summary>Called when this node gains or loses ownership of the address's protected connections.</summary>
    void OnOwnership(IPAddress address, bool isOwn);

    /// <summary>
    /// Called when this node has become active or passive. Ownership of the protected connections is reported
    /// separately.
    /// </summary>
    void OnActive(IPAddress address, bool isActive);

    void Log(string resource, string topic, bool isProblem, string text);
}

/// <summary>The parameters of the resource.</summary>
/// <param name="DrainMs">The parameter <c>drain_limit</c>.</param>
/// <param name="IsDrainAsked">
/// Whether the operator has set <c>drain_limit</c>, so that it applies to any service.
/// </param>
public sealed record AddressSettings(GuardParameters Guard, long DrainMs, long DrainIdleMs, bool IsDrainAsked)
{
    public AnnounceKind Announce { get; init; }

    /// <summary>Whether the resource is a clone with a route, so that all nodes are active.</summary>
    public bool IsShared { get; init; }
}

/// <summary>What the cluster's configuration and state say of a floating IP, for one node.</summary>
/// <param name="Balancer">
/// The built-in balancer that is tied to the address, or null if there is none or more than one.
/// </param>
/// <param name="Drains">
/// Whether a balancer is behind the address, so that its connections outlive a move by default.
/// </param>
/// <param name="NoEarly">Why no node may take over before the ring has decided, or null if one may.</param>
/// <param name="NotNext">Why this node is not next in line to take over, or null if it is.</param>
public readonly record struct AddressPlan(string? Balancer, bool Drains, string? NoEarly, string? NotNext)
{
    /// <summary>The resource's parameter <c>ip</c>.</summary>
    public string? Ip { get; init; }

    /// <summary>Whether a cloud's resource agent is tied to the address, and decides where its packets go.</summary>
    public bool HasCloudAgent { get; init; }

    /// <summary>The active node fails a backend's checks, and the address may move here if this node passes them.
    /// </summary>
    public bool ChecksServers { get; init; }

    /// <summary>
    /// Whether the resource is a clone with a route, so that all nodes are active. Null if the resource is not
    /// configured.
    /// </summary>
    public bool? IsShared { get; init; }

    /// <summary>Whether the address may move away from a node that cannot serve.</summary>
    public bool MovesToHealthiest { get; init; }

    /// <summary>An early takeover is left out only because the ring decides at least as soon.</summary>
    public bool IsRingFaster { get; init; }

    /// <summary>
    /// The time from the last contact with a node until an early takeover resets that node's clients, or null for the
    /// default.
    /// </summary>
    public long? ResetDelayMs { get; init; }

    /// <summary>
    /// Whether standby, a ban or maintenance keeps the cluster from starting the resource on this node.
    /// </summary>
    public bool IsBarred { get; init; }

    /// <summary>There are other nodes, and all are barred.</summary>
    public bool HasNoSuccessor { get; init; }

    /// <summary>Whether the operator has stopped the resource, so that no successor will come.</summary>
    public bool IsDisabled { get; init; }

    /// <summary>The node that is next in line keeps a balancer ready.</summary>
    public bool HasStandby => NoEarly is null || IsRingFaster;
}
