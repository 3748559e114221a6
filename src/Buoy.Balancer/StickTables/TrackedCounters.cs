using System.Runtime.CompilerServices;

namespace Buoy.Balancer.StickTables;

/// <summary>A tracked entry and its table. Both are null if nothing is tracked.</summary>
internal struct TrackedCounter
{
    public StickTable? Table;
    public StickEntry? Entry;
}

/// <summary>
/// What a connection, or one of its streams, tracks: sc0, sc1 and so on (manual 4.2 "http-request track-sc0").
/// Entries of a connection are held until it ends, those of a stream until the stream does.
/// </summary>
internal sealed class TrackedCounters
{
    /// <summary>
    /// The default of <c>tune.stick-counters</c>. These counters have fetches of their own, such as <c>sc0_…</c>.
    /// </summary>
    public const int Size = 3;

    /// <summary>The largest value of tune.stick-counters.</summary>
    public const int MaxCounters = 100;
    private Slots _usual;

    /// <summary>Holds all counters once one with a number of <see cref="Size"/> or more has been tracked.</summary>
    private TrackedCounter[]? _more;

    private Span<TrackedCounter> All => _more ?? (Span<TrackedCounter>)_usual;

    /// <summary>Is anything tracked?</summary>
    public bool Any { get; private set; }

    /// <summary>
    /// The counter with this number. It has no entry if it tracks nothing or the number is out of range.
    /// </summary>
    public TrackedCounter this[long number] => (ulong)number < (ulong)All.Length ? All[(int)number] : default;

    /// <summary>Begins to track a key. Does nothing if the table is full.</summary>
    public void Track(int number, StickTable table, ReadOnlySpan<byte> key, StickEvents events, long now)
    {
        if (table.Track(key, events, now) is { } entry)
        {
            if (number >= All.Length)
            {
                _more = [.. All, .. new TrackedCounter[number + 1 - All.Length]];
            }

            All[number] = new TrackedCounter { Table = table, Entry = entry };
            Any = true;
        }
    }

    public void Count(StickEvents events, long now)
    {
        if (!Any || events == StickEvents.None)
        {
            return;
        }

        var change = new Events(events);
        Apply(now, ref change);
    }

    public void CountBytes(long fromClient, long toClient, long now)
    {
        if (!Any || (fromClient | toClient) == 0)
        {
            return;
        }

        var change = new Bytes(fromClient, toClient);
        foreach (var counter in All)
        {
            if (counter is { Table: { Layout.CountsBytes: true } table, Entry: { } entry })
            {
                table.Apply(entry, now, ref change);
            }
        }
    }

    public void CountGlitches(int count, long now)
    {
        var change = new Glitches(count);
        Apply(now, ref change);
    }

    /// <summary>Ends tracking.</summary>
    public void Release(long now)
    {
        if (!Any)
        {
            return;
        }

        for (int i = 0; i < All.Length; i++)
        {
            if (All[i] is { Table: { } table, Entry: { } entry })
            {
                table.Release(entry, now);
                All[i] = default;
            }
        }

        Any = false;
    }

    private void Apply<T>(long now, ref T change)
        where T : struct, IStickVisitor
    {
        for (int i = 0; i < All.Length; i++)
        {
            if (All[i] is { Table: { } table, Entry: { } entry })
            {
                table.Apply(entry, now, ref change);
            }
        }
    }

    private readonly struct Glitches(int count) : IStickVisitor
    {
        public void Visit(StickEntry e, StickLayout layout, long now)
        {
            layout.Add(e, StickData.GlitchCnt, 0, count, now);
            layout.Add(e, StickData.GlitchRate, 0, count, now);
        }
    }

    private readonly struct Events(StickEvents events) : IStickVisitor
    {
        public void Visit(StickEntry e, StickLayout layout, long now) => layout.Count(e, events, now);
    }

    private readonly struct Bytes(long fromClient, long toClient) : IStickVisitor
    {
        public void Visit(StickEntry e, StickLayout layout, long now) =>
            layout.CountBytes(e, fromClient, toClient, now);
    }

    [InlineArray(Size)]
    private struct Slots
    {
        private TrackedCounter _first;
    }
}
