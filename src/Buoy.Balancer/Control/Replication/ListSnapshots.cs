using Buoy.Balancer.Expressions.Patterns;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Replaces a list's many journal entries by one snapshot of its content. Otherwise every ban that was added and
/// removed would keep an entry. A snapshot replaces only the entries that this process has run, so a change that is
/// still in transit, or behind a partition, survives it.
/// </summary>
internal sealed class ListSnapshots(ListChanges lists, Journal journal)
{
    /// <summary>A list is compacted when it has more entries than this.</summary>
    internal const int CompactAfter = 10_000;

    /// <summary>A large list may have one journal entry per this many elements.</summary>
    private const int ElementsPerEntry = 20;

    /// <summary>The limit of every list once the journal is half full.</summary>
    private const int CrowdedAfter = 1000;

    private readonly Dictionary<(PatternReference List, uint Version), Progress> _progress = [];

    /// <summary>The latest entries that this process's snapshots have replaced.</summary>
    private readonly Queue<Frame> _replaced = [];

    /// <summary>Called after an entry has been run, whichever process made it.</summary>
    public void Note(Frame entry)
    {
        if (lists.Find(entry.Key) is not { } found)
        {
            return;
        }

        var (list, version) = found;
        var progress = ProgressOf(list, version);
        if (VersionVector.IsSnapshot(entry))
        {
            progress.Seen = VersionVector.Of(entry);
            progress.Entries = 0;
        }
        else if (entry.Key == progress.Key)
        {
            progress.Seen.AddAllUpTo(entry.Stamp);
            progress.Entries = 0;
        }
        else
        {
            progress.Seen.Add(entry.Stamp);
            progress.Entries++;
        }
    }

    /// <summary>
    /// Called when nodes have reconnected. It delays the next snapshot, so that the snapshots of both sides are merged
    /// first.
    /// </summary>
    public void Postpone() => _progress.Values.ToList().ForEach(static p => p.Entries = 0);

    /// <summary>The snapshots that are due.</summary>
    public IReadOnlyList<Change> Due() =>
    [
        .. _progress.Where(p => p.Value.Entries > CrowdedAfter && p.Value.Entries > LimitOf(p.Key.List)
            && p.Key.Version >= p.Key.List.Current.Number).Select(p => Take(p.Key.List, p.Key.Version)),
    ];

    public Change Take(PatternReference list, uint version)
    {
        var progress = ProgressOf(list, version);
        foreach (var entry in journal.Below(progress.Key).Where(e => e.Key != progress.Key))
        {
            progress.Seen.Add(entry.Stamp);
            _replaced.Enqueue(entry);
            if (_replaced.Count > Journal.MaxEntries)
            {
                _replaced.Dequeue();
            }
        }

        progress.Entries = 0;
        return ListChanges.Content(list, version) with { Until = progress.Seen.ToString() };
    }

    /// <summary>
    /// Runs another process's snapshot. It replaces any <c>clear</c> or snapshot of this process, which have the same
    /// key. If it does not include their effect, the method returns a new snapshot that does. Otherwise it returns
    /// null.
    /// </summary>
    /// <param name="run">Runs an entry, and then the later entries that arrived before it.</param>
    public Change? Merge(Frame snapshot, Action<Frame> run)
    {
        var seen = VersionVector.Of(snapshot);
        var previous = journal[snapshot.Key];
        if (!journal.Take(snapshot) || lists.Find(snapshot.Key) is not { } found)
        {
            return null;
        }

        var (list, version) = found;
        if (previous is not null && !VersionVector.IsSnapshot(previous) && !seen.Covers(previous.Stamp))
        {
            return Take(list, version);
        }

        int missed = _replaced.Count(e =>
            e.Key.StartsWith(snapshot.Key, StringComparison.Ordinal) && !seen.Covers(e.Stamp) && journal.Take(e));
        list.Atomically(() => run(snapshot));
        return missed > 0 ? Take(list, version) : null;
    }

    private long LimitOf(PatternReference list)
    {
        if (journal.Entries.Count > Journal.MaxEntries / 2)
        {
            return CrowdedAfter;
        }

        return Math.Max(CompactAfter, list.Count / Math.Max(1, list.Sets.Count) / ElementsPerEntry);
    }

    private Progress ProgressOf(PatternReference list, uint version)
    {
        if (!_progress.TryGetValue((list, version), out var progress))
        {
            _progress.Keys.Where(static k => k.Version < k.List.Current.Number).ToList()
                .ForEach(k => _progress.Remove(k));
            progress = new Progress(ListChanges.KeyOf(ListChanges.NameOf(list), version));
            _progress[(list, version)] = progress;
        }

        return progress;
    }

    private sealed class Progress(string key)
    {
        public string Key => key;

        public VersionVector Seen { get; set; } = new();

        /// <summary>The number of entries since the last snapshot.</summary>
        public int Entries { get; set; }
    }
}
