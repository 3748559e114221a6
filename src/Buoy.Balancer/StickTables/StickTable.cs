using Buoy.Balancer.Engine.Balance;

namespace Buoy.Balancer.StickTables;

/// <summary>
/// A stick table, used by all shards at once. Keys are spread over stripes, each with its own lock that is held for one
/// look-up. An owner shard would cost a message to another thread and back per request, while a stripe's lock is hardly
/// ever contended. A stripe keeps its entries in LRU order, which is also the order in which they expire, so expiry and
/// purging touch only the entries that they remove. Tracked entries are not in the LRU list.
/// </summary>
internal sealed class StickTable
{
    private const int StripeCount = 64;

    /// <summary>
    /// The maximum number of expired entries that one look-up removes. <see cref="Sweep"/> removes the rest.
    /// </summary>
    private const int MaxExpired = 32;
    private readonly StickStripe[] _stripes;
    private int _used;

    /// <param name="servers">Whether stick rules store servers in the table.</param>
    public StickTable(string name, StickTableConfig config, bool servers)
    {
        Name = name;
        Config = config;
        var stores = new List<StickStore>(config.Stores);
        if (servers)
        {
            foreach (var type in (StickData[])[StickData.ServerId, StickData.ServerKey])
            {
                if (stores.TrueForAll(s => s.Type != type))
                {
                    stores.Add(new StickStore(type));
                }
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

    /// <summary>How the keys are spread over peers, or null if every peer gets all keys.</summary>
    public KeyShards? Shards { get; set; }

    /// <summary>
    /// Called for an entry that changed in this process, under its stripe's lock. Null if the table is not shared.
    /// </summary>
    public Action<StickEntry>? Changed { get; set; }

    public int Used => Volatile.Read(ref _used);

    /// <summary>
    /// Returns the ID of a key's server, or 0 if there is none, and gets its name or address. A hit restarts the
    /// entry's expiry time.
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
            MarkChanged(e);
            server = e.ServerKey;
            return e.ServerId;
        }
    }

    /// <summary>Stores a key's server. Returns false if the table is full and has <c>nopurge</c>.</summary>
    public bool StoreServer(ReadOnlySpan<byte> key, int server, string name, long now)
    {
        var store = new ServerStore(server, name);
        return Change(key, now, ref store);
    }

    /// <summary>Visits a key's entry without restarting its expiry time. Returns false if there is no entry.</summary>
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

    /// <summary>
    /// Finds or creates an entry, restarts its expiry time and visits it. Returns false if the table is full and has
    /// <c>nopurge</c>.
    /// </summary>
    public bool Change<T>(ReadOnlySpan<byte> key, long now, ref T visitor)
        where T : struct, IStickVisitor => Change(key, now, ref visitor, own: true);

    /// <summary>
    /// Works like <see cref="Change{T}(ReadOnlySpan{byte}, long, ref T)"/> for an update from a peer, which is not
    /// reported as a change again.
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

    private void MarkChanged(StickEntry e)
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

            // Eviction happens before the stripe is locked again, so that two stripes are never locked at once.
            if (Interlocked.Increment(ref _used) > Config.Size && !Evict(now))
            {
                Interlocked.Decrement(ref _used);
                return false;
            }

            lock (stripe.Gate)
            {
                var e = stripe.Add(key);
                e.LastUse = now;
                e.Expires = ExpiryOf(now);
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
                MarkChanged(e);
            }
            else
            {
                e.Own = false;
            }
        }
    }

    /// <summary>
    /// Begins to track a key and counts the events. The entry stays until <see cref="Release"/>. Returns null if the
    /// table is full.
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
            MarkChanged(e);
        }
    }

    /// <summary>Ends tracking.</summary>
    public void Release(StickEntry e, long now)
    {
        var stripe = e.Stripe;
        lock (stripe.Gate)
        {
            Layout.EndConnection(e);
            MarkChanged(e);
            e.LastUse = now;
            e.Expires = ExpiryOf(now);
            if (--e.Users == 0)
            {
                stripe.Append(e);
            }
        }
    }

    /// <summary>The result of <see cref="Remove"/>.</summary>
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
    /// Advances an iteration over the table, and visits at most one entry. An entry that exists throughout the
    /// iteration is visited once. Returns false at the end.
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

    /// <summary>Visits all entries in one call.</summary>
    public void ForEach(long now, Action<StickEntry> visit)
    {
        for (var at = default(Cursor); Step(ref at, now, visit);)
        {
            // Shards get the lock between two steps.
        }
    }

    /// <summary>Removes some expired entries of each stripe. Returns true if more are left.</summary>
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

    /// <summary>
    /// Evicts one entry: an expired one if possible, else the least recently used. It locks one stripe.
    /// </summary>
    private bool Evict(long now)
    {
        // Another thread may take the chosen entry first. The search is then repeated.
        for (int attempt = 0; attempt < StripeCount; attempt++)
        {
            StickStripe? oldest = null;
            long first = long.MaxValue;
            foreach (var stripe in _stripes)
            {
                if (stripe.Oldest is not { } e)
                {
                    continue;
                }

                long use = e.Expires <= now ? long.MinValue : e.LastUse;
                if (use < first)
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

    /// <summary>The position of an iteration over the table. The default value is the start.</summary>
    public struct Cursor
    {
        public int Stripe;
        public (int Pool, int Slot) Place;
    }

    private struct ServerStore(int id, string key) : IStickVisitor
    {
        public readonly void Visit(StickEntry e, StickLayout layout, long now)
        {
            e.ServerId = id;
            e.ServerKey = key;
        }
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
