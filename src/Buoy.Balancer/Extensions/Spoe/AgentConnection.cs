using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Health;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Extensions.Spoe;

/// <summary>
/// A connection to an SPOE agent, with the requests in progress on it. All frames from one iteration of the event loop
/// are sent in one system call.
/// </summary>
internal sealed class AgentConnection : SideLink
{
    /// <summary>
    /// The limit of pipelined requests on one connection. Some agents process a connection's frames one after the
    /// other.
    /// </summary>
    private const int MaxPipelined = 20;
    private readonly List<SpoeExchange> _exchanges = [];
    private readonly AgentPool _pool;
    private readonly ServerConfig _server;
    private readonly SpopSession _session;
    private readonly int _epoch;
    private readonly long _connectUntil;
    private ulong _lastId;
    private long _usedAt;
    private bool _isRetired;

    public AgentConnection(AgentPool pool, ServerConfig server)
        : base(pool.Shard)
    {
        _pool = pool;
        _server = server;
        _epoch = Shard.Context.Servers[server.Index].Epoch;
        int frameSize = Math.Min(pool.Agent.FrameSize, Shard.Context.Config.Global.BufferSize - 4);
        InputLimit += frameSize;
        _session = new(Output, frameSize, pool.Agent.Pipelines);
        _session.SendHello(pool.Agent.EngineId);
        pool.Count(server.Index, Counter.ConnectAttempts, 1);
        Shard.Connect(this, server, server.Tls.TrafficName?.Arguments[0]?.Text);
        _connectUntil = Shard.Now + (pool.Backend.Timeouts.Connect ?? int.MaxValue);
        WakeAt(_connectUntil);
    }

    public bool HasCapacityFor(int server) => server == _server.Index && !_isRetired
        && _exchanges.Count < (_session is { IsOpen: true, Pipelines: true } ? MaxPipelined : 1)
        && _epoch == Volatile.Read(ref Shard.Context.Servers[server].Epoch);

    public void Add(SpoeExchange exchange)
    {
        exchange.Connection = this;
        exchange.Id = 0;
        _usedAt = Shard.Now;
        _exchanges.Add(exchange);
        if (_session.IsOpen)
        {
            Notify(exchange);
        }
    }

    private void Notify(SpoeExchange exchange)
    {
        exchange.Id = ++_lastId;
        if (!_session.SendNotify(exchange.Id, exchange.Bytes.Bytes))
        {
            Take(exchange).Complete(SpoeExchange.ProtocolError + SpopStatus.TooBig);
        }

        WakeSoon();
    }

    /// <summary>
    /// Called when a request stops waiting. If it was already sent, or connecting has timed out, the agent may be stuck
    /// or gone, so this connection gets no new requests.
    /// </summary>
    public void Abandon(SpoeExchange exchange)
    {
        _isRetired |= Take(exchange).Id != 0 || Shard.Now >= _connectUntil;
        WakeSoon();
    }

    private SpoeExchange Take(SpoeExchange exchange)
    {
        _ = _exchanges.Remove(exchange);
        exchange.Connection = null;
        _pool.Release(_server);
        return exchange;
    }

    public override void OnTurn()
    {
        bool wasOpen = _session.IsOpen;
        ReadAcks();
        if (HasEnded || _session.Status is not null || (!WasConnected && Shard.Now >= _connectUntil))
        {
            End();
            return;
        }

        if (_session.IsOpen && !wasOpen)
        {
            Array.ForEach([.. _exchanges], Notify);
        }

        if (_exchanges.Count == 0 && (_isRetired || Shard.Now >= _usedAt + _server.PoolPurgeDelay))
        {
            _isRetired = true;
            _session.SendDisconnect();
            WakeSoon();
        }
        else if (_exchanges.Count == 0 && WasConnected)
        {
            WakeAt(_usedAt + _server.PoolPurgeDelay);
        }
        else if (WasConnected && !_session.IsOpen)
        {
            CloseIdleIfOverLimit();
        }
    }

    /// <summary>
    /// Closes idle connections to the server while this one waits for the agent's HELLO. An agent with one worker for
    /// each connection answers no more than <c>maxconn</c> connections, and other shards may keep those open without
    /// using them.
    /// </summary>
    private void CloseIdleIfOverLimit()
    {
        var limit = Shard.Context.Plane.Limit(_server.Index);
        if (limit <= 0)
        {
            return;
        }

        if (Shard.Now >= _usedAt + TimerWheel.Tick && _pool.Agent.CountConnections(_server.Index, 0) > limit)
        {
            _pool.Agent.CloseIdle(_server.Index);
        }

        WakeAt(Shard.Now + TimerWheel.Tick);
    }

    public void CloseIfIdle(int server)
    {
        if (server == _server.Index && _exchanges.Count == 0)
        {
            _isRetired = true;
            WakeSoon();
        }
    }

    public override void OnFault()
    {
        _pool.Remove(this, _server.Index);
        Array.ForEach([.. _exchanges], exchange => Take(exchange).Complete(SpoeExchange.OwnFault));
    }

    private void ReadAcks()
    {
        if (Input.Length >= InputLimit)
        {
            WakeSoon();
        }

        var input = Input.Bytes;
        while (_session.NextAck(ref input, out ulong id, out var actions))
        {
            // An ACK that nobody waits for came too late.
            for (int i = 0; i < _exchanges.Count && id != 0; i++)
            {
                if (_exchanges[i].Id == id)
                {
                    Take(_exchanges[i]).Complete(0, actions);
                    break;
                }
            }
        }

        Input.Skip(Input.Length - input.Length);
    }

    private void End()
    {
        Close();
        Input.Clear();
        _pool.Remove(this, _server.Index);
        bool retries = !WasConnected
            || _pool.Backend.RetryOn.HasFlag(_session.Status is null ? RetryOn.EmptyResponse : RetryOn.JunkResponse);
        foreach (var exchange in _exchanges.ToArray())
        {
            _ = Take(exchange);
            if (retries && exchange.Retry(_server.Index, timedOut: Shard.Now >= _connectUntil))
            {
                _pool.Count(_server.Index, Counter.Retries, 1);
                continue;
            }

            _pool.Count(_server.Index, WasConnected ? Counter.ResponseErrors : Counter.ConnectErrors, 1);
            if (WasConnected)
            {
                exchange.Complete(SpoeExchange.ProtocolError + (_session.Status ?? SpopStatus.InputOutput));
            }
            else
            {
                exchange.Complete(SpoeExchange.NoResponse);
            }
        }
    }
}
