using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Balance;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Servers;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Engine.Extensions;

/// <summary>An extension with work of its own on each shard.</summary>
internal interface IShardExtension : IExtension
{
    /// <summary>Called on the shard's thread, before its first client.</summary>
    void Start(ShardServices shard);
}

/// <summary>
/// The services that a shard offers to extensions. Except for <see cref="Post"/>, they may be used only on the shard's
/// thread.
/// </summary>
internal abstract unsafe class ShardServices(
    ShardContext context, RuleStreams streams, TimerWheel wheel, RunQueue runQueue, ServerChooser chooser,
    ServerQueue queue)
{
    private uint _seed;

    public ShardContext Context => context;

    public RuleStreams Streams => streams;

    public TimerWheel Wheel => wheel;

    public RunQueue RunQueue => runQueue;

    public long Now => context.Now;

    public SpareBuffers Spare => field ??= new();

    public void Post(Action work) =>
        context.Plane.Mailboxes[context.Id].Post(new Command(CommandKind.Ping, Payload: work));

    /// <summary>
    /// Picks a server with a free slot by the backend's algorithm, avoiding <c>avoid</c> if possible. Returns a
    /// negative number if there is none.
    /// </summary>
    public int PickServer(int backend, int avoid, uint? hash)
    {
        if (context.Plane.Pickers.Current[backend] is not { Any: true } picker)
        {
            return -1;
        }

        _seed += 0x9E3779B9;
        return picker.Pick(context.Plane, new PickKey(hash.HasValue, hash ?? 0, avoid, _seed));
    }

    /// <summary>Gives the request a server, at once or when its turn in the backend's queue has come.</summary>
    public void Dispatch(SideRequest request)
    {
        var plane = context.Plane;
        int server = chooser.Choose(request);
        if (!chooser.HasAny(request.Backend)
            || (server >= 0 && !plane.Queues.IsAnyAwaited(request.Backend) && plane.TakePlace(server)))
        {
            request.Assign(server);
            return;
        }

        queue.Join(request, server >= ServerPicker.None ? -1 : ServerPicker.WaitFor(server));

        // Another shard may have freed a connection slot before it could see this request.
        ServeQueue(request.Backend);
    }

    /// <summary>Takes the request out of the queue, if it is there.</summary>
    public void Withdraw(SideRequest request) => queue.Leave(request);

    /// <summary>Gives back a request's connection slot at that server.</summary>
    public void Release(ServerConfig server)
    {
        context.Plane.RemoveConnection(server.Index);
        ServeQueue(server.Proxy);
    }

    /// <summary>
    /// Always goes through the mailbox, even on this shard, because the caller may be in the middle of a stream's
    /// rules.
    /// </summary>
    private void ServeQueue(int backend)
    {
        int next = context.Plane.Queues.Next(backend, 0);
        if (next >= 0)
        {
            context.Plane.Mailboxes[next].Post(new Command(CommandKind.Serve, backend));
        }
    }

    /// <summary>Begins to connect to a server of the configuration, with its TLS.</summary>
    public void Connect(SideLink owner, ServerConfig server, string? serverName)
    {
        owner.Secure = below => context.Plane.Channels?.Connect(server, below, serverName);
        Connect(owner, context.Servers.AddressOf(server.Index), context.Servers[server.Index].Port, server.UnixPath);
    }

    /// <summary>
    /// Begins to connect to an address or a Unix socket. The owner's <see cref="SideLink.OnTurn"/> is called with the
    /// result.
    /// </summary>
    public abstract void Connect(SideLink owner, IPAddress? address, int port, string? path);

    /// <summary>
    /// Takes over a datagram socket. The owner's <see cref="SideLink.OnTurn"/> is called while it is readable, and must
    /// read it.
    /// </summary>
    public abstract bool WatchDatagrams(SideLink owner, int fd);

    /// <summary>Stops polling the owner's socket. It stays open for sending.</summary>
    public abstract void Unwatch(SideLink owner);

    public abstract Link* LinkOf(SideLink owner);

    public abstract void Close(SideLink owner);
}
