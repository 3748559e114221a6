namespace Buoy.Service.Verdicts;

/// <summary>
/// Why the status is not OK. These names appear in the JSON and the metrics, so they must never be changed.
/// </summary>
public enum Reason
{
    /// <summary>The finding is not a problem.</summary>
    None,

    // The cluster.

    /// <summary>This node's part of the cluster has no quorum.</summary>
    NoQuorum,

    /// <summary>A node does not reach the witness, or lacks its permission.</summary>
    WitnessLost,

    /// <summary>A node is offline, or lost and not fenced yet, or a vote has no node.</summary>
    NodeOffline,

    /// <summary>A link of the ring is down.</summary>
    LinkDown,

    /// <summary>A part of Buoy itself has failed.</summary>
    Fault,

    /// <summary>A change of the configuration lost against another when the nodes met again.</summary>
    ConfigurationConflict,

    /// <summary>No node can deliver an alert to one of the recipients.</summary>
    AlertFails,

    /// <summary>The clocks of two nodes differ by more than a few seconds.</summary>
    ClocksDiffer,

    // Floating IPs.

    /// <summary>No floating IP is configured.</summary>
    NoAddress,

    /// <summary>A floating IP is stopped or has failed, or no successor is ready for it.</summary>
    AddressDown,

    /// <summary>Several nodes have one floating IP.</summary>
    SplitBrain,

    /// <summary>No node announces a floating IP.</summary>
    NotAnnounced,

    /// <summary>Another host uses a floating IP.</summary>
    AddressConflict,

    /// <summary>A floating IP is on a node where no balancer runs.</summary>
    StrayAddress,

    /// <summary>keepalived runs or is enabled, and its file has a floating IP.</summary>
    Keepalived,

    // The service.

    /// <summary>A resource does not run.</summary>
    ResourceStopped,

    /// <summary>An operation of a resource has failed, and was not cleaned up.</summary>
    ResourceFailed,

    /// <summary>A node lacks something that it needs to serve, or could not start a resource.</summary>
    NodeImpaired,

    /// <summary>A check of the operator's own service fails.</summary>
    CheckFails,

    /// <summary>No check watches a service, or its check is stopped or has no result.</summary>
    CheckMissing,

    /// <summary>Nothing listens on a floating IP, or on a port at which clients arrive.</summary>
    NoListener,

    /// <summary>Another process shares the balancer's ports.</summary>
    ForeignListener,

    /// <summary>A runtime command keeps a frontend from accepting clients.</summary>
    FrontendPaused,

    /// <summary>The balancer has started with an error in its files, and may have closed a proxy for it.</summary>
    ConfigurationError,

    /// <summary>A backend has no server up.</summary>
    BackendDown,

    /// <summary>Real clients are not accepted, are rejected, or get no response.</summary>
    ClientsFail,

    /// <summary>A certificate, CA or revocation list has expired or is not valid yet, or clients refuse it.</summary>
    CertificateInvalid,

    /// <summary>A certificate, CA or revocation list expires soon.</summary>
    CertificateExpiring,

    /// <summary>A renewal by ACME fails.</summary>
    RenewalFails,

    /// <summary>A damaged PEM file is in use.</summary>
    DamagedPem,

    /// <summary>A probe fails on some or all nodes.</summary>
    ProbeFails,

    /// <summary>A probe is not valid, has lost its floating IP, or cannot run on a node.</summary>
    ProbeUnusable,

    /// <summary>The systemd unit of the operator's own service does not run on a node that should serve.</summary>
    UnitStopped,

    /// <summary>A check of the kind <c>role</c> keeps passing on several nodes.</summary>
    TwoPrimaries,

    /// <summary>An active node has no free local port towards the servers of a backend.</summary>
    NoFreePorts,

    // A failover.

    /// <summary>No node could take everything over, or a takeover is under way.</summary>
    NoFailover,

    /// <summary>A failover would take longer than configured.</summary>
    SlowFailover,

    /// <summary>The balancer does not start with the files of a passive node.</summary>
    StandbyFails,

    /// <summary>The balancer's files differ between the nodes.</summary>
    FilesDiffer,

    /// <summary>The nodes' balancers differ in loaded files, variables or runtime state.</summary>
    NotReplicated,

    /// <summary>A node could not continue protected connections.</summary>
    NoProtection,

    // The next boot, or the next start of Buoy or the balancer.

    /// <summary>The systemd unit of Buoy or of the operator's service would not start at a boot.</summary>
    UnitDisabled,

    /// <summary>corosync.conf or the authkey would keep a node out of the cluster.</summary>
    RingConfiguration,

    /// <summary>A <c>bind</c> line names an address that is neither a floating IP nor the node's.</summary>
    BindFails,

    /// <summary>The balancer has started without the address of a host name.</summary>
    NameUnresolved,
}

/// <summary>
/// Whether a failover would work, according to a finding. It is set where the finding's <see cref="Reason"/> alone does
/// not decide the status.
/// </summary>
public enum Forecast
{
    None,

    /// <summary>No node can take over.</summary>
    Impossible,

    /// <summary>
    /// A failover is in doubt, because the node that would take over fails a check that bans it from nothing.
    /// </summary>
    Unproved,

    /// <summary>The floating IP follows the service's primary: a node takes over once its role check passes.</summary>
    FollowsRole,
}

/// <summary>What a finding shows about whether clients are served, the mildest first.</summary>
public enum Impact
{
    None,

    /// <summary>There is not enough evidence to state that clients are served.</summary>
    Doubt,

    /// <summary>A failure was seen.</summary>
    Outage,
}
