namespace Buoy.Balancer.Extensions.Quic;

/// <summary>The global settings of QUIC, with HAProxy's defaults.</summary>
internal sealed record QuicSettings
{
    public string? Secret { get; init; }

    public bool RejectsPrivilegedPorts { get; init; } = true;

    public bool Paces { get; init; } = true;

    /// <summary>UDP GSO.</summary>
    public bool Segments { get; init; } = true;

    /// <summary>0 = no limit.</summary>
    public int MaxGlitches { get; init; }

    public int IdleMs { get; init; } = 30_000;

    /// <summary>Requests at once on a connection.</summary>
    public int Streams { get; init; } = 100;

    /// <summary>Requests after which a connection gets GOAWAY; 0 = no limit.</summary>
    public int TotalStreams { get; init; }

    /// <summary>Bytes that a client may send ahead; 0 = a buffer for each stream.</summary>
    public long ReceiveWindow { get; init; }

    /// <summary>One stream's part of that.</summary>
    public int StreamPercent { get; init; } = 90;

    /// <summary>Bytes that a connection keeps until they are acknowledged.</summary>
    public long SendWindow { get; init; } = 480 << 10;

    /// <summary>The same for the process; 0 = no limit.</summary>
    public long SendMemory { get; init; }

    /// <summary>Unfinished handshakes from which on clients must prove their address first.</summary>
    public int RetryThreshold { get; init; } = 100;
}
