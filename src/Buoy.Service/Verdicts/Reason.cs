namespace Buoy.Service.Verdicts;

/// <summary>
/// Why the status is not OK. These names appear in the JSON and the metrics, so they must never be changed.
/// </summary>
public enum Reason
{
    /// <summary>The finding is not a problem.</summary>
    None,

    // The cluster.
    NoQuorum, WitnessLost, NodeOffline, LinkDown, Fault, ConfigurationConflict,

    // Floating IPs.
    NoAddress, AddressDown, SplitBrain, NotAnnounced, AddressConflict, StrayAddress, Keepalived,

    // The service.
    ResourceStopped, ResourceFailed, NodeImpaired, CheckFails, CheckMissing, NoListener, ForeignListener,
    FrontendPaused, BackendDown, ClientsFail, CertificateInvalid, CertificateExpiring, RenewalFails, DamagedPem,
    ProbeFails, ProbeUnusable, UnitStopped, TwoPrimaries, NoFreePorts,

    // A failover.
    NoFailover, SlowFailover, StandbyFails, FilesDiffer, NotReplicated, NoProtection,

    // The next start.
    UnitDisabled, RingConfiguration, BindFails,
}

/// <summary>
/// What a finding predicts for a failover, in the cases where its <see cref="Reason"/> alone does not decide the
/// status.
/// </summary>
public enum Forecast
{
    None, Impossible, Unproved, FollowsRole,
}

/// <summary>How a finding affects the statement that clients are served, the mildest first.</summary>
public enum Impact
{
    None,

    /// <summary>There is not enough evidence to state that clients are served.</summary>
    Doubt,

    /// <summary>A failure was seen.</summary>
    Outage,
}
