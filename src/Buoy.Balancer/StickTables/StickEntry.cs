namespace Buoy.Balancer.StickTables;

/// <summary>The start of an entry's native memory. Its numbers follow, and then its key.</summary>
internal unsafe struct StickSlot
{
    /// <summary>The next slot in the hash bucket, or in the list of free slots.</summary>
    public StickSlot* Next;

    /// <summary>The neighbours in the stripe's LRU list. Both are null while the entry is tracked.</summary>
    public StickSlot* Older, Newer;

    /// <summary>One history for each of the entry's numbers, or null if all are empty.</summary>
    public StickHistory* History;
    public long Expires, LastUse, Round;
    public uint Hash;
    public int KeyLength, Users, ServerId;

    /// <summary>The number under which <see cref="StickNames"/> holds the server's name or address.</summary>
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

    /// <summary>
    /// The stored counters, tags and rates, at the offsets that <see cref="StickLayout"/> gives them.
    /// </summary>
    public Span<long> Data => new(slot + 1, stripe.Numbers);

    /// <summary>HAProxy's ID of the server in its backend, or 0 if none is stored.</summary>
    public ref int ServerId => ref slot->ServerId;

    /// <summary>The server's name or address, or null if none is stored.</summary>
    public string? ServerKey
    {
        get => stripe.Names[slot->ServerKey];
        set => slot->ServerKey = stripe.Names.Exchange(slot->ServerKey, value);
    }

    /// <summary>When the entry expires, in monotonic ms. <see cref="long.MaxValue"/> means never.</summary>
    public ref long Expires => ref slot->Expires;

    /// <summary>When it was last used, monotonic ms.</summary>
    public ref long LastUse => ref slot->LastUse;

    /// <summary>
    /// The number of connections and streams that track the entry. A tracked entry neither expires nor is purged.
    /// </summary>
    public ref int Users => ref slot->Users;

    /// <summary>The entry has changes that are still to be sent to peers. False for a free slot.</summary>
    public ref bool Waiting => ref slot->Waiting;

    /// <summary>The round in which its last change was sent to peers.</summary>
    public ref long Round => ref slot->Round;

    /// <summary>The last change was made in this process, not received from a peer.</summary>
    public ref bool Own => ref slot->Own;

    /// <summary>
    /// Returns the unsent edit of the number at this index of <see cref="Data"/>. See
    /// <see cref="StickLayout.RecordsEdits"/>.
    /// </summary>
    public StickEdit EditAt(int place) => slot->History == null ? default : slot->History[place].Edit;

    /// <summary>Returns the writable history of the number at this index of <see cref="Data"/>.</summary>
    public ref StickHistory HistoryAt(int place) => ref stripe.HistoryOf(slot)[place];
}

/// <summary>
/// An operation on an entry, which runs while its stripe is locked. Implementations are structs, so that nothing is
/// allocated.
/// </summary>
internal interface IStickVisitor
{
    void Visit(StickEntry e, StickLayout layout, long now);
}
