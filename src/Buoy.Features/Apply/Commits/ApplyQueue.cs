using Buoy.Control;

namespace Buoy.Features.Apply.Commits;

/// <summary>
/// Brings the requests of this node's commands to their commit, and reports the verdict to them. It is pure.
/// 1. An apply's files are packed at once, because another apply may replace them while it waits.
/// 2. A request waits while any node's commit is open, and while two partitions' commits are not merged.
/// 3. If that commit asked for the same, its verdict is this request's too.
/// 4. Otherwise its changes are laid over the head, and are staged and tried on all nodes. The probes are measured, and
///    it is committed. If it would do harm, or needs the operator's consent, it ends, and its edits count as refused.
/// 5. If another commit comes first, or replaces this one, it goes back to step 2.
/// A merge is such a request too. If its files fail, one side is kept.
/// </summary>
internal sealed class ApplyQueue(uint self, HeldResults results)
{
    /// <summary>A quorum that is lost for a moment does not end the wait for a verdict.</summary>
    public const int MaxStalledMs = 10_000;

    /// <summary>A node that cannot install the head must not block the commit that repairs it.</summary>
    private const int MaxLateMs = 10_000;

    /// <summary>The first commit follows a start at once, unless another program has started the balancer.</summary>
    private const int MaxFirstCommitMs = 3000;

    /// <summary>After this time any node merges, because the chosen one may have switched its sharing off.</summary>
    private const int MergeTakeOverMs = 30_000;

    private const int MaxRetries = 10, RetryMs = 1000;

    private readonly List<PendingApply> _requests = [];
    private long? _stalledSince, _lateSince, _rivalSince;

    public int Count => _requests.Count;

    /// <summary>Notes the result of a step. <see cref="Advance"/> takes the next one.</summary>
    public void Receive(ApplyEvent e, ApplyFacts facts, List<ApplyEffect> effects)
    {
        switch (e)
        {
            case ApplyRequested requested:
                Add(requested, facts, effects);
                break;
            case FilesPacked composed when Find(composed.Id) is { Step: ApplyStep.Composing } pending:
                pending.Files = composed.Files;
                pending.Step = ApplyStep.Composed;
                break;
            case FilesPacked packed when Find(packed.Id) is { Step: ApplyStep.Packing } pending:
                pending.Draft = packed.Files;
                pending.Step = ApplyStep.Packed;
                break;
            case FilesPacked packed when Find(packed.Id) is { Step: ApplyStep.Arriving } pending:
                pending.Draft = packed.Files;
                pending.Step = ApplyStep.Waiting;
                _ = EndsWithItsDraft(pending, facts, effects);
                break;
            case FilesStaged staged when Find(staged.Id) is { Step: ApplyStep.Staging } pending:
                pending.Staged = staged.Responses;
                pending.Step = ApplyStep.Staged;
                break;
            case BaselineMeasured measured when Find(measured.Token) is { Step: ApplyStep.Measuring } pending:
                pending.Baseline = measured.Baseline is not { } known ? null : known with
                {
                    GuardsBackends = pending.IsGuarded,
                    Clients = new StageResults(pending, facts).ClientTerms,
                };
                pending.Step = ApplyStep.Measured;
                break;
        }
    }

    public void Advance(ApplyFacts facts, long now, List<ApplyEffect> effects)
    {
        bool hasLateNode = facts is { OpenRun: null, Head: not null } && facts.Online.Any(static n => n.Result is null);
        bool lacksFirstCommit = facts is { Head: null, HasActiveNode: true };
        _lateSince = hasLateNode || lacksFirstCommit ? _lateSince ?? now : null;
        _stalledSince = facts.IsStalled ? _stalledSince ?? now : null;
        _rivalSince = facts.Rival is null ? null : _rivalSince ?? now;
        foreach (var pending in _requests.ToList())
        {
            FollowHead(pending, facts, now, effects);
        }

        if (facts.Rival is { } rival)
        {
            AdvanceMerge(rival, facts, now, effects);
            return;
        }

        // A node that has just returned still installs the head, so what it serves is about to change. Before the
        // first commit nothing counts as an edit, so a reload would load it here and commit nothing.
        if (MustWait(facts) || now - _lateSince < (lacksFirstCommit ? MaxFirstCommitMs : MaxLateMs))
        {
            return;
        }

        // A request that ends makes way for the next one at once.
        while (Next(facts) is { } next)
        {
            TakeSteps(next, facts, now, effects);
            if (_requests.Contains(next))
            {
                return;
            }
        }
    }

    /// <summary>A commit that nobody can judge must not block its own correction.</summary>
    private static bool MustWait(ApplyFacts facts) =>
        (facts.OpenRun is not null && !facts.IsStalled) || facts.IsOtherOpen || facts.Rival is not null;

    private static bool IsBusy(PendingApply pending) => pending.Step is ApplyStep.Arriving or ApplyStep.Packing
        or ApplyStep.Composing or ApplyStep.Staging or ApplyStep.Measuring;

    private PendingApply? Find(long id) => _requests.Find(pending => pending.Id == id);

    private PendingApply? Next(ApplyFacts facts) =>
        _requests.Find(static pending => pending.Step > ApplyStep.Waiting)
        ?? _requests.Find(pending => pending.Step == ApplyStep.Waiting && !pending.IsAnsweredBy(facts));

    private void Add(ApplyRequested requested, ApplyFacts facts, List<ApplyEffect> effects)
    {
        var pending = new PendingApply(requested.Id, requested.Request)
        {
            SettledRun = facts.OpenRun is null ? facts.Head?.Run?.Id : null,
        };
        if (_requests.Count == 0)
        {
            _lateSince = null;
        }

        _requests.Add(pending);
        if (pending.How == RevisionCause.Apply)
        {
            effects.Add(new PackFiles(pending.Id, pending.Request, facts.Refusals, SkipsInvalid: false));
            return;
        }

        pending.Step = ApplyStep.Waiting;
    }

    private void AdvanceMerge(Commit rival, ApplyFacts facts, long now, List<ApplyEffect> effects)
    {
        var pending = _requests.Find(static request => request.Merge is not null);
        if (pending is null)
        {
            // The node that has made one of the two commits has its files.
            uint[] online = [.. facts.Online.Select(static node => node.Id)];
            uint merger = new[] { facts.Head!.Node, rival.Node }.Concat(online).FirstOrDefault(online.Contains, self);
            if (merger != self && now - _rivalSince < MergeTakeOverMs)
            {
                return;
            }

            pending = new PendingApply(facts.NextStamp, new ApplyRequest())
            {
                Merge = new CommitMerge(facts.Head, rival),
                Step = ApplyStep.Waiting,
                TurnAfter = facts.Stamp,
            };
            _requests.Add(pending);
        }

        TakeSteps(pending, facts, now, effects);
    }

    /// <summary>Steps 2, 3 and 5.</summary>
    private void FollowHead(PendingApply pending, ApplyFacts facts, long now, List<ApplyEffect> effects)
    {
        if (pending.Merge is { } merge)
        {
            if (pending.TurnAfter != facts.Stamp || merge.Rival.Id != facts.Rival?.Id)
            {
                _requests.Remove(pending);
            }

            return;
        }

        pending.SeenOpen = facts.OpenRun?.Id ?? pending.SeenOpen;
        if (facts.IsOtherOpen || facts.Rival is not null)
        {
            // The probes may be measuring other files, so no stage from before their end counts.
            pending.TurnAfter = null;
        }

        if (IsBusy(pending))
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

        if (pending.Step == ApplyStep.Committed || pending.TurnAfter != facts.Stamp)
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
        var run = facts.Head!.Run!;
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

        _requests.Remove(pending);
        ApplyEnd end = new(verdict.Error)
        {
            HasDownBackend = verdict.HasDownBackend, HasUncheckedBackend = verdict.HasUncheckedBackend,
        };
        results.Hold(pending.Id, end, now, effects);
    }

    /// <summary>Step 4. It goes on until the request waits for something, or has ended.</summary>
    private void TakeSteps(PendingApply pending, ApplyFacts facts, long now, List<ApplyEffect> effects)
    {
        while (_requests.Contains(pending) && !IsBusy(pending) && now >= pending.NotBefore)
        {
            switch (pending.Step)
            {
                case ApplyStep.Waiting:
                    BeginTurn(pending, facts, effects);
                    break;
                case ApplyStep.Packed:
                    OnPacked(pending, facts, effects);
                    break;
                case ApplyStep.Composed:
                    OnComposed(pending, facts, now, effects);
                    break;
                case ApplyStep.Staged:
                    OnStaged(pending, facts, now, effects);
                    break;
                case ApplyStep.Measured:
                    Commit(pending, facts, effects);
                    break;
                default:
                    return;
            }
        }
    }

    private static void BeginTurn(PendingApply pending, ApplyFacts facts, List<ApplyEffect> effects)
    {
        pending.TurnAfter = facts.Stamp;
        pending.Step = ApplyStep.Packed;
        if (pending.How is RevisionCause.Reload or RevisionCause.Runtime)
        {
            pending.Step = ApplyStep.Packing;
            effects.Add(new PackFiles(pending.Id, pending.Request, facts.Refusals, pending.SkipsInvalid));
        }
    }

    /// <summary>Returns true if the request has ended, or has begun again, because of what the disk has.</summary>
    private bool EndsWithItsDraft(PendingApply pending, ApplyFacts facts, List<ApplyEffect> effects)
    {
        var draft = pending.Draft;
        if (draft.Error is { } error)
        {
            var end = new ApplyEnd($"{facts.NameOf(self)}: {error}");
            Refuse(pending, end, draft.IsInvalid ? RefusalCause.Invalid : null, facts, effects);
        }
        else if (pending.HasOutdatedConsent)
        {
            Finish(pending, new(ApplyTexts.ChangedSinceQuestion), effects);
        }
        else if (draft is { Version: null, Skipped: [_, ..] skipped })
        {
            Finish(pending, new($"{ApplyTexts.Skipped(skipped)}\n{pending.Outcome}") { IsIdle = true }, effects);
        }
        else if (draft.Version is null)
        {
            Finish(pending, new() { IsIdle = true }, effects);
        }

        return draft.Version is null || !_requests.Contains(pending);
    }

    private void OnPacked(PendingApply pending, ApplyFacts facts, List<ApplyEffect> effects)
    {
        if (pending.ReadsDisk && EndsWithItsDraft(pending, facts, effects))
        {
            return;
        }

        var recipe = pending.Recipe(facts, out string? refusal);
        if (refusal is not null)
        {
            Finish(pending, new(refusal), effects);
            return;
        }

        pending.Files = pending.Draft;
        pending.Step = recipe is null ? ApplyStep.Composed : ApplyStep.Composing;
        if (recipe is not null)
        {
            effects.Add(new ComposeFiles(pending.Id, recipe, facts.Head!.Version));
        }
    }

    private void OnComposed(PendingApply pending, ApplyFacts facts, long now, List<ApplyEffect> effects)
    {
        var files = pending.Files;
        if (files.Error is { } error)
        {
            if (pending.Merge is null || !Retries(pending, now))
            {
                Refuse(pending, new($"{error}\n{pending.Outcome}"), null, facts, effects);
            }

            return;
        }

        if (pending is { How: RevisionCause.Apply, Request.IsForced: false } && files.Contested is [var path, ..])
        {
            Finish(pending, new($"{ApplyTexts.Overtaken(path)}\n{pending.Outcome}"), effects);
            return;
        }

        pending.Step = ApplyStep.Staging;
        effects.Add(new StageFiles(pending.Id, pending.StageRequest(facts, self)));
    }

    private static bool Retries(PendingApply pending, long now)
    {
        if (++pending.Retries > MaxRetries)
        {
            return false;
        }

        pending.Step = ApplyStep.Waiting;
        pending.NotBefore = now + RetryMs;
        return true;
    }

    private void OnStaged(PendingApply pending, ApplyFacts facts, long now, List<ApplyEffect> effects)
    {
        var stage = new StageResults(pending, facts);
        if (stage.IsInterrupted && Retries(pending, now))
        {
            return;
        }

        if (stage.PutBack is [_, ..] putBack)
        {
            Finish(pending, new() { PutBack = putBack }, effects);
            return;
        }

        bool isKnown = pending.HasConsent(facts);
        Print(pending, isKnown ? "" : stage.Differences, effects);
        if (stage.Postponements is [_, ..] postponements)
        {
            Warn(pending, postponements, effects);
            Finish(pending, new() { IsPostponed = true }, effects);
            return;
        }

        if (stage.Refusal is { } end)
        {
            Refuse(pending, end, stage.IsInvalid ? RefusalCause.Invalid : null, facts, effects);
            return;
        }

        if (!isKnown)
        {
            Warn(pending, stage.Warnings, effects);
            Print(pending, stage.Summary, effects);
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
        else if (stage.IsIdle || facts.IsStalled || pending.How == RevisionCause.Runtime)
        {
            pending.Baseline = null;
            pending.Step = ApplyStep.Measured;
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
        if (stage.Harm is [_, ..] harm)
        {
            string error = ApplyTexts.Harmful(harm, pending.How, stage.BreaksProbe);
            Refuse(pending, new($"{error}\n{pending.Outcome}"), RefusalCause.Harm, facts, effects, harm[0]);
            return;
        }

        if (stage.MustAsk)
        {
            var end = new ApplyEnd($"{ApplyTexts.NeedsYes}\n{pending.Outcome}") { Question = pending.Question(facts) };
            Refuse(pending, end, RefusalCause.NoConsent, facts, effects);
            return;
        }

        pending.Step = ApplyStep.Committed;
        pending.HasCommitted = true;
        var lifted = facts.Refusals.Of(pending.Draft.Edits);
        if (lifted.Count > 0)
        {
            List<ChangedFile> files = [.. pending.Draft.Edits.Where(edit => lifted.ContainsKey(edit.Path))];
            effects.Add(new PublishRefusal(new(facts.NextStamp, RefusalCause.Lifted, pending.How, files, "")));
        }

        effects.Add(new CommitFiles(stage.Commit(self)));
    }

    /// <param name="kind">Null if the files are not at fault.</param>
    private void Refuse(
        PendingApply pending, ApplyEnd end, RefusalCause? kind, ApplyFacts facts, List<ApplyEffect> effects,
        string? reason = null)
    {
        reason ??= end.Error!.Split('\n')[0];
        if (pending.Merge is not null)
        {
            pending.Step = ApplyStep.Committed;
            effects.Add(new CommitFiles(new StageResults(pending, facts).OneSide(self, reason)));
            return;
        }

        // An edit that is still invalid must not block a renewal.
        if (kind == RefusalCause.Invalid && pending.Draft.RetriesInvalid && !pending.SkipsInvalid)
        {
            pending.SkipsInvalid = true;
            pending.Step = ApplyStep.Waiting;
            return;
        }

        bool isRecorded = !pending.Request.IsDryRun && pending.How != RevisionCause.Runtime;
        if (kind is { } known && isRecorded && pending.Draft.Edits.Count > 0)
        {
            effects.Add(new PublishRefusal(new(facts.NextStamp, known, pending.How, pending.Draft.Edits, reason)));
        }

        Finish(pending, end, effects);
    }

    private static void Print(PendingApply pending, string text, List<ApplyEffect> effects)
    {
        if (pending.Merge is null)
        {
            effects.Add(new PrintOutput(pending.Id, new(text)));
        }
    }

    private static void Warn(PendingApply pending, IEnumerable<string> warnings, List<ApplyEffect> effects)
    {
        if (pending.Merge is null)
        {
            effects.AddRange(warnings.Distinct().Select(text => new PrintOutput(pending.Id, new(text, true))));
        }
    }

    private void Finish(PendingApply pending, ApplyEnd end, List<ApplyEffect> effects)
    {
        _requests.Remove(pending);
        effects.Add(new FinishRequest(pending.Id, end));
    }
}
