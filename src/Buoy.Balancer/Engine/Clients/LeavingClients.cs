using System.Net;
using Buoy.Linux;

namespace Buoy.Balancer.Engine;

/// <summary>
/// A soft stop for the HTTP clients of floating IPs that have moved to another node (design/pair.md, "A drain"). Each
/// leaves after its next response. Tunnels, TCP streams and the clients of other addresses stay.
/// </summary>
internal sealed unsafe class LeavingClients(ShardContext shard)
{
    private HashSet<IPAddress> _moved = [];

    public bool HasMoved(IPAddress local) => _moved.Contains(Sockets.Unmapped(local));

    /// <summary>The client has its own TCP connection to such an address. Outside a drain this costs no system call.
    /// </summary>
    public bool Contains(Stream* c) => _moved.Count > 0 && !c->Client.Has(LinkFlags.Stream)
        && shard.Config.Binds[c->Bind].Quic is null && Sockets.Local(c->Client.Fd) is { } at && HasMoved(at.Address);

    /// <summary>Replaces the addresses, and asks their present clients to leave.</summary>
    public void Follow(IPAddress[] moved, ICarriers carriers)
    {
        _moved = [.. moved];
        for (int i = 0; _moved.Count > 0 && i < shard.Clients.Capacity; i++)
        {
            var c = (Stream*)shard.Clients[i];
            bool isOpen = c->Client.Kind == LinkKind.Client && !c->Client.Has(LinkFlags.Dead);
            if (isOpen && c->State == StreamState.Carrier && OnCarrier(c))
            {
                carriers.BeginLeaving(c);
            }
            else if (isOpen && c->Has(StreamFlags.Http) && c->State is not (StreamState.Request or StreamState.Carrier))
            {
                OnRequest(c);
            }
        }
    }

    /// <summary>True: this HTTP/2 connection is to get its GOAWAY.</summary>
    public bool OnCarrier(Stream* c)
    {
        if (!Contains(c))
        {
            return false;
        }

        SocketOfProcess.MarkBusy(c->Client.Fd);
        return true;
    }

    /// <summary>An HTTP/1 request is under way.</summary>
    public void OnRequest(Stream* c)
    {
        if (!Contains(c) || c->Has(StreamFlags.Tunnel | StreamFlags.UpgradeRequest | StreamFlags.ConnectRequest))
        {
            return;
        }

        SocketOfProcess.MarkBusy(c->Client.Fd);

        // Headers that were sent have promised to keep the connection, so a close could cross the next request.
        c->Client.Flags |= c->Has(StreamFlags.Answered) ? LinkFlags.None : LinkFlags.CloseAfter;
    }

    /// <summary>Its response has ended and the connection stays, so <c>drain_idle</c> may close it.</summary>
    public void OnIdle(Stream* c)
    {
        if (Contains(c))
        {
            SocketOfProcess.MarkBusy(c->Client.Fd, isBusy: false);
        }
    }

    /// <summary>
    /// No server can be reached for a kept connection, which may be why the address has moved. If the connection closes
    /// without a response, the client repeats its request on the active node.
    /// </summary>
    public bool RepeatsElsewhere(Stream* c, int status) =>
        status == 503 && c->EndPhase == 'C' && c->Has(StreamFlags.NotFirst) && Contains(c);
}
