using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Engine.Streams;

/// <summary>The streams of a shard as the runtime API lists and names them.</summary>
internal sealed unsafe class SessionList(ShardContext shard, Deadlines deadlines, ClientDestinations destinations)
{
    private const int GenerationShift = 24;
    private const int ShardShift = 48;
    private const long Low24 = (1L << GenerationShift) - 1;
    private readonly ShardContext _shard = shard;
    private readonly LinkSlab _clients = shard.Clients;
    private readonly Deadlines _deadlines = deadlines;
    private readonly ClientDestinations _destinations = destinations;

    /// <summary>Adds all streams of this shard to the caller's list, which is also used as the lock.</summary>
    public void AddTo(List<SessionInfo> into)
    {
        lock (into)
        {
            for (int i = 0; i < _clients.Capacity; i++)
            {
                var c = (Stream*)_clients[i];
                if (c->Client.Kind == LinkKind.Client && !c->Client.Has(LinkFlags.Dead)
                    && c->State is not (StreamState.Request or StreamState.Carrier))
                {
                    into.Add(Describe(c));
                }
            }
        }
    }

    private SessionInfo Describe(Stream* c)
    {
        var s = c->ServerLink;
        long due = _deadlines.Of(c, out _);
        var source = Sockets.Read(&c->Address);
        var destination = Sockets.Local(c->Client.Fd) ?? _destinations.Of(c);
        var serverSource = s != null ? Sockets.Local(s->Fd) : null;
        long expiresIn = due == Deadlines.Never ? -1 : Math.Max(0, due - _shard.Now);
        long serverIdle = s != null ? _shard.Now - s->LastActivity : -1;
        int serverFd = s != null ? s->Fd : -1;
        return new SessionInfo(
            NameOf(c), c->Frontend, c->Bind, c->Backend, c->Server, source, destination, serverSource,
            c->State.ToString(), _shard.Now - c->Begin, expiresIn,
            (_shard.Now - c->Client.LastActivity, serverIdle), c->Client.Fd, serverFd, c->Retries,
            c->BytesIn, c->BytesOut);
    }

    /// <summary>Returns the stream's ID, which packs its shard, generation and index into one number.</summary>
    public long NameOf(Stream* c) =>
        ((long)(_shard.Id + 1) << ShardShift) | ((c->Client.Generation & Low24) << GenerationShift)
        | (uint)c->Client.Index;

    /// <summary>Returns the shard that owns the stream with this ID.</summary>
    public static int ShardOf(long name) => (int)(name >> ShardShift) - 1;

    /// <summary>Returns the stream with this ID, or null if it belongs to another shard or no longer exists.</summary>
    public Stream* Find(long name)
    {
        int index = (int)(name & Low24);
        if (ShardOf(name) != _shard.Id || index >= _clients.Capacity)
        {
            return null;
        }

        var c = (Stream*)_clients[index];
        if (c->Client.Kind == LinkKind.Client && !c->Client.Has(LinkFlags.Dead) && NameOf(c) == name)
        {
            return c;
        }

        return null;
    }
}
