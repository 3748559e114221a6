using Buoy.Control;

namespace Buoy.Features.Apply;

/// <summary>
/// The revisions of one resource, the oldest first. Each node publishes its own copy, and the list is their merge, so
/// partitions lose none. It is pure and immutable.
/// </summary>
internal sealed class RevisionList
{
    public const int MaxCount = 20;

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

    /// <summary>The revision that served before the current one. An apply that went back does not count.</summary>
    public Revision? UndoTarget
    {
        get
        {
            bool hasSkipped = false;
            for (int i = _all.Count - 2; i >= 0; i--)
            {
                bool isSameAsCurrent = hasSkipped && _all[i].Content == Current!.Content;
                if (!_all[i].WentBack && !isSameAsCurrent)
                {
                    return _all[i];
                }

                hasSkipped = true;
            }

            return null;
        }
    }

    /// <summary>
    /// The revision that served before the last apply, if a reload, a restart or a failover has loaded other files
    /// since. An undo then leaves that apply in effect.
    /// </summary>
    public Revision? BeforeOvertakenApply
    {
        get
        {
            int apply = _all.FindLastIndex(static r => IsApplied(r) && !IsRollback(r) && !r.WentBack);
            if (apply <= 0 || IsApplied(Current!))
            {
                return null;
            }

            // Before an undo or a return lie the very files that the operator has left.
            bool isForward = _all[apply].How == RevisionCause.Apply;
            return isForward ? _all[..apply].FindLast(static r => r is { WentBack: false, Version: not null }) : null;
        }
    }

    public static string NotKept(Revision revision) => $"the files of revision {revision.Number} were not kept: they "
        + "were too large, or had been edited before the daemon could read them. buoy revisions lists the others";

    public Revision? Find(int number) => _all.Find(revision => revision.Number == number);

    public string Unknown(int number)
    {
        string known = _all.Count == 0 ? "there is none yet"
            : $"expected one of: {string.Join(", ", _all.Select(static revision => revision.Number))}";
        return $"revision {number} is not known; {known}";
    }

    /// <summary>Whether a reload, a restart or a failover has loaded other files after that stamp.</summary>
    public bool HasLoadAfter(long stamp) => Current is { } current && current.Id > stamp && !IsApplied(current);

    /// <summary>Returns the list with new revisions, or with news of known ones.</summary>
    public RevisionList With(params ReadOnlySpan<Revision> revisions) => new([.. _all, .. revisions]);

    /// <summary>Returns the revision with which a failure began, if another one can be brought back.</summary>
    /// <param name="onsets">When each failure began that still lasts.</param>
    public RevisionSuspicion? Suspect(IEnumerable<DateTimeOffset> onsets)
    {
        foreach (var onset in onsets.Order())
        {
            int index = _all.FindLastIndex(revision => revision.At - RecordingLag <= onset && !IsRollback(revision));
            if (index <= 0 || _all[index].WentBack || onset - _all[index].At > BlameWindow)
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
        revision.How is not (RevisionCause.Reload or RevisionCause.Restart or RevisionCause.Failover);

    /// <summary>
    /// Several active nodes each record the same load. Only an apply can change nothing but permissions.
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
                    Loaded = before.Loaded ?? revision.Loaded,
                    Probes = revision.Probes > before.Probes ? revision.Probes : before.Probes,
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
        int first = Math.Max(0, revisions.Count - MaxCount);
        while (first < revisions.Count - 1 && revisions.Skip(first).Sum(static r => r.Bytes) > MaxBytes)
        {
            first++;
        }

        var kept = revisions[first..];
        int lastGood = revisions.FindLastIndex(static r => r is { IsGood: true, Version: not null });
        if (lastGood >= 0 && lastGood < first)
        {
            kept.Insert(0, revisions[lastGood]);
        }

        return kept;
    }
}
