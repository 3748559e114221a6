using Buoy.Control;

namespace Buoy.Features.Apply;

internal enum ApplyStep
{
    Packing,
    Waiting,
    Staging,
    Staged,
    Measuring,
    Measured,
    Committed,
}

/// <summary>A request in the <see cref="ApplyQueue"/>: which files it asks for, and how far it has come.</summary>
internal sealed class PendingApply(long id, ApplyRequest request)
{
    public long Id => id;

    public ApplyRequest Request => request;

    public ApplyStep Step { get; set; }

    /// <summary>The apply that had its verdict before this request came. That verdict is not this one's.</summary>
    public long? SettledRun { get; init; }

    /// <summary>The last apply that was open while this request existed.</summary>
    public long? SeenOpen { get; set; }

    /// <summary>The stamp of the last apply when the stage began. A later one outdates the stage.</summary>
    public long? StagedAfter { get; set; }

    public bool HasWaited { get; set; }

    /// <summary>Nodes may have loaded its files for a moment, even if it is refused in the end.</summary>
    public bool HasCommitted { get; set; }

    /// <summary>The last line of a refusal.</summary>
    public string Outcome => HasCommitted ? ApplyTexts.Replaced : ApplyTexts.Unchanged;

    /// <summary>Names the version and its content: what was packed, or the chosen revision.</summary>
    public FileResponse Packed { get; set; } = new("");

    public List<FileResponse> Staged { get; set; } = [];

    public TrialBaseline? Baseline { get; set; }

    public string How => request switch
    {
        { IsUndo: true } => RevisionCause.Undo,
        { Revision: not null } => RevisionCause.Return,
        _ => RevisionCause.Apply,
    };

    /// <summary>Going back never asks, because clients may be failing meanwhile.</summary>
    public bool NeedsConsent => request.NeedsConsent && How == RevisionCause.Apply && !request.IsDryRun;

    /// <summary>Identifies the change that the operator is asked about: these files in place of the served ones.
    /// </summary>
    public string Question(ApplyFacts facts) => $"{Packed.Content} {facts.Revisions.Current?.Content}";

    /// <summary>The operator has seen this very change and its trial, and has said yes.</summary>
    public bool HasConsent(ApplyFacts facts) => request.Consent == Question(facts);

    /// <summary>The operator has agreed to other files than those that were packed now.</summary>
    public bool HasOutdatedConsent => request.Consent?.Split(' ')[0] is { } content && content != Packed.Content;

    public FileRequest PackRequest => new(request.Resource)
    {
        WithKeys = true,
        ExpectedAddresses = request.IsForced ? null : request.ExpectedAddresses,
    };

    /// <summary>Whether the last apply is this request's own, or asked for the same at the same time.</summary>
    public bool IsAnsweredBy(ApplyFacts facts)
    {
        if (facts.Applied?.Run is not { } run || run.Id == SettledRun || request.IsDryRun)
        {
            return false;
        }

        if (run.Id == id)
        {
            return true;
        }

        // A merge can bring an apply that ended long ago in another partition.
        bool isConcurrent = facts.OpenRun is not null || run.Id == SeenOpen;
        return isConcurrent && run.How == How && run.IsForced == request.IsForced && AsksForSameFiles(run, facts);
    }

    /// <summary>Looks up the files of an undo or a revision. Returns why there are none, or null.</summary>
    public string? ChooseFiles(ApplyFacts facts)
    {
        if (How == RevisionCause.Apply)
        {
            return null;
        }

        if (request.Revision is { } number)
        {
            return Choose(facts.Revisions.Find(number), facts.Revisions.Unknown(number));
        }

        const string None = "no earlier version is known";
        bool isLastChange = !facts.Revisions.HasLoadAfter(facts.Stamp);
        bool wentBack = isLastChange && facts.Applied?.Run?.Failure is not null && !facts.HasFailed;
        if (wentBack && !request.IsForced)
        {
            return "the last apply went back by itself, so there is nothing to undo\n"
                + $"to take the change before it back as well: buoy apply --undo --force\n{Outcome}";
        }

        // The revisions do not show an apply during which no node served.
        if (isLastChange && facts.Applied is { Run: not { IsRecorded: true } } unrecorded)
        {
            Packed = new("") { Version = unrecorded.Previous };
            return unrecorded.Previous is null ? None : null;
        }

        return Choose(facts.Revisions.UndoTarget, None);
    }

    public FileRequest StageRequest(ApplyFacts facts) => PackRequest with
    {
        Version = Packed.Version,
        Times = request.IsForced ? null : Packed.Times,
        IsDryRun = request.IsDryRun,
        NeedsTrial = (request.IsDryRun || !request.IsUndo) && !HasConsent(facts),
        Restores = How != RevisionCause.Apply,
        FollowsRollback = facts.Applied?.Run is { Failure: not null } run && run.Id != SettledRun,
    };

    private bool AsksForSameFiles(ApplyRun run, ApplyFacts facts) => How switch
    {
        // A second undo would take the first one back.
        RevisionCause.Undo => true,
        RevisionCause.Return => facts.Revisions.Find(request.Revision!.Value)?.Content == run.Content,
        _ => Packed.Content == run.Content,
    };

    private string? Choose(Revision? revision, string ifMissing)
    {
        if (revision is null)
        {
            return ifMissing;
        }

        Packed = new("") { Version = revision.Version, Content = revision.Content };
        return revision.Version is null ? RevisionList.NotKept(revision) : null;
    }
}
