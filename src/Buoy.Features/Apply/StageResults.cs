using Buoy.Control;

namespace Buoy.Features.Apply;

/// <summary>Draws the conclusions from the nodes' responses to a stage. Pure.</summary>
internal sealed class StageResults(PendingApply pending, ApplyFacts facts)
{
    private readonly List<FileResponse> _staged = pending.Staged;
    private readonly ServedFiles _served = new(pending.Staged);
    private readonly ApplyRequest _request = pending.Request;

    public IEnumerable<string> Nodes => _staged.Select(static r => r.Node);

    public string Differences => string.Concat(_staged.Select(static r => r.Difference));

    public TrialFindings Trial { get; } = new(pending.Staged);

    /// <summary>The operator must say yes before these files are loaded.</summary>
    public bool MustAsk => pending.NeedsConsent && !pending.HasConsent(facts)
        && (Trial.HasDifferences || Trial.HasCrashed || _staged.Exists(static r => r.BreaksCertificate));

    public bool IsIdle => _staged.TrueForAll(static r => r.IsCurrent);

    /// <summary>Files that all nodes run already are still committed once, for offline nodes.</summary>
    public bool NeedsNoCommit => IsIdle && IsRepeated && facts.Offline.Count == 0 && facts.OpenRun is null;

    public IEnumerable<string> Warnings => _staged.SelectMany(static r => r.Warnings ?? [])
        .Select(warning => HasUndo ? warning : PeerTexts.WithoutUndoAdvice(warning))
        .Concat(WarningsOfUndo());

    /// <summary>After a refused apply the operator means the edit, and not the good change before it.</summary>
    public string? RefusalOfUndo
    {
        get
        {
            if (!_request.IsUndo || _request.IsForced || _served.Edited is not { } edited)
            {
                return null;
            }

            string drop = _served.Intact is { } node ? $"to drop that edit, run this on {node}: buoy apply\n" : "";
            return $"{edited.Use!.Edited} on {edited.Node} has an edit that was never applied, and is not in effect\n"
                + $"{drop}to take the last apply back as well: buoy apply --undo --force\n{pending.Outcome}";
        }
    }

    /// <summary>Null if every node could load the files.</summary>
    public ApplyEnd? Refusal
    {
        get
        {
            var failed = _staged.FindAll(static r => r.Error is not null);
            if (failed.Count == 0)
            {
                return null;
            }

            var lines = failed.ConvertAll(r => $"{r.Node}: {ErrorOf(r)}");
            if (failed.Exists(static r => r.LacksAddress))
            {
                lines.Add("if a failover brings that address, use --force");
            }

            lines.Add(pending.Outcome);
            return new(string.Join('\n', lines)) { MayRetry = failed.Exists(static r => r.LacksResource) };
        }
    }

    /// <summary>
    /// After a dry run or a refusal an undo would take the previous apply back, and after an undo it would repeat the
    /// mistake.
    /// </summary>
    private bool HasUndo => !_request.IsUndo && !_request.IsDryRun && !MustAsk;

    private bool IsRepeated => facts.Applied is { } last
        && (last.Version == pending.Packed.Version || (pending.Packed.IsApplied && !pending.HasWaited));

    public AppliedFiles Entry(uint self)
    {
        var run = new ApplyRun(pending.Id, self, pending.How, pending.Packed.Content ?? "")
        {
            User = _request.User,
            IsForced = _request.IsForced,
            IsIdle = IsIdle,
            IsRecorded = _staged.Exists(static r => r.Use?.Serving is not null),
            WayBack = _served.Current ?? _served.Snapshot ?? facts.InEffect,
            WayBackPrevious = facts.Applied?.Previous,
            Baseline = pending.Baseline,
            BrokenStandbys = [.. _staged.Where(HasFailedBefore).Select(static r => r.Node)],
            ExpectedAddresses = _request.ExpectedAddresses,
            Renewals = [.. _staged.SelectMany(static r => r.Renewals ?? []).Distinct()],
        };

        // The apply before this one was never judged, so its files are no way back.
        if (facts.OpenRun is { } unjudged)
        {
            run = run with { WayBack = unjudged.WayBack, Baseline = unjudged.Baseline };
        }

        long? packed = _request.IsForced ? null : pending.Packed.Times?.Packed;
        return new AppliedFiles(pending.Packed.Version!, Previous(), facts.Nodes, packed) { Run = run };
    }

    /// <summary>
    /// Returns the way back if a candidate has failed a probe that passes now, and else null. The new files are then
    /// never loaded. They also leave the disk, or the next failover or reboot would serve them.
    /// </summary>
    public AppliedFiles? WayBackBeforeLoad(uint self)
    {
        if (_request.IsForced || pending.Baseline is not { } baseline || Trial.Broken(baseline) is not [_, ..] broken)
        {
            return null;
        }

        var run = Entry(self).Run!;
        if (run.WayBack is not { } version)
        {
            return null;
        }

        var failure = new ApplyFailure(
            [.. ApplyTexts.Failures(broken), ApplyTexts.RefusedBeforeLoad],
            [.. broken.Select(static b => b.Probe.Url).Distinct()], Warnings: [])
        {
            IsBeforeLoad = true,
        };
        bool isCertificateFault = broken.Exists(static b => b.Result.IsCertificateFault);
        return new AppliedFiles(version, run.WayBackPrevious, facts.Nodes)
        {
            Run = run with { Failure = failure, Renewals = isCertificateFault ? null : run.Renewals },
        };
    }

    /// <summary>The operator may not know of a reload that a cron job or a hook has run since the apply.</summary>
    private IEnumerable<string> WarningsOfUndo()
    {
        bool followsLoad = _request.IsUndo && facts.Revisions.HasLoadAfter(facts.Stamp);
        if (followsLoad && facts.Revisions.BeforeOvertakenApply is { } earlier)
        {
            yield return ApplyTexts.UndoLeavesApply(facts.Revisions.Current!, earlier);
        }
    }

    /// <summary>Applying the newer file from its own node would spread the fault.</summary>
    private string ErrorOf(FileResponse response)
    {
        if (response.NewerFile is { } file && facts.Suspicion is { } suspicion)
        {
            return $"{file} is newer on this node, but clients fail since revision {suspicion.Suspect.Number}. "
                + $"To go back: buoy apply --revision {suspicion.WayBack}";
        }

        return response.Error!;
    }

    /// <summary>
    /// A waiting balancer loads its node's files by itself, so its error may come from this very edit.
    /// </summary>
    private bool HasFailedBefore(FileResponse node)
    {
        bool keepsConfiguration = !_staged.Exists(static r => r.ChangesConfiguration);
        return node.StandbyError is not null
            && (node.Difference.Length > 0 || node.HasFailedBeforeEdit || keepsConfiguration);
    }

    /// <inheritdoc cref="AppliedFiles.Previous"/>
    private string? Previous()
    {
        var last = facts.Applied;
        if (_served.Latest is { } served)
        {
            return served;
        }

        if (!IsIdle && _served.Snapshot is { } snapshot && snapshot != pending.Packed.Version)
        {
            return snapshot;
        }

        return IsRepeated || facts.HasFailed ? last?.Previous : last?.Version;
    }
}
