namespace Buoy.Metrics.Traffic;

/// <summary>What the clients of one site, backend or server have got.</summary>
public sealed class TrafficCounts
{
    public const int StatusClasses = 5;

    /// <summary>The places of the cells are stored, so none ever changes.</summary>
    private const int RequestsCell = 0, ConnectionsCell = 1, FailedCell = 2, SumCell = 3, MaxCell = 4, FirstStatus = 5,
        FirstBucket = FirstStatus + StatusClasses;

    /// <summary>It follows the 29 buckets.</summary>
    private const int PausedCell = FirstBucket + 29;

    private readonly long[] _cells = new long[PausedCell + 1];

    /// <summary>The upper bounds of the histogram's buckets, as Prometheus has them. One more has no bound.</summary>
    public static ReadOnlySpan<int> BoundsMs =>
    [
        1, 2, 3, 5, 7, 10, 15, 20, 30, 50, 70, 100, 150, 200, 300, 500, 700, 1000, 1500, 2000, 3000, 5000, 7000, 10_000,
        15_000, 20_000, 30_000, 60_000,
    ];

    public long Requests => _cells[RequestsCell];

    /// <summary>Those in TCP mode.</summary>
    public long Connections => _cells[ConnectionsCell];

    public long Total => Requests + Connections;

    public long Failed => _cells[FailedCell];

    /// <summary>The requests that got the page of a paused site. They are in no other figure.</summary>
    public long Paused => _cells[PausedCell];

    public bool IsEmpty => Total == 0 && Paused == 0;

    public long SumMs => _cells[SumCell];

    public long MaxMs => _cells[MaxCell];

    /// <summary>The responses with 1xx to 5xx.</summary>
    public ReadOnlySpan<long> Statuses => _cells.AsSpan(FirstStatus, StatusClasses);

    public ReadOnlySpan<long> Buckets => _cells.AsSpan(FirstBucket..PausedCell);

    /// <param name="status">0 if there was no response.</param>
    /// <param name="ms">The time until the response began, or until a TCP stream had its server.</param>
    public void Count(bool isHttp, int status, bool hasFailed, long ms)
    {
        long[] cells = _cells;
        cells[isHttp ? RequestsCell : ConnectionsCell]++;
        cells[FailedCell] += hasFailed ? 1 : 0;
        cells[SumCell] += ms;
        cells[MaxCell] = Math.Max(cells[MaxCell], ms);
        if (status >= 100)
        {
            cells[FirstStatus + Math.Min(status / 100, StatusClasses) - 1]++;
        }

        int bucket = 0;
        while (bucket < BoundsMs.Length && ms > BoundsMs[bucket])
        {
            bucket++;
        }

        cells[FirstBucket + bucket]++;
    }

    public void CountPaused() => _cells[PausedCell]++;

    public void Add(TrafficCounts other)
    {
        for (int cell = 0; cell < _cells.Length; cell++)
        {
            Add(cell, other._cells[cell]);
        }
    }

    public void Clear() => Array.Clear(_cells);

    /// <summary>Returns a time that this share of the clients has not exceeded, or null without clients.</summary>
    public long? QuantileMs(double share)
    {
        if (Total == 0)
        {
            return null;
        }

        long below = 0;
        for (int bucket = 0; bucket < BoundsMs.Length; bucket++)
        {
            below += Buckets[bucket];
            if (below >= share * Total)
            {
                return Math.Min(BoundsMs[bucket], MaxMs);
            }
        }

        return MaxMs;
    }

    /// <summary>Writes a mask of the cells that are not 0, and then their values.</summary>
    internal void Write(BinaryWriter w)
    {
        long mask = 0;
        for (int cell = 0; cell < _cells.Length; cell++)
        {
            mask |= _cells[cell] == 0 ? 0 : 1L << cell;
        }

        w.Write7BitEncodedInt64(mask);
        foreach (long value in _cells)
        {
            if (value != 0)
            {
                w.Write7BitEncodedInt64(value);
            }
        }
    }

    /// <summary>Adds what <see cref="Write"/> has written to the counts, or skips it if they are null.</summary>
    internal static void Read(BinaryReader r, TrafficCounts? into)
    {
        for (ulong mask = (ulong)r.Read7BitEncodedInt64(); mask != 0; mask &= mask - 1)
        {
            int cell = System.Numerics.BitOperations.TrailingZeroCount(mask);
            long value = r.Read7BitEncodedInt64();
            if (cell < into?._cells.Length)
            {
                into.Add(cell, value);
            }
        }
    }

    private void Add(int cell, long value) =>
        _cells[cell] = cell == MaxCell ? Math.Max(_cells[cell], value) : _cells[cell] + value;
}
