using Buoy.Balancer.Engine.Balance;

namespace Buoy.Balancer.StickTables;

/// <summary>
/// A stick table, used by all shards at once. Keys are spread over stripes, each with a lock of its own that is held
/// for one look-up: an owner shard would cost a message to another thread and back per request, and a stripe's lock is
/// hardly ever met. A stripe keeps its entries in the order of their last use, which is the order in which they expire,
/// so that expiry and purging cost nothing but what they remove; entries that are tracked are not in that order.
/// </summary>
internal sealed class StickTable
{
    private const int StripeCount = 64;

    /// <summary>Expired entries that one look-up removes at most. <see cref="Sweep"/> gets the rest.</summary>
    private const int MaxExpired = 32;
    private readonly StickStripe[] _stripes;
    private int _used;

    /// <param name="servers">Rules store servers in it.</param>
    public StickTable(string name, StickTableConfig config, bool servers)
    {
        Name = name;
        Config = config;
        var stores = new List<StickStore>(config.Stores);
        foreach (var type in servers ? [StickData.ServerId, StickData.ServerKey] : (StickData[])[])
        {
            if (stores.TrueForAll(s => s.Type != type))
            {
                stores.Add(new StickStore(type));
            }
        }

        Stores = [.. stores.OrderBy(s => s.Type)];
        Layout = new StickLayout(Stores, config.ByteRateFactor);
        var names = new StickNames();
        _stripes = [.. Enumerable.Range(0, StripeCount).Select(_ => new StickStripe(Layout.Length, names))];
    }

    public string Name { get; }

    public StickTableConfig Config { get; }

    /// <summary>What entries store, in the order in which it is shown.</summary>
    public IReadOnlyList<StickStore> Stores { get; }

    public StickLayout Layout { get; }

    /// <summary>The table of <c>write-to</c>.</summary>
    public StickTable? Copy { get; set; }

    /// <summary>How its keys are spread over peers; null = each gets all.</summary>
    public KeyShards? Shards { get; set; }

    /// <summary>
    /// Is told of entries that changed here, under their stripe's lock; null = nobody shares the table.
    /// </summary>
    public Action<StickEntry>? Changed { get; set; }

    public int Used => Volatile.Read(ref _used);

    /// <summary>
    /// The server of a key: its id, 0 = none, and its name or address. What is found lives on for the table's expire
    /// time.
    /// </summary>
    public int FindServer(ReadOnlySpan<byte> key, long now, out string? server)
    {
        server = null;
        var stripe = StripeOf(key);
        lock (stripe.Gate)
        {
            if (!Find(stripe, key, now, out var e))
            {
                return 0;
            }

            Touch(stripe, e, now);
            Note(e);
            server = e.ServerKey;
            return e.ServerId;
        }
    }

    /// <summary>Stores a key's server; false = the table is full and refuses (nopurge).</summary>
    public bool StoreServer(ReadOnlySpan<byte> key, int server, string name, long now)
    {
        var store = new ServerStore(server, name);
        return Change(key, now, ref store);
    }

    /// <summary>Visits the entry of a key without using it; false = there is none.</summary>
    public bool Peek<T>(ReadOnlySpan<byte> key, long now, ref T visitor)
        where T : struct, IStickVisitor
    {
        var stripe = StripeOf(key);
        lock (stripe.Gate)
        {
            if (!Find(stripe, key, now, out var e))
            {
                return false;
            }

            visitor.Visit(e, Layout, now);
            return true;
        }
    }

    /// <summary>Finds or creates an entry, which is used thereby; false = the table is full and refuses
    /// (nopurge).</summary>
    public bool Change<T>(ReadOnlySpan<byte> key, long now, ref T visitor)
        where T : struct, IStickVisitor => Change(key, now, ref visitor, own: true);

    /// <summary>
    /// As <see cref="Change{T}(ReadOnlySpan{byte}, long, ref T)"/>, for what a peer says: it is not told again.
    /// </summary>
    public bool Learn<T>(ReadOnlySpan<byte> key, long now, ref T visitor)
        where T : struct, IStickVisitor => Change(key, now, ref visitor, own: false);

    /// <summary>Visits an entry that was reported as changed, unless it has been removed since.</summary>
    public static void TakeChange(StickEntry e, Action<StickEntry> visit)
    {
        lock (e.Stripe.Gate)
        {
            // A slot that was reused is reported twice, and its new entry is visited at the first report.
            if (e.Waiting)
            {
                e.Waiting = false;
                visit(e);
                e.Stripe.ClearEdits(e);
            }
        }
    }

    private void Note(StickEntry e)
    {
        if (Changed is { } changed)
        {
            e.Own = true;
            if (!e.Waiting)
            {
                e.Waiting = true;
                changed(e);
            }
        }
    }

    private bool Change<T>(ReadOnlySpan<byte> key, long now, ref T visitor, bool own)
        where T : struct, IStickVisitor
    {
        var stripe = StripeOf(key);
        if (ChangeKnown(key, ref visitor))
        {
            return true;
        }

        // Two threads that add the same key would each make room for it, and purge an entry without need.
        lock (stripe.Adding)
        {
            if (ChangeKnown(key, ref visitor))
            {
                return true;
            }

            // Room is made before the stripe is locked again: never two stripes at once.
            if (Interlocked.Increment(ref _used) > Config.Size && !Evict(now))
            {
                Interlocked.Decrement(ref _used);
                return false;
            }

            lock (stripe.Gate)
            {
                var e = stripe.Add(key);
                (e.LastUse, e.Expires) = (now, ExpiryOf(now));
                visitor.Visit(e, Layout, now);
                Changes(e);
                return true;
            }
        }

        bool ChangeKnown(ReadOnlySpan<byte> key, ref T visitor)
        {
            lock (stripe.Gate)
            {
                if (!Find(stripe, key, now, out var e))
                {
                    return false;
                }

                Touch(stripe, e, now);
                visitor.Visit(e, Layout, now);
                Changes(e);
                return true;
            }
        }

        void Changes(StickEntry e)
        {
            if (own)
            {
                Note(e);
            }
            else
            {
                e.Own = false;
            }
        }
    }

    /// <summary>
    /// Begins to track a key and counts it: the entry stays until <see cref="Release"/>. Null = the table is full.
    /// </summary>
    public StickEntry? Track(ReadOnlySpan<byte> key, StickEvents events, long now)
    {
        var start = new TrackStart(events);
        return Change(key, now, ref start) ? start.Entry : null;
    }

    /// <summary>Visits an entry that is tracked.</summary>
    public void Apply<T>(StickEntry e, long now, ref T visitor)
        where T : struct, IStickVisitor
    {
        lock (e.Stripe.Gate)
        {
            visitor.Visit(e, Layout, now);
            Note(e);
        }
    }

    /// <summary>Ends tracking.</summary>
    public void Release(StickEntry e, long now)
    {
        var stripe = e.Stripe;
        lock (stripe.Gate)
        {
            Layout.EndConnection(e);
            Note(e);
            e.LastUse = now;
            e.Expires = ExpiryOf(now);
            if (--e.Users == 0)
            {
                stripe.Append(e);
            }
        }
    }

    /// <summary>What came of <see cref="Remove"/>.</summary>
    public enum Removal { None, Done, InUse }

    /// <summary>Takes one entry out, unless it is tracked.</summary>
    public Removal Remove(ReadOnlySpan<byte> key)
    {
        var stripe = StripeOf(key);
        lock (stripe.Gate)
        {
            if (!stripe.Find(key, out var e))
            {
                return Removal.None;
            }

            if (e.Users > 0)
            {
                return Removal.InUse;
            }

            Drop(stripe, e);
            return Removal.Done;
        }
    }

    /// <summary>
    /// One step of a walk, which visits one entry at most. An entry that lives throughout the walk is visited once.
    /// False: the walk is over.
    /// </summary>
    /// <param name="visit">Runs under the entry's lock, and may remove it.</param>
    public bool Step(ref Cursor at, long now, Action<StickEntry> visit)
    {
        for (; at.Stripe < StripeCount; at = new Cursor { Stripe = at.Stripe + 1 })
        {
            var stripe = _stripes[at.Stripe];
            lock (stripe.Gate)
            {
                if (stripe.Step(ref at.Place, out var found))
                {
                    if (found is { } e && !DropIfExpired(e, now))
                    {
                        visit(e);
                    }

                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>A whole walk at once.</summary>
    public void ForEach(long now, Action<StickEntry> visit)
    {
        for (var at = default(Cursor); Step(ref at, now, visit);)
        {
            // Shards get the lock between two steps.
        }
    }

    /// <summary>Removes some expired entries of each stripe. True: more are left.</summary>
    public bool Sweep(long now)
    {
        bool more = false;
        foreach (var stripe in _stripes)
        {
            if (stripe.Oldest?.Expires <= now)
            {
                lock (stripe.Gate)
                {
                    Expire(stripe, now);
                    more |= stripe.Oldest?.Expires <= now;
                }
            }
        }

        return more;
    }

    private StickStripe StripeOf(ReadOnlySpan<byte> key) => _stripes[Hashes.Avalanche(Hashes.Djb2(key)) % StripeCount];

    private bool Find(StickStripe stripe, ReadOnlySpan<byte> key, long now, out StickEntry e)
    {
        Expire(stripe, now);
        return stripe.Find(key, out e) && !DropIfExpired(e, now);
    }

    private bool DropIfExpired(StickEntry e, long now)
    {
        bool expired = e.Users == 0 && e.Expires <= now;
        if (expired)
        {
            Drop(e.Stripe, e);
        }

        return expired;
    }

    private long ExpiryOf(long now) => Config.Expire > 0 ? now + Config.Expire : long.MaxValue;

    private void Touch(StickStripe stripe, StickEntry e, long now)
    {
        e.LastUse = now;
        e.Expires = ExpiryOf(now);
        if (e.Users == 0)
        {
            stripe.Unlink(e);
            stripe.Append(e);
        }
    }

    private void Expire(StickStripe stripe, long now)
    {
        for (int i = 0; i < MaxExpired && stripe.Oldest is { } e && e.Expires <= now; i++)
        {
            Drop(stripe, e);
        }
    }

    private void Drop(StickStripe stripe, StickEntry e)
    {
        stripe.Remove(e);
        Interlocked.Decrement(ref _used);
    }

    /// <summary>What has expired goes first, then the entry that was used longest ago. Locks one stripe.</summary>
    private bool Evict(long now)
    {
        // Another thread may take the entry that was chosen: then it is looked for again.
        for (int attempt = 0; attempt < StripeCount; attempt++)
        {
            StickStripe? oldest = null;
            long first = long.MaxValue;
            foreach (var stripe in _stripes)
            {
                if (stripe.Oldest is { } e && (e.Expires <= now ? long.MinValue : e.LastUse) is var use && use < first)
                {
                    oldest = stripe;
                    first = use;
                }
            }

            if (Used <= Config.Size)
            {
                return true;
            }

            if (oldest is null || (Config.NoPurge && first != long.MinValue))
            {
                return false;
            }

            lock (oldest.Gate)
            {
                if (oldest.Oldest is { } e && (!Config.NoPurge || e.Expires <= now))
                {
                    Drop(oldest, e);
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>Where a walk stands; the default is its start.</summary>
    public struct Cursor
    {
        public int Stripe;
        public (int Pool, int Slot) Place;
    }

    private struct ServerStore(int id, string key) : IStickVisitor
    {
        public readonly void Visit(StickEntry e, StickLayout layout, long now) => (e.ServerId, e.ServerKey) = (id, key);
    }

    private struct TrackStart(StickEvents events) : IStickVisitor
    {
        public StickEntry? Entry { get; private set; }

        public void Visit(StickEntry e, StickLayout layout, long now)
        {
            Entry = e;
            if (e.Users++ == 0)
            {
                e.Stripe.Unlink(e);
            }

            layout.Count(e, events, now);
        }
    }
}
