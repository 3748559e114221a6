namespace Buoy.Replication;

/// <summary>
/// Changes in the order of their stamps. Keys form a tree, and an entry replaces the older ones at and below its key.
/// So deleting a server also replaces the entry for its weight, and a reload, whose key is empty, replaces everything.
/// Replicas that have taken the same entries are equal, in whatever order those came. The class does no I/O.
/// </summary>
public sealed class Journal(int origin)
{
    /// <summary>Ends each part of a key. No word of a command contains it.</summary>
    public const char Separator = '\n';

    /// <summary>Limits for whoever adds entries. The daemon's pauses for garbage collection grow with them.</summary>
    public const int MaxEntries = 100_000, MaxBytes = 64 << 20;

    /// <summary>The key of an empty entry which says that changes were left out.</summary>
    public const string OverflowKey = "overflow\n";

    /// <summary>
    /// The first part of the keys of empty entries that record versions. Such a key names an object, and ends with the
    /// object's digest in one version of the configuration files.
    /// </summary>
    public const string VersionsPart = "loaded";

    private const int OriginBits = 12;

    private readonly SortedSet<Frame> _byKey =
        new(Comparer<Frame>.Create(static (a, b) => string.CompareOrdinal(a.Key, b.Key)));

    private readonly SortedSet<Frame> _byStamp = new(Comparer<Frame>.Create(static (a, b) =>
        a.Stamp != b.Stamp ? a.Stamp.CompareTo(b.Stamp) : string.CompareOrdinal(a.Key, b.Key)));

    private long _clock, _bytes;

    /// <summary>
    /// The last parsed version vector. It is cached, because one snapshot is compared with thousands of entries in a
    /// row.
    /// </summary>
    private (string Text, VersionVector Value) _horizon = ("", new());

    /// <summary>The low bits of this replica's stamps, which keep them distinct from those of other replicas.</summary>
    public int Origin { get; set => field = OriginOf(value); } = OriginOf(origin);

    /// <summary>Oldest first.</summary>
    public IReadOnlyCollection<Frame> Entries => _byStamp;

    public bool IsFull => _byStamp.Count >= MaxEntries || _bytes >= MaxBytes;

    public Frame? this[string key] => _byKey.TryGetValue(Probe(key), out var entry) ? entry : null;

    public static string KeyOf(params ReadOnlySpan<string> parts) => string.Join(Separator, parts) + Separator;

    public static int OriginOf(long stamp) => (int)(stamp & ((1 << OriginBits) - 1));

    public static long StampOf(DateTimeOffset time) => (time - DateTimeOffset.UnixEpoch).Ticks * 100;

    public static DateTimeOffset TimeOf(long stamp) => DateTimeOffset.UnixEpoch.AddTicks(stamp / 100);

    /// <summary>A stamp that is later than all that this replica has seen, whatever the clocks say.</summary>
    public long NextStamp(DateTimeOffset now) => _clock =
        (((Math.Max(_clock, StampOf(now)) >> OriginBits) + 1) << OriginBits) + Origin;

    /// <summary>The entries at and below a key.</summary>
    public IEnumerable<Frame> Below(string key) => _byKey.GetViewBetween(Probe(key), Probe(key + char.MaxValue));

    /// <summary>Adds an entry. Returns false if it is already known, or a later entry has replaced it.</summary>
    public bool Take(Frame entry)
    {
        _clock = Math.Max(_clock, entry.Stamp);
        for (int end = 0; end <= entry.Key.Length; end++)
        {
            if ((end == 0 || entry.Key[end - 1] == Separator) && this[entry.Key[..end]] is { } above
                && above.Stamp >= entry.Stamp && Reaches(above, entry))
            {
                return false;
            }
        }

        if (entry.Key.Length == 0 && !(_byStamp.Max?.Stamp > entry.Stamp))
        {
            // A reload usually replaces all entries, so clear them without walking through a large journal.
            _byKey.Clear();
            _byStamp.Clear();
            _bytes = 0;
        }

        foreach (var old in Below(entry.Key).Where(e => e.Stamp < entry.Stamp && Reaches(entry, e)).ToList())
        {
            _byKey.Remove(old);
            _byStamp.Remove(old);
            _bytes -= old.Size;
        }

        _byKey.Add(entry);
        _byStamp.Add(entry);
        _bytes += entry.Size;
        return true;
    }

    /// <summary>
    /// Returns the entries that arrived before this one and whose effect it would wrongly undo, oldest first.
    /// </summary>
    public IReadOnlyList<Frame> Overtaken(Frame entry)
    {
        if (VersionVector.IsSnapshot(entry))
        {
            return [.. Below(entry.Key).Where(e => e.Key != entry.Key).OrderBy(static e => e.Stamp)];
        }

        if (_byStamp.Max?.Stamp > entry.Stamp)
        {
            return [.. Below(entry.Key).Where(e => e.Stamp > entry.Stamp && Reaches(entry, e))
                .OrderBy(static e => e.Stamp)];
        }

        return [];
    }

    private bool Reaches(Frame above, Frame below)
    {
        if (!VersionVector.IsSnapshot(above))
        {
            return above.Until.Length == 0 || string.CompareOrdinal(below.Key, above.Until) < 0;
        }

        if (_horizon.Text != above.Until)
        {
            _horizon = (above.Until, VersionVector.Of(above));
        }

        return below.Key == above.Key || _horizon.Value.Covers(below.Stamp);
    }

    private static Frame Probe(string key) => new(FrameKind.Entry, key);
}
