using Buoy.Control;

namespace Buoy.Features.Apply;

/// <summary>
/// Brings the requests of this node's commands to their commit, and reports the verdict to them. It is pure.
/// 1. A request's files are packed at once, because another apply may replace them while it waits.
/// 2. It waits while any node's apply is open.
/// 3. If that apply asked for the same, its verdict is this request's too.
/// 4. Otherwise it is staged and tried on all nodes, the probes are measured, and it is committed. If the trial has
///    broken a probe, the way back is committed in its place. If it needs the operator's consent, it ends.
/// 5. If another apply is committed first, or replaces its commit, it goes back to step 2.
/// Two nodes that commit at the same moment have both measured the old files and name them as their way back. So it
/// does not matter which of the two entries the journal keeps.
/// </summary>
internal sealed class ApplyQueue(uint self)
{
    /// <summary>A quorum that is lost for a moment does not end the wait for a verdict.</summary>
    public const int MaxStalledMs = 10_000;

    /// <summary>A node that cannot install the last apply must not block the one that repairs it.</summary>
    private const int MaxLateMs = 10_000;

    private readonly List<PendingApply> _requests = [];
    private long? _stalledSince, _lateSince;

    public int Count => _requests.Count;

    /// <summary>Notes the result of a step. <see cref="Advance"/> takes the next one.</summary>
    public void Receive(ApplyEvent e, ApplyFacts facts, List<ApplyEffect> effects)
    {
        switch (e)
        {
            case ApplyRequested requested:
                Add(requested, facts, effects);
                break;
            case FilesPacked packed when Find(packed.Id) is { } pending:
                pending.Packed = packed.Response;
                pending.Step = ApplyStep.Waiting;
                if (packed.Response.Error is { } error)
                {
                    Finish(pending, new($"{packed.Response.Node}: {error}"), effects);
                }
                else if (pending.HasOutdatedConsent)
                {
                    Finish(pending, new(ApplyTexts.ChangedSinceQuestion), effects);
                }

                break;
            case FilesStaged staged when Find(staged.Id) is { Step: ApplyStep.Staging } pending:
                pending.Staged = staged.Responses;
                pending.Step = ApplyStep.Staged;
                break;
            case BaselineMeasured measured when Find(measured.Token) is { Step: ApplyStep.Measuring } pending:
                bool guards = pending.NeedsConsent && !pending.Request.IsForced;
                pending.Baseline = measured.Baseline is { } known ? known with { GuardsBackends = guards } : null;
                pending.Step = ApplyStep.Measured;
                break;
        }
    }

    public void Advance(ApplyFacts facts, long now, List<ApplyEffect> effects)
    {
        bool hasLateNode = facts.OpenRun is null && facts.Online.Any(static node => node.Result is null);
        _lateSince = hasLateNode ? _lateSince ?? now : null;
        _stalledSince = facts.IsStalled ? _stalledSince ?? now : null;
        foreach (var pending in _requests.ToList())
        {
            FollowLastApply(pending, facts, now, effects);
        }

        if (MustWait(facts))
        {
            return;
        }

        // A node that has just returned still installs the last apply, so what it serves is about to change.
        if (now - _lateSince < MaxLateMs)
        {
            return;
        }

        // A request that ends makes way for the next one at once.
        while (Next(facts) is { } next)
        {
            TakeStep(next, facts, effects);
            if (_requests.Contains(next))
            {
                return;
            }
        }
    }

    /// <summary>An apply that nobody can judge must not block its own correction.</summary>
    private static bool MustWait(ApplyFacts facts) =>
        (facts.OpenRun is not null && !facts.IsStalled) || facts.IsOtherOpen;

    private PendingApply? Find(long id) => _requests.Find(pending => pending.Id == id);

    private PendingApply? Next(ApplyFacts facts) => _requests.Find(static pending => pending.Step > ApplyStep.Waiting)
        ?? _requests.Find(pending => pending.Step == ApplyStep.Waiting && !pending.IsAnsweredBy(facts));

    private void Add(ApplyRequested requested, ApplyFacts facts, List<ApplyEffect> effects)
    {
        var pending = new PendingApply(requested.Id, requested.Request)
        {
            SettledRun = facts.OpenRun is null ? facts.Applied?.Run?.Id : null,
        };
        if (_requests.Count == 0)
        {
            _lateSince = null;
        }

        _requests.Add(pending);
        if (pending.How == RevisionCause.Apply)
        {
            effects.Add(new PackFiles(pending.Id, pending.PackRequest));
            return;
        }

        pending.Step = ApplyStep.Waiting;
    }

    /// <summary>Steps 2, 3 and 5.</summary>
    private void FollowLastApply(PendingApply pending, ApplyFacts facts, long now, List<ApplyEffect> effects)
    {
        pending.SeenOpen = facts.OpenRun?.Id ?? pending.SeenOpen;
        if (facts.IsOtherOpen)
        {
            // The probes may be measuring the other resource's files, so no stage from before its end counts.
            pending.StagedAfter = null;
        }

        if (pending.Step is ApplyStep.Packing or ApplyStep.Staging or ApplyStep.Measuring)
        {
            return;
        }

        if (pending.IsAnsweredBy(facts))
        {
            pending.Step = ApplyStep.Committed;
            ReportVerdict(pending, facts, now, effects);
            return;
        }

        // Without a verdict between them, two requests would replace each other for ever.
        if (pending.HasCommitted && facts.IsStalled)
        {
            Finish(pending, new(ApplyTexts.Replaced), effects);
            return;
        }

        if (pending.Step == ApplyStep.Committed || pending.StagedAfter != facts.Stamp)
        {
            pending.Step = ApplyStep.Waiting;
        }

        if (MustWait(facts) && !pending.HasWaited)
        {
            pending.HasWaited = true;
            Print(pending, "Another apply is under way, so this one waits for it.\n", effects);
        }
    }

    private void ReportVerdict(PendingApply pending, ApplyFacts facts, long now, List<ApplyEffect> effects)
    {
        var run = facts.Applied!.Run!;
        var verdict = facts.Verdict;
        if (verdict is null && now - _stalledSince >= MaxStalledMs)
        {
            verdict = new(facts.Stamp, null, [ApplyTexts.NotJudgedYet], [.. facts.Online.Select(static n => n.Name)]);
        }

        if (verdict is null)
        {
            return;
        }

        if (run.Id != pending.Id)
        {
            Print(pending, "Another apply of the same files ran at the same time. This is its result.\n", effects);
        }

        Warn(pending, verdict.Warnings, effects);
        if (verdict.Error is null)
        {
            var offline = facts.Offline.Except(verdict.Nodes);
            Print(pending, ApplyTexts.Loaded(pending.Request.Resource!, run.IsIdle, verdict.Nodes, offline), effects);
        }

        Finish(pending, new(verdict.Error) { HasDownBackend = verdict.HasDownBackend }, effects);
    }

    /// <summary>Step 4.</summary>
    private void TakeStep(PendingApply pending, ApplyFacts facts, List<ApplyEffect> effects)
    {
        switch (pending.Step)
        {
            case ApplyStep.Waiting:
                BeginStage(pending, facts, effects);
                break;
            case ApplyStep.Staged:
                OnStaged(pending, facts, effects);
                break;
            case ApplyStep.Measured:
                Commit(pending, facts, effects);
                break;
        }
    }

    private void BeginStage(PendingApply pending, ApplyFacts facts, List<ApplyEffect> effects)
    {
        if (pending.ChooseFiles(facts) is { } refusal)
        {
            Finish(pending, new(refusal), effects);
            return;
        }

        pending.Step = ApplyStep.Staging;
        pending.StagedAfter = facts.Stamp;
        effects.Add(new StageFiles(pending.Id, pending.StageRequest(facts)));
    }

    private void OnStaged(PendingApply pending, ApplyFacts facts, List<ApplyEffect> effects)
    {
        var stage = new StageResults(pending, facts);
        if (stage.RefusalOfUndo is { } refusal)
        {
            Finish(pending, new(refusal), effects);
            return;
        }

        bool isKnown = pending.HasConsent(facts);
        Print(pending, isKnown ? "" : stage.Differences, effects);
        if (stage.Refusal is { } end)
        {
            Finish(pending, end, effects);
            return;
        }

        if (!isKnown)
        {
            Warn(pending, stage.Warnings, effects);
            Print(pending, $"The configuration is valid on {ApplyTexts.Names(stage.Nodes)}.\n", effects);
            Print(pending, pending.StageRequest(facts).NeedsTrial ? stage.Trial.Text : "", effects);
        }

        if (pending.Request.IsDryRun)
        {
            var failures = ApplyTexts.Failures(stage.Trial.BrokenProbes);
            Warn(pending, failures.Select(static line => $"with these files, {line}"), effects);
            Print(pending, "This was a dry run, so nothing was changed.\n", effects);
            Finish(pending, new(), effects);
        }
        else if (stage.NeedsNoCommit)
        {
            Print(pending, ApplyTexts.Loaded(pending.Request.Resource!, isIdle: true, stage.Nodes, []), effects);
            Finish(pending, new(), effects);
        }
        else if (stage.IsIdle || facts.IsStalled)
        {
            pending.Baseline = null;
            Commit(pending, facts, effects);
        }
        else
        {
            pending.Step = ApplyStep.Measuring;
            effects.Add(new MeasureBaseline(pending.Id));
        }
    }

    private void Commit(PendingApply pending, ApplyFacts facts, List<ApplyEffect> effects)
    {
        var stage = new StageResults(pending, facts);
        var wayBack = stage.WayBackBeforeLoad(self);
        if (wayBack is null && stage.MustAsk)
        {
            Finish(pending, new($"{ApplyTexts.NeedsYes}\n{pending.Outcome}") { Question = pending.Question(facts) },
                effects);
            return;
        }

        pending.Step = ApplyStep.Committed;
        pending.HasCommitted = true;
        effects.Add(new CommitFiles(wayBack ?? stage.Entry(self)));
    }

    private static void Print(PendingApply pending, string text, List<ApplyEffect> effects) =>
        effects.Add(new PrintOutput(pending.Id, new(text)));

    private static void Warn(PendingApply pending, IEnumerable<string> warnings, List<ApplyEffect> effects) =>
        effects.AddRange(warnings.Distinct().Select(text => new PrintOutput(pending.Id, new(text, IsWarning: true))));

    private void Finish(PendingApply pending, ApplyEnd end, List<ApplyEffect> effects)
    {
        _requests.Remove(pending);
        effects.Add(new FinishRequest(pending.Id, end));
    }
}
