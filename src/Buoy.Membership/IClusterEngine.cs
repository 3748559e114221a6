using Buoy.Membership.Links;

namespace Buoy.Membership;

/// <summary>Ring id (Seq, Rep): names a ring for ever.</summary>
public readonly record struct RingId(ulong Seq, uint Rep)
{
    /// <summary>As corosync-quorumtool prints it: rep in hex, dot, seq in hex.</summary>
    public override string ToString() => $"{Rep:x}.{Seq:x}";
}

/// <summary>A member of a view.</summary>
/// <param name="NodeId">32-bit non-zero id.</param>
/// <param name="Name">
/// From the node list; null where none is configured (the layer above learns it from the member).
/// </param>
/// <param name="Joined">
/// The view in which it came in, as the ring seq: the lowest has been there longest. The same on all members.
/// </param>
public sealed record ViewMember(uint NodeId, string? Name, ulong Joined);

/// <summary>A regular configuration with its quorum: what the layers above work on.</summary>
/// <param name="RingId">The ring.</param>
/// <param name="Members">Ascending by id.</param>
/// <param name="Left">Members of the view before that are gone.</param>
/// <param name="Came">Members that were not in the view before.</param>
/// <param name="Quorate">Quorum in this view.</param>
/// <param name="FirstSign">
/// Monotonic ms of the first sign of the change (a late token, a leave, a join): a failover's time zero.
/// </param>
public sealed record ClusterView(
    RingId RingId, IReadOnlyList<ViewMember> Members, IReadOnlyList<uint> Left, IReadOnlyList<uint> Came, bool Quorate,
    long FirstSign);

/// <summary>Signs between this node and another, ms of the loops' clock.</summary>
/// <param name="ReceivedAt">When something of it came last.</param>
/// <param name="RespondedAt">
/// When this node sent what the other has answered last. Only answers of a member of this node's ring count.
/// </param>
public readonly record struct PeerLiveness(long ReceivedAt, long RespondedAt)
{
    /// <summary>There were none.</summary>
    public static readonly PeerLiveness None = new(long.MinValue / 2, long.MinValue / 2);
}

/// <summary>
/// Membership, total order and quorum, whoever provides them: our ring, or the real Corosync. All calls and all
/// callbacks happen on the thread of the loop it was made with.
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

    /// <summary>Nobody can read on the wire what is sent now.</summary>
    bool IsEncrypted => false;

    /// <summary>Begins; the first view (at least this node alone) follows through <paramref name="sink"/>.</summary>
    void Start(IClusterEngineSink sink);

    /// <summary>
    /// Originates a message to all members, this node included, in agreed order. Any size up to 1 MB (fragmented by the
    /// engine). False: the queue is full, try again later.
    /// </summary>
    bool TrySend(ReadOnlySpan<byte> message);

    /// <summary>Clean leave: tells the others, who need not wait for the token time-out, and stops.</summary>
    void Leave();

    /// <summary>The addresses that the cluster moves between its nodes, as its configuration has them.</summary>
    void UseFloating(IReadOnlyCollection<FloatingAddress> addresses)
    {
    }

    /// <summary>All members of this ring request a token that rests as soon as all is delivered.</summary>
    void RestEarly(RingId ring)
    {
    }

    /// <summary>Signs between this node and another; null: this engine does not know them.</summary>
    PeerLiveness? SignsOf(uint node) => null;

    /// <summary>
    /// The latest moment at which enough members for quorum were still on this node's ring, ms of the loop's clock;
    /// <see cref="long.MaxValue"/>: it needs nobody, has no quorum, or this engine does not know.
    /// </summary>
    long BackedAt => long.MaxValue;

    /// <summary>
    /// When this node last left a ring with a node that it still hears, in the same clock; long ago: there is none, or
    /// this engine does not know.
    /// </summary>
    long PartedAt => long.MinValue / 2;

    /// <summary>What the corosync tools show.</summary>
    EngineStatus Status { get; }

    /// <summary>
    /// Reads corosync.conf anew and takes what may change at run time; returns an error for people, or null.
    /// </summary>
    string? Reload();

    /// <summary>corosync-quorumtool -e; returns an error for people, or null.</summary>
    string? SetExpectedVotes(int votes);

    /// <summary>
    /// wait_for_all waits no longer, on all members (cmap: quorum.cancel_wait_for_all); returns an error for people, or
    /// null.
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
    /// The ring has been silent for longer than it should be (a token is overdue), or is heard again. It may come to
    /// nothing; a view follows otherwise.
    /// </summary>
    void OnSilence(bool silent)
    {
    }

    /// <summary>
    /// A message, in the same order on every member. The memory is the receiver's only during the call.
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

    /// <summary>The link that is not configured; null: there is none.</summary>
    public int? SpareLink { get; init; }

    /// <summary>Bytes of data one packet carries to a peer over a link, where it is known.</summary>
    public IReadOnlyDictionary<(int LinkId, uint NodeId), int> LinkMtus { get; init; } =
        new Dictionary<(int, uint), int>();

    /// <summary>config_version of the members, where it is known.</summary>
    public IReadOnlyDictionary<uint, ulong> ConfigVersions { get; init; } = new Dictionary<uint, ulong>();

    /// <summary>The quorum device, in short and in full; null: there is none.</summary>
    public (string Short, string Long)? Device { get; init; }

    /// <summary>wait_for_all still waits; null where it is not configured.</summary>
    public bool? WaitsForAll { get; init; }

    /// <summary>Drop reasons and other counters by name; those that begin with stats. are Corosync's names.</summary>
    public required IReadOnlyDictionary<string, long> Counters { get; init; }

    /// <summary>Hosts that have just sent datagrams with another key, or else another cluster name or cipher.</summary>
    public IReadOnlyList<(string Address, bool IsKey)> Refused { get; init; } = [];
}
