namespace Buoy.Balancer.Configuration;

/// <summary>
/// The settings that a <c>udp-lb</c> section adds to a <c>listen</c> section without binds. With this model, checks,
/// statistics and the runtime API treat it like any proxy, and no TCP code sees its addresses.
/// </summary>
public sealed record UdpConfig
{
    public const int DefaultFlows = 10_000, DefaultClientMs = 10_000, DefaultServerMs = 5000;

    public IReadOnlyList<BindConfig> Binds { get; init; } = [];

    /// <summary><c>proxy-requests</c>: how many of a client's datagrams belong to one flow. 0 means no limit.</summary>
    public int Requests { get; init; }

    /// <summary>
    /// <c>proxy-responses</c>: how many response datagrams each request causes, or null for any number.
    /// </summary>
    public int? Responses { get; init; }

    /// <summary><c>option udp-check</c>.</summary>
    public bool HasUdpChecks { get; init; }

    /// <summary>Returns how many sockets one shard keeps for later flows.</summary>
    internal static int SpareSockets(int flows, int shards) => Math.Clamp(flows / shards, 1, 256);
}
