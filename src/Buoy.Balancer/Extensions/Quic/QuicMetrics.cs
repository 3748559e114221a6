using Buoy.Metrics;

namespace Buoy.Balancer.Extensions.Quic;

/// <summary>The QUIC counters that each shard keeps.</summary>
internal enum QuicCount
{
    Received,
    Sent,
    SendErrors,
    Dropped,
    Forwarded,
    Retries,
    InvalidTokens,
    Refused,
    VersionNegotiations,
    Resets,
    Migrations,
    ProtocolErrors,
}

/// <summary>The metrics of a process with a QUIC bind.</summary>
internal static class QuicMetrics
{
    /// <summary>In the order of <see cref="QuicCount"/>.</summary>
    private static readonly Metric[] Counters =
    [
        Counter("received_datagrams", "Datagrams read from QUIC sockets."),
        Counter("sent_datagrams", "Datagrams sent to QUIC clients."),
        Counter("send_errors", "Sends that the kernel refused, such as for a full buffer."),
        Counter("dropped_datagrams", "Datagrams without a connection that got no reply."),
        Counter("forwarded_datagrams", "Datagrams given to another process, as after a reload."),
        Counter("retries", "Retry packets, which ask a client to prove its address."),
        Counter("invalid_tokens", "Retry tokens that were forged, too old or another client's."),
        Counter("refused_connections", "Connections refused before their handshake."),
        Counter("version_negotiations", "Replies to clients that asked for another QUIC version than 1."),
        Counter("stateless_resets", "Resets sent for packets of connections that no longer exist."),
        Counter("migrations", "Changes of a client's address within a connection."),
        Counter("protocol_errors", "Violations of HTTP/3 or QPACK by clients."),
    ];

    private static readonly Metric Open = Gauge("connections", "QUIC connections, with or without their handshake."),
        HalfOpen = Gauge("half_open_connections", "QUIC connections whose handshake is not done."),
        Buffered = Gauge("send_buffer_bytes", "Memory for responses that clients have not acknowledged.");

    private static Metric Counter(string name, string help) =>
        new($"buoy_balancer_quic_{name}_total", MetricKind.Counter, help);

    private static Metric Gauge(string name, string help) => new($"buoy_balancer_quic_{name}", MetricKind.Gauge, help);

    public static void Write(QuicService service, MetricText to)
    {
        to.Add(Open, service.Shards.Sum(static s => s?.Connections.Count ?? 0));
        to.Add(HalfOpen, service.HalfOpen);
        to.Add(Buffered, service.Shards.Sum(static s => s?.Blocks.InUse ?? 0));
        for (int i = 0; i < Counters.Length; i++)
        {
            to.Add(Counters[i], service.Shards.Sum(s => s?.Counts[i] ?? 0));
        }
    }
}
