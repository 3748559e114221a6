using System.Net;
using Buoy.Network.Announcing;
using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// All of one floating IP that is in the kernel or on the wire. The simulator has another one. What cannot be done is a
/// <see cref="Linux.LinuxException"/>.
/// </summary>
public interface IAddressKernel : IDisposable
{
    IPAddress Address { get; }

    MacAddress Mac { get; }

    /// <summary>The address can be on the interface and silent.</summary>
    bool CanBeMuted { get; }

    /// <summary>The interface is up and has a carrier.</summary>
    bool IsUsable { get; }

    /// <summary>
    /// False: NetworkManager's interface has lost its carrier, or all own addresses. It would take an address that
    /// appears there for a manual setup, and not configure the interface again.
    /// </summary>
    bool IsConfigured => true;

    /// <summary>False: the last <see cref="Forward"/> is under way, and the host gets a turn at its end.</summary>
    bool IsForwardingSettled => true;

    /// <summary>Null: ARP or another resource draws the packets here.</summary>
    IAnnouncer? Announcer { get; }

    /// <summary>Gets what is heard.</summary>
    void Attach(AddressHost host);

    /// <summary>Guards the address and listens for it. From now on it is silent without a lease.</summary>
    /// <param name="openMs">Packets to it come in for so long.</param>
    /// <param name="leaseMs">It answers already, and goes on for so long.</param>
    void Open(long openMs, long leaseMs);

    /// <summary>Ends the local route and the guard. An address that is on the interface answers again.</summary>
    void Close();

    /// <summary>Hands over what has been heard.</summary>
    void Read();

    /// <summary>Sends a probe or one announcement. Null, or why it failed.</summary>
    string? Send(AddressPacketKind kind, ulong epoch, MacAddress? to);

    /// <summary>Announces the address several times, while <paramref name="may"/> says so.</summary>
    void Announce(ulong epoch, Func<bool> may);

    void PlaceTicket(int ms);

    /// <summary>Adds the address and turns the ticket into a lease. False: the ticket has run out.</summary>
    bool Activate(int ms);

    /// <summary>False: the lease has run out.</summary>
    bool Renew(int ms, long until);

    /// <summary>Ends the lease. Packets to the address come in for <paramref name="openMs"/>.</summary>
    void Drop(long openMs);

    /// <summary>Puts the address on the interface, or takes it off.</summary>
    void SetAddress(bool isThere);

    /// <summary>Whether a local route keeps the address this node's while it is off the interface.</summary>
    void SetLocal(bool isLocal);

    /// <summary>
    /// Installs the rule of a drain that is to come, or with null gives that up. False: it is under way, and the host
    /// gets a turn at its end.
    /// </summary>
    bool PrepareForwarding(ForwardPlan? drain) => true;

    /// <summary>Null: nothing is forwarded, and no probe is returned.</summary>
    void Forward(ForwardPlan? plan);

    /// <summary>Sends a probe through another node's rule. True: an earlier one has come back.</summary>
    /// <param name="sample">A connection of that node: the network shall treat the probe like its packets.</param>
    bool ProbeForwarding(MacAddress to, FlowKey? sample);

    /// <summary>Responses go to <see cref="AddressHost.OnNeighbour"/>.</summary>
    void AskNeighbours();

    SocketFlows Connections();

    /// <summary>Calls back at once where there are few, and else later.</summary>
    void CountConnections(Action<SocketFlows> counted) => counted(Connections());

    /// <summary>Gives <see cref="Established"/> to a function on any thread, and runs its result on the loop.</summary>
    void ReadEstablished(Func<IReadOnlyCollection<FlowKey>, Action> work) => work(Established())();

    /// <summary>Those whose client does not know of an end.</summary>
    IReadOnlyCollection<FlowKey> Established();

    /// <summary>
    /// Calls back with up to <see cref="NewClients.AtOnce"/> connections whose SYN has arrived, and then pauses until
    /// any address calls again. It listens from the first call until <see cref="Close"/>. The callback can come before
    /// this returns.
    /// </summary>
    void AwaitNewClients(Action<IReadOnlyList<FlowKey>> heard);

    IReadOnlyCollection<ushort> OpenPorts();

    void CloseConnections(bool onlyIdle);

    /// <summary>Renews the rules for this node's own packets, which an address on all nodes does not have.</summary>
    void OnOwnAddress();

    /// <summary>For so long, packets of connections that this node does not know get no reset. 0 ends that.</summary>
    void HoldResets(long ms);

    /// <summary>Makes each client send a packet. The active node resets it if its connection is over.</summary>
    void ResetClients(IEnumerable<FlowKey> flows);

    /// <summary>Makes each socket send a packet, to which a client that has forgotten it responds with a reset.
    /// </summary>
    void ProbeClients(IEnumerable<FlowKey> flows);
}

/// <summary>Keeps the known clients of floating IPs over a restart or a reboot.</summary>
public interface IClientStore
{
    IReadOnlyCollection<FlowKey> Load(string resource, IPAddress address);

    /// <summary>Does not wait for the disk. The caller leaves <paramref name="flows"/> as they are.</summary>
    /// <param name="address">Null: the resource is deleted.</param>
    void Save(string resource, IPAddress? address, IReadOnlyCollection<FlowKey> flows);
}

/// <summary>The daemon's loop, or the simulator's.</summary>
public interface IAddressClock
{
    long Now { get; }

    Linux.ILoopTimer Schedule(long ms, Action action);

    void After(long ms, Action action) => Schedule(ms, action);
}

/// <summary>The resource agent of a floating IP.</summary>
public interface IAddressAgent
{
    /// <summary>Protected connections that have no sockets; null: there are none.</summary>
    ISplicedDrain? Spliced { get; }

    /// <summary>It was started and cannot be had.</summary>
    void OnFailure(string resource, string reason);

    /// <summary>The protected connections of the address are this node's from now on, or another's.</summary>
    void OnOwnership(IPAddress address, bool isOwn);

    /// <summary>This node has become active or passive. That is not who owns the protected connections.</summary>
    void OnActive(IPAddress address, bool isActive);

    void Log(string resource, string topic, bool isProblem, string text);
}

/// <summary>The parameters of the resource.</summary>
/// <param name="DrainMs">drain_limit.</param>
/// <param name="IsDrainAsked">The operator has set it, so it holds for any service.</param>
public sealed record AddressSettings(GuardParameters Guard, long DrainMs, long DrainIdleMs, bool IsDrainAsked)
{
    public AnnounceKind Announce { get; init; }

    /// <summary>It is a clone with a route: all nodes are active.</summary>
    public bool IsShared { get; init; }
}

/// <summary>What the cluster's configuration and state say of a floating IP, for one node.</summary>
/// <param name="Balancer">The one built-in balancer that is tied to it; null: there is none, or several.</param>
/// <param name="Drains">A balancer is behind it, so its connections outlive a move by default.</param>
/// <param name="NoEarly">Why no node may take over before the ring has decided; null: one may.</param>
/// <param name="NotNext">Why this node is not the one; null: it is.</param>
public readonly record struct AddressPlan(string? Balancer, bool Drains, string? NoEarly, string? NotNext)
{
    /// <summary>Its parameter ip.</summary>
    public string? Ip { get; init; }

    /// <summary>A cloud's resource agent is tied to it, and decides where its packets go.</summary>
    public bool HasCloudAgent { get; init; }

    /// <summary>The active node fails a backend's checks, and the address may move here if this node passes them.
    /// </summary>
    public bool ChecksServers { get; init; }

    /// <summary>It is a clone with a route, so all nodes are active. Null: it is not configured.</summary>
    public bool? IsShared { get; init; }

    /// <summary>It may leave a node that cannot serve.</summary>
    public bool MovesToHealthiest { get; init; }

    /// <summary>An early takeover is left out only because the ring decides at least as soon.</summary>
    public bool IsRingFaster { get; init; }

    /// <summary>From the last contact until an early takeover resets that node's clients; null: the default.</summary>
    public long? ResetDelayMs { get; init; }

    /// <summary>Standby, a ban or maintenance keeps the cluster from starting it on this node.</summary>
    public bool IsBarred { get; init; }

    /// <summary>There are other nodes, and all are barred.</summary>
    public bool HasNoSuccessor { get; init; }

    /// <summary>The operator has stopped it, so no successor will come.</summary>
    public bool IsDisabled { get; init; }

    /// <summary>The node that is next in line keeps a balancer ready.</summary>
    public bool HasStandby => NoEarly is null || IsRingFaster;
}
