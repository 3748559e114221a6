namespace Buoy.Control;

/// <summary>
/// Findings that only the node itself can make. They are shown in the status, and never move a floating IP.
/// </summary>
/// <param name="Machine">Null if the machine was not inspected, as in a pod.</param>
public sealed record NodeDiagnostics(
    string Node, IReadOnlyList<BalancerDiagnostics> Balancers, MachineDiagnostics? Machine)
{
    /// <summary>
    /// The kinds of failing checks, as guessed from their scripts. The daemon reads the scripts as root, so every user
    /// gets the same verdict.
    /// </summary>
    public IReadOnlyList<GuessedCheck>? Guesses { get; init; }

    /// <summary>
    /// The checks of the kind "role" that this daemon has seen pass on several nodes at once for some time.
    /// </summary>
    public IReadOnlyList<string>? SharedRoles { get; init; }

    /// <summary>The release of the node's running daemon.</summary>
    public string? Version { get; init; }
}

/// <summary>A failing check without a declared kind.</summary>
/// <param name="Kind">The kind that its script suggests, or null if it suggests none.</param>
public sealed record GuessedCheck(string Id, string? Kind);

/// <summary>One resource of the built-in balancer on one node.</summary>
/// <param name="Listens">Whether it has a process, regardless of whether the resource is started on that node.</param>
/// <param name="StandbyError">Why its last start on a passive node failed.</param>
public sealed record BalancerDiagnostics(string Resource, bool Listens, string? StandbyError = null)
{
    /// <summary>
    /// The addresses that it has bound. Like the other lists, this is null if no process has reported it.
    /// </summary>
    public IReadOnlyList<BindDiagnostics>? Binds { get; init; }

    public IReadOnlyList<CertificateDiagnostics>? Certificates { get; init; }

    /// <summary>The frontends that a runtime command keeps from accepting clients.</summary>
    public IReadOnlyList<string>? Paused { get; init; }

    /// <summary>Describes the damaged PEM files that it has started with.</summary>
    public IReadOnlyList<string>? Damage { get; init; }

    /// <summary>The places of the errors in the configuration that it has started with.</summary>
    public IReadOnlyList<string>? Mistakes { get; init; }

    /// <summary>The proxies that reject all their traffic because of those.</summary>
    public IReadOnlyList<string>? Closed { get; init; }

    /// <summary>The host names that it lacks an address for, each with its server or its place.</summary>
    public IReadOnlyList<string>? Unresolved { get; init; }

    /// <summary>The variables that it uses, and that the node's next process would get with another value.</summary>
    public IReadOnlyList<string>? ChangedVariables { get; init; }
}

/// <summary>An address that the balancer has bound.</summary>
/// <param name="IsMissing">
/// Whether the kernel would refuse to bind it now. That is normal for a floating IP on a passive node.
/// </param>
public sealed record BindDiagnostics(string Address, string Place, bool IsMissing);

/// <summary>A certificate of the balancer's listeners. Its times are seconds since 1970.</summary>
/// <param name="IsUsed">
/// Whether it has been presented to clients. That is only reported while it <see cref="NeedsAttention"/>.
/// </param>
public sealed record CertificateDiagnostics(
    string File, long NotBefore, long NotAfter, bool IsUsed, string? RenewalError = null)
{
    public const string Intermediate = "intermediate", ClientAuthority = "ca", RevocationList = "crl";

    private const long TwoWeeks = 14 * 86_400, FourWeeks = 2 * TwoWeeks;

    /// <summary>
    /// Which part of the file expires: one of the constants above, or null for the certificate itself.
    /// </summary>
    public string? Part { get; init; }

    /// <summary>Why a client refuses it, whatever its dates are. Null if no reason is known.</summary>
    public string? Refusal { get; init; }

    public bool IsValid(long now) => NotBefore <= now && now <= NotAfter;

    /// <summary>
    /// ACME clients renew with a third of the lifetime left, so at a quarter nobody seems to renew it any more. A
    /// revocation list is published later in its life.
    /// </summary>
    public bool NeedsAttention(long now)
    {
        long life = NotAfter - NotBefore;
        long margin = Part == RevocationList ? Math.Min(TwoWeeks, life / 6) : Math.Min(FourWeeks, life / 4);
        return Refusal is not null || !IsValid(now) || NotAfter - now < margin;
    }
}

/// <summary>What a node would find at its next boot.</summary>
public sealed record MachineDiagnostics
{
    /// <summary>Why its daemon would not start, or could not reach the ring.</summary>
    public string? RingError { get; init; }

    /// <summary>A short digest of the key, cluster_name and crypto settings on its disk.</summary>
    public string? RingDigest { get; init; }

    /// <summary>Whether <see cref="RingDigest"/> has changed since the node's daemon started.</summary>
    public bool HasRingChanged { get; init; }

    /// <summary>Whether systemd has started the node's daemon, but would not do so at boot.</summary>
    public bool IsUnitDisabled { get; init; }

    /// <summary>The units of the user's own service that systemd would not start.</summary>
    public IReadOnlyList<string>? DisabledServices { get; init; }

    /// <summary>The units of the user's own service that are inactive or have failed.</summary>
    public IReadOnlyList<string>? StoppedServices { get; init; }

    /// <summary>The masked units, among those of the user's own service and the daemon's.</summary>
    public IReadOnlyList<string>? MaskedUnits { get; init; }

    /// <summary>Null if keepalived is neither running nor enabled.</summary>
    public KeepalivedDiagnostics? Keepalived { get; init; }
}

/// <param name="Runs">Whether keepalived is running. If not, it is enabled and starts at the next boot.</param>
/// <param name="Addresses">The virtual addresses in its configuration file.</param>
public sealed record KeepalivedDiagnostics(bool Runs, IReadOnlyList<string> Addresses);
