using Buoy.Control;
using Buoy.Metrics.Traffic;

namespace Buoy.Features.Apply.Commits;

/// <summary>
/// Brings the head to its verdict. It is pure, and keeps nothing that the journal could not give it again.
/// 1. The applying node judges. While it is offline, or if it takes far too long, every other node does.
/// 2. It waits for the result of each online node.
/// 3. If a node could not install or load the files, the apply goes back.
/// 4. If a probe passed before and fails now, the apply goes back, unless it was forced. So it does if a guarded
///    backend loses its last server, or if real clients fare worse. All count only in a partition that may serve.
/// 5. The way back is an apply too. Its verdict says whether it has worked. If real clients were the reason and fail
///    with the previous files as well, the new ones were not the cause, and are committed again. That does not hold
///    for refusals: a client whose session the commit has ended is still refused after the way back.
/// 6. An active node that learns of an apply only after its verdict has the probes judge it again, because they have
///    not seen this node with these files.
/// </summary>
internal sealed class ApplyJudge(uint self)
{
    /// <summary>The applying node may have been downgraded, or have switched its sharing off after a fault.</summary>
    public const int TakeOverMs = 2 * StepLimitMs;

    /// <summary>Longer than a node takes for a step: a transfer and two checks.</summary>
    public const int StepLimitMs = 90_000;

    private const int MaxTrials = 3, RetryMs = 1000;

    private long _stamp, _since, _retryAt;
    private int _failedTrials;
    private bool _isBusy;
    private TrialResult? _trial;

    /// <summary>The nodes that had the files when the trial began, and the ring's members at that time.</summary>
    private IReadOnlyList<uint> _triedOn = [], _triedAmong = [];

    /// <summary>Rule 6. While this holds, the node must not install the files.</summary>
    public static bool MustMeasureFirst(ApplyFacts facts, uint self)
    {
        bool hasStayed = facts is { Head.Run: { Failure: null, IsForced: false }, Verdict.Error: null, Rival: null };
        if (!hasStayed || facts.Served is not { Version: not "" } served)
        {
            return false;
        }

        bool isPending = facts.Online.Any(node => node.Id == self && node.Result is null);
        return isPending && served.Content != facts.Head!.Content;
    }

    public void Handle(ApplyEvent e, ApplyFacts facts, long now, List<ApplyEffect> effects)
    {
        if (facts.Stamp != _stamp)
        {
            _stamp = facts.Stamp;
            _since = now;
            _retryAt = now;
            _failedTrials = 0;
            _isBusy = false;
            _trial = null;
        }

        if (e is FilesJudged judged && judged.Stamp == _stamp)
        {
            OnJudged(judged.Result, facts, now);
        }

        if (e is BaselineMeasured measured && measured.Token == _stamp)
        {
            _isBusy = false;
            if (!facts.IsCatchingUp && MustMeasureFirst(facts, self))
            {
                effects.Add(new CommitFiles(Again(facts, measured.Baseline)));
                return;
            }
        }

        if (facts.IsCatchingUp || _isBusy || facts.Rival is not null)
        {
            return;
        }

        if (MustMeasureFirst(facts, self))
        {
            _isBusy = true;
            effects.Add(new MeasureBaseline(_stamp));
        }
        else if (facts.OpenRun is { } run && IsDue(run, facts, now) && NextStep(run, facts, now) is { } effect)
        {
            effects.AddRange(RefusalOf(effect, run, facts));
            effects.Add(effect);
        }
    }

    /// <summary>Edits that may still go forward again count as refused only at the verdict.</summary>
    private static IEnumerable<ApplyEffect> RefusalOf(ApplyEffect step, ApplyRun run, ApplyFacts facts)
    {
        var failure = step switch
        {
            CommitFiles { Commit.Run.Failure: { Forward: null } final } => final,
            PublishVerdict when run.Failure is { Forward: not null } => run.Failure,
            _ => null,
        };
        if (failure is not null && run.Edits is [_, ..] edits)
        {
            long id = step is CommitFiles back ? back.Commit.Id : facts.Stamp;
            yield return new PublishRefusal(new(id, RefusalCause.WentBack, run.How, edits, failure.Reasons[0]));
        }
    }

    private void OnJudged(TrialResult? result, ApplyFacts facts, long now)
    {
        _isBusy = false;
        _retryAt = now + RetryMs;
        if (result is null)
        {
            _failedTrials++;
        }

        // A partition that has lost its quorum meanwhile fails every probe, whatever the files are.
        _trial = facts.IsStalled ? null : result;
    }

    /// <summary>Rules 1 and 2.</summary>
    private bool IsDue(ApplyRun run, ApplyFacts facts, long now)
    {
        bool isAnothers = run.Node != self && facts.Online.Any(node => node.Id == run.Node);
        if (isAnothers && now - _since < TakeOverMs)
        {
            return false;
        }

        bool IsDone(NodeResult node) => node.Result is not null || run.Lagging?.Contains(node.Name) == true;
        return facts.Online.All(IsDone) || now - _since >= StepLimitMs;
    }

    private ApplyEffect? NextStep(ApplyRun run, ApplyFacts facts, long now)
    {
        // Rule 3.
        var results = new InstallResults(run, facts.Online);
        if (results.Errors.Count > 0 && run.Failure is not null)
        {
            return Conclude(facts, ApplyTexts.WayBackFailed(run.Failure, results.Errors), results.Warnings);
        }

        // One late node's trouble does not take from the others what has served there. The status reports it.
        if (results.Errors.Count > 0 && !run.IsLate)
        {
            return GoBack(run, facts, new(results.Errors, [], results.Warnings));
        }

        // A node that has joined during the trial may have served the probes from its old files.
        if (facts.Online.Any(node => !_triedOn.Contains(node.Id)) || facts.Members.Except(_triedAmong).Any())
        {
            _trial = null;
        }

        bool needsTrial = run.Baseline is not null && run.Failure is not { FailedUrls.Count: 0, Clients: null };
        if (needsTrial && _trial is null && _failedTrials < MaxTrials)
        {
            return BeginTrial(run, facts, now);
        }

        // Rule 5.
        if (run.Failure is { Clients: { } jump, Forward: { } forward } && FailsAlike(jump, _trial?.Clients))
        {
            var again = run with
            {
                Node = self, Failure = null, Unrelated = jump, Baseline = run.Baseline! with { Clients = null },
            };
            var commit = new NextCommit(facts, self).Change(forward.Files, again);
            return new CommitFiles(commit with { Trees = forward.Trees });
        }

        if (run.Failure is { } failure)
        {
            string error = ApplyTexts.WentBack(run, _trial);
            return Conclude(facts, error, [.. failure.Warnings, .. results.Warnings]);
        }

        // Rule 4.
        if (_trial is { Failures.Count: > 0 } && !run.IsForced)
        {
            var reasons = new ApplyFailure(_trial.Failures, _trial.FailedUrls, results.Warnings)
            {
                HasLostBackend = _trial.FailedUrls.Count == 0,
            };
            return GoBack(_trial.IsCertificateFault ? run with { Renewals = null } : run, facts, reasons);
        }

        if (_trial?.Clients is { } clients && !run.IsForced)
        {
            var reasons = new ApplyFailure([clients.Describe()], [], results.Warnings)
            {
                Clients = clients,
                Forward = clients.Kind == OutcomeKind.Refused ? null : new NextCommit(facts, self).WayForward(),
            };
            return GoBack(run, facts, reasons);
        }

        string? lateErrors = results.Errors.Count > 0 ? string.Join('\n', results.Errors) : null;
        return Conclude(facts, lateErrors, [.. results.Warnings, .. TrialWarnings(run), .. results.StandbyWarnings]);
    }

    /// <summary>Another kind of failure, such as that of a server that is still coming back, excuses nothing.</summary>
    private static bool FailsAlike(ClientJump first, ClientJump? again) =>
        again?.Cause.Cause == first.Cause.Cause && again.Cause.Status == first.Cause.Status;

    private JudgeFiles? BeginTrial(ApplyRun run, ApplyFacts facts, long now)
    {
        if (facts.IsStalled || now < _retryAt)
        {
            return null;
        }

        _isBusy = true;
        _triedOn = [.. facts.Online.Select(static node => node.Id)];
        _triedAmong = facts.Members;
        return new JudgeFiles(_stamp, run.Baseline!);
    }

    private IEnumerable<string> TrialWarnings(ApplyRun run)
    {
        if (_trial is null)
        {
            return run.IsIdle ? [] : [ApplyTexts.NotChecked];
        }

        var failures = _trial.Failures.Select(static line => $"{line}. To go back: buoy apply --undo");
        string[] unrelated = run.Unrelated is { } jump ? [ApplyTexts.WentForward(jump)] : [];
        return [.. failures, .. unrelated, .. _trial.Warnings];
    }

    private ApplyEffect GoBack(ApplyRun run, ApplyFacts facts, ApplyFailure failure)
    {
        if (run.WayBack is not { } way)
        {
            return Conclude(facts, ApplyTexts.NoWayBack(failure), failure.Warnings);
        }

        return new CommitFiles(new NextCommit(facts, self).Back(run with { Node = self, Failure = failure }, way));
    }

    private PublishVerdict Conclude(ApplyFacts facts, string? error, IReadOnlyList<string> warnings) =>
        new(new ApplyVerdict(_stamp, error, warnings, [.. Finished(facts)])
        {
            Probes = ProbesOf(_trial),
            HasDownBackend = _trial?.HasDownBackend == true,
            HasUncheckedBackend = _trial?.HasUncheckedBackend == true,
        });

    private static IEnumerable<string> Finished(ApplyFacts facts) =>
        facts.Online.Where(static node => node.Result is { IsInstalled: true }).Select(static node => node.Name);

    private static ProbeVerdict ProbesOf(TrialResult? trial) => trial switch
    {
        { Failures.Count: > 0 } => ProbeVerdict.Failed,
        { PassedUrls.Count: > 0 } => ProbeVerdict.Passed,
        _ => ProbeVerdict.Untested,
    };

    private Commit Again(ApplyFacts facts, TrialBaseline? baseline)
    {
        var head = facts.Head!;
        var served = facts.Served!;
        var history = head.History with
        {
            Marks = [.. head.History.Marks.Where(served.Has)],
            Conflicts = [.. facts.Conflicts],
        };
        var trees = new Dictionary<string, string> { [facts.NameOf(self)] = served.Tree };
        return new NextCommit(facts, self).Again(head.Run! with
        {
            Node = self,
            IsIdle = false,
            IsLate = true,
            Baseline = baseline,
            WayBack = new(served.Version, served.Content, history, trees),
        });
    }
}
