using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Extensions.Spoe;

/// <summary>One shard's connections to an agent's servers, and the requests that wait for <c>maxconn</c>.</summary>
internal sealed unsafe class AgentPool(SpoeAgent agent, ShardServices shard) : SideLink(shard)
{
    private readonly List<AgentConnection> _connections = [];
    private readonly LinkedList<SpoeExchange> _queue = [];

    public SpoeAgent Agent => agent;

    public ProxyConfig Backend => Shard.Context.Config.Proxies[agent.Backend];

    public RuntimeVariables Variables { get; } = new();

    /// <summary>What the last HELLO said: new connections are expected to say the same.</summary>
    public bool Pipelines { get; set; } = agent.Pipelines;

    public void Send(SpoeExchange exchange, int avoid = -1)
    {
        if (_queue.Count > 0 || !TrySend(exchange, avoid))
        {
            _queue.AddLast(exchange.QueueEntry);
            WakeSoon();
        }
    }

    private bool TrySend(SpoeExchange exchange, int avoid)
    {
        var context = Shard.Context;
        if (context.Plane.Pickers.Current[agent.Backend] is not { Any: true })
        {
            exchange.Complete(SpoeExchange.NoResponse);
            return true;
        }

        int server = Shard.PickServer(agent.Backend, avoid, exchange.Hash);
        if (server < 0 || !context.Plane.TakePlace(server))
        {
            return false;
        }

        Count(server, Counter.SessionsTotal, 1);
        Count(server, Counter.SessionsCurrent, 1);
        ConnectionTo(server).Add(exchange);
        return true;
    }

    private AgentConnection ConnectionTo(int server)
    {
        foreach (var connection in _connections)
        {
            if (connection.HasRoomFor(server))
            {
                return connection;
            }
        }

        _connections.Add(new AgentConnection(this, Shard.Context.Config.Servers[server]));
        return _connections[^1];
    }

    /// <summary>A request has left its server.</summary>
    public void Release(int server)
    {
        Count(server, Counter.SessionsCurrent, -1);
        Shard.Context.Plane.RemoveConnection(server);
        if (_queue.Count > 0)
        {
            WakeSoon();
        }
    }

    public void Remove(AgentConnection connection) => _connections.Remove(connection);

    public void Count(int server, Counter counter, int change)
    {
        var (counters, id) = (Shard.Context.Counters, Shard.Context.Id);
        counters.Block(id, counters.Server(server))[(int)counter] += change;
        counters.Block(id, counters.Backend(agent.Backend))[(int)counter] += change;
    }

    public override void OnTurn()
    {
        while (_queue.First is { } first && TrySend(first.Value, -1))
        {
            _queue.Remove(first);
        }

        if (_queue.Count > 0)
        {
            // Other shards do not report the places that they free.
            WakeAt(Shard.Now + TimerWheel.Tick);
        }
    }
}
