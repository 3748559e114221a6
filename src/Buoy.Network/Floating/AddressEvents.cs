using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>What an <see cref="AddressMachine"/> must know at each step, beside the other nodes' statuses.</summary>
public readonly record struct AddressFacts
{
    /// <summary>The guard has the address, or is silent for a moment and will have it again.</summary>
    public bool GuardWants { get; init; }

    /// <summary>The kernel answers for it.</summary>
    public bool AnswersArp { get; init; }

    /// <summary>It can be on the interface and silent: the kernel has nf_tables.</summary>
    public bool CanBeMuted { get; init; }

    /// <summary>What listened on the active node listens here, or will not; and this node may answer.</summary>
    public bool IsServiceReady { get; init; }

    /// <summary>The kernel is not ready yet to keep this node's connections and forward the others.</summary>
    public bool IsPreparingDrain { get; init; }

    /// <summary>This node has quorum where it needs it, and its balancer does not hang.</summary>
    public bool MayRenew { get; init; }

    /// <summary>The configuration allows early takeovers.</summary>
    public bool AllowsEarly { get; init; }

    /// <summary>Also, this node is next in line and its balancer listens.</summary>
    public bool MayTakeEarly { get; init; }

    public NeighbourVerdict Neighbours { get; init; }

    /// <summary>One of them has responded in the last half second.</summary>
    public bool ReachesNeighbours { get; init; }

    /// <summary>A witness decides between the two nodes.</summary>
    public bool HasWitness { get; init; }

    /// <summary>This node's own right ends soon after the other's consent.</summary>
    public bool HasShortLease { get; init; }

    public bool IsRingSilent { get; init; }

    public bool HasLegacyMembers { get; init; }

    /// <summary>The cluster has just stopped it on the one node that had it.</summary>
    public bool WasReleased { get; init; }

    /// <summary>The cluster has it on another member, and a witness or a majority decides.</summary>
    public bool RunsElsewhere { get; init; }

    /// <inheritdoc cref="AddressPlan.IsShared"/>
    public bool? IsShared { get; init; }

    /// <summary>See <see cref="AddressPlan.IsDisabled"/>.</summary>
    public bool IsDisabled { get; init; }

    /// <inheritdoc cref="AddressPlan.MovesToHealthiest"/>
    public bool MovesToHealthiest { get; init; }

    /// <summary>A lost node's right to it lasts until then.</summary>
    public long TakeFrom { get; init; }

    /// <summary>A node has joined within a lease. It may answer, though no status of it says so yet.</summary>
    public bool HasNewMember { get; init; }

    /// <summary>The ring's number.</summary>
    public ulong Ring { get; init; }

    public int TokenMs { get; init; }

    /// <summary>No guard hears another owner, so node ids choose between two with one epoch.</summary>
    public bool IsUnprobed { get; init; }

    /// <summary>This node's.</summary>
    public MacAddress Mac { get; init; }

    /// <summary>The shortest silence before an early takeover.</summary>
    public int MinWaitMs { get; init; }

    /// <summary>The network may still send new clients here, so a drain without connections goes on.</summary>
    public bool ExpectsClients { get; init; }

    /// <summary>How long connections outlive a move; 0: they do not.</summary>
    public long DrainMs { get; init; }

    public long DrainIdleMs { get; init; }

    /// <summary>The nodes' MAC addresses.</summary>
    public required IReadOnlyDictionary<MacAddress, GuardMember> Members { get; init; }

    internal string NameOf(AddressPeer peer)
    {
        if (Members.TryGetValue(peer.Status.Mac, out var m))
        {
            return $"{m.Name} ({peer.Status.Mac})";
        }

        return $"node {peer.Node}";
    }
}

/// <summary>Something that happened.</summary>
public abstract record AddressEvent;

/// <summary>Time has passed, or a fact or a status has changed.</summary>
public sealed record Reevaluate : AddressEvent;

/// <summary>The cluster starts it here. <see cref="CompleteStart"/> follows, unless a stop comes first.</summary>
public sealed record StartRequested : AddressEvent;

/// <summary>The cluster stops it here.</summary>
/// <param name="Moves">The same transition starts it again.</param>
/// <param name="IsInPlace">It does so on this node.</param>
public sealed record StopRequested(bool Moves, bool IsInPlace = false) : AddressEvent;

/// <summary>The guard has taken the address, or says why not.</summary>
public sealed record AcquireEnded(string? Refused) : AddressEvent;

/// <summary>A previous daemon left a drain.</summary>
public sealed record DrainInherited(long Until, long IdleFrom) : AddressEvent;

/// <summary>So many connections of the address are open here.</summary>
public sealed record ConnectionsCounted(int Connections) : AddressEvent;

/// <summary>The drain has so long left; 0: it ends now.</summary>
public sealed record LimitChanged(long Ms) : AddressEvent;

/// <summary>The drain closes idle connections from now on.</summary>
public sealed record CloseIdleRequested : AddressEvent;

/// <summary>Something that the host must do.</summary>
public abstract record AddressEffect;

public sealed record NotifyGuard(GuardEvent Event) : AddressEffect;

/// <summary>Put the address on the interface, silently.</summary>
public sealed record PrepareAddress : AddressEffect;

/// <summary>All nodes are active from now on, or only one.</summary>
public sealed record SharingChanged : AddressEffect;

/// <summary>The start is over. A reason: it failed.</summary>
public sealed record CompleteStart(string? Refused) : AddressEffect;

/// <summary>It was started and cannot be had: the monitor must say so.</summary>
public sealed record ReportFailure(string Reason) : AddressEffect;

/// <summary>Give the address up.</summary>
/// <param name="Closes">Its connections are closed first.</param>
public sealed record EndService(bool Closes) : AddressEffect;

/// <summary>An early takeover begins, and the active node may only be paused.</summary>
/// <param name="Since">From when on it could have been heard.</param>
public sealed record PreserveClients(AddressPeer Of, long Since) : AddressEffect;

/// <summary>A line for the log.</summary>
public sealed record AddressNote(AddressNotice Notice, string Text) : AddressEffect;
