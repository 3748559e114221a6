namespace Buoy.Balancer.StickTables;

/// <summary>What a fetch asks of an entry.</summary>
internal enum StickQuery : byte
{
    /// <summary>A stored value.</summary>
    Value,

    /// <summary>Bytes as kilobytes.</summary>
    Kilobytes,

    /// <summary>The number of connections and streams that track the entry.</summary>
    Trackers,

    /// <summary>The ms until the entry expires, or 0 if the table has no expiry.</summary>
    Expire,

    /// <summary>The ms since the entry was last used, or 0 if the table has no expiry.</summary>
    Idle,

    /// <summary>Counts one more in a general purpose counter and its rate, and gives the new value.</summary>
    Increment,

    /// <summary>Sets a general purpose counter to 0 and gives its value before.</summary>
    Clear,

    /// <summary>Counts a connection.</summary>
    CountConnection,
}

/// <summary>One query of an entry, and its result.</summary>
/// <param name="rate">For <see cref="StickQuery.Increment"/>, the rate that is incremented with the counter.</param>
internal struct StickOperation(StickQuery query, StickData type, StickData rate, int index, bool expires)
    : IStickVisitor
{
    /// <summary>Whether the table stores the requested data.</summary>
    public bool Found { get; private set; }

    public long Value { get; private set; }

    public void Visit(StickEntry e, StickLayout layout, long now)
    {
        Found = true;
        switch (query)
        {
            case StickQuery.Trackers:
                Value = e.Users;
                return;
            case StickQuery.Expire:
                Value = expires ? Math.Max(0, e.Expires - now) : 0;
                return;
            case StickQuery.Idle:
                Value = expires ? Math.Max(0, now - e.LastUse) : 0;
                return;
            case StickQuery.Increment:
                // The result is the counter or the rate, whichever is stored, and 0 if neither is.
                layout.Add(e, rate, index, 1, now);
                layout.Add(e, type, index, 1, now);
                Value = layout.Read(e, type, index, now, out long count)
                    || layout.Read(e, rate, index, now, out count) ? count : 0;
                return;
            case StickQuery.CountConnection:
                layout.Add(e, type, index, 1, now);
                break;
        }

        Found = layout.Read(e, type, index, now, out long value);
        Value = query == StickQuery.Kilobytes ? value >> 10 : value;
        if (query == StickQuery.Clear && Found)
        {
            layout.WriteIfOther(e, type, index, 0, now);
        }
    }
}
