namespace Buoy.Metrics.Traffic;

/// <summary>In seconds since 1970. <paramref name="To"/> is the first one after it.</summary>
public readonly record struct TimeRange(long From, long To);

/// <summary>A set of times, as ranges that are in order and do not touch.</summary>
public sealed class TimeRanges
{
    private readonly List<TimeRange> _all = [];

    public IReadOnlyList<TimeRange> All => _all;

    public void Add(TimeRange range)
    {
        if (range.To <= range.From)
        {
            return;
        }

        // Most ranges come in order, so the search begins at the end.
        int end = _all.FindLastIndex(known => known.From <= range.To) + 1;
        int start = end;
        while (start > 0 && _all[start - 1].To >= range.From)
        {
            start--;
        }

        if (start < end)
        {
            range = new(Math.Min(range.From, _all[start].From), Math.Max(range.To, _all[end - 1].To));
        }

        _all.RemoveRange(start, end - start);
        _all.Insert(start, range);
    }

    /// <summary>Returns the parts of a range that the set lacks.</summary>
    public IEnumerable<TimeRange> GapsIn(TimeRange whole)
    {
        long from = whole.From;
        foreach (var range in _all.TakeWhile(range => range.From < whole.To).Append(new(whole.To, whole.To)))
        {
            if (range.From > from)
            {
                yield return new(from, range.From);
            }

            from = Math.Max(from, range.To);
        }
    }

    internal void Write(BinaryWriter w)
    {
        w.Write7BitEncodedInt(_all.Count);
        foreach (var range in _all)
        {
            w.Write7BitEncodedInt64(range.From);
            w.Write7BitEncodedInt64(range.To - range.From);
        }
    }

    internal void Read(BinaryReader r)
    {
        for (int left = r.Read7BitEncodedInt(); left > 0; left--)
        {
            long from = r.Read7BitEncodedInt64();
            Add(new(from, from + r.Read7BitEncodedInt64()));
        }
    }
}
