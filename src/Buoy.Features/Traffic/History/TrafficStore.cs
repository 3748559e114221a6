using Buoy.Metrics.Traffic;
using static Buoy.Features.Traffic.History.PeriodRecord;

namespace Buoy.Features.Traffic.History;

/// <summary>
/// The records of all nodes, in one file. It is for one thread, which may wait for the disk. Its methods throw
/// <see cref="IOException"/>.
/// </summary>
internal sealed class TrafficStore(string path, long maxBytes = TrafficStore.MaxBytes) : IDisposable
{
    public const long MaxBytes = 256L << 20;

    /// <summary>They are kept by number and not by age, so that a clock that jumps ahead deletes nothing.</summary>
    public const long KeptMinutes = 2 * 24 * 60, KeptDays = 400;

    private const long Format = 1;

    /// <summary>The store takes at most this part of what would be free without it.</summary>
    private const int PartOfDisk = 10;

    private const string Columns = "span, start, origin, version, totals";

    /// <summary>Beyond so many records that could not be written, the other nodes have to give them back.</summary>
    private const int MaxUnwritten = 240;

    private readonly Queue<PeriodRecord> _unwritten = [];
    private Database? _open;
    private PeriodRecord? _lastExtended;
    private bool _hasDropped;

    /// <summary>The earliest start of a record whose hour or day may be out of date.</summary>
    private long _changedFrom;

    private Database Db => _open ??= Open();

    /// <summary>The first second in which a node has served, or null if there is no record.</summary>
    public long? Beginning
    {
        get
        {
            var summary = new TrafficSummary();
            foreach (long span in new[] { Minute, Hour, Day })
            {
                long first = Db.Number("SELECT min(start) FROM periods WHERE span = ?", span) ?? 0;
                Read(span, new(first, first + 1)).ToList().ForEach(record => record.AddTo(summary, static _ => false));
            }

            return summary.Served.All is [var range, ..] ? range.From : null;
        }
    }

    public bool IsEmpty => _lastExtended is null && Db.Number("SELECT 1 FROM periods LIMIT 1") is null;

    /// <summary>Returns true once, when the store works again after it has had to drop records.</summary>
    public bool TakeRecovery()
    {
        bool hasRecovered = _hasDropped && _unwritten.Count == 0;
        _hasDropped &= !hasRecovered;
        return hasRecovered;
    }

    /// <summary>Runs some work. If the file is damaged, it is set aside, and the work gets an empty store.</summary>
    public T Use<T>(Func<TrafficStore, T> work, Action onDamage)
    {
        try
        {
            return work(this);
        }
        catch (DatabaseException e) when (e.IsDamage)
        {
            Dispose();
            File.Move(path, $"{path}.damaged", overwrite: true);
            File.Delete($"{path}-wal");
            onDamage();
            return work(this);
        }
    }

    /// <summary>Returns the record of this node's minute with further counts. It is not stored yet.</summary>
    public PeriodRecord Extend(long minute, long origin, TrafficSummary more)
    {
        var known = _lastExtended is { } last && (last.Start, last.Origin) == (minute, origin)
            ? last : StoredMinute(minute, origin);
        var sum = new TrafficSummary();
        known?.AddTo(sum);
        sum.AddCountsOf(more);
        more.Served.All.ToList().ForEach(sum.Served.Add);
        Incidents.Mark(sum, minute);
        return _lastExtended = Of(Minute, minute, origin, (known?.Version ?? 0) + 1, sum);
    }

    /// <summary>Stores the records that are newer than their stored ones. Returns whether there were any.</summary>
    /// <remarks>What cannot be written is tried again by the next call.</remarks>
    public bool Put(IEnumerable<PeriodRecord> records)
    {
        for (; _unwritten.Count > MaxUnwritten; _unwritten.Dequeue())
        {
            _hasDropped = true;
        }

        records.ToList().ForEach(_unwritten.Enqueue);
        bool hasChanged = false;
        Db.InTransaction(() =>
        {
            foreach (var r in _unwritten)
            {
                Db.Run("INSERT INTO periods VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT (span, start, origin) DO UPDATE SET "
                    + "version = excluded.version, totals = excluded.totals, servers = excluded.servers "
                    + "WHERE excluded.version > version", r.Span, r.Start, r.Origin, r.Version, r.Totals, r.Servers);
                hasChanged |= Db.Changes > 0;
                _changedFrom = Math.Min(_changedFrom, r.Start);
            }
        });
        _unwritten.Clear();
        KeepSize();
        return hasChanged;
    }

    /// <summary>Adds up the hours and days that have ended, and deletes what is too old.</summary>
    public void RollUp(long now)
    {
        long hour = now - (now % Hour);
        long from = _changedFrom;
        if (from >= hour)
        {
            return;
        }

        RollUp(Minute, Hour, new(from - (from % Hour), hour));
        RollUp(Hour, Day, new(from - (from % Day), now - (now % Day)));
        Db.InTransaction(() =>
        {
            Keep(Minute, KeptMinutes + 60);
            Keep(Hour, KeptDays * 24);
            Keep(Day, KeptDays);
        });
        _changedFrom = hour;
    }

    /// <summary>Returns the records that start in a range, without their servers unless those are wanted.</summary>
    public IEnumerable<PeriodRecord> Read(long span, TimeRange range, bool withServers = false) => Db.Query(
        $"SELECT {Columns}, {(withServers ? "servers" : "NULL")} FROM periods "
            + "WHERE span = ? AND start >= ? AND start < ? ORDER BY start",
        RecordIn, span, range.From, range.To);

    public IEnumerable<PeriodRecord> Read(RecordGroup group, long from) => Db.Query(
        $"SELECT {Columns}, servers FROM periods WHERE span = ? AND start >= ? AND start < ? AND origin = ? "
            + "ORDER BY start",
        RecordIn, group.Span, from, group.End, group.Origin);

    /// <summary>Returns the sum of the versions of each group, by which two nodes find what one of them lacks.
    /// </summary>
    public Dictionary<RecordGroup, long> Groups() =>
        Groups(Minute, Hour, new(0, long.MaxValue)).Concat(Groups(Hour, Day, new(0, long.MaxValue))).ToDictionary();

    public void Dispose()
    {
        _open?.Dispose();
        _open = null;
    }

    private static PeriodRecord RecordIn(Database.Row row) =>
        new(row.Number(0), row.Number(1), row.Number(2), row.Number(3), row.Bytes(4) ?? [], row.Bytes(5));

    /// <summary>The other nodes get the record even if this store fails. The next write reports that.</summary>
    private PeriodRecord? StoredMinute(long minute, long origin)
    {
        try
        {
            return Read(Minute, new(minute, minute + 1), withServers: true).FirstOrDefault(r => r.Origin == origin);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private Database Open()
    {
        // The examples have the first segments of paths.
        var options = new FileStreamOptions
        {
            Mode = FileMode.OpenOrCreate, Access = FileAccess.Write, Share = FileShare.ReadWrite,
            UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        };
        File.Open(path, options).Dispose();
        var db = new Database(path);
        try
        {
            db.Run("PRAGMA locking_mode = EXCLUSIVE");
            if (db.Number("PRAGMA user_version") is > Format and var later)
            {
                throw new IOException($"it has format {later}, which a later release has written");
            }

            string[] settings =
            [
                "journal_mode = WAL", "synchronous = FULL", "wal_autocheckpoint = 256", "journal_size_limit = 1048576",
                "cache_size = -256", "temp_store = MEMORY",
            ];
            Array.ForEach(settings, setting => db.Run($"PRAGMA {setting}"));
            if (db.Number("PRAGMA user_version") == 0)
            {
                db.Run("CREATE TABLE IF NOT EXISTS periods (span INTEGER, start INTEGER, origin INTEGER, "
                    + "version INTEGER, totals BLOB, servers BLOB, PRIMARY KEY (span, start, origin))");
                db.Run($"PRAGMA user_version = {Format}");
            }

            _changedFrom = 0;
            return db;
        }
        catch (IOException)
        {
            db.Dispose();
            throw;
        }
    }

    private List<(RecordGroup Group, long Versions)> Groups(long span, long whole, TimeRange range) =>
    [
        .. Db.Query(
            "SELECT start - start % ?2, origin, sum(version) FROM periods "
                + "WHERE span = ?1 AND start >= ?3 AND start < ?4 GROUP BY 1, 2",
            row => (new RecordGroup(span, row.Number(0), row.Number(1)), row.Number(2)), span, whole, range.From,
            range.To),
    ];

    private void RollUp(long span, long whole, TimeRange range)
    {
        foreach (var (group, versions) in Groups(span, whole, range))
        {
            long? known = Db.Number("SELECT version FROM periods WHERE span = ? AND start = ? AND origin = ?", whole,
                group.Start, group.Origin);
            if (known >= versions)
            {
                continue;
            }

            var sum = new TrafficSummary();
            foreach (var part in Read(group, group.Start))
            {
                part.AddTo(sum);
            }

            Put([Of(whole, group.Start, group.Origin, versions, sum)]);
        }
    }

    /// <summary>As a subquery, SQLite 3.40 would return the last row where the offset leaves none.</summary>
    private void Keep(long span, long count)
    {
        const string Newest = "SELECT DISTINCT start FROM periods WHERE span = ? ORDER BY start DESC LIMIT 1 OFFSET ?";
        if (Db.Number(Newest, span, count) is { } last)
        {
            Db.Run("DELETE FROM periods WHERE span = ? AND start <= ?", span, last);
        }
    }

    /// <summary>The servers' counts go first, because they are the largest part, and the least asked for.</summary>
    private void KeepSize()
    {
        const string Oldest = "SELECT rowid FROM periods WHERE {0} ORDER BY start LIMIT 64";
        long pageBytes = Db.Number("PRAGMA page_size") ?? 0;
        long Used() => pageBytes * (Db.Number("PRAGMA page_count") - Db.Number("PRAGMA freelist_count") ?? 0);
        long free = new DriveInfo(Path.GetDirectoryName(path)!).AvailableFreeSpace;

        // Freed pages stay in the file, so a disk that others have filled gains nothing if the history goes.
        long fileBytes = pageBytes * (Db.Number("PRAGMA page_count") ?? 0);
        long limit = Math.Min(maxBytes, Math.Max(fileBytes - (fileBytes / 50), (free + fileBytes) / PartOfDisk));
        if (Used() <= limit)
        {
            return;
        }

        string[] steps =
        [
            $"UPDATE periods SET servers = NULL WHERE rowid IN ({string.Format(null, Oldest, "servers NOT NULL")})",
            $"DELETE FROM periods WHERE rowid IN ({string.Format(null, Oldest, "1")})",
        ];
        foreach (string step in steps)
        {
            for (bool hasChanged = true; hasChanged && Used() > limit; hasChanged = Db.Changes > 0)
            {
                Db.Run(step);
            }
        }
    }
}
