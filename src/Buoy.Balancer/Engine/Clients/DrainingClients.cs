using System.Net;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Multiplexing;
using Buoy.Balancer.Engine.Streams;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Engine.Clients;

/// <summary>
/// Lets HTTP/1 clients leave without a close that races with a request, by closing each connection after its next
/// response. That applies to the clients of floating IPs that have moved to another node (design/pair.md, "A drain"),
/// and to all clients in a soft stop. Once a different configuration is in effect the clients are dismissed, which
/// means that idle connections are closed too. Tunnels and TCP streams stay.
/// </summary>
internal sealed unsafe class DrainingClients(ShardContext shard)
{
    /// <summary>
    /// How long a dismissed client may stay idle. At exactly one second, the close would race with the next request of
    /// every client that polls once a second.
    /// </summary>
    public const int MaxIdleMs = 1250;

    private HashSet<IPAddress> _moved = [];
    private bool _dismisses;

    public bool HasMoved(IPAddress local) => _moved.Contains(Sockets.Unmapped(local));

    /// <summary>
    /// Whether the client has its own TCP connection to an address that has moved. Outside a drain this costs no system
    /// call.
    /// </summary>
    public bool Contains(Stream* c) => _moved.Count > 0 && !c->Client.Has(LinkFlags.Stream)
        && shard.Config.Binds[c->Bind].Quic is null && Sockets.Local(c->Client.Fd) is { } at && HasMoved(at.Address);

    /// <summary>Replaces the addresses, and asks their present clients to leave.</summary>
    public void Follow(IPAddress[] moved, IMultiplexedConnections carriers)
    {
        _moved = [.. moved];
        _dismisses &= shard.Draining || _moved.Count > 0;
        for (int i = 0; _moved.Count > 0 && i < shard.Clients.Capacity; i++)
        {
            var c = (Stream*)shard.Clients[i];
            bool isOpen = c->Client.Kind == LinkKind.Client && !c->Client.Has(LinkFlags.Dead);
            if (isOpen && c->State == StreamState.Carrier && OnMultiplexed(c))
            {
                carriers.BeginLeaving(c);
            }
            else if (isOpen && c->Has(StreamFlags.Http) && c->State is not (StreamState.Request or StreamState.Carrier))
            {
                OnRequest(c);
            }
        }
    }

    /// <summary>Returns true if this HTTP/2 connection must be sent a GOAWAY.</summary>
    public bool OnMultiplexed(Stream* c)
    {
        if (!Contains(c))
        {
            return false;
        }

        ForeignSocket.MarkBusy(c->Client.Fd);
        return true;
    }

    /// <summary>Called when an HTTP/1 request is in progress.</summary>
    public void OnRequest(Stream* c)
    {
        if (!Contains(c) || MayBeTunnel(c))
        {
            return;
        }

        ForeignSocket.MarkBusy(c->Client.Fd);
        CloseAfterResponse(c);
    }

    /// <summary>
    /// Called when a response is complete and the connection stays open, so that <c>drain_idle</c> may close it.
    /// </summary>
    public void OnIdle(Stream* c)
    {
        if (Contains(c))
        {
            ForeignSocket.MarkBusy(c->Client.Fd, isBusy: false);
        }

        if (IsDismissed(c))
        {
            LimitIdleTime(c);
        }
    }

    public void BeginDismissal() => _dismisses = true;

    /// <summary>
    /// Asks a client that connected before the dismissal to leave. Returns true if its deadline has changed.
    /// </summary>
    public bool Dismiss(Stream* c)
    {
        if (c->State == StreamState.Carrier || !IsDismissed(c))
        {
            return false;
        }

        if (c->State == StreamState.Request)
        {
            LimitIdleTime(c);
            return true;
        }

        if (!MayBeTunnel(c))
        {
            CloseAfterResponse(c);
        }

        return false;
    }

    /// <summary>
    /// Whether a dismissed client could still send a request. It leaves out those that may stay for any time: a
    /// connection before its first request, and those that the configuration keeps.
    /// </summary>
    public bool MayAnySendRequest()
    {
        for (int i = 0; i < shard.Clients.Capacity; i++)
        {
            var c = (Stream*)shard.Clients[i];
            bool isOpen = c->Client.Kind == LinkKind.Client && !c->Client.Has(LinkFlags.Dead);
            if (isOpen && IsDismissed(c) && MaySendRequest(c))
            {
                return true;
            }
        }

        return false;
    }

    private bool MaySendRequest(Stream* c) => c->State switch
    {
        StreamState.Carrier => c->IdleFrom > 0 && shard.Config.Binds[c->Bind].Quic is null,
        StreamState.Request => c->Client.Has(LinkFlags.CloseAfter),
        StreamState.Closing => false,
        _ => !c->Client.Has(LinkFlags.CloseAfter) && !MayBeTunnel(c) && !KeepsIdle(c),
    };

    private bool IsDismissed(Stream* c) => _dismisses && c->Has(StreamFlags.Http) && !c->Client.Has(LinkFlags.Stream)
        && (shard.Draining || Contains(c));

    private bool KeepsIdle(Stream* c) =>
        shard.Config.Proxies[c->Frontend].IdleCloseOnResponse || shard.Config.Global.KeepsIdleClients;

    private static bool MayBeTunnel(Stream* c) =>
        c->Has(StreamFlags.Tunnel | StreamFlags.UpgradeRequest | StreamFlags.ConnectRequest);

    /// <summary>
    /// If the response headers were already sent, they have promised keep-alive, so the connection must stay open for
    /// the moment.
    /// </summary>
    private static void CloseAfterResponse(Stream* c)
    {
        if (!c->Has(StreamFlags.Answered))
        {
            c->Client.Flags |= LinkFlags.CloseAfter;
        }
    }

    /// <summary>
    /// Sets the flag from which <see cref="Deadlines"/> derives a short idle timeout. A connection that has had no
    /// request stays open, because no client retries its first request.
    /// </summary>
    private void LimitIdleTime(Stream* c)
    {
        if (c->Has(StreamFlags.NotFirst) && !KeepsIdle(c))
        {
            c->Client.Flags |= LinkFlags.CloseAfter;
        }
    }

    /// <summary>
    /// Whether no server could be reached for a keep-alive connection to a moved address, which may be why the address
    /// has moved. If the connection closes without a response, the client retries its request on the active node.
    /// </summary>
    public bool RepeatsElsewhere(Stream* c, int status) =>
        status == 503 && c->EndPhase == 'C' && c->Has(StreamFlags.NotFirst) && Contains(c);
}
