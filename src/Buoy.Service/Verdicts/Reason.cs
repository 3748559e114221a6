namespace Buoy.Service.Verdicts;

/// <summary>Why the status is not OK. The JSON and the metrics have these names, so none is ever renamed.</summary>
public enum Reason
{
    /// <summary>The finding is no problem.</summary>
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

/// <summary>What a finding says of a failover, where the verdict depends on more than its reason.</summary>
public enum Forecast
{
    None, Impossible, Unproved, FollowsRole,
}

/// <summary>What a finding says about the claim that clients are served, the mildest first.</summary>
public enum Impact
{
    None,

    /// <summary>Evidence for the claim is missing, so it is not made.</summary>
    Doubt,

    /// <summary>A failure was seen.</summary>
    Outage,
}
