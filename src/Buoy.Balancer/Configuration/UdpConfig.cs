namespace Buoy.Balancer.Configuration;

/// <summary>
/// What a <c>udp-lb</c> section has beyond a <c>listen</c> without binds. So checks, statistics and the runtime API
/// treat it as any proxy, and nothing that is made for TCP sees its addresses.
/// </summary>
public sealed record UdpConfig
{
    public const int DefaultFlows = 10_000, DefaultClientMs = 10_000, DefaultServerMs = 5000;

    public IReadOnlyList<BindConfig> Binds { get; init; } = [];

    /// <summary><c>proxy-requests</c>: a client's datagrams in one flow; 0 = any number.</summary>
    public int Requests { get; init; }

    /// <summary><c>proxy-responses</c>: the datagrams that each request causes; null = any number.</summary>
    public int? Responses { get; init; }

    /// <summary><c>option udp-check</c>.</summary>
    public bool HasUdpChecks { get; init; }

    /// <summary>Sockets that one shard keeps for later flows.</summary>
    internal static int SpareSockets(int flows, int shards) => Math.Clamp(flows / shards, 1, 256);
}
