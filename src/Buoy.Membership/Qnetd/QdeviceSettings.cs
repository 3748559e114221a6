namespace Buoy.Membership.Qnetd;

/// <summary>Whether the connection to qnetd is encrypted.</summary>
public enum QdeviceTls : byte
{
    Off, On, Required,
}

/// <summary>
/// The quorum { device { model: net } } settings of corosync.conf, as described in corosync-qdevice(8). Times are in
/// ms.
/// </summary>
public sealed record QdeviceSettings
{
    public required string Host { get; init; }

    public ushort Port { get; init; } = 5403;

    public QdeviceTls Tls { get; init; } = QdeviceTls.On;

    public QnetdAlgorithm Algorithm { get; init; } = QnetdAlgorithm.FiftyFifty;

    /// <summary>
    /// The tie_breaker. Kind is 1 for the lowest node ID, 2 for the highest, and 3 for the given node.
    /// </summary>
    public (byte Kind, uint Node) TieBreaker { get; init; } = (1, 0);

    public bool KeepsPartition { get; init; } = true;

    public int TimeoutMs { get; init; } = 10_000;

    /// <summary>How long a new ring waits for the device's vote at most.</summary>
    public int SyncTimeoutMs { get; init; } = 30_000;

    public int ConnectTimeoutMs { get; init; } = 8000;

    /// <summary>The interval between echo requests to the server.</summary>
    public int HeartbeatMs => TimeoutMs * 8 / 10;
}
