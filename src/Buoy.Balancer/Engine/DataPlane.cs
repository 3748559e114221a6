using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Multiplexing;
using Buoy.Balancer.Engine.Splicing;
using Buoy.Balancer.Logging;
using Buoy.Balancer.State;
using Buoy.Linux;

namespace Buoy.Balancer.Engine;

/// <summary>
/// The data plane: <see cref="BalancerState.Shards"/> threads, each with its own listeners, connections and poller.
/// Construct it, call <see cref="Bind()"/> and <see cref="Start"/>, and later <see cref="StopListening"/>. Then wait
/// until <see cref="ActiveConnections"/> is 0, and call <see cref="Dispose"/>. The state's tables belong to the caller
/// and must outlive the data plane.
/// </summary>
public sealed class DataPlane : IDataPlane
{
    private readonly BalancerState _state;
    private readonly Plane _plane;
    private readonly IShard[] _shards;
    private readonly SharedListeners _shared;
    private readonly List<ListeningSocket> _listening = [];
    private InheritedListeners? _inherited;
    private bool _started;
    private bool _stopped;
    private int _disposed;

    /// <summary>
    /// Throws <see cref="NotSupportedException"/> for a balance algorithm that the engine does not implement. The
    /// parser already refuses those.
    /// </summary>
    /// <param name="local">
    /// Serves HTTP requests that the balancer answers itself (stats), or null if there is no such service.
    /// </param>
    public DataPlane(BalancerState state, ILogSink logs, ILocalService? local)
        : this(state, logs, local, null)
    {
    }

    internal DataPlane(BalancerState state, ILogSink logs, ILocalService? local, IChannelFactory? channels)
    {
        _state = state;
        _plane = new Plane(state, logs, local, channels);
        _shared = new SharedListeners(state.Config);
        _shards = OpenShards();
        _plane.Mailboxes = [.. _shards];
        _plane.Splices = SpliceDaemonClient.Open(_plane);
    }

    private IShard[] OpenShards()
    {
        var shards = new List<IShard>(_state.Shards);
        try
        {
            for (int i = 0; i < _state.Shards; i++)
            {
                shards.Add(new Shard(_plane, i));
                shards[i].Open();
            }

            return [.. shards];
        }
        catch (LinuxException)
        {
            shards.ForEach(static s => s.Dispose());
            throw;
        }
    }

    /// <inheritdoc/>
    public int ActiveConnections => _plane.ActiveConnections + _plane.Udp.Flows;

    /// <inheritdoc/>
    public IReadOnlyList<(ProxyConfig Proxy, BindConfig Bind, string Error)> Bind()
    {
        var failed = Bind(_state.Config.Binds.Where(static b => b.Quic is null).Concat(_state.Config.UdpBinds));
        if (_plane.Transport is { } transport)
        {
            failed = [.. failed, .. Bind(transport)];
        }

        _inherited?.CloseRest();
        return failed;
    }

    /// <inheritdoc/>
    public IReadOnlyList<(ProxyConfig Proxy, BindConfig Bind, string Error)> Bind(IEnumerable<BindConfig> binds)
    {
        var config = _state.Config;
        return [.. from bind in binds
                   where !config.Proxies[bind.Proxy].Disabled
                   let error = config.Proxies[bind.Proxy].Udp is null ? Bind(bind) : _plane.Udp.Bind(bind, _listening)
                   where error.Length > 0
                   select (config.Proxies[bind.Proxy], bind, error)];
    }

    /// <summary>Clients fall back to TCP, so a QUIC bind fails the start only if nothing else listens.</summary>
    private List<(ProxyConfig, BindConfig, string)> Bind(ITransport transport)
    {
        var config = _state.Config;
        var failed = transport.Bind(_plane, _inherited);
        _listening.AddRange(transport.Listening);
        _state.Quic.Unbound = failed;
        if (failed.Count < config.Binds.Count(b => !config.Proxies[b.Proxy].Disabled))
        {
            return [];
        }

        return failed.ConvertAll(f => (config.Proxies[f.Bind.Proxy], f.Bind, f.Error));
    }

    private string Bind(BindConfig bind)
    {
        if (bind.Quic is not null)
        {
            // An older process frees no UDP port when it pauses, so a second attempt would end the same way.
            return _state.Quic.Unbound.Find(f => f.Bind == bind).Error;
        }

        var config = _state.Config;
        var inherited = _inherited?.Take(config, bind) ?? [];
        _listening.AddRange(inherited.Select(fd => new ListeningSocket(fd, bind.Interface ?? "")));
        string problem = "";
        if (ListenerFactory.PerShard(config, bind))
        {
            // There may be more inherited sockets than shards. Connections wait in each, so all of them must still be
            // accepted from.
            for (int i = 0; i < inherited.Count; i++)
            {
                _shards[i % _shards.Length].AddListener(inherited[i], bind, shared: false);
            }

            foreach (var shard in _shards.Skip(inherited.Count))
            {
                int fd = ListenerFactory.Open(config, bind, out problem);
                if (fd < 0)
                {
                    return problem;
                }

                _listening.Add(new ListeningSocket(fd, bind.Interface ?? ""));
                shard.AddListener(fd, bind, shared: false);
            }

            return "";
        }

        int one = inherited.Count > 0 ? inherited[0] : ListenerFactory.Open(config, bind, out problem);
        if (one < 0)
        {
            return problem;
        }

        if (inherited.Count == 0)
        {
            _listening.Add(new ListeningSocket(one, ""));
        }

        _shared.Add(one, bind);
        foreach (var shard in _shards)
        {
            shard.AddListener(one, bind, shared: true);
        }

        return "";
    }

    /// <inheritdoc/>
    public void Adopt(IReadOnlyList<ListeningSocket> sockets) =>
        (_inherited ??= new InheritedListeners()).Add([.. sockets.Where(s => !_plane.Udp.Adopt(s))]);

    /// <inheritdoc/>
    public IReadOnlyList<ListeningSocket> Listening => Volatile.Read(ref _stopped) ? [] : _listening;

    /// <inheritdoc/>
    public void Start()
    {
        _started = true;
        _plane.Pickers.Refresh([.. Enumerable.Range(0, _state.Config.Proxies.Count)]);
        foreach (var shard in _shards)
        {
            shard.Start();
        }

        _plane.Splices?.Serve(true);
    }

    /// <inheritdoc/>
    public void ServersChanged(int[] backends)
    {
        _plane.Pickers.Refresh(backends);
        PostAll(new Command(CommandKind.ServersChanged, Payload: backends));
    }

    /// <inheritdoc/>
    public void ServerAdded(ServerConfig server) => _plane.Prepare(server);

    /// <inheritdoc/>
    public void ShutdownSessions(int server, bool asked)
    {
        // The queue is served only once all shards are done. Otherwise a late shard would also close the streams that
        // have just left the queue.
        int backend = _state.Config.Servers[server].Proxy;
        Interlocked.Increment(ref _plane.Shutdowns[backend]);

        // The shards must first learn that the server is down, or its freed connection slots would go to queued
        // streams.
        ServersChanged([backend]);
        PostAll(new Command(CommandKind.ShutdownSessions, server, Flag: asked));
        Ping(() =>
        {
            Interlocked.Decrement(ref _plane.Shutdowns[backend]);
            _shards[0].Post(new Command(CommandKind.Serve, backend));
        });
    }

    /// <inheritdoc/>
    public void DrainAddresses(System.Net.IPAddress[] moved, bool closesIdle) =>
        PostAll(new Command(CommandKind.DrainAddresses, Flag: closesIdle, Payload: moved));

    /// <inheritdoc/>
    public void CloseBlocked() => PostAll(new Command(CommandKind.CloseBlocked));

    /// <inheritdoc/>
    public void FindKeptClients(Action<bool> reply)
    {
        bool isFound = false;
        var answered = AfterAll(() => reply(Volatile.Read(ref isFound)));
        PostAll(new Command(CommandKind.FindKeptClients, Payload: (Action<bool>)(isHere =>
        {
            if (isHere)
            {
                Volatile.Write(ref isFound, true);
            }

            answered();
        })));
    }

    /// <inheritdoc/>
    public string? ReachedLimit(BindConfig bind) => _plane.Admissions.ReachedLimit(bind);

    /// <inheritdoc/>
    public void StopListening()
    {
        if (_stopped)
        {
            return;
        }

        _stopped = true;
        _plane.Splices?.Serve(false);
        if (!_started)
        {
            _shared.Close();
            return;
        }

        int left = _shards.Length;
        PostAll(new Command(CommandKind.StopListening, Payload: (Action)(() =>
        {
            if (Interlocked.Decrement(ref left) == 0)
            {
                _shared.Close();
            }
        })));
    }

    /// <inheritdoc/>
    public void SetFrontend(int proxy, bool enabled)
    {
        if (enabled && !_shared.Resume(proxy))
        {
            return;
        }

        if (!enabled)
        {
            _shared.Announce(proxy);
        }

        PostAll(new Command(CommandKind.SetFrontend, proxy, Flag: enabled));
        if (!enabled)
        {
            Ping(() => _shared.Pause(proxy));
        }
    }

    /// <inheritdoc/>
    public void SetMaxConn(int proxy, int maxConn)
    {
        Volatile.Write(ref proxy < 0 ? ref _plane.MaxConn : ref _plane.FrontendMaxConn[proxy], maxConn);
        PostAll(new Command(CommandKind.Resume));
    }

    /// <inheritdoc/>
    public void SetTlsAcceptRate(int perSecond)
    {
        Volatile.Write(ref _plane.TlsAcceptRate, perSecond);
        PostAll(new Command(CommandKind.Resume));
    }

    /// <inheritdoc/>
    public void SetAcceptRate(int perSecond)
    {
        Volatile.Write(ref _plane.AcceptRate, perSecond);
        PostAll(new Command(CommandKind.Resume));
    }

    /// <inheritdoc/>
    public void Sessions(Action<IReadOnlyList<SessionInfo>> reply)
    {
        var found = new List<SessionInfo>();
        int left = _shards.Length;
        PostAll(new Command(CommandKind.Sessions, Payload: new SessionQuery(found, 0, _ =>
        {
            if (Interlocked.Decrement(ref left) == 0)
            {
                reply(found);
            }
        })));
    }

    /// <inheritdoc/>
    public void ShutdownSession(long id, Action<bool> reply)
    {
        int left = _shards.Length;
        int there = 0;
        PostAll(new Command(CommandKind.KillSession, Payload: new SessionQuery([], id, found =>
        {
            if (found)
            {
                Interlocked.Exchange(ref there, 1);
            }

            if (Interlocked.Decrement(ref left) == 0)
            {
                reply(there != 0);
            }
        })));
    }

    /// <inheritdoc/>
    public void Ping(Action allAnswered) => RunOnEachShard(AfterAll(allAnswered));

    internal void RunOnEachShard(Action action) => PostAll(new Command(CommandKind.Ping, Payload: action));

    /// <inheritdoc/>
    public void Pulse(Action allAnswered, bool wakes = true)
    {
        var answered = AfterAll(allAnswered);
        foreach (var shard in _shards)
        {
            shard.Pulse(answered, wakes);
        }
    }

    /// <summary>Returns an action that each shard must call once. The last call runs <paramref name="then"/>.</summary>
    private Action AfterAll(Action then)
    {
        int left = _shards.Length;
        return () =>
        {
            if (Interlocked.Decrement(ref left) == 0)
            {
                then();
            }
        };
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        foreach (var shard in _shards)
        {
            shard.Dispose();
        }

        foreach (var shard in _shards)
        {
            shard.DropMail();
        }

        _shared.Close();
        _plane.Splices?.Dispose();
        _plane.Udp.Dispose();
        _plane.Dispose();
    }

    private void PostAll(in Command command)
    {
        foreach (var shard in _shards)
        {
            shard.Post(command);
        }
    }
}
