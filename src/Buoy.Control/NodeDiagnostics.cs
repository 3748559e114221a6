namespace Buoy.Control;

/// <summary>What only a node itself can see. It is evidence for the status, and never moves a floating IP.</summary>
/// <param name="Machine">Null: it was not inspected, as in a pod.</param>
public sealed record NodeDiagnostics(
    string Node, IReadOnlyList<BalancerDiagnostics> Balancers, MachineDiagnostics? Machine)
{
    /// <summary>The daemon reads the scripts as root, so every user gets the same verdict.</summary>
    public IReadOnlyList<GuessedCheck>? Guesses { get; init; }

    /// <summary>The checks of the kind role that this daemon has seen pass on several nodes for some time.</summary>
    public IReadOnlyList<string>? SharedRoles { get; init; }

    /// <summary>The release of the node's running daemon. Null: 0.7.0, which does not report it.</summary>
    public string? Version { get; init; }
}

/// <summary>A failing check without a declared kind.</summary>
/// <param name="Kind">Null: its script shows none.</param>
public sealed record GuessedCheck(string Id, string? Kind);

/// <summary>One resource of the built-in balancer on one node.</summary>
/// <param name="Listens">It has a process, whether the resource is started there or not.</param>
/// <param name="StandbyError">Why its last start as a waiting balancer has failed.</param>
public sealed record BalancerDiagnostics(string Resource, bool Listens, string? StandbyError = null)
{
    /// <summary>Null, like the other lists: no process has reported them.</summary>
    public IReadOnlyList<BindDiagnostics>? Binds { get; init; }

    public IReadOnlyList<CertificateDiagnostics>? Certificates { get; init; }

    /// <summary>The frontends that a runtime command keeps from accepting clients.</summary>
    public IReadOnlyList<string>? Paused { get; init; }

    /// <summary>Describes the damaged PEM files that it has started with.</summary>
    public IReadOnlyList<string>? Damage { get; init; }
}

/// <summary>An address that the balancer has bound.</summary>
/// <param name="IsMissing">The kernel would refuse it now. That is normal for a floating IP on a passive node.</param>
public sealed record BindDiagnostics(string Address, string Place, bool IsMissing);

/// <summary>A certificate of the balancer's listeners. Its times are seconds since 1970.</summary>
/// <param name="IsUsed">Clients have got it. That is only reported while it <see cref="NeedsAttention"/>.</param>
public sealed record CertificateDiagnostics(
    string File, long NotBefore, long NotAfter, bool IsUsed, string? RenewalError = null)
{
    public const string Intermediate = "intermediate", ClientAuthority = "ca", RevocationList = "crl";

    private const long TwoWeeks = 14 * 86_400;

    /// <summary>What in the file expires: one of the constants above. Null: the certificate itself.</summary>
    public string? Part { get; init; }

    public bool IsValid(long now) => NotBefore <= now && now <= NotAfter;

    /// <summary>ACME clients renew with a third of the lifetime left, so at a sixth a renewal is overdue.</summary>
    public bool NeedsAttention(long now) =>
        !IsValid(now) || NotAfter - now < Math.Min(TwoWeeks, (NotAfter - NotBefore) / 6);
}

/// <summary>What a node would find at its next boot.</summary>
public sealed record MachineDiagnostics
{
    /// <summary>Why its daemon would not start, or could not reach the ring.</summary>
    public string? RingError { get; init; }

    /// <summary>A short digest of the key, cluster_name and crypto settings on its disk.</summary>
    public string? RingDigest { get; init; }

    /// <summary>That digest was another when its daemon started.</summary>
    public bool HasRingChanged { get; init; }

    /// <summary>systemd has started its daemon, but would not do so at a boot.</summary>
    public bool IsUnitDisabled { get; init; }

    /// <summary>The units of the user's own service that systemd would not start.</summary>
    public IReadOnlyList<string>? DisabledServices { get; init; }

    /// <summary>Those units that are inactive or have failed.</summary>
    public IReadOnlyList<string>? StoppedServices { get; init; }

    /// <summary>Those units, and the daemon's own, that are masked.</summary>
    public IReadOnlyList<string>? MaskedUnits { get; init; }

    /// <summary>Null: keepalived neither runs nor is enabled.</summary>
    public KeepalivedDiagnostics? Keepalived { get; init; }
}

/// <param name="Runs">False: it starts at the next boot.</param>
/// <param name="Addresses">The virtual addresses of its file.</param>
public sealed record KeepalivedDiagnostics(bool Runs, IReadOnlyList<string> Addresses);
