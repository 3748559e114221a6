namespace Buoy.Balancer.StickTables;

/// <summary>The events of a connection or stream that are counted in the entry that it tracks.</summary>
[Flags]
internal enum StickEvents
{
    None = 0,

    /// <summary>Tracking begins: conn_cnt, conn_rate, conn_cur.</summary>
    Connection = 1,

    /// <summary>The session's rules let it pass: sess_cnt, sess_rate.</summary>
    Session = 2,

    /// <summary>An HTTP request began: http_req_cnt, http_req_rate.</summary>
    Request = 4,

    /// <summary>An error that is the client's fault: http_err_cnt, http_err_rate.</summary>
    Error = 8,

    /// <summary>An error that is the server's fault: http_fail_cnt, http_fail_rate.</summary>
    Failure = 16,
}

/// <summary>
/// Knows the offset of each data type in <see cref="StickEntry.Data"/>, and reads and updates the values.
/// </summary>
internal sealed class StickLayout
{
    private readonly Slot[] _slots = new Slot[StickDataTypes.Count];
    private readonly bool[] _stored = new bool[StickDataTypes.Count];

    public StickLayout(IReadOnlyList<StickStore> stores, int byteRateFactor = 1)
    {
        foreach (var store in stores)
        {
            int unit = store.Type is StickData.BytesInRate or StickData.BytesOutRate ? byteRateFactor : 1;
            var slot = new Slot(Length, store.Count, store.Period, unit);
            _slots[(int)store.Type] = slot;
            _stored[(int)store.Type] = true;
            if (store.Type.IsServer())
            {
                continue;
            }

            Length += store.Count * Width(store.Type);

            // The legacy names mean the first elements of arrays (manual 4.2 "stick-table", gpc and gpt).
            foreach (var (alias, index) in Aliases(store.Type))
            {
                if (index < store.Count)
                {
                    _slots[(int)alias] = slot with { Offset = slot.Offset + (index * Width(store.Type)), Count = 1 };
                }
            }
        }
    }

    /// <summary>How many 64-bit numbers an entry has.</summary>
    public int Length { get; }

    public bool CountsBytes => Stores(StickData.BytesInCnt) || Stores(StickData.BytesInRate)
        || Stores(StickData.BytesOutCnt) || Stores(StickData.BytesOutRate);

    /// <summary>
    /// Set if another node counts in the same table. That node needs this one's edits, not the resulting values.
    /// </summary>
    public bool RecordsEdits { get; set; }

    /// <summary>Returns an element's index in <see cref="StickEntry.Data"/>, or null if it has none.</summary>
    public int? PlaceOf(StickData type, int index)
    {
        if (type.IsServer() || (uint)index >= (uint)_slots[(int)type].Count)
        {
            return null;
        }

        return _slots[(int)type].Offset + (index * Width(type));
    }

    /// <summary>
    /// Returns whether the type itself is stored. It is false for an alias of an array element, such as gpc0 for gpc.
    /// </summary>
    public bool Stores(StickData type) => _stored[(int)type];

    /// <summary>
    /// Returns the raw numbers of an element: three for a rate, else one. The span is empty unless the type itself is
    /// stored, as opposed to being an alias of an array element.
    /// </summary>
    public Span<long> Numbers(StickEntry e, StickData type, int index)
    {
        var slot = _slots[(int)type];
        if (!_stored[(int)type] || type.IsServer() || (uint)index >= (uint)slot.Count)
        {
            return default;
        }

        if (type.IsRate())
        {
            return Rate(e, slot, index);
        }

        return e.Data.Slice(slot.Offset + index, 1);
    }

    /// <summary>Reads an element's value. Returns false if it is not stored.</summary>
    public bool Read(StickEntry e, StickData type, int index, long now, out long value)
    {
        var slot = _slots[(int)type];
        value = 0;
        if ((uint)index >= (uint)slot.Count)
        {
            return false;
        }

        value = type switch
        {
            StickData.ServerId => e.ServerId,
            StickData.ServerKey => 0,
            _ when type.IsRate() => StickRate.Read(Rate(e, slot, index), slot.Period, now) * slot.Unit,
            _ => e.Data[slot.Offset + index],
        };
        return true;
    }

    /// <summary>
    /// Sets an element. For a rate, the value is the number of events in its period. Returns false if the element is
    /// not stored.
    /// </summary>
    public bool Write(StickEntry e, StickData type, int index, long value, long now)
    {
        if (RecordsEdits && PlaceOf(type, index) is { } place)
        {
            e.HistoryAt(place).Edit = new StickEdit(value, 0);
        }

        return WriteHere(e, type, index, value, now);
    }

    /// <summary>
    /// Writes only a value that differs. A rule that repeats a value for each request must not undo another node's
    /// write.
    /// </summary>
    public void WriteIfOther(StickEntry e, StickData type, int index, long value, long now)
    {
        if (Read(e, type, index, now, out long present) && present != value)
        {
            _ = Write(e, type, index, value, now);
        }
    }

    /// <summary>
    /// Works like <see cref="Write"/>, but records no edit, because the other nodes already have the change.
    /// </summary>
    public bool WriteHere(StickEntry e, StickData type, int index, long value, long now)
    {
        var slot = _slots[(int)type];
        if ((uint)index >= (uint)slot.Count)
        {
            return false;
        }

        switch (type)
        {
            case StickData.ServerId:
                e.ServerId = (int)value;
                break;
            case StickData.ServerKey:
                break;
            default:
                if (type.IsRate())
                {
                    StickRate.Set(Rate(e, slot, index), value, now);
                }
                else
                {
                    e.Data[slot.Offset + index] = type.IsWide() ? value : (uint)value;
                }

                break;
        }

        return true;
    }

    /// <summary>
    /// Adds an amount to one of the entry's counters. Does nothing if the table does not store that data type and
    /// index.
    /// </summary>
    public void Add(StickEntry e, StickData type, int index, long amount, long now)
    {
        if (RecordsEdits && type != StickData.ConnCur && PlaceOf(type, index) is { } place)
        {
            e.HistoryAt(place).Edit.Added += amount;
        }

        AddHere(e, type, index, amount, now);
    }

    /// <summary>
    /// Works like <see cref="Add"/>, but records no edit, because the other nodes already have the change.
    /// </summary>
    public void AddHere(StickEntry e, StickData type, int index, long amount, long now)
    {
        var slot = _slots[(int)type];
        if ((uint)index >= (uint)slot.Count)
        {
            return;
        }

        if (type.IsRate())
        {
            StickRate.Add(Rate(e, slot, index), slot.Period, slot.InUnits(amount), now);
        }
        else
        {
            ref long value = ref e.Data[slot.Offset + index];
            value = type.IsWide() ? value + amount : (uint)(value + amount);
        }
    }

    public void Count(StickEntry e, StickEvents events, long now)
    {
        if ((events & StickEvents.Connection) != 0)
        {
            Both(e, StickData.ConnCnt, StickData.ConnRate, 1, now);
            Add(e, StickData.ConnCur, 0, 1, now);
        }

        if ((events & StickEvents.Session) != 0)
        {
            Both(e, StickData.SessCnt, StickData.SessRate, 1, now);
        }

        if ((events & StickEvents.Request) != 0)
        {
            Both(e, StickData.HttpReqCnt, StickData.HttpReqRate, 1, now);
        }

        if ((events & StickEvents.Error) != 0)
        {
            Both(e, StickData.HttpErrCnt, StickData.HttpErrRate, 1, now);
        }

        if ((events & StickEvents.Failure) != 0)
        {
            Both(e, StickData.HttpFailCnt, StickData.HttpFailRate, 1, now);
        }
    }

    /// <summary>Counts bytes of a stream that is over.</summary>
    public void CountBytes(StickEntry e, long fromClient, long toClient, long now)
    {
        Both(e, StickData.BytesInCnt, StickData.BytesInRate, fromClient, now);
        Both(e, StickData.BytesOutCnt, StickData.BytesOutRate, toClient, now);
    }

    /// <summary>Decrements conn_cur when a connection or stream stops tracking the entry.</summary>
    public void EndConnection(StickEntry e)
    {
        var slot = _slots[(int)StickData.ConnCur];
        if (slot.Count > 0 && e.Data[slot.Offset] > 0)
        {
            e.Data[slot.Offset]--;
        }
    }

    private static (StickData Alias, int Index)[] Aliases(StickData array) => array switch
    {
        StickData.Gpt => [(StickData.Gpt0, 0)],
        StickData.Gpc => [(StickData.Gpc0, 0), (StickData.Gpc1, 1)],
        StickData.GpcRate => [(StickData.Gpc0Rate, 0), (StickData.Gpc1Rate, 1)],
        _ => [],
    };

    private static int Width(StickData type) => type.IsRate() ? StickRate.Width : 1;

    private static Span<long> Rate(StickEntry e, Slot slot, int index) =>
        e.Data.Slice(slot.Offset + (index * StickRate.Width), StickRate.Width);

    private void Both(StickEntry e, StickData count, StickData rate, long amount, long now)
    {
        Add(e, count, 0, amount, now);
        Add(e, rate, 0, amount, now);
    }

    /// <summary>The offset, number of elements (0 if not stored), period and unit of a data type.</summary>
    private readonly record struct Slot(int Offset, int Count, int Period, int Unit)
    {
        public long InUnits(long amount) => Unit == 1 ? amount : (amount + Unit - 1) / Unit;
    }
}
