namespace Buoy.Balancer.StickTables;

/// <summary>The start of an entry's native memory. Its numbers follow, and then its key.</summary>
internal unsafe struct StickSlot
{
    /// <summary>The next in its bucket, or in the list of free slots.</summary>
    public StickSlot* Next;

    /// <summary>Neighbours in the stripe's order of use; none while it is tracked.</summary>
    public StickSlot* Older, Newer;

    /// <summary>One for each number; null: all are empty.</summary>
    public StickHistory* History;
    public long Expires, LastUse, Round;
    public uint Hash;
    public int KeyLength, Users, ServerId;

    /// <summary>Its number among the <see cref="StickNames"/>.</summary>
    public int ServerKey;
    public bool IsLive, Waiting, Own;
}

/// <summary>
/// A reference to an entry, which is read and written under its stripe's lock. Unless the entry is tracked, its slot
/// may hold another one once that lock is released.
/// </summary>
internal readonly unsafe struct StickEntry(StickStripe stripe, StickSlot* slot)
{
    public StickStripe Stripe => stripe;

    public StickSlot* Slot => slot;

    public ReadOnlySpan<byte> Key => new((long*)(slot + 1) + stripe.Numbers, slot->KeyLength);

    /// <summary>Numbers as <see cref="StickLayout"/> places them.</summary>
    public Span<long> Data => new(slot + 1, stripe.Numbers);

    /// <summary>HAProxy's id of the server in its backend, 0 = none.</summary>
    public ref int ServerId => ref slot->ServerId;

    /// <summary>Its name or address, null = none stored.</summary>
    public string? ServerKey
    {
        get => stripe.Names[slot->ServerKey];
        set => slot->ServerKey = stripe.Names.Exchange(slot->ServerKey, value);
    }

    /// <summary>When it ends, monotonic ms; <see cref="long.MaxValue"/> = never.</summary>
    public ref long Expires => ref slot->Expires;

    /// <summary>When it was last used, monotonic ms.</summary>
    public ref long LastUse => ref slot->LastUse;

    /// <summary>Connections and streams that track it now. With any it neither expires nor is purged.</summary>
    public ref int Users => ref slot->Users;

    /// <summary>It waits to be sent to peers. False for a free slot.</summary>
    public ref bool Waiting => ref slot->Waiting;

    /// <summary>The round in which its last change was sent to peers.</summary>
    public ref long Round => ref slot->Round;

    /// <summary>The last change was made here, not learned of a peer.</summary>
    public ref bool Own => ref slot->Own;

    /// <summary>By place in <see cref="Data"/>. See <see cref="StickLayout.RecordsEdits"/>.</summary>
    public StickEdit EditAt(int place) => slot->History == null ? default : slot->History[place].Edit;

    /// <summary>By place in <see cref="Data"/>, to be written.</summary>
    public ref StickHistory HistoryAt(int place) => ref stripe.HistoryOf(slot)[place];
}

/// <summary>Something done with an entry while its stripe is locked. Structs, so that nothing is allocated for
/// it.</summary>
internal interface IStickVisitor
{
    void Visit(StickEntry e, StickLayout layout, long now);
}
