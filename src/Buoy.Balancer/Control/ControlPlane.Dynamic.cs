using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.State;
using Buoy.Linux;

namespace Buoy.Balancer.Control;

/// <content>
/// Adds and deletes servers at run time (management manual 9.3 <c>add server</c>, <c>del server</c>). Each server has
/// a slot in the tables that shards read; there are <see cref="ServerTable.Spare"/> more slots than the configuration
/// needs. A deleted server's slot is reused only when every shard has seen the lists without it, no connection to it
/// is open, and all fresh slots are taken. So anything that still refers to the slot, such as a queued log line,
/// refers to the right server.
/// </content>
public sealed partial class ControlPlane
{
    /// <summary>The delay before a deleted server's slot is checked again, in milliseconds.</summary>
    private const long ReleaseRetry = 1000;

    private readonly Queue<int> _freeSlots = [];

    /// <summary>The slot that a new server would get, or -1 if all are in use.</summary>
    internal int NextSlot
    {
        get
        {
            if (_byIndex.Count < State.Servers.Count)
            {
                return _byIndex.Count;
            }

            if (_freeSlots.TryPeek(out int slot))
            {
                return slot;
            }

            return -1;
        }
    }

    /// <summary>Adds a server whose index is <see cref="NextSlot"/>.</summary>
    internal void AddServer(ServerConfig config)
    {
        long now = EventLoop.Now;
        var backend = _proxies[config.Proxy];
        var s = new ServerRuntime(config, backend, config.Address) { CheckEnabled = false };
        if (s.Agent is { } agent)
        {
            s.Health.HasAgent = false;
            agent.Enabled = false;
        }

        if (config.Index == _byIndex.Count)
        {
            _byIndex.Add(s);
        }
        else
        {
            _freeSlots.Dequeue();
            _byIndex[config.Index] = s;
            foreach (var counter in Enum.GetValues<Counter>().Where(c => c != Counter.Count))
            {
                State.Counters.Clear(State.Counters.Server(config.Index), counter);
            }
        }

        s.Health.Begin(now, InitialFlagsOf(config));
        if (config.Observe != ObserveMode.None)
        {
            State.Observer ??= new TrafficObserver(State.Servers.Count) { Reached = OnErrors };
        }

        State.Observer?.Add(config);
        _dataPlane?.ServerAdded(config);

        // The slot may have been another server's.
        State.Servers.RetireConnections(config.Index);
        if (config.UnixPath is not null)
        {
            State.Servers.SetUnix(config.Index);
        }

        State.Config.Servers.Put(config.Index, config);
        backend.Config.Servers.Add(config);
        _servers.Add(s);
        backend.Servers = [.. backend.Servers, s];
        if (config.Track is not null)
        {
            Track(s, config.Track);
        }

        _operations.Publish(s, now);
        _operations.UpdateBackend(s, now);
        _checker.Add(s);
    }

    private static AdminFlags InitialFlagsOf(ServerConfig config)
    {
        if (config.Enabled)
        {
            return AdminFlags.None;
        }

        if (config.Disabled)
        {
            return AdminFlags.ConfiguredMaintenance | AdminFlags.ForcedMaintenance;
        }

        return AdminFlags.ForcedMaintenance;
    }

    /// <summary>Deletes a server. It must be in maintenance, and nothing may refer to it.</summary>
    internal void DeleteServer(ServerRuntime s)
    {
        _checker.Remove(s);
        Resolved.Remove(s);
        s.Tracked?.Trackers.Remove(s);

        // Servers that come and go are at the end.
        _servers.RemoveAt(_servers.LastIndexOf(s));
        s.Backend.Servers = s.Backend.Servers.FindAll(other => other != s);
        s.Backend.Config.Servers.Remove(s.Config);
        _changedBackends.Add(s.Backend.Config.Index);
        Flush();
        Release(s.Config.Index);
    }

    /// <summary>
    /// Returns how many streams use a server or are queued for it, over all shards. Idle connections do not count,
    /// because shards close them as soon as they learn that the server is in maintenance.
    /// </summary>
    internal long Attached(int server)
    {
        var c = State.Counters;
        return c.Sum(c.Server(server), Counter.SessionsCurrent) + c.Sum(c.Server(server), Counter.QueueCurrent);
    }

    private void Release(int slot)
    {
        if (_dataPlane is null)
        {
            _freeSlots.Enqueue(slot);
            return;
        }

        _dataPlane.Ping(() => _loop.Post(() =>
        {
            if (Attached(slot) + State.Counters.Sum(State.Counters.Server(slot), Counter.IdleConnections) == 0)
            {
                _freeSlots.Enqueue(slot);
            }
            else
            {
                _loop.Schedule(ReleaseRetry, () => Release(slot));
            }
        }));
    }

    internal void CheckNow(ServerRuntime server) => _checker.CheckWithin(server, 0);
}
