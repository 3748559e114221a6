using System.Diagnostics;
using System.Runtime.InteropServices;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Probes;

/// <summary>Judges an apply by the probes and the first health checks; verdict.md, "An apply", has the rules.</summary>
internal sealed class ApplyTrial(ControlConnection daemon) : IApplyTrial, IDisposable
{
    private const int PollMs = 25, FirstWaitMs = 300, CheckWaitMs = 6000, FailoverSeconds = 30;

    private static readonly PosixSignal[] Interruptions = [PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGHUP];

    private readonly List<string> _warnings = [];
    private PosixSignalRegistration[] _handlers = [];
    private ClusterOverview? _cluster;
    private string _resource = "";
    private Dictionary<(string Node, string Name), BackendCounts> _earlier = [];
    private List<BackendCounts> _backends = [];
    private List<ProbeOutcome> _passed = [], _broken = [];

    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>The status will name a backend without a server, once the new balancer has reported it.</summary>
    public bool HasDownBackend { get; private set; }

    public void Before(string resource)
    {
        (_resource, _cluster) = (resource, ReadOverview());
        if (_cluster is null)
        {
            _warnings.Add("the cluster's state is unknown, so the result of the apply is not checked");
            return;
        }

        AwaitChecks(static backend => backend.IsUndecided, FirstWaitMs);
        _earlier = _backends.ToDictionary(static b => (b.Node, b.Name));
        _passed = Passing(_cluster);

        // A lost terminal or a hasty Ctrl-C must not leave a change in effect that nobody has judged.
        _handlers = _passed.Count == 0 ? [] : Array.ConvertAll(Interruptions,
            static signal => PosixSignalRegistration.Create(signal, static context => context.Cancel = true));
    }

    public string After()
    {
        if (_cluster is null)
        {
            return "";
        }

        var wereDown = (_cluster.Facts.Membership.Traffic ?? []).SelectMany(static at => at.Down.Keys).ToHashSet();
        var outcomes = Judge();
        _broken = outcomes.FindAll(IsBroken);
        _warnings.AddRange(ProbeRound.Failures(outcomes.Except(_broken)));
        foreach (var lost in _backends.Where(b => b.Up == 0 && Earlier(b)?.Up > 0).DistinctBy(static b => b.Name))
        {
            HasDownBackend |= !lost.IsUndecided;
            string now = lost.IsUndecided ? "its first checks have not confirmed one yet" : "now it has none";
            _warnings.Add($"backend {lost.Name} had a server up, and {now}. To go back: buoy apply --undo");
        }

        HasDownBackend |= _broken.Count == 0 && StaysDown(wereDown);
        return Lines(ProbeRound.Failures(_broken));
    }

    public string AfterRevert()
    {
        var outcomes = Judge().FindAll(outcome => HasPassed(outcome.Node, outcome.Probe));
        if (ProbeRound.Failures(outcomes) is [_, ..] failures)
        {
            return Lines([.. failures.Select(static failure => $"even so, {failure}"), "buoy status says what to do"]);
        }

        return Lines(_broken.Select(static outcome => outcome.Probe.Url)
            .Intersect(outcomes.Select(static outcome => outcome.Probe.Url))
            .Select(static url => $"the probe {url} passes again").DefaultIfEmpty("no node runs the probe now"));
    }

    public void Dispose() => Array.ForEach(_handlers, static handler => handler.Dispose());

    private static string Lines(IEnumerable<string> lines) => string.Concat(lines.Select(static line => line + "\n"));

    private static string Placement(ClusterOverview o) => $"{o.Facts.Membership.RingSeq} "
        + string.Join(' ', o.Owners.SelectMany(static ip => ip, static (ip, node) => $"{ip.Key}={node}"));

    /// <summary>It begins with one request each, to spare the site's rate limits.</summary>
    private static List<ProbeOutcome> Passing(ClusterOverview o)
    {
        var first = ProbeRound.Run(o, o.Probes.All, requests: 1, static (_, _) => true);
        var unlucky = first.Where(static outcome => !outcome.Result.Passed).Select(static outcome => outcome.Probe);
        var second = ProbeRound.Run(o, unlucky.Distinct(), ProbeRequest.Tries, static (_, _) => true);
        return [.. first.Concat(second).Where(static outcome => outcome.Result.Passed)];
    }

    private List<ProbeOutcome> Judge()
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

        return outcomes.Exists(static outcome => !outcome.Result.Passed) && AwaitFailover() ? RunProbes() : outcomes;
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

    /// <summary>A reload takes a dead backend for up, so a repair that has not worked would end with OK.</summary>
    private bool StaysDown(HashSet<string> wereDown)
    {
        if (wereDown.Count == 0)
        {
            return false;
        }

        AwaitChecks(b => b.IsUndecided && wereDown.Contains(b.Name), FirstWaitMs);
        return _backends.Exists(b => b is { Up: 0, Pending: 0, Down: > 0 } && wereDown.Contains(b.Name));
    }

    private List<ProbeOutcome> RunProbes() =>
        ProbeRound.Run(_cluster!, _cluster!.Probes.All, ProbeRequest.Tries, (node, probe) => !HasPassed(node, probe));

    /// <summary>A local probe follows the floating IP to another node.</summary>
    private bool HasPassed(string node, Probe probe) =>
        _passed.Exists(before => before.Probe == probe && (before.Node == node || probe.IsLocal));

    private bool IsBroken(ProbeOutcome outcome) =>
        outcome.Result is { Passed: false, IsOwnFault: false } && HasPassed(outcome.Node, outcome.Probe);

    private BackendCounts? Earlier(BackendCounts backend) => _earlier.GetValueOrDefault((backend.Node, backend.Name));

    /// <summary>A new backend matters only because a probe may now lead to it.</summary>
    private bool MayLoseAll(BackendCounts backend) =>
        backend.IsUndecided && (Earlier(backend) is { } before ? before.Up > 0 : _passed.Count > 0);

    private bool MayRecover(BackendCounts backend) => backend is { Up: 0, Starting: > 0 } || MayUseDeadServer(backend);

    /// <summary>
    /// A reload takes a dead server for up until its first check if its address has changed, or on a node with 0.8.0.
    /// </summary>
    private bool MayUseDeadServer(BackendCounts backend) =>
        backend.Pending > 0 && Earlier(backend) is { Up: > 0 } before && before.Down + before.Pending > backend.Down;

    private void AwaitChecks(Predicate<BackendCounts> isAwaited, long limitMs)
    {
        var clock = Stopwatch.StartNew();
        _backends = BackendCounts.Ask(daemon, _cluster!, _resource);
        while (_backends.Exists(isAwaited) && clock.ElapsedMilliseconds < limitMs)
        {
            Thread.Sleep(PollMs);
            _backends = BackendCounts.Ask(daemon, _cluster!, _resource);
        }
    }

    /// <summary>True: a node or a floating IP has come or gone meanwhile, which can fail a request too.</summary>
    private bool AwaitFailover()
    {
        if (ReadOverview() is not { } present || Placement(present) == Placement(_cluster!))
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
