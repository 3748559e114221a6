using Buoy.Membership.Links;

namespace Buoy.Membership;

/// <summary>Identifies a ring by its sequence number and its representative's node ID. An ID is never reused.</summary>
public readonly record struct RingId(ulong Seq, uint Rep)
{
    /// <summary>As corosync-quorumtool prints it: rep in hex, dot, seq in hex.</summary>
    public override string ToString() => $"{Rep:x}.{Seq:x}";
}

/// <summary>A member of a view.</summary>
/// <param name="NodeId">32-bit non-zero id.</param>
/// <param name="Name">
/// The name from the node list, or null if none is configured. The layer above then learns it from the member.
/// </param>
/// <param name="Joined">
/// The ring sequence number of the view in which it joined, so the oldest member has the lowest. All members see the
/// same value.
/// </param>
public sealed record ViewMember(uint NodeId, string? Name, ulong Joined);

/// <summary>A membership (Totem's "regular configuration") and its quorum state, as the higher layers see it.</summary>
/// <param name="RingId">The ring.</param>
/// <param name="Members">Ascending by id.</param>
/// <param name="Left">The members of the previous view that are gone.</param>
/// <param name="Came">The members that were not in the previous view.</param>
/// <param name="Quorate">Whether this view has quorum.</param>
/// <param name="FirstSign">
/// The monotonic time, in ms, of the first sign of the change (a late token, a leave or a join). A failover is timed
/// from this moment.
/// </param>
public sealed record ClusterView(
    RingId RingId, IReadOnlyList<ViewMember> Members, IReadOnlyList<uint> Left, IReadOnlyList<uint> Came, bool Quorate,
    long FirstSign);

/// <summary>The times of the last contact with another node, in ms of the event loop's clock.</summary>
/// <param name="ReceivedAt">When this node last received anything from the peer.</param>
/// <param name="RespondedAt">
/// When this node sent the latest packet that the peer has responded to. Only responses from a member of this node's
/// ring count.
/// </param>
public readonly record struct PeerLiveness(long ReceivedAt, long RespondedAt)
{
    /// <summary>The value for a peer with which there has been no contact.</summary>
    public static readonly PeerLiveness None = new(long.MinValue / 2, long.MinValue / 2);
}

/// <summary>
/// Provides membership, totally ordered messages and quorum, either from Buoy's own ring or from a running Corosync.
/// All calls and callbacks happen on the thread of the event loop that the engine was created with.
/// </summary>
public interface IClusterEngine : IDisposable
{
    /// <summary>Id of this node.</summary>
    uint LocalNodeId { get; }

    /// <summary>Name of this node: from the node list, else the host's name.</summary>
    string LocalNodeName { get; }

    /// <summary>
    /// Other names that stored configurations may have for this node, where the node list gives it none: its address,
    /// its host's name without the domain.
    /// </summary>
    IReadOnlyList<string> FormerNodeNames => [];

    /// <summary>cluster_name of corosync.conf.</summary>
    string ClusterName { get; }

    /// <summary>
    /// Ids and names of configured nodes; empty without a node list. A name is empty where only the node itself knows
    /// it.
    /// </summary>
    IReadOnlyList<(uint NodeId, string Name)> ConfiguredNodes { get; }

    /// <summary>Effective token time-out, ms.</summary>
    int TokenMs { get; }

    /// <summary>True if messages are currently encrypted on the wire.</summary>
    bool IsEncrypted => false;

    /// <summary>True if only the senders' addresses keep other machines out of Buoy's ring.</summary>
    bool IsKeyless => false;

    /// <summary>The ring's key, or null if another program manages it or the ring is not up yet.</summary>
    IRingKey? Key => null;

    /// <summary>
    /// Starts the engine. The first view, which contains at least this node, is then delivered to
    /// <paramref name="sink"/>.
    /// </summary>
    void Start(IClusterEngineSink sink);

    /// <summary>
    /// Sends a message of up to 1 MB to all members, including this node, in agreed order. The engine fragments it.
    /// Returns false if the queue is full, and the caller should then try again later.
    /// </summary>
    bool TrySend(ReadOnlySpan<byte> message);

    /// <summary>
    /// Leaves the cluster and stops. The other nodes are notified, so they need not wait for the token timeout.
    /// </summary>
    void Leave();

    /// <summary>Gives the engine the floating addresses that the cluster's configuration contains.</summary>
    void UseFloating(IReadOnlyCollection<FloatingAddress> addresses)
    {
    }

    /// <summary>
    /// Called when all members of this ring have requested that the token be held as soon as all messages are
    /// delivered.
    /// </summary>
    void RestEarly(RingId ring)
    {
    }

    /// <summary>
    /// Returns the times of the last contact with a node, or null if this engine does not track them.
    /// </summary>
    PeerLiveness? SignsOf(uint node) => null;

    /// <summary>
    /// The last time at which enough members for quorum were known to be on this node's ring, in ms of the event loop's
    /// clock. It is <see cref="long.MaxValue"/> if this node needs no other for quorum, has no quorum, or the engine
    /// does not track it.
    /// </summary>
    long BackedAt => long.MaxValue;

    /// <summary>
    /// When this node last left a ring that it shared with a node from which it still receives packets, in ms of the
    /// event loop's clock. It is far in the past if there is no such node, or the engine does not track it.
    /// </summary>
    long PartedAt => long.MinValue / 2;

    /// <summary>What the corosync tools show.</summary>
    EngineStatus Status { get; }

    /// <summary>
    /// Reads corosync.conf again and applies the settings that may change at run time. Returns an error message, or
    /// null on success.
    /// </summary>
    string? Reload();

    /// <summary>
    /// Sets the expected votes, like corosync-quorumtool -e. Returns an error message, or null on success.
    /// </summary>
    string? SetExpectedVotes(int votes);

    /// <summary>
    /// Cancels wait_for_all on all members (cmap: quorum.cancel_wait_for_all). Returns an error message, or null on
    /// success.
    /// </summary>
    string? CancelWaitForAll() => "this membership engine does not support that";
}

/// <summary>Receiver of an engine's events, in total order with respect to each other.</summary>
public interface IClusterEngineSink
{
    /// <summary>A new regular configuration is installed. Messages that follow belong to it.</summary>
    void OnView(ClusterView view);

    /// <summary>Quorum changed without a change of the ring (expected votes, wait_for_all, a device).</summary>
    void OnQuorum(bool quorate);

    /// <summary>
    /// Called with true when the token is overdue, and with false when the ring's traffic resumes. It may be a false
    /// alarm. If it is not, a new view follows.
    /// </summary>
    void OnSilence(bool silent)
    {
    }

    /// <summary>
    /// Delivers a message, in the same order on every member. The payload is valid only during the call.
    /// </summary>
    void OnMessage(uint sender, ReadOnlySpan<byte> payload);
}

/// <summary>State of ring and quorum for the tools.</summary>
public sealed record EngineStatus
{
    public required string Transport { get; init; }
    public required string State { get; init; }
    public required RingId RingId { get; init; }
    public required bool Quorate { get; init; }
    public required int ExpectedVotes { get; init; }
    public required int HighestExpected { get; init; }
    public required int TotalVotes { get; init; }
    public required int Quorum { get; init; }
    public required IReadOnlyList<string> Flags { get; init; }
    public required IReadOnlyList<(uint NodeId, string Name, int Votes, bool Present, string[] Addresses)> Nodes
    {
        get;
        init;
    }

    public required IReadOnlyList<(int LinkId, string Address, IReadOnlyList<(uint NodeId, string State)> Peers)> Links
    {
        get;
        init;
    }

    /// <inheritdoc cref="Membership.Quorum.VoteQuorum.Dispensable"/>
    public IReadOnlyList<uint>? Dispensable { get; init; }

    /// <summary>
    /// The number of the spare link, which Buoy adds to the configured links, or null if there is none.
    /// </summary>
    public int? SpareLink { get; init; }

    /// <summary>Bytes of data one packet carries to a peer over a link, where it is known.</summary>
    public IReadOnlyDictionary<(int LinkId, uint NodeId), int> LinkMtus { get; init; } =
        new Dictionary<(int, uint), int>();

    /// <summary>config_version of the members, where it is known.</summary>
    public IReadOnlyDictionary<uint, ulong> ConfigVersions { get; init; } = new Dictionary<uint, ulong>();

    /// <summary>The short and the long status text of the quorum device, or null if there is no device.</summary>
    public (string Short, string Long)? Device { get; init; }

    /// <summary>Whether wait_for_all is still waiting, or null if it is not configured.</summary>
    public bool? WaitsForAll { get; init; }

    /// <summary>Drop reasons and other counters, by name. Names that begin with "stats." are Corosync's.</summary>
    public required IReadOnlyDictionary<string, long> Counters { get; init; }

    /// <summary>
    /// Hosts whose recent datagrams were refused, because of a different key (IsKey) or else a different cluster name
    /// or cipher.
    /// </summary>
    public IReadOnlyList<(string Address, bool IsKey)> Refused { get; init; } = [];
}
