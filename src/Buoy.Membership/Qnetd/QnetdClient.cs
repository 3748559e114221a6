namespace Buoy.Membership.Qnetd;

/// <summary>A connected corosync-qdevice, as the server sees it.</summary>
public sealed class QnetdClient(int number, string address)
{
    /// <summary>The connection.</summary>
    public int Number => number;

    public string Address => address;

    /// <summary>Its cluster's name, from its first message on.</summary>
    public string Cluster { get; set; } = "";

    /// <summary>The connection is encrypted, and its certificate is the cluster's.</summary>
    public bool IsSecured { get; set; }

    /// <summary>It has said who it is.</summary>
    public bool IsReady { get; set; }

    public uint NodeId { get; set; }

    public QnetdAlgorithm Algorithm { get; set; }

    public int HeartbeatMs { get; set; } = 8000;

    /// <summary>1 lowest, 2 highest, 3 that node.</summary>
    public (byte Kind, uint Node) TieBreaker { get; set; }

    /// <summary>Of equal halves the one that had the vote keeps it.</summary>
    public bool KeepsPartition { get; set; }

    public RingId Ring { get; set; }

    public IReadOnlyList<uint> Configured { get; set; } = [];

    public IReadOnlyList<uint> Members { get; set; } = [];

    /// <summary>1 passed, 2 failed, 0 there are none.</summary>
    public byte Heuristics { get; set; }

    /// <summary>The last vote that it was told.</summary>
    public QnetdVote Vote { get; set; }

    /// <summary>It had the vote when all was decided last.</summary>
    public bool HadVote { get; set; }

    /// <summary>It was sent a vote with this number and has not answered yet; 0: none is open.</summary>
    public uint Open { get; set; }

    /// <summary>Numbers of the server's own messages.</summary>
    public uint Sent { get; set; }

    public long ReceivedAt { get; set; }
}

/// <summary>Something the host must do.</summary>
public abstract record QnetdEffect(int Client);

/// <summary>Send this.</summary>
public sealed record QnetdSend(int Client, QnetdMessage Message) : QnetdEffect(Client);

/// <summary>Begin TLS, as the server.</summary>
public sealed record QnetdSecure(int Client) : QnetdEffect(Client);

/// <summary>End the connection.</summary>
public sealed record QnetdClose(int Client, string Why) : QnetdEffect(Client);
