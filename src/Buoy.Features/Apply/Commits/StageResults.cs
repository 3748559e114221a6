using Buoy.Control;

namespace Buoy.Features.Apply.Commits;

/// <summary>Draws the conclusions from the nodes' responses to a stage. Pure.</summary>
internal sealed class StageResults(PendingApply pending, ApplyFacts facts)
{
    private readonly List<FileResponse> _staged = pending.Staged;
    private readonly ApplyRequest _request = pending.Request;

    public IEnumerable<string> Nodes => Ready.Select(static r => r.Node);

    /// <summary>A reload prints no difference, because its output goes into logs and mails.</summary>
    public string Differences
    {
        get
        {
            if (_request.IsReload)
            {
                return "";
            }

            string ofDisks = string.Concat(_staged.Select(static r => r.Difference));
            return ofDisks == "" ? _staged.Find(static r => r.Uncommitted is [_, ..])?.Uncommitted ?? "" : ofDisks;
        }
    }

    public TrialFindings Trial { get; } = new(pending.Staged);

    public string Summary
    {
        get
        {
            bool isUndo = _request.IsUndo && facts.Revisions.LastChange is not null;
            string undone = isUndo ? ApplyTexts.Undoes(facts.Revisions.LastChange!, facts.Revisions) : "";
            string valid = _request.IsReload ? "" : $"The configuration is valid on {ApplyTexts.Names(Nodes)}.\n";
            return undone + valid + (_request.IsUndo && !_request.IsDryRun ? "" : Trial.Text);
        }
    }

    /// <summary>The operator must say yes before these files are loaded.</summary>
    public bool MustAsk => pending.NeedsConsent && !pending.HasConsent(facts)
        && (Trial.HasDifferences || Trial.HasFailed);

    /// <summary>Why only <c>--force</c> loads these files. It is known once the probes are measured.</summary>
    public List<string> Harm
    {
        get
        {
            if (_request.IsForced)
            {
                return [];
            }

            List<string> harm = [.. ApplyTexts.Failures(BrokenProbes)];
            if (pending.IsGuarded && pending.How != RevisionCause.Runtime)
            {
                harm.AddRange(_staged.SelectMany(static r => r.LostCertificates ?? []).Distinct());
            }

            return _request.IsReload ? [.. harm, .. Trial.HarmWithoutConsent] : harm;
        }
    }

    /// <summary>
    /// Real clients judge what a probe could take back. A list is there to deny, and a yes or a trial may have
    /// announced that. A changed time-out or limit shows only after a while.
    /// </summary>
    public ClientTerms? ClientTerms
    {
        get
        {
            const int ShortMs = 1000, LongMs = 5000;
            if (!pending.IsGuarded || pending.Merge is not null)
            {
                return null;
            }

            // The files that the operator has agreed to are not tried a second time.
            bool wasTriedBefore = pending.HasConsent(facts);
            bool isData = !pending.Files.Changes.Concat(pending.Draft.Edits).Any(static file => file.IsConfiguration);
            int minMs = Trial.ChangesSettings || wasTriedBefore ? LongMs : ShortMs;
            return new(isData ? 0 : minMs, ExpectsDenials: isData || wasTriedBefore || Trial.TurnsAway);
        }
    }

    public bool BreaksProbe => BrokenProbes.Count > 0;

    /// <summary>No balancer would load anything.</summary>
    public bool IsIdle => Ready.All(static r => r.IsCurrent);

    /// <summary>Without a change nothing is committed, so a node that is cut off cannot outvote the others.</summary>
    public bool NeedsNoCommit => IsIdle && pending.Merge is null && facts.OpenRun is null
        && pending.Files.Version == facts.Head?.Version && !Ready.Any(static r => r.WritesDisk);

    /// <summary>A node has come or gone meanwhile, so the stage says nothing of the files.</summary>
    public bool IsInterrupted => _staged.Exists(static r => r.IsInterrupted);

    /// <inheritdoc cref="FileResponse.PutBack"/>
    public List<string> PutBack => [.. _staged.SelectMany(static r => r.PutBack ?? []).Distinct()];

    public bool IsInvalid => Failed.Any(static r => r.IsInvalid);

    public IEnumerable<string> Warnings =>
    [
        .. pending.Draft.Warnings,
        .. pending.Draft.Skipped is [_, ..] skipped ? [ApplyTexts.Skipped(skipped)] : Array.Empty<string>(),
        .. _staged.SelectMany(static r => r.Warnings ?? []),
        .. from r in Lagging select $"{r.Node} keeps its files until it can take these: {r.Error}",
    ];

    /// <summary>
    /// The warnings of a reload that must wait, because an active node has yet to get a file. Empty for any other.
    /// </summary>
    public List<string> Postponements => Failed.All(AwaitsFile)
        ? [.. Failed.Select(static r => $"nothing is committed until {r.Node} has its files and reloads: {r.Error}")]
        : [];

    /// <summary>Null if every node could load the files.</summary>
    public ApplyEnd? Refusal
    {
        get
        {
            var failed = Failed.ToList();
            if (failed.Count == 0)
            {
                return null;
            }

            var lines = failed.ConvertAll(static r => $"{r.Node}: {r.Error}");
            if (failed.Exists(static r => r.LacksAddress))
            {
                lines.Add(ApplyTexts.LacksAddress);
            }

            lines.Add(pending.Outcome);
            return new(string.Join('\n', lines)) { MayRetry = failed.Exists(static r => r.LacksResource) };
        }
    }

    private IEnumerable<FileResponse> Ready => _staged.Where(static r => r.Error is null);

    private IEnumerable<FileResponse> Lagging => _staged.Where(MayLag);

    private IEnumerable<FileResponse> Failed => _staged.Where(r => r.Error is not null && !MayLag(r));

    private List<BrokenProbe> BrokenProbes => pending.Baseline is { } baseline ? Trial.Broken(baseline) : [];

    public Commit Commit(uint self)
    {
        var next = new NextCommit(facts, self);
        var run = Run(self);
        var trees = Ready.Where(static r => r.Tree is not null).ToDictionary(static r => r.Node, static r => r.Tree!);
        var files = pending.Files with { Configuration = pending.Draft.Configuration };
        var commit = pending.Merge is { } merge ? next.Merge(merge, files, run) : next.Change(files, run);
        return commit with { Trees = trees };
    }

    /// <summary>Returns the commit that ends a merge whose files cannot be loaded.</summary>
    public Commit OneSide(uint self, string reason)
    {
        var run = Run(self) with { Baseline = null, Failure = new([reason], [], []) };
        return new NextCommit(facts, self).Back(run, run.WayBack!, pending.Merge!.Rival);
    }

    /// <summary>
    /// A passive node's own trouble blocks neither a way back nor a renewal. An operator's apply is refused for it,
    /// unless the node could not load its present files either.
    /// </summary>
    private bool MayLag(FileResponse node)
    {
        if (node is not { Error: not null, IsPassive: true } || !Ready.Any())
        {
            return false;
        }

        bool isUnattended = pending.How != RevisionCause.Apply || _request.IsForced;
        return !pending.ReadsDisk || node.WasInvalid || AwaitsFile(node) || (!node.IsInvalid && isUnattended);
    }

    /// <summary>
    /// A tool that goes from node to node reloads each before the next has its files. Those that no commit carries are
    /// then no fault of the change, and a refusal would end the tool's run before it brings them.
    /// </summary>
    private bool AwaitsFile(FileResponse node)
    {
        if (pending.How != RevisionCause.Reload)
        {
            return false;
        }

        return node.LacksKey || Ready.SelectMany(static r => r.Unshared ?? []).Intersect(node.Missing ?? []).Any();
    }

    private ApplyRun Run(uint self)
    {
        var run = new ApplyRun(pending.Id, self, pending.How, pending.Draft.Content is [_, ..] asked
            ? asked : pending.Files.Content)
        {
            User = _request.User,
            IsForced = _request.IsForced,
            IsIdle = IsIdle,
            WayBack = pending.Merge is { } merge ? WayBackOf(merge) : WayBackTo(facts.Head),
            Baseline = pending.Baseline,
            BrokenStandbys = [.. _staged.Where(static r => r.StandbyError is not null).Select(static r => r.Node)],
            Lagging = [.. Lagging.Select(static r => r.Node)],
            Renewals = [.. _staged.SelectMany(static r => r.Renewals ?? []).Distinct()],
            Edits = pending.Draft.Edits,
        };
        if (pending.Merge is null && facts.OpenRun is { Failure: null } unjudged)
        {
            return run with { Baseline = unjudged.Baseline };
        }

        return run;
    }

    /// <summary>A commit that was never judged is no way back.</summary>
    private WayBack? WayBackTo(Commit? commit)
    {
        if (commit is null)
        {
            return null;
        }

        if (commit.Run is { Failure: null, WayBack: { } earlier } && facts.VerdictOn(commit.Id) is null)
        {
            return earlier;
        }

        var history = commit == facts.Head ? commit.History with { Conflicts = [.. facts.Conflicts] } : commit.History;
        var trees = _staged.Where(r => r.ServedTree is not null && r.ServedVersion == commit.Version)
            .ToDictionary(static r => r.Node, static r => r.ServedTree!);
        return new(commit.Version, commit.Content, history, trees);
    }

    /// <summary>The side that clients get now is kept, because only that one is known to serve them.</summary>
    private WayBack WayBackOf(CommitMerge merge)
    {
        var served = _staged.Where(static r => r.IsPassive == false).Select(static r => r.ServedVersion).ToList();
        bool servesOther = served.Contains(merge.Secondary.Version) && !served.Contains(merge.Primary.Version);
        var way = WayBackTo(servesOther ? merge.Secondary : merge.Primary)!;
        return way with { History = merge.KeepingOnly(way.History) };
    }
}
