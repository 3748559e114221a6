namespace Buoy.Features.Apply.Commits;

/// <summary>Stored as numbers.</summary>
internal enum RefusalCause
{
    /// <summary>A node could not load the files. That can end without an edit, as when a missing file comes.</summary>
    Invalid,

    /// <summary>The trial has shown differences, and nobody has said yes.</summary>
    NoConsent,

    /// <summary>The harm was found before any balancer loaded the files.</summary>
    Harm,

    WentBack,

    /// <summary>An apply has committed files that were refused before.</summary>
    Lifted,
}

/// <param name="Id">A stamp of the cluster's journal.</param>
/// <param name="How">One of <see cref="Control.RevisionCause"/>.</param>
/// <param name="Reason">For the log and the alerts. It quotes nothing of the files.</param>
internal sealed record Refusal(long Id, RefusalCause Kind, string How, IReadOnlyList<ChangedFile> Files, string Reason);

/// <summary>One node's refusals in the cluster's journal, the oldest first.</summary>
internal sealed record StoredRefusals(int Format, IReadOnlyList<Refusal> Refusals)
{
    public const int CurrentFormat = 1;

    private const int MaxCount = 50;

    /// <summary>A job that fails each minute must not push an operator's refused edit out.</summary>
    public StoredRefusals With(Refusal refusal)
    {
        List<Refusal> all = [.. Refusals.Where(old => !Repeats(refusal, old)), refusal];
        if (all.Count > MaxCount)
        {
            var paths = all.CountBy(PathsOf).MaxBy(static same => same.Value).Key;
            all.RemoveAt(all.FindIndex(old => PathsOf(old) == paths));
        }

        return new(CurrentFormat, all);
    }

    private static bool Repeats(Refusal next, Refusal old) =>
        next.Kind == old.Kind && next.Files.SequenceEqual(old.Files);

    private static string PathsOf(Refusal refusal) => string.Join('\0', refusal.Files.Select(static file => file.Path));
}

/// <summary>The contents that commits have refused on any node, so that no later reload publishes them. Pure.</summary>
internal sealed class Refusals(IEnumerable<Refusal> all)
{
    /// <summary>After a balancer's renaming, several nodes have the same ones.</summary>
    private readonly List<Refusal> _newestFirst =
        [.. all.DistinctBy(static refusal => refusal.Id).OrderByDescending(static refusal => refusal.Id)];

    /// <summary>Also those of the kind <see cref="RefusalCause.Lifted"/>.</summary>
    public IEnumerable<Refusal> OldestFirst => _newestFirst.OrderBy(static refusal => refusal.Id);

    public IEnumerable<Refusal> All => _newestFirst.Where(static refusal => refusal.Kind != RefusalCause.Lifted);

    /// <summary>
    /// Returns the refusal that keeps each of a node's edits out of a reload. An operator who has corrected or dropped
    /// the configuration that was refused gets the lists and certificates that went with it tried again.
    /// </summary>
    public Dictionary<string, Refusal> Of(IReadOnlyCollection<ChangedFile> edits)
    {
        var present = edits.Select(Identity).ToHashSet();
        Dictionary<string, Refusal> latest = [];
        foreach (var refusal in _newestFirst)
        {
            var configuration = refusal.Files.Where(static file => file.IsConfiguration).ToList();
            bool isCorrected = configuration.Count > 0 && !configuration.Exists(f => present.Contains(Identity(f)));
            if (isCorrected && refusal.Kind != RefusalCause.Lifted)
            {
                continue;
            }

            // Of several lists and certificates, one that has been corrected since may have been at fault alone.
            bool isInDoubt = configuration.Count == 0 && refusal.Kind != RefusalCause.Lifted
                && !refusal.Files.All(file => edits.Any(edit => (edit.Path, edit.Was) == (file.Path, file.Was)));
            bool Holds(ChangedFile file) => present.Contains(Identity(file)) && (!isInDoubt || IsRepeated(file));
            foreach (var file in refusal.Files.Where(Holds))
            {
                // An apply that stumbles over a port in use does not make a harmful edit merely invalid.
                bool isWeaker = latest.GetValueOrDefault(file.Path)?.Kind == RefusalCause.Invalid
                    && refusal.Kind is not (RefusalCause.Invalid or RefusalCause.Lifted);
                if (isWeaker || !latest.ContainsKey(file.Path))
                {
                    latest[file.Path] = refusal;
                }
            }
        }

        return latest.Where(static edit => edit.Value.Kind != RefusalCause.Lifted).ToDictionary();
    }

    private bool IsRepeated(ChangedFile file) =>
        All.Count(refusal => refusal.Files.Select(Identity).Contains(Identity(file))) > 1;

    private static (string, string) Identity(ChangedFile file) => (file.Path, file.Digest);
}
