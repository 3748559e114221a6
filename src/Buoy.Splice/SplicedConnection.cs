namespace Buoy.Splice;

/// <summary>A connection that the kernel's part passes; what this process knows of it beside its place there.</summary>
internal sealed class SplicedConnection(int place, SpliceRecord record, long now)
{
    public int Place => place;

    public SpliceRecord Record => record;

    /// <summary>What its owner calls it; null: it came from another node, or from a process before this one.</summary>
    public ulong? Tag { get; init; }

    /// <summary>Its packets come here: this node tells the others when it ends, and ends it when it is idle.</summary>
    public bool IsOurs { get; set; }

    /// <summary>Bytes that went through sockets.</summary>
    public (ulong Client, ulong Server) Taken { get; init; }

    /// <summary>Who had nothing more to say before the kernel's part began to listen.</summary>
    public (bool Client, bool Server) Ended { get; init; }

    /// <summary>Since when this node would have seen its packets: silence counts from then at the earliest.</summary>
    public long Since { get; set; } = now;

    /// <summary>Since when it is over; its last words may have to be repeated.</summary>
    public long? OverSince { get; set; }

    /// <summary>It is being closed from here.</summary>
    public SpliceClosing? Closing { get; set; }
}

/// <summary>A connection that is closed from here: its numbers are read when nothing moves.</summary>
/// <param name="Ticket">The packets that must be through first; null: something moved, it is tried again.</param>
internal readonly record struct SpliceClosing(SpliceCause Cause, long? Ticket, long AgainMs, int Tries);

/// <summary>Why a spliced connection is over.</summary>
public enum SpliceCause
{
    /// <summary>Both ends had nothing more to say.</summary>
    Ended,

    /// <summary>The client broke it off.</summary>
    ResetByClient,

    /// <summary>The server did.</summary>
    ResetByServer,

    /// <summary>Nothing moved for as long as its record allows.</summary>
    Idle,

    /// <summary>Somebody here wanted it.</summary>
    Closed,

    /// <summary>It goes on at another node.</summary>
    Moved,
}
