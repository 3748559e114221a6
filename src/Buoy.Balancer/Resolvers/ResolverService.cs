using System.Collections.Immutable;
using System.Net;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Resolvers;

/// <summary>Counters of one nameserver, in the order of <c>show resolvers</c>.</summary>
public sealed class NameServerCounters
{
    public long Sent, SendErrors, Valid, Updates, Cname, CnameErrors, AnyErrors, Nx, Timeouts, Refused, Others,
        Invalid, TooBig;
    public long Truncated, Outdated;

    /// <summary>Returns the printed name and the value of each counter.</summary>
    public IEnumerable<(string Name, long Value)> All() =>
    [
        ("sent", Sent), ("snd_error", SendErrors), ("valid", Valid), ("update", Updates), ("cname", Cname),
        ("cname_error", CnameErrors), ("any_err", AnyErrors), ("nx", Nx), ("timeout", Timeouts), ("refused", Refused),
        ("other", Others), ("invalid", Invalid), ("too_big", TooBig), ("truncated", Truncated), ("outdated", Outdated),
    ];

    internal void Count(DnsAnswer a)
    {
        if (a.HasCname)
        {
            Cname++;
        }

        _ = a.Outcome switch
        {
            DnsOutcome.Valid => Valid++,
            DnsOutcome.NoAddress => AnyErrors++,
            DnsOutcome.Nx => Nx++,
            DnsOutcome.Refused => Refused++,
            DnsOutcome.Truncated => Truncated++,
            DnsOutcome.Invalid => Invalid++,
            DnsOutcome.CnameError => CnameErrors++,
            _ => Others++,
        };
    }
}

/// <summary>
/// Runs the resolutions on the control loop, with one UDP socket or TCP connection per nameserver and one timer per
/// resolution. A query with a truncated response is repeated over TCP (RFC 7766). HAProxy does not do that, and uses
/// TCP only with <c>tcp@</c>.
/// </summary>
public sealed class ResolverService(EventLoop loop, Action<Resolution> ended) : IDisposable
{
    /// <summary>
    /// The number of rounds that begin at once, chosen to fit the socket buffers on both sides. More begin when
    /// half of them have ended, and a whole new burst after <see cref="BurstMs"/>.
    /// </summary>
    private const int Burst = 64;
    private const int BurstMs = 20;

    /// <summary>
    /// The maximum number of pending queries. Half of the ids stay free for names that rules resolve.
    /// </summary>
    private const int MaxQueries = 32768;

    /// <summary>Rounds begin only so many times in each <c>timeout resolve</c>, to share their wake-ups.</summary>
    private const int StartsPerInterval = 32;
    private readonly List<Section> _sections = [];
    private readonly Dictionary<Resolution, Entry> _entries = [];

    /// <summary>One nameserver of a section.</summary>
    public sealed class NameServer(Section section, int index, NameServerConfig config)
    {
        internal DnsConnection? Connection { get; set; }

        /// <summary>The truncated responses whose queries are being repeated over TCP, by query id.</summary>
        internal Dictionary<ushort, DnsAnswer> Truncated { get; } = [];

        /// <summary>True if the nameserver lacks EDNS, so that responses of more than 512 bytes need TCP.</summary>
        internal bool Plain { get; set; }

        /// <summary>The maximum response size that queries announce by EDNS, or 0 if they announce none.</summary>
        internal int PayloadSize => Plain ? 0 : Section.Config.AcceptedPayloadSize;

        /// <summary>True if the nameserver is queried only over TCP.</summary>
        public bool Stream => config.Stream;

        internal Links.ServerLink Link => config.Link ?? new(Address);
        internal Section Section { get; } = section;
        internal int Index { get; } = index;
        internal int Fd { get; set; } = -1;

        /// <summary>Its name in the configuration.</summary>
        public string Name => config.Name;

        public IPEndPoint Address => config.Address;

        public NameServerCounters Counters { get; } = new();
    }

    /// <summary>The runtime state of a resolvers section.</summary>
    public sealed class Section
    {
        internal Section(ResolversConfig config)
        {
            Config = config;
            NameServers = [.. config.NameServers.Select((n, i) => new NameServer(this, i, n))];
        }

        public ResolversConfig Config { get; }

        public ImmutableArray<NameServer> NameServers { get; }

        internal Dictionary<(string, bool), Entry> Entries { get; } = [];

        /// <summary>The resolutions that wait for a response, by query id.</summary>
        internal Dictionary<ushort, Entry> Queries { get; } = [];

        /// <summary>The resolutions whose next round is due but has not begun.</summary>
        internal LinkedList<Entry> Due { get; } = [];

        /// <summary>Rounds of the current burst that have not ended.</summary>
        internal HashSet<Entry> Begun { get; } = [];

        internal EventLoop.LoopTimer? NextBurst { get; set; }
    }

    internal sealed class Entry(Section section, Resolution resolution)
    {
        public Section Section { get; } = section;
        public LinkedListNode<Entry> Turn => field ??= new(this);

        /// <summary>Its key in <see cref="Section.Queries"/>.</summary>
        public ushort? Id { get; set; }
        public Resolution Resolution { get; } = resolution;
        public EventLoop.LoopTimer? Timer { get; set; }
        public Action OnDeadline { get; set; } = null!;
        public int Users { get; set; }
        public NameServer? LastFrom { get; set; }
        public HashSet<int> Answered { get; } = [];
    }

    public IReadOnlyList<Section> Sections => _sections;

    /// <summary>The number of rounds that ended without an address.</summary>
    public long Failed { get; private set; }

    /// <summary>The nameserver whose answer ended a resolution's last round.</summary>
    public NameServer? AnsweredBy(Resolution r) => _entries.GetValueOrDefault(r)?.LastFrom;

    /// <summary>Adds a section of the configuration.</summary>
    public void AddSection(ResolversConfig config) => _sections.Add(new Section(config));

    /// <summary>
    /// Returns the shared resolution of a name, and starts it for its first user. Returns null if there is no such
    /// section.
    /// </summary>
    public Resolution? Join(string section, string name, bool preferIpv4)
    {
        var s = _sections.Find(x => x.Config.Name == section);
        if (s is null)
        {
            return null;
        }

        var key = (name.ToLowerInvariant(), preferIpv4);
        if (!s.Entries.TryGetValue(key, out var e))
        {
            e = Begin(s, new Resolution(s.Config, name, preferIpv4, () => NewId(s)));
            s.Entries.Add(key, e);
        }

        e.Users++;
        return e.Resolution;
    }

    /// <summary>Releases a resolution. It stops when it has no users left.</summary>
    public void Leave(Resolution r)
    {
        if (_entries.TryGetValue(r, out var e) && --e.Users <= 0)
        {
            Withdraw(e);
            _entries.Remove(r);
            e.Section.Entries.Remove((r.Name.ToLowerInvariant(), r.PreferIpv4));
        }
    }

    /// <summary>Begins a round at once, unless one is running. Called when a client waits for the name.</summary>
    public void Hurry(Resolution r)
    {
        if (!r.Asking && _entries.TryGetValue(r, out var e))
        {
            Act(e.Section, e, r.OnDeadline(EventLoop.Now));
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var n in _sections.SelectMany(s => s.NameServers))
        {
            Drop(n);
        }
    }

    private Entry Begin(Section s, Resolution resolution)
    {
        var e = new Entry(s, resolution);
        e.OnDeadline = () => OnDeadline(s, e);
        e.Timer = loop.Schedule(0, e.OnDeadline);
        _entries.Add(resolution, e);
        return e;
    }

    /// <summary>Cancels the entry's timer, its place in the queue of due rounds, and its pending query.</summary>
    private static void Withdraw(Entry e)
    {
        e.Timer?.Cancel();
        e.Turn.List?.Remove(e.Turn);
        if (e.Id is { } id)
        {
            e.Id = null;
            e.Section.Queries.Remove(id);
            foreach (var n in e.Section.NameServers)
            {
                n.Truncated.Remove(id);
            }
        }
    }

    private static ushort NewId(Section s)
    {
        while (true)
        {
            ushort id = Buoy.Linux.KernelRandom.UInt16();
            if (!s.Queries.ContainsKey(id))
            {
                return id;
            }
        }
    }

    private void OnDeadline(Section s, Entry e)
    {
        if (e.Id is not { } id)
        {
            s.Due.AddLast(e.Turn);
            BeginRounds(s);
            return;
        }

        foreach (var n in s.NameServers)
        {
            if (e.Answered.Contains(n.Index))
            {
                continue;
            }

            if (n.Truncated.GetValueOrDefault(id) is { Services.Count: > 0 } part)
            {
                // A firewall may drop DNS over TCP.
                Take(n, e, part);
                return;
            }

            n.Counters.Timeouts++;
        }

        Act(s, e, e.Resolution.OnDeadline(EventLoop.Now));
    }

    private void BeginRounds(Section s)
    {
        while (s.Begun.Count < Burst && s.Queries.Count < MaxQueries && s.Due.First?.Value is { } e)
        {
            s.Begun.Add(e);
            Act(s, e, e.Resolution.OnDeadline(EventLoop.Now));
        }

        if (s.Due.Count > 0)
        {
            s.NextBurst ??= ScheduleBurst(s);
        }
    }

    private EventLoop.LoopTimer ScheduleBurst(Section s) => loop.Schedule(BurstMs, () =>
    {
        s.Begun.Clear();
        s.NextBurst = null;
        BeginRounds(s);
    });

    private void Act(Section s, Entry e, ResolutionEffect effect)
    {
        if (effect == ResolutionEffect.None)
        {
            return;
        }

        var r = e.Resolution;
        Withdraw(e);
        int step = effect == ResolutionEffect.Ended ? Math.Max(1, s.Config.TimeoutResolve / StartsPerInterval) : 1;
        long due = (r.Deadline + step - 1) / step * step;
        e.Timer = loop.Schedule(due - EventLoop.Now, e.OnDeadline);
        if (effect == ResolutionEffect.Ended)
        {
            if (r.Status != ResolutionStatus.Valid)
            {
                Failed++;
            }

            s.Begun.Remove(e);
            ended(r);
            return;
        }

        e.Id = r.QueryId;
        s.Queries.Add(r.QueryId, e);
        e.Answered.Clear();
        foreach (var n in s.NameServers)
        {
            Send(n, r);
        }
    }

    private void Send(NameServer n, Resolution r)
    {
        byte[] query = DnsMessage.Query(r.QueryId, r.Name, r.QueryType, n.PayloadSize);
        n.Counters.Sent++;
        if (n.Stream)
        {
            if (!Connection(n).Send(query))
            {
                n.Counters.SendErrors++;
            }

            return;
        }

        if (n.Fd < 0)
        {
            Open(n);
        }

        if (n.Fd < 0 || ControlSocket.Send(n.Fd, query) < 0)
        {
            n.Counters.SendErrors++;
            if (n.Fd >= 0)
            {
                // The socket is closed because it keeps its source address, which the host may have lost.
                loop.Remove(n.Fd);
                ControlSocket.Close(n.Fd);
                n.Fd = -1;
            }
        }
    }

    private void Open(NameServer n)
    {
        n.Fd = ControlSocket.ConnectUdp(n.Address);
        if (n.Fd >= 0)
        {
            loop.Add(n.Fd, PollEvents.Readable, _ => OnReadable(n));
        }
    }

    /// <summary>
    /// The receive buffer. It holds the largest datagram, because a smaller one would cut a response above
    /// accepted_payload_size, which would then look truncated.
    /// </summary>
    private readonly byte[] _datagram = new byte[ushort.MaxValue];

    private void OnReadable(NameServer n)
    {
        byte[] buffer = _datagram;
        for (int budget = 8 * Burst; budget > 0 && n.Fd >= 0; budget--)
        {
            int got = ControlSocket.Receive(n.Fd, buffer);
            if (got == -ControlSocket.EAgain)
            {
                return;
            }

            if (got < 0)
            {
                // This is an ICMP error for an earlier query. The next query is still sent.
                n.Counters.SendErrors++;
                continue;
            }

            OnMessage(n, buffer.AsSpan(0, got), datagram: true);
        }
    }

    private DnsConnection Connection(NameServer n) => n.Connection ??= new DnsConnection(
        loop, n.Link, m => OnMessage(n, m, datagram: false), failed => OnClosed(n, failed));

    /// <summary>
    /// Called when the TCP connection has closed. The queries that were being repeated over it fall back to their
    /// truncated responses, as the nameserver may not support TCP.
    /// </summary>
    private void OnClosed(NameServer n, bool failed)
    {
        if (failed)
        {
            n.Counters.SendErrors++;
        }

        var open = n.Truncated.ToList();
        n.Truncated.Clear();
        foreach (var (id, part) in open)
        {
            if (Asking(n.Section, id) is { } e)
            {
                Take(n, e, part);
            }
        }
    }

    private static Entry? Asking(Section s, ushort id) => s.Queries.GetValueOrDefault(id);

    /// <summary>Repeats a query over TCP. Returns false if it cannot be sent.</summary>
    private bool AskOverTcp(NameServer n, Entry e, DnsAnswer part)
    {
        var r = e.Resolution;
        if (!Connection(n).Send(DnsMessage.Query(r.QueryId, r.Name, r.QueryType, n.PayloadSize)))
        {
            return false;
        }

        n.Truncated[r.QueryId] = part;
        return true;
    }

    private void OnMessage(NameServer n, ReadOnlySpan<byte> message, bool datagram)
    {
        if (message.Length > n.Section.Config.AcceptedPayloadSize && (datagram || n.Stream))
        {
            n.Counters.TooBig++;
            return;
        }

        if (DnsMessage.Id(message) is not { } id)
        {
            n.Counters.Invalid++;
            return;
        }

        var e = Asking(n.Section, id);
        if (e is null)
        {
            n.Counters.Outdated++;
            return;
        }

        if (!n.Plain && DnsMessage.IsFormatError(message))
        {
            n.Plain = true;
            Send(n, e.Resolution);
            return;
        }

        var answer = DnsMessage.Read(message, e.Resolution.Name, e.Resolution.QueryType);
        n.Counters.Count(answer);
        if (answer.Outcome != DnsOutcome.Invalid
            && !(answer.Outcome == DnsOutcome.Truncated && datagram && AskOverTcp(n, e, answer)))
        {
            Take(n, e, answer);
        }
    }

    private void Take(NameServer n, Entry e, DnsAnswer answer)
    {
        e.LastFrom = n;
        e.Answered.Add(n.Index);
        Act(n.Section, e, e.Resolution.OnAnswer(n.Index, answer, EventLoop.Now));

        // Half a burst at once lets both sides work on many queries for each wake-up.
        if (n.Section.Begun.Count <= Burst / 2)
        {
            BeginRounds(n.Section);
        }
    }

    private void Drop(NameServer n)
    {
        n.Connection?.Dispose();
        if (n.Fd >= 0)
        {
            loop.Remove(n.Fd);
            ControlSocket.Close(n.Fd);
            n.Fd = -1;
        }
    }
}
