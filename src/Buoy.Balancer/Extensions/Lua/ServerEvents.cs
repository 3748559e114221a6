using System.Collections.Concurrent;
using Buoy.Balancer.Control;
using Buoy.Balancer.Health;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>
/// Detects the server events for <c>event_sub</c> on the control thread, and queues them for each Lua state that has
/// subscribed.
/// </summary>
internal sealed class ServerEvents
{
    private readonly ConcurrentDictionary<LuaState, Subscriber> _subscribers = new();
    private Dictionary<ServerRuntime, bool>? _wasUp;

    private sealed class Subscriber
    {
        public ConcurrentQueue<(string, object?)[]> Events { get; } = new();

        public volatile LuaCall? Reader;
    }

    /// <summary>
    /// Returns true for a state's first subscription. The state must then start a task that reads the events.
    /// </summary>
    public bool Subscribe(LuaState state) => _subscribers.TryAdd(state, new());

    public (string, object?)[]? Next(LuaCall call)
    {
        var subscriber = _subscribers[call.State];
        _ = Interlocked.Exchange(ref subscriber.Reader, call);
        return subscriber.Events.TryDequeue(out var next) ? next : null;
    }

    public void Compare(ControlPlane plane)
    {
        var isUp = plane.Servers.ToDictionary(static s => s, static s => s.Health.State != OperationalState.Stopped);
        foreach (var server in _wasUp?.Keys.Union(isUp.Keys) ?? [])
        {
            string? type = EventType(server, isUp);
            if (type is null)
            {
                continue;
            }

            foreach (var subscriber in _subscribers.Values)
            {
                subscriber.Events.Enqueue([
                    ("type", type), ("name", server.Config.Name), ("puid", server.Config.Id),
                    ("proxy_name", server.Backend.Config.Name), ("proxy_uuid", server.Backend.Config.Id)]);
                subscriber.Reader?.Shard!.Post(subscriber.Reader.Wake!);
            }
        }

        _wasUp = isUp;
    }

    /// <summary>Returns null if the server has not changed since the last comparison.</summary>
    private string? EventType(ServerRuntime server, Dictionary<ServerRuntime, bool> isUp)
    {
        if (!isUp.TryGetValue(server, out bool isUpNow))
        {
            return "SERVER_DEL";
        }

        if (!_wasUp!.TryGetValue(server, out bool wasUp))
        {
            return "SERVER_ADD";
        }

        if (isUpNow == wasUp)
        {
            return null;
        }

        return isUpNow ? "SERVER_UP" : "SERVER_DOWN";
    }
}
