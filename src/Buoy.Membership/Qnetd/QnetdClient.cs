namespace Buoy.Membership.Qnetd;

/// <summary>A connected corosync-qdevice, as the server sees it.</summary>
public sealed class QnetdClient(int number, string address)
{
    /// <summary>The number that identifies the connection.</summary>
    public int Number => number;

    public string Address => address;

    /// <summary>The cluster name that the client sent in its first message.</summary>
    public string Cluster { get; set; } = "";

    /// <summary>The connection is encrypted, and its certificate is the cluster's.</summary>
    public bool IsSecured { get; set; }

    /// <summary>True once the client has identified itself with an Init message.</summary>
    public bool IsReady { get; set; }

    public uint NodeId { get; set; }

    public QnetdAlgorithm Algorithm { get; set; }

    public int HeartbeatMs { get; set; } = 8000;

    /// <summary>
    /// The tie_breaker. Kind is 1 for the lowest node ID, 2 for the highest, and 3 for the given node.
    /// </summary>
    public (byte Kind, uint Node) TieBreaker { get; set; }

    /// <summary>If true and the cluster splits into equal halves, the half that had the vote keeps it.</summary>
    public bool KeepsPartition { get; set; }

    public RingId Ring { get; set; }

    public IReadOnlyList<uint> Configured { get; set; } = [];

    public IReadOnlyList<uint> Members { get; set; } = [];

    /// <summary>
    /// The result of the client's heuristics: 1 is passed, 2 is failed, and 0 means that it has none.
    /// </summary>
    public byte Heuristics { get; set; }

    /// <summary>The last vote that was sent to the client.</summary>
    public QnetdVote Vote { get; set; }

    /// <summary>True if the client had the vote after the last completed decision.</summary>
    public bool HadVote { get; set; }

    /// <summary>The message number of a vote that the client has not acknowledged yet, or 0 if there is none.</summary>
    public uint Open { get; set; }

    /// <summary>The counter that numbers the server's own messages to this client.</summary>
    public uint Sent { get; set; }

    public long ReceivedAt { get; set; }
}

/// <summary>Something the host must do.</summary>
public closed record QnetdEffect(int Client);

/// <summary>Send this message to the client.</summary>
public sealed record QnetdSend(int Client, QnetdMessage Message) : QnetdEffect(Client);

/// <summary>Begin TLS, as the server.</summary>
public sealed record QnetdSecure(int Client) : QnetdEffect(Client);

/// <summary>Close the connection.</summary>
public sealed record QnetdClose(int Client, string Why) : QnetdEffect(Client);
