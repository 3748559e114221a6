namespace Buoy.Control;

/// <summary>Asks the daemon to carry an apply through, or for news of one that it has begun.</summary>
/// <param name="Resource">A balancer resource, or null for the only one.</param>
public sealed record ApplyRequest(string? Resource = null)
{
    /// <summary>From the last <see cref="ApplyProgress"/>. Null begins a new apply.</summary>
    public long? Id { get; init; }

    public bool IsUndo { get; init; }

    /// <summary>The number of the revision to return to.</summary>
    public int? Revision { get; init; }

    /// <summary>Neither newer files, nor a waiting balancer that fails, nor harm stop it.</summary>
    public bool IsForced { get; init; }

    public bool IsDryRun { get; init; }

    /// <summary>The command has no <c>--yes</c>.</summary>
    public bool NeedsConsent { get; init; }

    /// <summary>The <see cref="ApplyEnd.Question"/> to which the operator has said yes.</summary>
    public string? Consent { get; init; }

    public string? User { get; init; }

    /// <summary>It never asks, carries only what has changed on its node, and skips what was refused.</summary>
    public bool IsReload { get; init; }

    /// <summary>The digests of files that the running balancers already equal. They are committed without a load.
    /// </summary>
    public IReadOnlyDictionary<string, string>? Records { get; init; }

    /// <summary>By path: the stamp of the last runtime command for one of those files.</summary>
    public IReadOnlyDictionary<string, long>? CommandTimes { get; init; }

    /// <summary>What a command has written. If it is set, any other edit on the disk ends the apply.</summary>
    public IReadOnlyList<OwnEdit>? OnlyEdits { get; init; }

    /// <summary>The host names of a site that is removed. They may lose their certificate.</summary>
    public IReadOnlyList<string>? RetiredNames { get; init; }

    /// <summary>Returns one of <see cref="RevisionCause"/>.</summary>
    public string Cause() => this switch
    {
        { IsUndo: true } => RevisionCause.Undo,
        { Revision: not null } => RevisionCause.Return,
        { Records: not null } => RevisionCause.Runtime,
        { IsReload: true } => RevisionCause.Reload,
        _ => RevisionCause.Apply,
    };
}

/// <param name="Was">The digest of the file that the command has read, or empty if there was none.</param>
public sealed record OwnEdit(string Path, string Was, string Digest);

/// <param name="Text">Whole lines for the standard output, or one warning without its label and newline.</param>
public sealed record ApplyOutput(string Text, bool IsWarning = false);

/// <summary>What an apply has printed since the last response.</summary>
/// <param name="End">Null while the apply goes on.</param>
public sealed record ApplyProgress(long Id, IReadOnlyList<ApplyOutput> Output, ApplyEnd? End);

/// <param name="Error">Null if the apply has succeeded.</param>
public sealed record ApplyEnd(string? Error = null)
{
    /// <summary>The status will name a backend without a server, once the new balancer has reported it.</summary>
    public bool HasDownBackend { get; init; }

    /// <summary>A backend's first checks have not ended, so the status takes it for up without evidence.</summary>
    public bool HasUncheckedBackend { get; init; }

    /// <summary>A reload has found nothing to commit.</summary>
    public bool IsIdle { get; init; }

    /// <inheritdoc cref="FileResponse.PutBack"/>
    public IReadOnlyList<string>? PutBack { get; init; }

    /// <summary>A reload has left its files to the reload on a node that still lacks one of them.</summary>
    public bool IsPostponed { get; init; }

    /// <summary>A node does not know the resource yet. That ends when the cluster has probed it there.</summary>
    public bool MayRetry { get; init; }

    /// <summary>
    /// The apply needs the operator's consent. This identifies the change, for a new request that has it. So no
    /// terminal keeps other applies waiting.
    /// </summary>
    public string? Question { get; init; }
}

/// <summary>The servers of one backend on an active node.</summary>
/// <param name="Pending">DNS or their checks have yet to decide.</param>
/// <param name="Starting">Those of the pending ones that get no clients meanwhile.</param>
public sealed record BackendCounts(string Node, string Name, int Up, int Pending, int Down, int Starting);

public sealed record PassedProbe(string Node, Probe Probe);

/// <summary>What clients got just before an apply. With it, any node can judge that apply.</summary>
/// <param name="Placement">Changes whenever a node or a floating IP comes or goes.</param>
/// <param name="WereDown">The backends that had no server up.</param>
public sealed record TrialBaseline(
    string Placement, IReadOnlyList<PassedProbe> Passed, IReadOnlyList<BackendCounts> Backends,
    IReadOnlyList<string> WereDown)
{
    /// <summary>A backend that loses its last server takes the apply back, as a probe does.</summary>
    public bool GuardsBackends { get; init; }

    /// <summary>Null if real clients do not judge the commit.</summary>
    public ClientTerms? Clients { get; init; }

    /// <summary>A local probe follows the floating IP to another node.</summary>
    public bool HasPassed(string node, Probe probe) =>
        Passed.Any(before => before.Probe == probe && (before.Node == node || probe.IsLocal));

    /// <summary>Whether this result of a probe with the new files takes the apply back.</summary>
    public bool IsBroken(string node, Probe probe, ProbeResult result) =>
        result is { Passed: false, IsOwnFault: false } && HasPassed(node, probe) && !EndsMaintenance(result);

    /// <summary>
    /// While every probe expects a maintenance page, the apply that ends the maintenance must stay. Beside a probe of a
    /// working page, one that expects such a status guards a closed host or path.
    /// </summary>
    private bool EndsMaintenance(ProbeResult result) =>
        result.Status is >= 200 and < 400 && Passed.All(static before => before.Probe.Status >= 500);
}

/// <summary>What has become of the probes of a <see cref="TrialBaseline"/>.</summary>
/// <param name="Failures">A sentence for each probe that passed before and fails now, or guarded backend.</param>
public sealed record TrialResult(IReadOnlyList<string> Failures)
{
    public IReadOnlyList<string> FailedUrls { get; init; } = [];

    public IReadOnlyList<string> PassedUrls { get; init; } = [];

    /// <summary>What the operator must know if the new files stay.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <inheritdoc cref="ApplyEnd.HasDownBackend"/>
    public bool HasDownBackend { get; init; }

    /// <inheritdoc cref="ApplyEnd.HasUncheckedBackend"/>
    public bool HasUncheckedBackend { get; init; }

    /// <summary>Null unless real clients fare worse than before. They are asked only if nothing else fails.</summary>
    public ClientJump? Clients { get; init; }

    /// <summary>A probe has refused the certificate, so the new one was no renewal.</summary>
    public bool IsCertificateFault { get; init; }
}

/// <summary>Compares what clients get before and after an apply. The methods block, and may throw.</summary>
public interface IApplyTrial
{
    /// <summary>Returns null if the cluster's state is unknown.</summary>
    TrialBaseline? Measure(string resource);

    TrialResult Judge(string resource, TrialBaseline baseline);

    /// <summary>Returns the <see cref="FileRequest.ExpectedAddresses"/> of this moment.</summary>
    IReadOnlyList<string> ExpectedAddresses();

    CandidateReport AskCandidates(CandidateJob job);
}
