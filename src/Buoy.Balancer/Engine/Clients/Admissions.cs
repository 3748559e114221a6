using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Engine.Clients;

/// <summary>The clients that wait in the backlog of one shard's listening socket.</summary>
internal sealed class Backlog(int shard, int bind)
{
    public int Shard { get; } = shard;

    public int Bind { get; } = bind;

    /// <summary>For each client without a connection slot, its sequence number among all arrivals.</summary>
    public Queue<long> Arrivals { get; } = new();

    /// <summary>
    /// The connection slots that are reserved for the clients ahead of those in <see cref="Arrivals"/>.
    /// </summary>
    public int Granted { get; set; }

    public int Count => Arrivals.Count + Granted;
}

/// <summary>
/// Decides which shard may accept a client, within the limits on connections and their rates.
/// <para>
/// While no client waits, a shard writes its claim of connection slots into its own variable, and then reads the other
/// shards' claims and counts. If two shards claim the last slot, at least one sees the other. So no limit is exceeded,
/// and no lock is needed.
/// </para>
/// <para>
/// At a limit, clients wait in the backlogs of all shards' sockets. Their arrivals are numbered here. A slot that any
/// shard frees is reserved for the lowest number of the frontend whose turn it is.
/// </para>
/// </summary>
internal sealed class Admissions(Plane plane)
{
    public const int MaxClaim = 64;
    private readonly BalancerConfig _config = plane.State.Config;
    private readonly int _shards = plane.State.Shards;
    private readonly int[] _tlsBinds = [.. plane.State.Config.Binds.Where(HasTls).Select(static b => b.Index)];
    private readonly Lock _lock = new();
    private readonly List<Backlog> _backlogs = [];

    /// <summary>Binds that <see cref="Grant"/> has found full.</summary>
    private readonly HashSet<int> _full = [];

    /// <summary>By frontend: the value of <see cref="_turns"/> when the frontend was last granted a slot.</summary>
    private readonly long[] _lastTurns = new long[plane.State.Config.Proxies.Count];
    private long _turns;
    private long _arrivals;
    private int _backlogCount;

    /// <summary>
    /// The connection slots that are promised but not yet counted as clients, for each limit that applies to one bind.
    /// </summary>
    private struct ReservedSlots
    {
        public int All, Tls, Frontend, Bind;
    }

    private static bool HasTls(BindConfig bind) => bind.Tls is { IsOn: true };

    /// <summary>
    /// Claims, for new clients, connection slots that no waiting client can use. The shard then calls
    /// <see cref="Keep"/> after each client that it has counted, and <see cref="Release"/> at the end, even if it got
    /// no slot.
    /// </summary>
    public int Claim(int shard, int bind, int max, long now)
    {
        Keep(shard, bind, max);
        if (!IsAnyWaiting())
        {
            // Far from a limit, enough slots remain whatever the other shards have claimed, so their claims need not be
            // read.
            int worst = (_shards - 1) * MaxClaim;
            if (Remaining(
                bind, new ReservedSlots { All = worst, Tls = worst, Frontend = worst, Bind = worst }, now) >= max)
            {
                return max;
            }

            return Keep(shard, bind, Math.Clamp(Remaining(bind, Claimed(bind, except: shard), now), 0, max));
        }

        Keep(shard, bind, 0);
        lock (_lock)
        {
            Grant(now);
            Keep(shard, bind, max);
            Interlocked.MemoryBarrier();
            return Keep(shard, bind, Math.Clamp(Remaining(bind, Reserved(bind, except: shard), now), 0, max));
        }
    }

    /// <summary>Sets the shard's claim to this number of slots, and returns the number.</summary>
    public int Keep(int shard, int bind, int places)
    {
        Volatile.Write(ref plane.ClaimOf(shard), places == 0 ? 0 : ((long)bind << 32) | (uint)places);
        return places;
    }

    /// <summary>Called when the shard has finished accepting for this event loop iteration.</summary>
    public void Release(int shard, long now)
    {
        Keep(shard, 0, 0);
        Offer(now);
    }

    /// <summary>Returns true if no limit is reached yet. It reserves nothing.</summary>
    public bool HasCapacity(int bind, long now) => Remaining(bind, default, now) > 0;

    /// <inheritdoc cref="State.IDataPlane.ReachedLimit"/>
    public string? ReachedLimit(BindConfig bind)
    {
        int global = Volatile.Read(ref plane.MaxConn);
        if (global > 0 && plane.ActiveConnections >= global)
        {
            return $"the global maxconn {global}";
        }

        string name = _config.Proxies[bind.Proxy].Name;
        int frontend = Volatile.Read(ref plane.FrontendMaxConn[bind.Proxy]);
        if (plane.Clients.OfFrontend(bind.Proxy) >= frontend)
        {
            return $"maxconn {frontend} of frontend {name}";
        }

        bool isBindFull = bind.MaxConn > 0 && plane.Clients.OfBind(bind.Index) >= bind.MaxConn;
        return isBindFull ? $"maxconn {bind.MaxConn} of a bind line of {name}" : null;
    }

    /// <summary>Called when slots may have become free. It grants them to waiting clients.</summary>
    public void Offer(long now)
    {
        if (IsAnyWaiting())
        {
            lock (_lock)
            {
                Grant(now);
            }
        }
    }

    /// <summary>
    /// Numbers the new arrivals in a backlog of the given length, and claims the slots that were reserved for it.
    /// Returns false if none of its clients waits any more.
    /// </summary>
    public bool Wait(Backlog backlog, int length, int max, long now, out int places)
    {
        lock (_lock)
        {
            if (backlog.Count == 0)
            {
                _backlogs.Add(backlog);
                Interlocked.Increment(ref _backlogCount);
            }

            while (backlog.Count < Math.Max(1, length))
            {
                backlog.Arrivals.Enqueue(_arrivals++);
            }

            Grant(now, awake: backlog);
            places = Keep(backlog.Shard, backlog.Bind, Math.Min(max, backlog.Granted));
            backlog.Granted -= places;
            if (backlog.Granted > 0)
            {
                Wake(backlog);
            }

            return backlog.Count > 0 || !Remove(backlog);
        }
    }

    /// <summary>
    /// Removes a backlog that has turned out to be empty, or whose socket accepts no clients for the moment.
    /// </summary>
    public void Withdraw(Backlog backlog, long now)
    {
        lock (_lock)
        {
            backlog.Arrivals.Clear();
            backlog.Granted = 0;
            _ = Remove(backlog);
            Grant(now);
        }
    }

    private bool Remove(Backlog backlog)
    {
        bool wasListed = _backlogs.Remove(backlog);
        Volatile.Write(ref _backlogCount, _backlogs.Count);
        return wasListed;
    }

    /// <summary>
    /// The barrier ensures that a shard whose backlog is not seen here yet will see what the caller has written.
    /// </summary>
    private bool IsAnyWaiting()
    {
        Interlocked.MemoryBarrier();
        return Volatile.Read(ref _backlogCount) > 0;
    }

    /// <summary>
    /// Reserves free slots for waiting clients. A client that waits at a full bind does not hold up other binds.
    /// </summary>
    private void Grant(long now, Backlog? awake = null)
    {
        _full.Clear();
        while (Next() is { } backlog)
        {
            if (Remaining(backlog.Bind, Reserved(backlog.Bind, except: -1), now) <= 0)
            {
                _full.Add(backlog.Bind);
                continue;
            }

            backlog.Arrivals.Dequeue();
            _lastTurns[FrontendOf(backlog)] = ++_turns;
            if (++backlog.Granted == 1 && backlog != awake)
            {
                Wake(backlog);
            }
        }
    }

    private void Wake(Backlog backlog) => plane.Mailboxes[backlog.Shard].Post(new Command(CommandKind.Admit));

    private Backlog? Next()
    {
        Backlog? next = null;
        foreach (var backlog in _backlogs)
        {
            bool mayGetPlace = backlog.Arrivals.Count > 0 && !_full.Contains(backlog.Bind);
            if (mayGetPlace && (next is null || IsBefore(backlog, next)))
            {
                next = backlog;
            }
        }

        return next;
    }

    private bool IsBefore(Backlog one, Backlog other)
    {
        int first = FrontendOf(one), second = FrontendOf(other);
        int order = first == second ? 0 : Urgency(first).CompareTo(Urgency(second));
        return order == 0 ? one.Arrivals.Peek() < other.Arrivals.Peek() : order > 0;
    }

    /// <summary>
    /// A frontend's urgency grows each time that another frontend is granted a slot, so none starves. It grows faster
    /// for a frontend with few clients. The inner frontend of a chain must catch up, since the outer one's clients hold
    /// their slots until it serves them.
    /// </summary>
    private double Urgency(int frontend) =>
        (_turns - _lastTurns[frontend] + 1.0) / (plane.Clients.OfFrontend(frontend) + 1);

    private int FrontendOf(Backlog backlog) => _config.Binds[backlog.Bind].Proxy;

    /// <summary>
    /// Adds up the shards' claims. Read them before the client counts, so that a claim that turns into a client is
    /// never missed.
    /// </summary>
    private ReservedSlots Claimed(int bind, int except)
    {
        SharedAccessCounter.Count(SharedAccess.ThreadRead, _shards - 1);
        ReservedSlots promised = default;
        for (int shard = 0; shard < _shards; shard++)
        {
            if (shard == except)
            {
                continue;
            }

            long claim = Volatile.Read(ref plane.ClaimOf(shard));
            if (claim != 0)
            {
                Add(ref promised, bind, at: (int)(claim >> 32), places: (int)claim);
            }
        }

        return promised;
    }

    /// <summary>Adds up the shards' claims and the slots granted to backlogs. The caller must hold the lock.</summary>
    private ReservedSlots Reserved(int bind, int except)
    {
        var promised = Claimed(bind, except);
        foreach (var backlog in _backlogs)
        {
            Add(ref promised, bind, backlog.Bind, backlog.Granted);
        }

        return promised;
    }

    private void Add(ref ReservedSlots promised, int bind, int at, int places)
    {
        promised.All += places;
        if (HasTls(_config.Binds[at]))
        {
            promised.Tls += places;
        }

        if (_config.Binds[at].Proxy == _config.Binds[bind].Proxy)
        {
            promised.Frontend += places;
        }

        if (at == bind)
        {
            promised.Bind += places;
        }
    }

    /// <summary>Connections that the limits of the process, the frontend and the bind still allow.</summary>
    private int Remaining(int index, ReservedSlots promised, long now)
    {
        var bind = _config.Binds[index];
        long room = HasTls(bind) ? TlsRemaining(now) - promised.Tls : int.MaxValue;
        int all = Volatile.Read(ref plane.MaxConn);
        if (all > 0)
        {
            room = Math.Min(room, all - plane.ActiveConnections - promised.All);
        }

        if (plane.AcceptRate > 0)
        {
            room = Math.Min(room, plane.RateRemaining(now) - promised.All);
        }

        if (_config.Proxies[bind.Proxy].SessionRate is int rate and > 0)
        {
            room = Math.Min(room, plane.SessionRates[bind.Proxy].Remaining(now, rate) - promised.Frontend);
        }

        int frontend = Volatile.Read(ref plane.FrontendMaxConn[bind.Proxy]);
        if (frontend < int.MaxValue)
        {
            room = Math.Min(room, frontend - plane.Clients.OfFrontend(bind.Proxy) - promised.Frontend);
        }

        if (bind.MaxConn is > 0 and int own)
        {
            room = Math.Min(room, own - plane.Clients.OfBind(index) - promised.Bind);
        }

        return (int)room;
    }

    /// <summary>Connections with TLS that maxsslconn and maxsslrate still allow.</summary>
    private long TlsRemaining(long now)
    {
        var limits = _config.Global.Tuning;
        int rate = Volatile.Read(ref plane.TlsAcceptRate);
        long room = rate > 0 ? plane.TlsRate.Remaining(now, rate) : int.MaxValue;
        if (limits.TlsConnections == 0)
        {
            return room;
        }

        long left = limits.TlsConnections;
        foreach (int bind in _tlsBinds)
        {
            left -= plane.Clients.OfBind(bind);
        }

        return Math.Min(room, left);
    }
}
