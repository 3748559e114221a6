using System.Diagnostics;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Probes;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Apply;

/// <summary>Gives the daemon its trials. They run on a thread that may wait for its loop.</summary>
internal sealed class DaemonTrials(DaemonCall call) : IApplyTrial
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    public TrialBaseline? Measure(string resource)
    {
        using var daemon = new ControlConnection(null, Timeout) { InProcess = call };
        return new ApplyTrial(daemon, resource).Measure();
    }

    public TrialResult Judge(string resource, TrialBaseline baseline)
    {
        using var daemon = new ControlConnection(null, Timeout) { InProcess = call };
        return new ApplyTrial(daemon, resource).Judge(baseline);
    }

    public CandidateReport AskCandidates(CandidateJob job) =>
        Trials.TrialProcess.Run(job, Agents.BalancerSetup.Variables);
}

/// <summary>Judges an apply by the probes and the first health checks; verdict.md, "An apply", has the rules.</summary>
internal sealed class ApplyTrial(ControlConnection daemon, string resource)
{
    private const int PollMs = 25, FirstWaitMs = 300, CheckWaitMs = 6000, FailoverSeconds = 30;

    private ClusterOverview? _cluster;
    private string _placement = "";
    private Dictionary<(string Node, string Name), BackendCounts> _earlier = [];
    private List<BackendCounts> _backends = [];
    private TrialBaseline? _baseline;

    public TrialBaseline? Measure()
    {
        _cluster = ReadOverview();
        if (_cluster is null)
        {
            return null;
        }

        AwaitChecks(static backend => backend.IsUndecided, FirstWaitMs);
        var passed = Passing(_cluster).ConvertAll(static outcome => new PassedProbe(outcome.Node, outcome.Probe));
        var wereDown = (_cluster.Facts.Membership.Traffic ?? []).SelectMany(static at => at.Down.Keys).Distinct();
        return new(Placement(_cluster), passed, _backends, [.. wereDown]);
    }

    public TrialResult Judge(TrialBaseline baseline)
    {
        _placement = baseline.Placement;
        _earlier = baseline.Backends.ToDictionary(static b => (b.Node, b.Name));
        _baseline = baseline;
        _cluster = ReadOverview() ?? throw new CibException(ControlStatus.Error, "the cluster's state is unknown");

        // After a crash of the applying node, no probe says anything until its successor serves.
        AwaitFailover(_cluster);
        var outcomes = ProbeNewFiles();
        var broken = outcomes.FindAll(IsBroken);
        var lost = _backends.Where(b => b.Up == 0 && Earlier(b)?.Up > 0).DistinctBy(static b => b.Name).ToList();
        var added = _backends.Where(b => Earlier(b) is null).Select(static b => b.Name);
        bool staysDown = broken.Count == 0 && StaysDown([.. baseline.WereDown, .. added]);
        var guarded = lost.FindAll(backend => baseline.GuardsBackends && !backend.IsUndecided);
        var losses = guarded.Select(static backend => $"backend {backend.Name} had a server up, and now it has none");
        return new([.. ProbeRound.Failures(broken), .. losses])
        {
            FailedUrls = UrlsOf(broken),
            PassedUrls = UrlsOf(outcomes.Where(static outcome => outcome.Result.Passed)),
            Warnings = [.. ProbeRound.Failures(outcomes.Except(broken)), .. lost.Select(WarningOf)],
            HasDownBackend = staysDown || lost.Exists(static backend => !backend.IsUndecided),
            IsCertificateFault = broken.Exists(static outcome => outcome.Result.IsCertificateFault),
        };
    }

    private static List<string> UrlsOf(IEnumerable<ProbeOutcome> outcomes) =>
        [.. outcomes.Select(static outcome => outcome.Probe.Url).Distinct()];

    private static string WarningOf(BackendCounts lost)
    {
        string now = lost.IsUndecided ? "its first checks have not confirmed one yet" : "now it has none";
        return $"backend {lost.Name} had a server up, and {now}. To go back: buoy apply --undo";
    }

    private static string Placement(ClusterOverview o) => $"{o.Facts.Membership.RingSeq} "
        + string.Join(' ', o.Owners.SelectMany(static ip => ip, static (ip, node) => $"{ip.Key}={node}"));

    /// <summary>It begins with one request each, to spare the site's rate limits.</summary>
    private List<ProbeOutcome> Passing(ClusterOverview o)
    {
        var first = ProbeRound.Run(daemon, o, o.Probes.All, requests: 1, static (_, _) => true);
        var unlucky = first.Where(static outcome => !outcome.Result.Passed).Select(static outcome => outcome.Probe);
        var second = ProbeRound.Run(daemon, o, unlucky.Distinct(), ProbeRequest.Tries, static (_, _) => true);
        return [.. first.Concat(second).Where(static outcome => outcome.Result.Passed)];
    }

    private List<ProbeOutcome> ProbeNewFiles()
    {
        AwaitChecks(MayLoseAll, FirstWaitMs);
        var outcomes = RunProbes();

        // Clients fail during this wait, so it is only for a failure that a server's first check can end.
        var broken = outcomes.FindAll(IsBroken);
        bool lacksServer = broken.Count > 0 && broken.TrueForAll(
            static outcome => outcome.Result is { IsCertificateFault: false, Status: null or >= 500 });
        if (lacksServer && _backends.Exists(MayRecover))
        {
            AwaitChecks(MayRecover, CheckWaitMs);
            outcomes = RunProbes();
        }

        if (!outcomes.Exists(IsBroken) && _backends.Exists(MayLoseAll))
        {
            outcomes = ProbeAsChecksEnd();
        }

        // A node that is lost during the probes gives no result, and its successor must be asked.
        bool hasFailure = outcomes.Exists(static outcome => !outcome.Result.Passed);
        return hasFailure && AwaitFailover(ReadOverview()) ? RunProbes() : outcomes;
    }

    /// <summary>One backend's slow check must not delay the way back after another one has lost its servers.</summary>
    private List<ProbeOutcome> ProbeAsChecksEnd()
    {
        var clock = Stopwatch.StartNew();
        while (true)
        {
            var open = _backends.FindAll(MayLoseAll).ToDictionary(static b => (b.Node, b.Name));
            bool HasLostServers(BackendCounts b) =>
                !b.IsUndecided && b.Down > open.GetValueOrDefault((b.Node, b.Name))?.Down;
            AwaitChecks(b => MayLoseAll(b) && !_backends.Exists(HasLostServers),
                CheckWaitMs - clock.ElapsedMilliseconds);
            var outcomes = RunProbes();
            if (outcomes.Exists(IsBroken) || !_backends.Exists(MayLoseAll) || clock.ElapsedMilliseconds >= CheckWaitMs)
            {
                return outcomes;
            }
        }
    }

    /// <summary>
    /// A reload takes a dead backend for up, so a repair that has not worked, or a new backend with a wrong address,
    /// would end with OK.
    /// </summary>
    private bool StaysDown(HashSet<string> inDoubt)
    {
        if (inDoubt.Count == 0)
        {
            return false;
        }

        AwaitChecks(b => b.IsUndecided && inDoubt.Contains(b.Name), FirstWaitMs);
        return _backends.Exists(b => b is { Up: 0, Pending: 0, Down: > 0 } && inDoubt.Contains(b.Name));
    }

    private List<ProbeOutcome> RunProbes() => ProbeRound.Run(
        daemon, _cluster!, _cluster!.Probes.All, ProbeRequest.Tries,
        (node, probe) => !_baseline!.HasPassed(node, probe));

    private bool IsBroken(ProbeOutcome outcome) => _baseline!.IsBroken(outcome.Node, outcome.Probe, outcome.Result);

    private BackendCounts? Earlier(BackendCounts backend) => _earlier.GetValueOrDefault((backend.Node, backend.Name));

    /// <summary>A new backend matters only because a probe may now lead to it.</summary>
    private bool MayLoseAll(BackendCounts backend) =>
        backend.IsUndecided && (Earlier(backend) is { } before ? before.Up > 0 : _baseline!.Passed.Count > 0);

    private bool MayRecover(BackendCounts backend) => backend is { Up: 0, Starting: > 0 } || MayUseDeadServer(backend);

    /// <summary>A reload takes a dead server for up until its first check if its address has changed.</summary>
    private bool MayUseDeadServer(BackendCounts backend) =>
        backend.Pending > 0 && Earlier(backend) is { Up: > 0 } before && before.Down + before.Pending > backend.Down;

    private void AwaitChecks(Predicate<BackendCounts> isAwaited, long limitMs)
    {
        var clock = Stopwatch.StartNew();
        _backends = BackendSurvey.Ask(daemon, _cluster!, resource);
        while (_backends.Exists(isAwaited) && clock.ElapsedMilliseconds < limitMs)
        {
            Thread.Sleep(PollMs);
            _backends = BackendSurvey.Ask(daemon, _cluster!, resource);
        }
    }

    /// <summary>True: a node or a floating IP has come or gone meanwhile, which can fail a request too.</summary>
    private bool AwaitFailover(ClusterOverview? present)
    {
        if (present is null || Placement(present) == _placement)
        {
            return false;
        }

        try
        {
            daemon.Call(ControlCommand.WaitIdle, null, ("timeout", $"{FailoverSeconds}"));
        }
        catch (CibException e) when (e.Status == ControlStatus.Timeout)
        {
            // The probes decide all the same.
        }

        _cluster = ReadOverview() ?? present;
        _placement = Placement(_cluster);
        return true;
    }

    /// <summary>Null: the scheduler fails on the CIB. That must not prevent an apply.</summary>
    private ClusterOverview? ReadOverview()
    {
        var facts = LocalFacts.Ask(daemon);
        ClusterOverview? overview = null;
        _ = FaultFindings.SchedulerFailure(facts.Membership, () => overview = new(facts, DateTimeOffset.Now));
        return overview;
    }
}
