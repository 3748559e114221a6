using System.Collections.Concurrent;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;

namespace Buoy.Balancer.Extensions.Spoe;

/// <summary>A <c>spoe-message</c> section.</summary>
internal sealed class SpoeMessage(string name)
{
    public byte[] Name { get; } = ByteText.Bytes(name);

    public List<(byte[] Name, SampleExpression Value)> Arguments { get; } = [];

    public string? Event { get; set; }

    public Condition? Condition { get; set; }
}

/// <summary>The <c>spoe-agent</c> section of one <c>filter spoe</c> line, with each shard's connections.</summary>
internal sealed class SpoeAgent(string name) : IShardExtension, IBodySender
{
    /// <summary>The variable scopes, indexed by their numbers in an ACK frame.</summary>
    private static readonly string[] Scopes = ["proc", "sess", "txn", "req", "res"];
    private readonly ConcurrentDictionary<int, AgentPool> _pools = new();
    private readonly ConcurrentDictionary<int, int> _connections = new();
    private long _processed, _errors;

    public string Name { get; } = name;

    public byte[] EngineId { get; } = ByteText.Bytes(Guid.NewGuid().ToString());

    public int Backend { get; set; }

    public int? Timeout { get; set; }

    public int FrameSize { get; set; } = int.MaxValue;

    public bool Pipelines { get; set; } = true;

    public bool ContinuesOnError { get; set; }

    public bool CreatesProcessVariables { get; set; }

    public bool LogsOnlyErrors { get; set; }

    public string Prefix { get; set; } = name;

    /// <summary>
    /// The prefixes of the variables that the agent sets, such as <c>txn.PREFIX.</c>, indexed by scope.
    /// </summary>
    public string[] Prefixes => field ??= Array.ConvertAll(Scopes, scope => $"{scope}.{Prefix}.");

    public VariableName? ErrorVariable { get; set; }

    public VariableName? TimeVariable { get; set; }

    public VariableName? TotalTimeVariable { get; set; }

    public List<LogTargetConfig> Logs { get; } = [];

    public int LogRoute { get; set; }

    public AgentPool PoolOf(int shard) => _pools[shard];

    public void Start(ShardServices shard) => _pools[shard.Context.Id] = new AgentPool(this, shard);

    /// <summary>Changes and returns the number of all shards' connections to a server.</summary>
    public int CountConnections(int server, int change) =>
        _connections.AddOrUpdate(server, change, (_, count) => count + change);

    public void CloseIdle(int server)
    {
        foreach (var pool in _pools.Values)
        {
            pool.Shard.Post(() => pool.CloseIdle(server));
        }
    }

    public void Log(ILogSink logs, string subject, uint stream, int error, long ms)
    {
        if (Logs.Count == 0)
        {
            return;
        }

        long processed = Interlocked.Increment(ref _processed);
        long errors = Interlocked.Add(ref _errors, Math.Sign(error));
        if (error != 0 || !LogsOnlyErrors)
        {
            logs.Message(LogRoute, level: error == 0 ? 5 : 4,
                $"SPOE: [{Name}] <{subject}> sid={stream} st={error} {ms} {errors}/{processed}");
        }
    }
}
