namespace Buoy.Balancer.Extensions.Quic;

/// <summary>The global settings of QUIC, with HAProxy's defaults.</summary>
internal sealed record QuicSettings
{
    public string? Secret { get; init; }

    public bool RejectsPrivilegedPorts { get; init; } = true;

    public bool Paces { get; init; } = true;

    /// <summary>Whether packets are sent in batches with UDP GSO.</summary>
    public bool Segments { get; init; } = true;

    /// <summary>The number of glitches at which a connection is closed. 0 means no limit.</summary>
    public int MaxGlitches { get; init; }

    public int IdleMs { get; init; } = 30_000;

    /// <summary>The maximum number of concurrent requests on a connection.</summary>
    public int Streams { get; init; } = 100;

    /// <summary>The number of requests after which a connection gets GOAWAY. 0 means no limit.</summary>
    public int TotalStreams { get; init; }

    /// <summary>
    /// The flow control window of a connection, in bytes. 0 means one buffer for each allowed stream.
    /// </summary>
    public long ReceiveWindow { get; init; }

    /// <summary>The percentage of <see cref="ReceiveWindow"/> that one stream may use.</summary>
    public int StreamPercent { get; init; } = 90;

    /// <summary>The maximum number of unacknowledged bytes that a connection buffers.</summary>
    public long SendWindow { get; init; } = 480 << 10;

    /// <summary>The maximum number of unacknowledged bytes that the whole process buffers. 0 means no limit.</summary>
    public long SendMemory { get; init; }

    /// <summary>
    /// The number of unfinished handshakes at which new clients must first validate their address with a Retry.
    /// </summary>
    public int RetryThreshold { get; init; } = 100;
}
