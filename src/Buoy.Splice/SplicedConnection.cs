namespace Buoy.Splice;

/// <summary>
/// A reference to this process's state for a connection that the kernel forwards. Once its slot has been reused for
/// another connection, only <see cref="IsOpen"/> may be read.
/// </summary>
internal readonly unsafe record struct SplicedConnection(nint Address, int Place, uint Generation)
{
    public ref KeepAlive ClientAlive => ref State->ClientAlive;

    public ref KeepAlive ServerAlive => ref State->ServerAlive;

    public ref readonly SpliceRecord Record => ref State->Record;

    /// <summary>Whether the connection is queued to be assigned to a balancer.</summary>
    public ref bool AwaitsOwner => ref State->AwaitsOwner;

    /// <summary>
    /// Whether its packets arrive at this node. Then this node reports its end to the others, and closes it when it is
    /// idle.
    /// </summary>
    public ref bool IsOurs => ref State->IsOurs;

    /// <summary>Whether some of its packets may have passed through another node.</summary>
    public ref bool IsInherited => ref State->IsInherited;

    /// <summary>
    /// Whether its routes were looked up while another node had the floating IP. A routing rule may name that address.
    /// </summary>
    public ref bool HasStandbyRoutes => ref State->HasStandbyRoutes;

    /// <summary>
    /// The time since which this node would have seen its packets. Idle time counts from then at the earliest.
    /// </summary>
    public ref long Since => ref State->Since;

    /// <summary>
    /// The time at which it ended, or null if it is open. Its last segments may still have to be retransmitted.
    /// </summary>
    public ref long? OverSince => ref State->OverSince;

    /// <summary>
    /// If its balancer was stopped, the time at which it is closed unless another balancer has adopted it.
    /// </summary>
    public ref long? OrphanUntil => ref State->OrphanUntil;

    /// <summary>When its progress was last reported to the other nodes.</summary>
    public ref long ReportedAt => ref State->ToldAt;

    /// <summary>When its route was last looked up, or its peers were last probed.</summary>
    public ref long AskedAt => ref State->AskedAt;

    /// <summary>Whether this node is closing it.</summary>
    public ref bool IsClosing => ref State->IsClosing;

    public bool IsOpen => State->Generation == Generation && OverSince is null;

    private ConnectionState* State => (ConnectionState*)Address;
}

/// <summary>A balancer, and the tag by which it identifies a connection.</summary>
internal readonly record struct Claim(BalancerLink Balancer, ulong Tag);

/// <summary>How a connection ended.</summary>
/// <param name="FromClient">The total number of bytes from the client.</param>
/// <param name="FromServer">The total number of bytes from the server.</param>
/// <param name="Cause">Why it ended.</param>
public readonly record struct SpliceEnd(ulong FromClient, ulong FromServer, SpliceCause Cause);

/// <summary>Why a spliced connection is over.</summary>
public enum SpliceCause
{
    /// <summary>Both peers closed it normally.</summary>
    Ended,

    /// <summary>The client reset it, or is dead.</summary>
    ResetByClient,

    /// <summary>The server reset it, or is dead.</summary>
    ResetByServer,

    /// <summary>The client's timeout expired.</summary>
    ClientIdle,

    /// <summary>The server's timeout expired.</summary>
    ServerIdle,

    /// <summary>This node closed it on purpose.</summary>
    Closed,

    /// <summary>It continues with another balancer, which logs it.</summary>
    Moved,
}
