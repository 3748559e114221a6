namespace Buoy.Splice;

/// <summary>A connection that the kernel passes on; what this process knows of it beside its place there.</summary>
internal sealed class SplicedConnection(int place, SpliceRecord record, long now)
{
    public KeepAlive ClientAlive, ServerAlive;

    public int Place => place;

    public SpliceRecord Record => record;

    /// <summary>What the balancer that counts it calls it; null: none does.</summary>
    public Claim? Owner { get; set; }

    /// <summary>Its packets come here: this node tells the others when it ends, and ends it when it is idle.</summary>
    public bool IsOurs { get; set; }

    /// <summary>Some of its packets may have passed another node.</summary>
    public bool IsInherited { get; set; }

    /// <summary>Since when this node would have seen its packets: silence counts from then at the earliest.</summary>
    public long Since { get; set; } = now;

    /// <summary>Since when it is over; its last segments may have to be repeated.</summary>
    public long? OverSince { get; set; }

    /// <summary>Its balancer was stopped: it ends then, unless another one has adopted it.</summary>
    public long? OrphanUntil { get; set; }

    /// <summary>When the other nodes last heard how far it has come.</summary>
    public long ToldAt { get; set; } = now;

    /// <summary>When its route was last looked up, or its peers were last asked where they stand.</summary>
    public long AskedAt { get; set; } = now;

    /// <summary>It is being closed from here.</summary>
    public (PeerClosing Client, PeerClosing Server)? Closing { get; set; }

    public bool IsOpen => OverSince is null;
}

/// <summary>A balancer, and its name for a connection.</summary>
internal readonly record struct Claim(BalancerLink Balancer, ulong Tag);

/// <summary>How a connection ended.</summary>
/// <param name="FromClient">All bytes of the client.</param>
/// <param name="FromServer">All bytes of the server.</param>
/// <param name="Cause">Why.</param>
public readonly record struct SpliceEnd(ulong FromClient, ulong FromServer, SpliceCause Cause);

/// <summary>Why a spliced connection is over.</summary>
public enum SpliceCause
{
    /// <summary>Both ends had nothing more to say.</summary>
    Ended,

    /// <summary>The client broke it off, or is dead.</summary>
    ResetByClient,

    /// <summary>The server did, or is.</summary>
    ResetByServer,

    /// <summary>The client's time-out.</summary>
    ClientIdle,

    /// <summary>The server's.</summary>
    ServerIdle,

    /// <summary>Somebody here wanted it.</summary>
    Closed,

    /// <summary>It goes on with another balancer, which logs it.</summary>
    Moved,
}
