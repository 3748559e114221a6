using Buoy.Control;
using Buoy.Features.Probes;

namespace Buoy.Features.Apply.Commits;

/// <summary>What the judge needs of the cluster's snapshot.</summary>
/// <param name="Placement">Changes whenever a node or a floating IP comes or goes.</param>
/// <param name="Down">The backends that have no server up.</param>
internal sealed record ClusterGlance(string Placement, IReadOnlyList<Probe> Probes, IReadOnlyList<string> Down);

/// <summary>What the host must find out next. Its response is a <see cref="Sighting"/>.</summary>
internal abstract record ProbeStep;

internal sealed record ReadCluster : ProbeStep;

/// <param name="AfterMs">The pause before the active balancers are asked.</param>
internal sealed record CountServers(int AfterMs) : ProbeStep;

/// <param name="IsOptional">See <see cref="ProbeRequest.Optional"/>.</param>
internal sealed record SendProbes(IReadOnlyList<Probe> Probes, int Requests, Func<string, Probe, bool> IsOptional)
    : ProbeStep;

/// <summary>The active nodes remember what their clients have got until now.</summary>
internal sealed record MarkClients : ProbeStep;

/// <param name="AfterMs">The pause before the active nodes are asked.</param>
internal sealed record WatchClients(int AfterMs, ClientTerms Terms) : ProbeStep;

internal sealed record AwaitRest(int Seconds) : ProbeStep;

/// <summary>The result of a <see cref="ProbeStep"/>. It has only the part that the step has asked for.</summary>
internal sealed record Sighting
{
    /// <summary>Null also if the cluster's state is unknown.</summary>
    public ClusterGlance? Cluster { get; init; }

    public List<BackendCounts> Backends { get; init; } = [];

    public List<ProbeOutcome> Outcomes { get; init; } = [];

    public List<ClientVerdict> Clients { get; init; } = [];
}

/// <summary>
/// Measures what clients get before a commit, or judges one by the probes, the first health checks and real clients. It
/// is pure: the result of the last step and the time go in, and the next step comes out. verdict.md, "An apply", has
/// the rules.
/// </summary>
internal sealed class ProbeJudge
{
    private const int PollMs = 25, FirstWaitMs = 300, CheckWaitMs = 6000, FailoverSeconds = 30;

    /// <summary>A repaired server passes at once. One that stays silent must not delay each later commit.</summary>
    private const int RepairWaitMs = 1000;

    /// <summary>A node ends its own watch sooner, unless its balancer is replaced again and again.</summary>
    private const int ClientPollMs = 100, ClientWaitMs = 6000;

    private readonly IEnumerator<ProbeStep> _steps;
    private readonly TrialBaseline? _baseline;
    private readonly Dictionary<(string Node, string Name), BackendCounts> _earlier = [];
    private Sighting _seen = new();
    private ClusterGlance? _cluster;
    private List<BackendCounts> _backends = [];
    private List<ProbeOutcome> _outcomes = [];
    private string _placement = "";
    private long _now, _checksEndAt;

    /// <summary>Measures a baseline.</summary>
    public ProbeJudge() => _steps = Measure().GetEnumerator();

    public ProbeJudge(TrialBaseline baseline)
    {
        _baseline = baseline;
        _placement = baseline.Placement;
        _earlier = baseline.Backends.ToDictionary(static b => (b.Node, b.Name));
        _steps = Judge(baseline).GetEnumerator();
    }

    /// <summary>After the last step. It stays null if the cluster's state is unknown.</summary>
    public TrialBaseline? Measured { get; private set; }

    /// <inheritdoc cref="Measured"/>
    public TrialResult? Result { get; private set; }

    /// <summary>Returns null when it has ended. The first call gets an empty sighting.</summary>
    public ProbeStep? Next(Sighting seen, long now)
    {
        _seen = seen;
        _now = now;
        return _steps.MoveNext() ? _steps.Current : null;
    }

    private static List<string> UrlsOf(IEnumerable<ProbeOutcome> outcomes) =>
        [.. outcomes.Select(static outcome => outcome.Probe.Url).Distinct()];

    private static string WarningOf(BackendCounts lost)
    {
        string now = lost.IsUndecided ? "its first checks have not confirmed one yet" : "now it has none";
        return $"backend {lost.Name} had a server up, and {now}. To go back: buoy apply --undo";
    }

    /// <summary>A server that is starting gets no clients meanwhile.</summary>
    private static bool HasNoUsableServer(BackendCounts backend) =>
        backend.Up == 0 && backend.Pending == backend.Starting && backend.Down + backend.Starting > 0;

    /// <summary>It begins with one request each, to spare the site's rate limits.</summary>
    private IEnumerable<ProbeStep> Measure()
    {
        yield return new ReadCluster();
        if (_seen.Cluster is not { } cluster)
        {
            yield break;
        }

        foreach (var step in AwaitChecks(static backend => backend.IsUndecided, FirstWaitMs))
        {
            yield return step;
        }

        yield return new SendProbes(cluster.Probes, 1, static (_, _) => true);
        var first = _seen.Outcomes;
        var unlucky = first.Where(static outcome => !outcome.Result.Passed).Select(static outcome => outcome.Probe);
        yield return new SendProbes([.. unlucky.Distinct()], ProbeRequest.Tries, static (_, _) => true);
        var passed = first.Concat(_seen.Outcomes).Where(static outcome => outcome.Result.Passed)
            .Select(static outcome => new PassedProbe(outcome.Node, outcome.Probe));
        yield return new MarkClients();
        Measured = new(cluster.Placement, [.. passed], _backends, cluster.Down);
    }

    /// <summary>Each part runs when the one before it has ended, and finds what that has seen in the fields.</summary>
    private IEnumerable<ProbeStep> Judge(TrialBaseline baseline)
    {
        yield return new ReadCluster();
        _cluster = _seen.Cluster;
        if (_cluster is null)
        {
            yield break;
        }

        _checksEndAt = _now + CheckWaitMs;

        // After a crash of the committing node, no probe says anything until its successor serves.
        var parts = AwaitFailover(_cluster).Concat(AwaitChecks(MayLoseAll, FirstWaitMs)).Concat(RunProbes())
            .Concat(AwaitRecovery()).Concat(ProbeAsChecksEnd()).Concat(AskSuccessor()).Concat(Conclude(baseline))
            .Concat(AskClients(baseline)).Concat(AwaitFirstResults());
        foreach (var step in parts)
        {
            yield return step;
        }
    }

    /// <summary>
    /// Clients fail during this wait, so it is only for a failure that a server's first check can end.
    /// </summary>
    private IEnumerable<ProbeStep> AwaitRecovery()
    {
        var broken = _outcomes.FindAll(IsBroken);
        bool lacksServer = broken.Count > 0
            && broken.TrueForAll(static o => o.Result is { IsCertificateFault: false, Status: null or >= 500 });
        if (!lacksServer || !_backends.Exists(MayRecover))
        {
            yield break;
        }

        foreach (var step in AwaitChecks(MayRecover, CheckWaitMs).Concat(RunProbes()))
        {
            yield return step;
        }
    }

    /// <summary>One backend's slow check must not delay the way back after another one has lost its servers.</summary>
    private IEnumerable<ProbeStep> ProbeAsChecksEnd()
    {
        long until = _now + CheckWaitMs;
        while (!_outcomes.Exists(IsBroken) && _backends.Exists(MayLoseAll) && _now < until)
        {
            var open = _backends.FindAll(MayLoseAll).ToDictionary(static b => (b.Node, b.Name));
            bool HasLostServers(BackendCounts b) =>
                !b.IsUndecided && b.Down > open.GetValueOrDefault((b.Node, b.Name))?.Down;
            var checks = AwaitChecks(b => MayLoseAll(b) && !_backends.Exists(HasLostServers), until - _now);
            foreach (var step in checks.Concat(RunProbes()))
            {
                yield return step;
            }
        }
    }

    /// <summary>A node that is lost during the probes gives no result, and its successor must be asked.</summary>
    private IEnumerable<ProbeStep> AskSuccessor()
    {
        if (_outcomes.TrueForAll(static outcome => outcome.Result.Passed))
        {
            yield break;
        }

        yield return new ReadCluster();
        if (_seen.Cluster is not { } present || present.Placement == _placement)
        {
            yield break;
        }

        foreach (var step in AwaitFailover(present).Concat(RunProbes()))
        {
            yield return step;
        }
    }

    private IEnumerable<ProbeStep> Conclude(TrialBaseline baseline)
    {
        var broken = _outcomes.FindAll(IsBroken);
        var lost = _backends.Where(b => b.Up == 0 && Earlier(b)?.Up > 0).DistinctBy(static b => b.Name).ToList();

        // A reload takes a dead backend for up, so a repair that has not worked, or a new backend with a wrong address,
        // would end with OK.
        var added = _backends.Where(b => Earlier(b) is null).Select(static b => b.Name);
        HashSet<string> inDoubt = broken.Count == 0 ? [.. baseline.WereDown, .. added] : [];
        var checks = inDoubt.Count == 0 ? [] : AwaitChecks(b => b.IsUndecided && inDoubt.Contains(b.Name), FirstWaitMs);
        foreach (var step in checks)
        {
            yield return step;
        }

        bool staysDown = _backends.Exists(b => HasNoUsableServer(b) && inDoubt.Contains(b.Name));
        var guarded = lost.FindAll(backend => baseline.GuardsBackends && !backend.IsUndecided);
        var losses = guarded.Select(static backend => $"backend {backend.Name} had a server up, and now it has none");
        Result = new([.. ProbeRound.Failures(broken), .. losses])
        {
            FailedUrls = UrlsOf(broken),
            PassedUrls = UrlsOf(_outcomes.Where(static outcome => outcome.Result.Passed)),
            Warnings = [.. ProbeRound.Failures(_outcomes.Except(broken)), .. lost.Select(WarningOf)],
            HasDownBackend = staysDown || lost.Exists(static backend => !backend.IsUndecided),
            IsCertificateFault = broken.Exists(static outcome => outcome.Result.IsCertificateFault),
        };
    }

    private IEnumerable<ProbeStep> AskClients(TrialBaseline baseline)
    {
        if (baseline.Clients is not { } terms || Result!.Failures.Count > 0)
        {
            yield break;
        }

        long until = _now + ClientWaitMs;
        int pauseMs = 0;
        ClientJump? jump;
        do
        {
            yield return new WatchClients(pauseMs, terms);
            jump = _seen.Clients.Find(static verdict => verdict.Jump is not null)?.Jump;
            pauseMs = ClientPollMs;
        }
        while (jump is null && _seen.Clients.Exists(static verdict => verdict.IsOpen) && _now < until);

        Result = Result with { Clients = jump };
    }

    /// <summary>
    /// A host that does not respond fails its first check only after a timeout. Nothing goes back for a backend that
    /// had no server before, so this wait comes last, where it delays no way back.
    /// </summary>
    private IEnumerable<ProbeStep> AwaitFirstResults()
    {
        bool mayGoBack = Result!.Failures.Count > 0 || Result.Clients is not null;
        var awaited = _backends.Where(IsUnproven).Select(static b => b.Name).ToHashSet();
        bool awaitsNew = _backends.Exists(b => IsUnproven(b) && Earlier(b) is null);
        long patience = awaitsNew ? _checksEndAt - _now : Math.Min(RepairWaitMs, _checksEndAt - _now);
        var checks = mayGoBack || awaited.Count == 0 ? [] : AwaitChecks(IsUnproven, patience);
        foreach (var step in checks)
        {
            yield return step;
        }

        var unproven = _backends.Where(IsUnproven).Select(static b => b.Name).Distinct().ToList();
        bool hasFailed = _backends.Exists(b => awaited.Contains(b.Name) && HasNoUsableServer(b));
        bool mayHaveLostAll = _backends.Exists(b => b.IsUndecided && Earlier(b)?.Up > 0);
        string[] warnings = mayGoBack || unproven.Count == 0 ? [] : [ApplyTexts.Unproven(unproven)];
        Result = Result with
        {
            Warnings = [.. Result.Warnings, .. warnings],
            HasDownBackend = Result.HasDownBackend || hasFailed,
            HasUncheckedBackend = unproven.Count > 0 || mayHaveLostAll,
        };
    }

    /// <summary>
    /// Whether it had no server up, and waits for a first result now. One that is known to stay down does not count.
    /// </summary>
    private bool IsUnproven(BackendCounts backend) => backend.IsUndecided && Earlier(backend) switch
    {
        null => true,
        { Up: 0 } => backend.Pending > backend.Starting,
        _ => false,
    };

    private IEnumerable<ProbeStep> RunProbes()
    {
        yield return new SendProbes(
            _cluster!.Probes, ProbeRequest.Tries, (node, probe) => !_baseline!.HasPassed(node, probe));
        _outcomes = _seen.Outcomes;
    }

    private IEnumerable<ProbeStep> AwaitChecks(Predicate<BackendCounts> isAwaited, long limitMs)
    {
        long until = _now + limitMs;
        int pauseMs = 0;
        do
        {
            yield return new CountServers(pauseMs);
            _backends = _seen.Backends;
            pauseMs = PollMs;
        }
        while (_backends.Exists(isAwaited) && _now < until);
    }

    /// <summary>A node or a floating IP that comes or goes can fail a request too.</summary>
    private IEnumerable<ProbeStep> AwaitFailover(ClusterGlance present)
    {
        if (present.Placement == _placement)
        {
            yield break;
        }

        yield return new AwaitRest(FailoverSeconds);
        yield return new ReadCluster();
        _cluster = _seen.Cluster ?? present;
        _placement = _cluster.Placement;
    }

    private bool IsBroken(ProbeOutcome outcome) => _baseline!.IsBroken(outcome.Node, outcome.Probe, outcome.Result);

    private BackendCounts? Earlier(BackendCounts backend) => _earlier.GetValueOrDefault((backend.Node, backend.Name));

    /// <summary>A new backend matters only because a probe may now lead to it.</summary>
    private bool MayLoseAll(BackendCounts backend) =>
        backend.IsUndecided && (Earlier(backend) is { } before ? before.Up > 0 : _baseline!.Passed.Count > 0);

    private bool MayRecover(BackendCounts backend) => backend is { Up: 0, Starting: > 0 } || MayUseDeadServer(backend);

    /// <summary>A reload takes a dead server for up until its first check if its address has changed.</summary>
    private bool MayUseDeadServer(BackendCounts backend) => backend.Pending > 0
        && Earlier(backend) is { Up: > 0 } before && before.Down + before.Pending > backend.Down;
}
