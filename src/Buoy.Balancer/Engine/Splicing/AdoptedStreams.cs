using System.Net;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Streams;
using Buoy.Splice;
using static Buoy.Balancer.Engine.Streams.StreamCounters;

namespace Buoy.Balancer.Engine.Splicing;

/// <summary>
/// Protected connections that another balancer has accepted: on another node, or before a reload or a crash. They
/// become streams without sockets here, so that they are counted, limited, closed and logged as any other.
/// </summary>
internal sealed unsafe class AdoptedStreams(
    ShardContext shard, Acceptor acceptor, SessionAccounting accounts, SessionList sessions,
    ClientDestinations destinations)
{
    private readonly Dictionary<ulong, long> _names = [];
    private readonly Dictionary<long, ulong> _tags = [];
    private readonly Dictionary<ulong, ServerConfig> _servers = [];

    /// <summary>
    /// The time in ms for health checks to correct the server states after a standby balancer starts serving. Those
    /// states date from its time on standby.
    /// </summary>
    private const int SettleMs = 1000;
    private int _listed = -1;

    /// <summary>
    /// Hashes the backend's and the server's name (FNV-1a). The result is the same in every process and release.
    /// </summary>
    public static ulong KeyOf(BalancerConfig config, ServerConfig server) =>
        Encoding.UTF8.GetBytes($"{config.Proxies[server.Proxy].Name}/{server.Name}")
            .Aggregate(0xCBF29CE484222325ul, static (hash, b) => (hash ^ b) * 0x100000001B3);

    /// <summary>Returns the tag by which the daemon identifies the stream.</summary>
    public ulong TagOf(Stream* c) => _tags.GetValueOrDefault(sessions.NameOf(c), (ulong)sessions.NameOf(c));

    /// <summary>
    /// Returns the stream with this tag and forgets the tag. Returns null if the stream no longer exists.
    /// </summary>
    public Stream* Take(ulong tag)
    {
        if ((tag & SpliceMessage.Adopted) == 0)
        {
            return sessions.Find((long)tag);
        }

        if (_names.Remove(tag, out long name) && _tags.Remove(name))
        {
            return sessions.Find(name);
        }

        return null;
    }

    /// <summary>Forgets all tags. Called when the connection to the daemon is lost.</summary>
    public void Forget()
    {
        _names.Clear();
        _tags.Clear();
    }

    /// <summary>
    /// Creates a stream for the connection. If its server is not in this configuration, the stream has none.
    /// </summary>
    public void Adopt(SpliceMessage m)
    {
        if (m.Entries.Select(static e => new IPEndPoint(e.Address.Address, e.Number)).ToArray()
            is not [var client, var front, var source, var to])
        {
            return;
        }

        var c = acceptor.Adopt(client, front);
        if (c == null)
        {
            return;
        }

        SocketAddressBytes local = default;
        _ = Sockets.Write(front.Address, front.Port, &local);
        destinations.Keep(c, local);
        long age = m.Settings.BegunAt > 0 ? DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - m.Settings.BegunAt : 0;

        // The connection may be older than this machine's monotonic clock, and a time that is not above 0 means "not
        // yet".
        c->Begin = c->IdleFrom = shard.Now - Math.Max(0, age);
        c->RequestAt = c->QueueAt = c->ConnectAt = Math.Max(1, c->Begin);
        c->State = StreamState.Spliced;
        c->Flags |= StreamFlags.InTransaction;
        var server = ServerOf(m.Settings.ServerKey, to, shard.Config.Proxies[c->Frontend]);
        if (server is not null)
        {
            accounts.EnterBackend(c, server.Proxy);
            c->Server = server.Index;
            c->ServerCounters = shard.Counters.Block(shard.Id, shard.Counters.Server(server.Index));
            Arrive(c);
            Settle(c, shard.Now);
            shard.Plane.AddConnection(server.Index);
            c->Flags |= StreamFlags.HoldsServer;
        }

        // The log shows all bytes of the connection, while the counters count only those after the adoption.
        c->BytesIn = (long)m.End.FromClient;
        c->BytesOut = (long)m.End.FromServer;
        accounts.Adopt(c, source, to);
        _names[m.Tag] = sessions.NameOf(c);
        _tags[sessions.NameOf(c)] = m.Tag;
        CloseIf(m.Tag, SettleMs, 'D', () => server is not null && WasShutDown(server));

        // The old process may have accepted connections for a moment after the reload.
        var limit = shard.Config.Global.HardStopAfter;
        if (limit > 0 && shard.Plane.State.ReloadedAt is { } reload)
        {
            CloseIf(m.Tag, (long)limit, 'K', () => m.Settings.BegunAt < reload + SettleMs);
        }
    }

    /// <summary>
    /// Whether a server's change of state would have closed the connection, had it been adopted by then.
    /// </summary>
    private bool WasShutDown(ServerConfig server) => shard.Servers[server.Index].HasEndedSessions || (server.Backup
        && shard.Config.Proxies[server.Proxy].Servers.Any(s => shard.Servers[s.Index].HasEndedBackups));

    /// <summary>Closes a connection if the reason holds both now and after the delay.</summary>
    private void CloseIf(ulong tag, long delayMs, char cause, Func<bool> reason)
    {
        void Close()
        {
            var c = _names.TryGetValue(tag, out long name) ? sessions.Find(name) : null;
            if (c != null && reason())
            {
                c->NoteEnd(cause, '-');
                shard.Plane.Splices!.Send(new SpliceMessage(SpliceMessageKind.Close, tag));
            }
        }

        if (reason())
        {
            _ = Task.Delay(TimeSpan.FromMilliseconds(delayMs)).ContinueWith(
                _ => shard.Plane.Mailboxes[shard.Id].Post(new Command(CommandKind.Ping, Payload: (Action)Close)),
                TaskScheduler.Default);
        }
    }

    private ServerConfig? ServerOf(ulong key, IPEndPoint at, ProxyConfig frontend)
    {
        var config = shard.Config;
        var all = config.Proxies.Where(static p => p is { HasBackend: true, Mode: ProxyMode.Tcp, Udp: null })
            .SelectMany(static p => p.Servers);
        int version = config.Proxies.Sum(static p => p.Servers.Version);
        if (_listed != version)
        {
            _listed = version;
            _servers.Clear();
            foreach (var server in all)
            {
                _servers[KeyOf(config, server)] = server;
            }
        }

        // A generated server list may give the name to another machine, and a reload may rename a server.
        bool IsThere(ServerConfig s) => at.Equals(SpliceProbes.AddressOf(shard.Servers[s.Index]));
        if (_servers.GetValueOrDefault(key) is { } named)
        {
            return config.Proxies[named.Proxy].Servers.Prepend(named).FirstOrDefault(IsThere, named);
        }

        return all.Where(IsThere).OrderBy(s => s.Proxy != (frontend.DefaultBackend ?? frontend.Index)).FirstOrDefault();
    }
}
