using System.Net;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Splice;
using static Buoy.Balancer.Engine.StreamCounters;

namespace Buoy.Balancer.Engine;

/// <summary>
/// Protected connections that another balancer has accepted: on another node, or before a reload or a crash. They
/// become streams without sockets here, so that they are counted, limited, closed and logged as any other.
/// </summary>
internal sealed unsafe class AdoptedStreams<TPoller>(
    ShardContext shard, Acceptor<TPoller> acceptor, SessionAccounting accounts, SessionList sessions,
    ClientDestinations destinations)
    where TPoller : struct, IPoller
{
    private readonly Dictionary<ulong, long> _names = [];
    private readonly Dictionary<long, ulong> _tags = [];
    private readonly Dictionary<ulong, ServerConfig> _servers = [];

    /// <summary>A balancer that begins to serve first corrects what it found out while it stood by.</summary>
    private const int SettleMs = 1000;
    private int _listed = -1;

    /// <summary>The same for the same names in every process and release (FNV-1a).</summary>
    public static ulong KeyOf(BalancerConfig config, ServerConfig server) =>
        Encoding.UTF8.GetBytes($"{config.Proxies[server.Proxy].Name}/{server.Name}")
            .Aggregate(0xCBF29CE484222325ul, static (hash, b) => (hash ^ b) * 0x100000001B3);

    /// <summary>What the daemon calls a stream.</summary>
    public ulong TagOf(Stream* c) => _tags.GetValueOrDefault(sessions.NameOf(c), (ulong)sessions.NameOf(c));

    /// <summary>The stream of a tag, for the last time; null: it is gone.</summary>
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

    /// <summary>The daemon is gone, and its tags with it.</summary>
    public void Forget()
    {
        _names.Clear();
        _tags.Clear();
    }

    /// <summary>Makes a stream of it. A server that this configuration does not have stays unnamed.</summary>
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

        // It may be older than this machine's clock, and a time that is not above 0 means "not yet".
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

        // The log has all its bytes, the counters only those from here on.
        c->BytesIn = (long)m.End.FromClient;
        c->BytesOut = (long)m.End.FromServer;
        accounts.Adopt(c, source, to);
        _names[m.Tag] = sessions.NameOf(c);
        _tags[sessions.NameOf(c)] = m.Tag;
        CloseIf(m.Tag, SettleMs, 'D', () => server is not null && WasShutDown(server));

        // The process before a reload may have accepted for a moment longer.
        if (shard.Config.Global.HardStopAfter is > 0 and var limit && shard.Plane.State.ReloadedAt is { } reload)
        {
            CloseIf(m.Tag, (long)limit, 'K', () => m.Settings.BegunAt < reload + SettleMs);
        }
    }

    /// <summary>A change of state would have ended the connection, had it been here by then.</summary>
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

        // Generated lists give a name to another machine, and earlier releases name no server.
        bool IsThere(ServerConfig s) => at.Equals(SpliceProbes.AddressOf(shard.Servers[s.Index]));
        if (_servers.GetValueOrDefault(key) is { } named)
        {
            return config.Proxies[named.Proxy].Servers.Prepend(named).FirstOrDefault(IsThere, named);
        }

        return all.Where(IsThere).OrderBy(s => s.Proxy != (frontend.DefaultBackend ?? frontend.Index)).FirstOrDefault();
    }
}
