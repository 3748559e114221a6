using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.InteropServices;
using Buoy.Balancer.Language;
using Buoy.Balancer.Links;
using Buoy.Balancer.StickTables;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Peers;

/// <summary>
/// Runs the peers sections on the control thread. It listens, connects to the other peers, and sends them the changes
/// of the shared tables (configuration manual 3.5). If two peers connect to each other at once, the connection opened
/// by the peer with the lower name is kept.
/// </summary>
internal sealed class PeerService(EventLoop loop, IReadOnlyList<PeersConfig> sections, StickTableSet tables)
    : IDisposable
{
    private const int Backlog = 128;
    private const long Reconnect = 1000;
    private const long HeartbeatAfter = 3000;
    private const long SilenceLimit = 5000;

    /// <summary>
    /// If no peer has sent a full resync within this time (ms), the local tables count as synchronized.
    /// </summary>
    private const long LearnLimit = 5000;

    /// <summary>
    /// Changes are collected for this long (ms), so that a busy entry is sent once and not for each request.
    /// </summary>
    private const long Collect = 10;

    /// <summary>
    /// The maximum number of bytes queued for a peer. Beyond it the connection is closed, and the next connection sends
    /// what is missing.
    /// </summary>
    private const int MaxWaiting = 64 << 20;

    private readonly List<Section> _sections = [];
    private readonly List<byte> _received = [];

    /// <summary>The runtime state of a peers section.</summary>
    public sealed class Section(PeersConfig config, List<(StickTable Table, string Name)> tables)
    {
        public PeersConfig Config => config;

        internal List<(StickTable Table, string Name)> Tables => tables;

        internal List<(int Fd, ListenerConfig Bind)> Listeners { get; } = [];

        internal List<Peer> Peers { get; } = [.. config.Peers.Select(p => new Peer(p))];

        internal ConcurrentQueue<(StickTable Table, StickEntry Entry)> Changes { get; } = new();

        internal int Scheduled;

        /// <summary>Counts the times that changes were sent.</summary>
        internal long Round { get; set; }

        /// <summary>
        /// The open connections that were accepted. After quick reloads, several come from earlier processes.
        /// </summary>
        internal List<Link> Accepted { get; } = [];

        /// <summary>
        /// True while this process is stopping but still receives its predecessor's tables, which it must pass to its
        /// successor.
        /// </summary>
        internal bool AwaitsPredecessor { get; set; }

        /// <summary>True once a peer has sent a full resync, or none did in time.</summary>
        internal bool Synchronized { get; set; }

        internal long Began { get; } = EventLoop.Now;
    }

    /// <summary>Another peer, or this process itself.</summary>
    public sealed class Peer(PeerConfig config)
    {
        public PeerConfig Config => config;

        internal Link? Link { get; set; }

        internal long Handshakes { get; set; }

        internal Dictionary<StickTable, long> Acknowledged { get; } = [];
    }

    /// <summary>A connection to a peer, including its handshake.</summary>
    internal sealed class Link(Section section, LinkStream stream, Peer? peer, bool ours)
    {
        public Section Section => section;

        public LinkStream Stream => stream;

        public Peer? Peer { get; set; } = peer;

        /// <summary>True if this process opened the connection.</summary>
        public bool Ours => ours;

        public PeerSession? Session { get; set; }

        public List<byte> Head { get; } = [];

        public List<byte> Out { get; } = [];

        public long LastIn { get; set; } = EventLoop.Now;

        public long LastOut { get; set; } = EventLoop.Now;

        public bool Closed { get; set; }

        /// <summary>True if the connection is to be closed once everything is sent.</summary>
        public bool Last { get; set; }
    }

    public IReadOnlyList<Section> Sections => _sections;

    /// <summary>The number of peers with a completed handshake.</summary>
    public int Connected => _sections.Sum(s => s.Peers.Count(p => p.Link?.Session is not null));

    /// <summary>Binds the listeners. Yields an error message for each that fails.</summary>
    public IEnumerable<string> Open()
    {
        foreach (var config in sections.Where(p => !p.Disabled))
        {
            var section = new Section(config, [.. tables.OfPeers(config.Name)]);
            _sections.Add(section);
            foreach (var bind in config.Binds)
            {
                int fd = ListenerSocket.Open(bind, Backlog, out string error);
                if (fd < 0)
                {
                    yield return $"Starting peers {config.Name}: {error}";
                    continue;
                }

                _ = ControlSocket.Adopt(fd);
                section.Listeners.Add((fd, bind));
            }
        }
    }

    /// <summary>Starts accepting and connecting. Called on the control thread.</summary>
    public void Start()
    {
        foreach (var section in _sections)
        {
            foreach (var (fd, bind) in section.Listeners)
            {
                loop.Add(fd, PollEvents.Readable, _ => Accept(section, fd, bind));
            }

            foreach (var (table, _) in section.Tables)
            {
                table.Changed = e => Note(section, table, e);
            }

            Tick(section);
        }
    }

    /// <summary>
    /// Sends all table entries to the new process, which already listens on the same address. Called at a soft stop.
    /// </summary>
    public void TeachSuccessor()
    {
        foreach (var section in _sections)
        {
            foreach (var (fd, bind) in section.Listeners)
            {
                Accept(section, fd, bind);
                loop.Remove(fd);
                ControlSocket.Close(fd);
            }

            section.Listeners.Clear();
            TeachSuccessor(section);
        }
    }

    private void TeachSuccessor(Section section)
    {
        var self = section.Peers.Find(p => p.Config.Name == section.Config.Local);
        section.AwaitsPredecessor = section.Accepted.Exists(l => EventLoop.Now - l.LastIn < SilenceLimit
            && (l.Session is null || (l.Peer == self && !l.Session.Taught)));
        if (section.AwaitsPredecessor)
        {
            loop.Schedule(Collect, () => TeachSuccessor(section));
            return;
        }

        section.Peers.Select(p => p.Link).OfType<Link>().Concat(section.Accepted).ToList().ForEach(End);
        section.Synchronized = true;
        if (section.Config.Binds is [var own, ..] && self is not null)
        {
            Connect(section, self,
                new(own.EndPoint) { UnixPath = own.UnixPath, Namespace = own.Namespace, Tls = self.Config.Server.Tls });
        }
    }

    /// <summary>
    /// Calls <paramref name="done"/> once the new process has the tables. An idle process would otherwise exit before
    /// that.
    /// </summary>
    public void WhenTaught(Action done)
    {
        if (_sections.Exists(static s => s.AwaitsPredecessor || s.Peers.Exists(p => p.Config.Name == s.Config.Local
            && p.Link is { Ours: true, Session: null or { Confirmed: false } } link
            && EventLoop.Now - link.LastOut < SilenceLimit)))
        {
            loop.Schedule(Collect, () => WhenTaught(done));
        }
        else
        {
            done();
        }
    }

    public void Dispose()
    {
        foreach (var section in _sections)
        {
            section.Listeners.ForEach(static l => ControlSocket.Close(l.Fd));
            section.Peers.Select(p => p.Link).OfType<Link>().Concat(section.Accepted).ToList().ForEach(End);
        }
    }

    /// <summary>Queues a changed entry. Called on any thread, under the lock of the entry's stripe.</summary>
    private void Note(Section section, StickTable table, StickEntry e)
    {
        section.Changes.Enqueue((table, e));
        if (Interlocked.Exchange(ref section.Scheduled, 1) == 0)
        {
            loop.Post(() => loop.Schedule(Collect, () => SendUpdates(section)));
        }
    }

    private void SendUpdates(Section section)
    {
        Volatile.Write(ref section.Scheduled, 0);
        var links = section.Peers.Select(p => p.Link).Where(l => l?.Session is not null).ToList();
        long now = EventLoop.Now;
        section.Round++;
        (StickTable Table, StickEntry Entry) change = default;
        Action<StickEntry> push = e =>
        {
            e.Round = section.Round;
            foreach (var link in links)
            {
                link!.Session!.Push(change.Table!, e, now);
            }
        };

        // The count is read once, because shards may add changes as fast as this loop removes them. Later changes
        // schedule another call.
        for (int i = section.Changes.Count; i > 0 && section.Changes.TryDequeue(out change); i--)
        {
            StickTable.TakeChange(change.Entry, push);
        }

        links.ForEach(l => Flush(l!));
    }

    /// <summary>
    /// Runs once a second. Connects to peers, sends heartbeats, and closes connections that have been silent too long.
    /// </summary>
    private void Tick(Section section)
    {
        loop.Schedule(Reconnect, () => Tick(section));
        long now = EventLoop.Now;
        section.Synchronized |= now - section.Began >= LearnLimit
            && !section.Peers.Exists(p => p.Link?.Session is { Asked: true });
        section.Accepted.FindAll(l => l.Session is null && now - l.LastIn > SilenceLimit).ForEach(End);
        foreach (var peer in section.Peers.Where(p => p.Config.Name != section.Config.Local))
        {
            if (peer.Link is not { } link)
            {
                if (section.Listeners.Count > 0 || section.Config.Binds.Count == 0)
                {
                    Connect(section, peer, peer.Config.Server);
                }
            }
            else if (now - link.LastIn > SilenceLimit)
            {
                End(link);
            }
            else if (!section.Synchronized && link.Session is { Asked: false } partial)
            {
                // That peer was reloaded at the same time, and has received its predecessor's tables by now.
                partial.AskForAll();
                Flush(link);
            }
            else if (link.Session is { } session && now - link.LastOut > HeartbeatAfter)
            {
                session.SendHeartbeat();
                Flush(link);
            }
        }
    }

    private void Connect(Section section, Peer peer, ServerLink server)
    {
        if (server.Connect() is not { } stream)
        {
            return;
        }

        var link = new Link(section, stream, peer, ours: true);
        peer.Link = link;
        link.Out.AddRange(ByteText.Bytes(string.Create(CultureInfo.InvariantCulture,
            $"HAProxyS 2.1\n{peer.Config.Name}\n{section.Config.Local} {Environment.ProcessId} 1\n")));
        loop.Add(stream.Fd, PollEvents.Readable | PollEvents.Writable, _ => OnReady(link));
    }

    private void Accept(Section section, int listener, ListenerConfig bind)
    {
        for (int fd = loop.Accept(listener); fd >= 0; fd = loop.Accept(listener))
        {
            var link = new Link(section, new(fd, bind), null, ours: false);
            section.Accepted.Add(link);
            loop.Add(fd, PollEvents.Readable, _ => OnReady(link));
        }
    }

    private void OnReady(Link link)
    {
        for (int i = 0; i < PeerSession.SliceBytes / LinkStream.Slice && !link.Closed; i++)
        {
            _received.Clear();
            if (!link.Stream.Receive(_received))
            {
                break;
            }

            link.LastIn = EventLoop.Now;
            if (_received.Count > 0)
            {
                Take(link, CollectionsMarshal.AsSpan(_received));
            }

            if (link.Stream.HasEnded)
            {
                // Send any last response or TLS alert, so that the peer learns the reason.
                Flush(link);
                End(link);
            }
        }

        if (!link.Closed)
        {
            Flush(link);
        }
    }

    private void Take(Link link, ReadOnlySpan<byte> clear)
    {
        bool staysOpen = link.Session is { } session ? session.Take(clear, link.LastIn) : Greet(link, clear);
        if (!staysOpen)
        {
            link.Last = true;
        }

        if (link.Session is { Taught: true })
        {
            link.Section.Synchronized = true;
        }
    }

    /// <summary>
    /// Processes bytes of the handshake. Returns false if the connection must be closed after the pending output.
    /// </summary>
    private bool Greet(Link link, ReadOnlySpan<byte> bytes)
    {
        const int Lines = 3;
        const int MaxLength = 1024;
        link.Head.AddRange(bytes);
        int wanted = link.Ours ? 1 : Lines;
        int end = -1;
        for (int i = 0; i < wanted; i++)
        {
            end = link.Head.IndexOf((byte)'\n', end + 1);
            if (end < 0)
            {
                return link.Head.Count < MaxLength;
            }
        }

        string[] lines = ByteText.Of([.. link.Head[..end]]).Split('\n');
        byte[] rest = [.. link.Head[(end + 1)..]];
        string status = link.Ours ? lines[0].Trim() : Judge(link, lines);
        if (!link.Ours)
        {
            link.Out.AddRange(ByteText.Bytes(status + "\n"));
        }

        if (status != "200")
        {
            return false;
        }

        Begin(link);
        return rest.Length == 0 || link.Session!.Take(rest, EventLoop.Now);
    }

    private static string Judge(Link link, string[] lines)
    {
        string[] protocol = lines[0].Split(' ');
        if (protocol is not ["HAProxyS", var version])
        {
            return "501";
        }

        if (version is not ("2.0" or "2.1"))
        {
            return "502";
        }

        var section = link.Section;
        if (lines[1] != section.Config.Local)
        {
            return "503";
        }

        string name = lines[2].Split(' ')[0];
        link.Peer = section.Peers.Find(p => p.Config.Name == name);
        if (link.Peer is null)
        {
            return "504";
        }

        // If both peers have connected to each other, only one connection is kept.
        bool theirs = name == section.Config.Local || string.CompareOrdinal(name, section.Config.Local) < 0;
        if (link.Peer.Link is { Ours: true } && !theirs)
        {
            return "300";
        }

        return "200";
    }

    private void Begin(Link link)
    {
        var peer = link.Peer!;
        bool self = peer.Config.Name == link.Section.Config.Local;
        if (peer.Link is { } before && before != link && !self)
        {
            End(before);
        }

        peer.Link = link;
        peer.Handshakes++;
        long now = EventLoop.Now;
        var session = new PeerSession(link.Section.Tables, () => link.Section.Synchronized)
        {
            Shard = peer.Config.Shard, Acknowledged = peer.Acknowledged,
        };
        link.Session = session;
        if (self && link.Ours)
        {
            // This connection goes to the new process of a reload.
            session.TeachAll(now, finish: true);
        }
        else if (!self)
        {
            // A peer with a shard has keys that the others lack.
            if (!link.Section.Synchronized || (peer.Config.Shard > 0 && peer.Handshakes == 1))
            {
                session.AskForAll();
            }

            session.TeachAll(now, finish: false, own: true);
        }
    }

    private void Flush(Link link)
    {
        if (link.Session is { } session)
        {
            if (!link.Last && link.Out.Count < PeerSession.SliceBytes)
            {
                session.TeachMore(EventLoop.Now);
            }

            session.EndRound(link.Section.Round);
            link.Out.AddRange(session.Out);
            session.Out.Clear();
        }

        int waiting = link.Out.Count;
        if (!link.Stream.SendFrom(link.Out) || (link.Last && link.Out.Count == 0) || link.Out.Count > MaxWaiting)
        {
            End(link);
            return;
        }

        if (link.Out.Count < waiting)
        {
            link.LastOut = EventLoop.Now;
        }

        loop.Modify(link.Stream.Fd, link.Stream.Interest(link.Out.Count > 0 || link.Session is { IsTeaching: true }));
    }

    private void End(Link link)
    {
        if (link.Closed)
        {
            return;
        }

        link.Closed = true;
        link.Section.Accepted.Remove(link);
        loop.Remove(link.Stream.Fd);
        link.Stream.Dispose();
        if (link.Peer?.Link == link)
        {
            link.Peer.Link = null;
        }
    }
}
