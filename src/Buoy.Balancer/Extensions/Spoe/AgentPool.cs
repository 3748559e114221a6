using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Extensions.Spoe;

/// <summary>One shard's connections to an agent's servers.</summary>
internal sealed unsafe class AgentPool(SpoeAgent agent, ShardServices shard)
{
    private readonly List<AgentConnection> _connections = [];

    public ShardServices Shard => shard;

    public SpoeAgent Agent => agent;

    public ProxyConfig Backend => Shard.Context.Config.Proxies[agent.Backend];

    public RuntimeVariables Variables { get; } = new();

    /// <summary>Sends a request for which a slot on that server has been reserved.</summary>
    public void Send(SpoeExchange exchange, int server)
    {
        Count(server, Counter.SessionsTotal, 1);
        Count(server, Counter.SessionsCurrent, 1);
        ConnectionTo(server).Add(exchange);
    }

    private AgentConnection ConnectionTo(int server)
    {
        foreach (var connection in _connections)
        {
            if (connection.HasCapacityFor(server))
            {
                return connection;
            }
        }

        _ = agent.CountConnections(server, 1);
        _connections.Add(new AgentConnection(this, Shard.Context.Config.Servers[server]));
        return _connections[^1];
    }

    /// <summary>Releases a request's slot on its server.</summary>
    public void Release(ServerConfig server)
    {
        Count(server.Index, Counter.SessionsCurrent, -1);
        Shard.Release(server);
    }

    public void Remove(AgentConnection connection, int server) =>
        agent.CountConnections(server, _connections.Remove(connection) ? -1 : 0);

    public void CloseIdle(int server) => _connections.ForEach(connection => connection.CloseIfIdle(server));

    public void Count(int server, Counter counter, int change)
    {
        var counters = Shard.Context.Counters;
        int id = Shard.Context.Id;
        counters.Block(id, counters.Server(server))[(int)counter] += change;
        counters.Block(id, counters.Backend(agent.Backend))[(int)counter] += change;
    }
}
