using Buoy.Control;

namespace Buoy.Features.Apply.Commits;

/// <summary>
/// The revisions of one resource, the oldest first. Each node publishes its own copy, and the list is their merge, so
/// partitions lose none. It is pure and immutable.
/// </summary>
internal sealed class RevisionList
{
    /// <summary>So many changes of the configuration are kept, and as many of lists and certificates.</summary>
    public const int MaxCount = 20;

    /// <summary>A job that rewrites the same files again and again replaces its own revisions.</summary>
    private const int MaxOfSameFiles = 3;

    /// <summary>Of the files that the revisions have changed. The last good revision is kept on top of that.</summary>
    public const long MaxBytes = 256L << 20;

    /// <summary>A failure belongs to a revision if it began in this time after the load.</summary>
    private static readonly TimeSpan BlameWindow = TimeSpan.FromSeconds(60);

    /// <summary>A load is recorded up to a second late, and a probe's times are whole seconds.</summary>
    private static readonly TimeSpan RecordingLag = TimeSpan.FromSeconds(3);

    private readonly List<Revision> _all;

    public RevisionList(IEnumerable<Revision> copies) => _all = Trim(Number(Merge(copies)));

    public IReadOnlyList<Revision> All => _all;

    public Revision? Current => _all.LastOrDefault();

    /// <summary>
    /// What an undo takes back: the last apply or change of the configuration, or else the last change of any file.
    /// </summary>
    public Revision? LastChange
    {
        get
        {
            var changes = _all.Skip(1).Where(static r => !r.WentBack && !IsRollback(r)).ToList();
            return changes.FindLast(static r => !r.IsData) ?? changes.LastOrDefault();
        }
    }

    public static string NotKept(Revision revision) => $"the files of revision {revision.Number} were not kept: they "
        + "were too large, or had been edited before the daemon could read them. buoy revisions lists the others";

    /// <summary>Returns the last change of only lists and certificates that came after that one and stayed.</summary>
    public Revision? DataAfter(Revision revision) =>
        _all.FindLast(other => other.Id > revision.Id && other is { IsData: true, WentBack: false });

    public Revision? Find(int number) => _all.Find(revision => revision.Number == number);

    public string Unknown(int number)
    {
        string known = _all.Count == 0 ? "there is none yet"
            : $"expected one of: {string.Join(", ", _all.Select(static revision => revision.Number))}";
        return $"revision {number} is not known; {known}";
    }

    /// <summary>Returns the revision that served before that one.</summary>
    public Revision? Before(Revision? revision) => _all.FindLast(other => other.Id < revision?.Id && !other.WentBack);

    /// <summary>Returns the list with new revisions, or with news of known ones.</summary>
    public RevisionList With(params ReadOnlySpan<Revision> revisions) => new([.. _all, .. revisions]);

    /// <summary>Returns the revision with which a failure began, if another one can be brought back.</summary>
    /// <param name="onsets">When each failure began that still lasts.</param>
    public RevisionSuspicion? Suspect(IEnumerable<DateTimeOffset> onsets)
    {
        foreach (var onset in onsets.Order())
        {
            int index = _all.FindLastIndex(revision => revision.At - RecordingLag <= onset && !IsRollback(revision));
            if (index <= 0 || _all[index].WentBack || onset - _all[index].ServesSince() > BlameWindow)
            {
                continue;
            }

            // Several changes may have come before the failure was seen, or one may have been a vain repair.
            var earlier = _all.GetRange(0, index).FindAll(static r => r is { WentBack: false, Version: not null });
            earlier.RemoveAll(static r => r is { WasSuspect: true, IsGood: false });
            var wayBack = earlier.FindLast(r => r.IsGood || !IsRecent(r, onset)) ?? earlier.LastOrDefault();
            if (wayBack is not null && wayBack.Content != Current!.Content)
            {
                return new(_all[index], wayBack.Number);
            }
        }

        return null;
    }

    private static bool IsRecent(Revision revision, DateTimeOffset onset) => onset - revision.At <= RecordingLag * 5;

    private static bool IsRollback(Revision revision) => revision.How == RevisionCause.Rollback;

    private static bool IsApplied(Revision revision) =>
        revision.How is RevisionCause.Apply or RevisionCause.Undo or RevisionCause.Return;

    /// <summary>
    /// A commit need not change a shared file. Only an apply can change nothing but permissions.
    /// </summary>
    private static bool Repeats(Revision revision, Revision before)
    {
        bool changesPermissions = IsApplied(revision) && revision.Permissions != before.Permissions;
        bool isAdjacent = revision.Number <= before.Number + 1;
        return isAdjacent && revision.Content == before.Content && !changesPermissions;
    }

    private static List<Revision> Merge(IEnumerable<Revision> copies)
    {
        List<Revision> merged = [];
        foreach (var revision in copies.OrderBy(static r => r.Id).ThenByDescending(static r => r.Number))
        {
            if (merged is [.., var before] && (before.Id == revision.Id || Repeats(revision, before)))
            {
                merged[^1] = before with
                {
                    Version = before.Version ?? revision.Version,
                    IsCommitted = before.IsCommitted || revision.IsCommitted,
                    Probes = revision.Probes > before.Probes ? revision.Probes : before.Probes,
                    FirstServed = before.FirstServed ?? revision.FirstServed,
                    IsGood = before.IsGood || revision.IsGood,
                    WasSuspect = before.WasSuspect || revision.WasSuspect,
                    WentBack = before.WentBack || revision.WentBack,
                };
            }
            else
            {
                merged.Add(revision);
            }
        }

        return merged;
    }

    private static List<Revision> Number(List<Revision> revisions)
    {
        int last = 0;
        for (int i = 0; i < revisions.Count; i++)
        {
            last = Math.Max(revisions[i].Number, last + 1);
            revisions[i] = revisions[i] with { Number = last };
        }

        return revisions;
    }

    private static List<Revision> Trim(List<Revision> revisions)
    {
        HashSet<long> kept = [];
        Dictionary<string, int> ofSameFiles = [];
        int changes = 0, routines = 0;
        long bytes = 0;
        bool precedesChange = false;
        foreach (var revision in Enumerable.Reverse(revisions))
        {
            bool isRoutine = revision.IsData || (IsRollback(revision) && revision.IsCommitted);
            string files = string.Join('\0', revision.Changed ?? []);
            int count = ofSameFiles[files] = ofSameFiles.GetValueOrDefault(files) + (isRoutine ? 1 : 0);
            bool isKept = isRoutine
                ? precedesChange || (count <= MaxOfSameFiles && ++routines <= MaxCount)
                : ++changes <= MaxCount;
            bytes += isKept ? revision.Bytes : 0;
            if (isKept && (bytes <= MaxBytes || kept.Count == 0))
            {
                kept.Add(revision.Id);
            }

            // An undo needs what served before the change.
            precedesChange = revision.WentBack ? precedesChange : !isRoutine && changes < MaxCount;
        }

        var lastGood = revisions.FindLast(static r => r is { IsGood: true, Version: not null });
        return revisions.FindAll(revision => kept.Contains(revision.Id) || revision == lastGood);
    }
}
