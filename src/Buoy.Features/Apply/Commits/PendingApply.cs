using System.Security.Cryptography;
using System.Text;
using Buoy.Control;

namespace Buoy.Features.Apply.Commits;

internal enum ApplyStep
{
    /// <summary>An apply reads the disk before it waits.</summary>
    Arriving,
    Waiting,

    /// <summary>A reload reads the disk when its turn has come.</summary>
    Packing,
    Packed,
    Composing,
    Composed,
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

    /// <summary>The commit that had its verdict before this request came. That verdict is not this one's.</summary>
    public long? SettledRun { get; init; }

    /// <summary>Set if no command has asked for it, but two partitions have met.</summary>
    public CommitMerge? Merge { get; init; }

    /// <summary>The last commit that was open while this request existed.</summary>
    public long? SeenOpen { get; set; }

    /// <summary>The head's id when this request's turn began. A later one outdates its steps.</summary>
    public long? TurnAfter { get; set; }

    public bool HasWaited { get; set; }

    /// <summary>Nodes may have loaded its files for a moment, even if it is refused in the end.</summary>
    public bool HasCommitted { get; set; }

    /// <inheritdoc cref="PackFiles"/>
    public bool SkipsInvalid { get; set; }

    /// <summary>How often it was begun again because the membership had changed.</summary>
    public int Retries { get; set; }

    public long NotBefore { get; set; }

    /// <summary>The last line of a refusal.</summary>
    public string Outcome => HasCommitted ? ApplyTexts.Replaced : ApplyTexts.Unchanged;

    /// <summary>What was read from the disk. It is empty for an undo, a return and a merge.</summary>
    public PackedFiles Draft { get; set; } = new();

    /// <summary>What would be committed.</summary>
    public PackedFiles Files { get; set; } = new();

    public List<FileResponse> Staged { get; set; } = [];

    public TrialBaseline? Baseline { get; set; }

    public string How => Merge is null ? request.Cause() : RevisionCause.Merge;

    /// <summary>It brings new files from a disk. The others bring files back that have served.</summary>
    public bool ReadsDisk => How is RevisionCause.Apply or RevisionCause.Reload or RevisionCause.Runtime;

    /// <summary>
    /// Whether a lost backend or certificate stops it. Going back may lose what the change had added.
    /// </summary>
    public bool IsGuarded => ReadsDisk && !request.IsForced;

    /// <summary>Going back never asks, because clients may be failing meanwhile.</summary>
    public bool NeedsConsent => request.NeedsConsent && How == RevisionCause.Apply && IsGuarded && !request.IsDryRun;

    /// <summary>The operator has agreed to other files than those that were packed now.</summary>
    public bool HasOutdatedConsent => request.Consent?.Split(' ')[0] is { } agreed && agreed != EditsDigest;

    private string EditsDigest => Convert.ToHexString(
        SHA256.HashData(Encoding.UTF8.GetBytes(string.Concat(Draft.Edits.Select(static e => e.Path + e.Digest)))));

    /// <summary>
    /// Identifies the change that the operator is asked about. A job that rewrites a list meanwhile does not outdate
    /// it.
    /// </summary>
    public string Question(ApplyFacts facts) => $"{EditsDigest} {facts.Revisions.LastChange?.Id}";

    /// <summary>The operator has seen this very change and its trial, and has said yes.</summary>
    public bool HasConsent(ApplyFacts facts) => request.Consent == Question(facts);

    /// <summary>Whether the head is this request's own commit, or asked for the same at the same time.</summary>
    public bool IsAnsweredBy(ApplyFacts facts)
    {
        if (facts.Head?.Run is not { } run || run.Id == SettledRun || request.IsDryRun || facts.Rival is not null)
        {
            return false;
        }

        if (run.Id == id)
        {
            return true;
        }

        // A merge can bring a commit that ended long ago in another partition.
        bool isConcurrent = facts.OpenRun is not null || run.Id == SeenOpen;
        return isConcurrent && run.How == How && run.IsForced == request.IsForced && AsksForSameFiles(run, facts);
    }

    /// <summary>Returns how the files follow from stored versions, or null if they are the draft's.</summary>
    /// <param name="refusal">Why there are no such files, or null.</param>
    public FileRecipe? Recipe(ApplyFacts facts, out string? refusal)
    {
        refusal = null;
        if (Merge is { } merge)
        {
            return merge.Recipe;
        }

        if (!ReadsDisk)
        {
            return WayToRevision(facts, out refusal);
        }

        if (facts.Head is not { } head || head.Version == Draft.Base)
        {
            return null;
        }

        // Other commits have come since the disk was read, or this node has missed some.
        string basis = request.IsForced ? head.Version : Draft.Base ?? head.Version;
        return new(head.Version, Draft.Version!) { Base = basis, SourceWins = true };
    }

    public FileRequest StageRequest(ApplyFacts facts, uint self) => new(request.Resource, Files.Version)
    {
        How = How,
        Draft = Draft.Tree is { } tree ? new(facts.NameOf(self), tree) : null,
        ExpectedAddresses = request.IsForced ? null : Draft.ExpectedAddresses,
        IsDryRun = request.IsDryRun,
        RetiredNames = request.RetiredNames,
        CommandTimes = request.CommandTimes,
        NeedsTrial = request.IsDryRun
            || (How is RevisionCause.Apply or RevisionCause.Reload or RevisionCause.Return && !HasConsent(facts)),
    };

    private FileRecipe? WayToRevision(ApplyFacts facts, out string? refusal)
    {
        var list = facts.Revisions;
        var undone = request.IsUndo ? list.LastChange : null;
        var target = request.Revision is { } number ? list.Find(number) : list.Before(undone);
        refusal = RefusalOfUndo(facts, undone) ?? RefusalForOwnFiles(facts, undone);
        if (target is null || facts.Head is null)
        {
            refusal ??= request.Revision is { } unknown ? list.Unknown(unknown) : "no earlier version is known";
            return null;
        }

        if (target.Version is null)
        {
            refusal ??= RevisionList.NotKept(target);
            return null;
        }

        return new(facts.Head.Version, target.Version) { Base = undone?.Version ?? facts.Head.Version };
    }

    /// <summary>After a refused change the operator means that one, and not the good change before it.</summary>
    private string? RefusalOfUndo(ApplyFacts facts, Revision? undone)
    {
        bool IsOperators(Refusal refusal) =>
            refusal.How == RevisionCause.Apply || refusal.Files.Any(static file => file.IsConfiguration);
        var last = facts.Refusals.All.FirstOrDefault(IsOperators);
        if (!request.IsUndo || request.IsForced || last is null || last.Id < undone?.Id)
        {
            return null;
        }

        string fate = last.Kind == RefusalCause.WentBack ? "went back by itself" : "was refused, and is not in effect";
        return $"the last {last.How} {fate}, so there is nothing to undo\n"
            + $"to take the change before it back as well: buoy apply --undo --force\n{Outcome}";
    }

    /// <summary>An undo would otherwise take an older change back, and leave the last one.</summary>
    private string? RefusalForOwnFiles(ApplyFacts facts, Revision? undone)
    {
        if (!request.IsUndo || request.IsForced || facts.Head is not { Run: { Failure: null } run } head)
        {
            return null;
        }

        bool hasRevision = undone?.Id >= head.Id || run.WayBack?.Content != head.Content;
        if (hasRevision || run.Edits?.FirstOrDefault(static edit => edit.IsConfiguration) is not { } own)
        {
            return null;
        }

        return $"the last change was of {own.Path}, which is a node's own and has no revisions. Correct it there\n"
            + Outcome;
    }

    private bool AsksForSameFiles(ApplyRun run, ApplyFacts facts) => How switch
    {
        // A second undo would take the first one back.
        RevisionCause.Undo => true,
        RevisionCause.Return => facts.Revisions.Find(request.Revision!.Value)?.Content == run.Content,
        RevisionCause.Apply => Draft.Content == run.Content,

        // A reload reads the disk again, and may find a change of its node's own files.
        _ => false,
    };
}
