using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Servers;

namespace Buoy.Balancer.Engine.Multiplexing;

/// <summary>
/// A shard's HTTP/2 connections to servers, and whose requests each may carry (manual, "http-reuse"). Under
/// <c>safe</c> one is reserved for a client connection while it has streams, so that a slow client stalls nobody else;
/// under <c>never</c> for as long as that client stays. Under <c>safe</c> an HTTP/1 client's first request gets a
/// new one, because that client would not repeat it if an idle one turned out to be dead.
/// </summary>
internal sealed unsafe class Http2Pool(ShardContext shard, SniNames names, ServerSockets sockets)
{
    private readonly BalancerConfig _config = shard.Config;

    /// <summary>For each server, the connections that any client may use. The most recently used one is last.</summary>
    private readonly List<Http2Session>?[] _shared = new List<Http2Session>?[shard.Servers.Count];

    /// <summary>The newest reserved connection for each pair of server and client connection.</summary>
    private readonly Dictionary<long, Http2Session> _reserved = [];

    /// <summary>Whether no connection was ever added. Most shards can then skip the lookup.</summary>
    public bool IsUnused { get; private set; } = true;

    private static long Key(int server, int client) => ((long)client << 32) | (uint)server;

    private HttpReuse ReuseOf(int server) => _config.Proxies[_config.Servers[server].Proxy].HttpReuse;

    /// <summary>Adds a connection that was opened for one stream and may carry others.</summary>
    public void Add(Http2Session session, Stream* c)
    {
        IsUnused = false;
        session.IsSurplus = !c->Has(StreamFlags.NotFirst) && _shared[c->Server] is [_, ..];
        if (ReuseOf(c->Server) is HttpReuse.Never or HttpReuse.Safe)
        {
            Reserve(session, c);
        }
        else
        {
            (_shared[c->Server] ??= []).Add(session);
        }
    }

    /// <summary>
    /// Returns a connection to the stream's server that can take another stream, or null if there is none.
    /// </summary>
    public Http2Session? Take(Stream* c)
    {
        if (_reserved.TryGetValue(Key(c->Server, ConnectionOf(c)->Client.Index), out var own) && Fits(own, c))
        {
            return own;
        }

        bool needsNew = ReuseOf(c->Server) == HttpReuse.Safe && !c->Has(StreamFlags.NotFirst);
        var shared = needsNew ? null : _shared[c->Server];
        for (int i = (shared?.Count ?? 0) - 1; i >= 0; i--)
        {
            var session = shared![i];
            if (Fits(session, c))
            {
                if (ReuseOf(c->Server) == HttpReuse.Safe)
                {
                    shared.RemoveAt(i);
                    Reserve(session, c);
                }

                return session;
            }
        }

        return null;
    }

    private bool Fits(Http2Session session, Stream* c) => !session.HasEnded && session.Connection.CanOpenStream
        && !IsUsedUp(session) && names.Serves(session.MuxLink, c);

    private bool IsUsedUp(Http2Session session) => session.IsUnresponsive || sockets.IsRetired(session.MuxLink)
        || (_config.Servers[session.MuxLink->Server].MaxReuse is int max and >= 0 && session.Connection.Opened > max);

    private Stream* ConnectionOf(Stream* c)
    {
        if (c->Client.Has(LinkFlags.Stream))
        {
            return (Stream*)shard.Channels.StreamOf(&c->Client).MuxLink;
        }

        return c;
    }

    private void Reserve(Http2Session session, Stream* c)
    {
        var client = ConnectionOf(c);
        client->Flags |= ReuseOf(c->Server) == HttpReuse.Never ? StreamFlags.OwnsServers : StreamFlags.None;
        session.Client = client->Client.Index;
        _reserved[Key(c->Server, session.Client)] = session;
    }

    private bool IsNewestOfItsClient(Http2Session session) =>
        _reserved.GetValueOrDefault(Key(session.MuxLink->Server, session.Client)) == session;

    private void EndReservation(Http2Session session)
    {
        if (IsNewestOfItsClient(session))
        {
            _ = _reserved.Remove(Key(session.MuxLink->Server, session.Client));
        }
    }

    /// <summary>
    /// Called when a connection's last stream is over. Returns false if the connection is not worth keeping.
    /// </summary>
    public bool Keep(Http2Session session)
    {
        int server = session.MuxLink->Server;
        if (session.IsSingle || IsUsedUp(session) || IsFull(server, session))
        {
            return false;
        }

        if (_config.Servers[server].PoolPurgeDelay == 0 && ReuseOf(server) != HttpReuse.Never)
        {
            return false;
        }

        if (ReuseOf(server) == HttpReuse.Safe)
        {
            // A client may repeat a request once for each idle connection, so those must not pile up.
            if (session is { IsSurplus: true, Connection.Opened: 1 } && _shared[server] is [_, ..])
            {
                return false;
            }

            EndReservation(session);
            (_shared[server] ??= []).Add(session);
        }

        return ReuseOf(server) != HttpReuse.Never || IsNewestOfItsClient(session);
    }

    /// <summary>Whether this shard's share of <c>pool-max-conn</c> is used up.</summary>
    private bool IsFull(int server, Http2Session except)
    {
        int max = _config.Servers[server].PoolMaxConn, shards = shard.Plane.State.Shards, idle = 0;
        for (int i = 0; max > 0 && i < _shared[server]?.Count; i++)
        {
            if (_shared[server]![i] is { Live: 0 } other && other != except)
            {
                idle++;
            }
        }

        return max >= 0 && idle >= (max + shards - 1) / shards;
    }

    /// <summary>
    /// Removes and returns the connection to a server that a leaving client had reserved, or null if it had none.
    /// </summary>
    public Http2Session? TakeReserved(int server, Stream* client)
    {
        if (!_reserved.Remove(Key(server, client->Client.Index), out var session))
        {
            return null;
        }

        return session;
    }

    /// <summary>Removes a connection that is being closed.</summary>
    public void Remove(Http2Session session)
    {
        EndReservation(session);
        _ = _shared[session.MuxLink->Server]?.Remove(session);
    }
}
