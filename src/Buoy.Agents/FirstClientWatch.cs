using System.Net;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Network.Floating;

namespace Buoy.Agents;

/// <summary>What a failover's record wants to know of an address, and only its new holder can see.</summary>
/// <param name="isHeld">Whether a resource's address is still here.</param>
internal sealed class FirstClientWatch(EventLoop loop, AddressNode? node, Func<string, bool> isHeld) : IDisposable
{
    /// <summary>Clients are looked for so often at most, and so long, ms.</summary>
    private const int ClientPollMs = 10, ClientsMs = 10_000;

    /// <summary>
    /// Between two looks passes this many times what one took: the kernel's table of sockets grows with the machine,
    /// and this loop has leases to renew.
    /// </summary>
    private const int PollCostFactor = 10;

    /// <summary>
    /// With more addresses that come at once each would be looked at too seldom: the record names the first.
    /// </summary>
    private const int MaxAwaited = 3;

    /// <summary>An answer that was noticed later than this, ms, would be a wrong figure in the record.</summary>
    private const int ExactMs = 250;

    /// <summary>Addresses whose first client is awaited; the one looked at longest ago comes first.</summary>
    private readonly Queue<AwaitedClient> _awaited = new();
    private bool _isPolling;
    private SocketTable? _sockets;

    /// <summary>Addresses whose first client is awaited now.</summary>
    public int AwaitedClients => _awaited.Count;

    /// <param name="PolledAt">When nobody was connected yet, ms.</param>
    private sealed record AwaitedClient(string Id, IPAddress Address, long Until, long PolledAt);

    public void Dispose() => _sockets?.Dispose();

    public void NoteAnnounced(string id, IPAddress address)
    {
        if (node?.Cluster?.NoteStep($"{id} announced") == true && _awaited.Count < MaxAwaited
            && _awaited.All(a => a.Id != id))
        {
            _awaited.Enqueue(new AwaitedClient(id, address, EventLoop.Now + ClientsMs, EventLoop.Now));
            if (!_isPolling)
            {
                _isPolling = true;
                PollClients();
            }
        }
    }

    /// <summary>
    /// The first client that is connected with an address here has its first answer. One address at a time.
    /// </summary>
    private void PollClients()
    {
        while (_awaited.TryPeek(out var old) && (EventLoop.Now >= old.Until || !isHeld(old.Id)))
        {
            _awaited.Dequeue();
        }

        if (!_awaited.TryDequeue(out var next))
        {
            _isPolling = false;
            return;
        }

        long begin = EventLoop.NowMicros;
        try
        {
            _sockets ??= new SocketTable();
            if (_sockets.Flows(next.Address).Alive == 0)
            {
                _awaited.Enqueue(next with { PolledAt = EventLoop.Now });
            }
            else if (EventLoop.Now - next.PolledAt <= ExactMs)
            {
                _ = node!.Cluster?.NoteStep($"{next.Id} first answer");
            }
        }
        catch (LinuxException)
        {
            // The record does without.
        }

        long cost = (EventLoop.NowMicros - begin) / 1000;
        _ = loop.Schedule(Math.Max(ClientPollMs, cost * PollCostFactor), PollClients);
    }
}
