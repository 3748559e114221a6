using System.Net;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Network.Floating;

namespace Buoy.Agents;

/// <summary>
/// Notes in a failover's record when an address was announced and when its first client connected. Only the new active
/// node can observe this.
/// </summary>
/// <param name="isHeld">Returns whether a resource's address is still on this node.</param>
internal sealed class FirstClientWatch(EventLoop loop, AddressNode? node, Func<string, bool> isHeld) : IDisposable
{
    /// <summary>
    /// The shortest interval between polls for clients, and how long polling continues, in milliseconds.
    /// </summary>
    private const int ClientPollMs = 10, ClientsMs = 10_000;

    /// <summary>
    /// The pause between two polls is this many times the duration of a poll. The kernel's socket table grows with the
    /// machine, and this event loop also has to renew leases.
    /// </summary>
    private const int PollCostFactor = 10;

    /// <summary>
    /// The maximum number of addresses watched at once. With more, each would be polled too rarely, so the record
    /// covers only the first ones.
    /// </summary>
    private const int MaxAwaited = 3;

    /// <summary>
    /// A first client is not recorded if the previous poll was more than this many milliseconds ago, because its time
    /// would be inaccurate.
    /// </summary>
    private const int ExactMs = 250;

    /// <summary>The addresses whose first client is awaited. The one polled longest ago comes first.</summary>
    private readonly Queue<AwaitedClient> _awaited = new();
    private bool _isPolling;
    private SocketTable? _sockets;

    /// <summary>The number of addresses whose first client is awaited.</summary>
    public int AwaitedClients => _awaited.Count;

    /// <param name="PolledAt">The last time at which no client was connected yet, in milliseconds.</param>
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
    /// Polls one address for connections. Its first connected client is recorded as the "first answer".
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
            // The failover's record then omits this step.
        }

        long cost = (EventLoop.NowMicros - begin) / 1000;
        _ = loop.Schedule(Math.Max(ClientPollMs, cost * PollCostFactor), PollClients);
    }
}
