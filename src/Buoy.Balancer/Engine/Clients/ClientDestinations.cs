using System.Net;
using Buoy.Balancer.Engine.Io;

namespace Buoy.Balancer.Engine.Clients;

/// <summary>
/// Stores the destination addresses that a PROXY header or a rule has set for clients. It stays empty if none does.
/// </summary>
internal sealed unsafe class ClientDestinations(ShardContext shard)
{
    private readonly LinkSlab _clients = shard.Clients;
    private SocketAddressBytes[] _kept = [];

    public void Keep(Stream* c, in SocketAddressBytes destination)
    {
        if (_kept.Length <= c->Client.Index)
        {
            Array.Resize(ref _kept, Math.Max((2 * c->Client.Index) + 1, _clients.Capacity));
        }

        _kept[c->Client.Index] = destination;
    }

    /// <summary>
    /// Called for a new connection or a new request. An all-zero destination means that the socket's address applies.
    /// </summary>
    public void Reset(Stream* c, in SocketAddressBytes destination = default)
    {
        if (c->Client.Index < _kept.Length)
        {
            _kept[c->Client.Index] = destination;
        }
    }

    /// <summary>
    /// Returns the destination that a PROXY header or a rule has set, or all zeros if the socket's address applies.
    /// </summary>
    public SocketAddressBytes Kept(Stream* c) => c->Client.Index < _kept.Length ? _kept[c->Client.Index] : default;

    /// <summary>Where the client connected to: by its PROXY header or a rule, else by its socket.</summary>
    public SocketAddressBytes BytesOf(Stream* c)
    {
        if (Sockets.IsSet(Kept(c)))
        {
            return Kept(c);
        }

        return Sockets.OriginalDestination(c->Client.Fd);
    }

    public IPEndPoint? Of(Stream* c)
    {
        var destination = BytesOf(c);
        return Sockets.Read(&destination);
    }
}
