namespace Buoy.Splice;

/// <summary>
/// A connection that the kernel passes on: a reference to what this process knows of it. Once its place has gone to
/// another connection, only <see cref="IsOpen"/> may be read.
/// </summary>
internal readonly unsafe record struct SplicedConnection(nint Address, int Place, uint Generation)
{
    public ref KeepAlive ClientAlive => ref State->ClientAlive;

    public ref KeepAlive ServerAlive => ref State->ServerAlive;

    public ref readonly SpliceRecord Record => ref State->Record;

    /// <summary>It waits for its turn to be given to a balancer.</summary>
    public ref bool AwaitsOwner => ref State->AwaitsOwner;

    /// <summary>Its packets come here: this node tells the others when it ends, and ends it when it is idle.</summary>
    public ref bool IsOurs => ref State->IsOurs;

    /// <summary>Some of its packets may have passed another node.</summary>
    public ref bool IsInherited => ref State->IsInherited;

    /// <summary>Its routes were looked up while another node had the floating IP, which a rule may name.</summary>
    public ref bool HasStandbyRoutes => ref State->HasStandbyRoutes;

    /// <summary>Since when this node would have seen its packets: silence counts from then at the earliest.</summary>
    public ref long Since => ref State->Since;

    /// <summary>Since when it is over; its last segments may have to be repeated.</summary>
    public ref long? OverSince => ref State->OverSince;

    /// <summary>Its balancer was stopped: it ends then, unless another one has adopted it.</summary>
    public ref long? OrphanUntil => ref State->OrphanUntil;

    /// <summary>When the other nodes last heard how far it has come.</summary>
    public ref long ReportedAt => ref State->ToldAt;

    /// <summary>When its route was last looked up, or its peers were last asked where they stand.</summary>
    public ref long AskedAt => ref State->AskedAt;

    /// <summary>It is being closed from here.</summary>
    public ref bool IsClosing => ref State->IsClosing;

    public bool IsOpen => State->Generation == Generation && OverSince is null;

    private ConnectionState* State => (ConnectionState*)Address;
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
