namespace Buoy.Network.Guard;

/// <summary>The times of a handover, all in ms.</summary>
public sealed record HandoverParameters
{
    /// <summary>
    /// Told to end its connections at once, the former holder still answers so long for a successor that is being
    /// started.
    /// </summary>
    public int OfferMs { get; init; } = 10_000;

    /// <summary>
    /// From the question to the holder on, the address must be taken within this, or the segment is asked, and nobody
    /// answers meanwhile. Two daemons that each wait a second for a processor are still in time; a holder whose
    /// successor is lost takes the address back no sooner.
    /// </summary>
    public int TicketMs { get; init; } = 2500;

    /// <summary>
    /// How long members have for an answer. One that is lost is out of the view before: this is for one that lives and
    /// says nothing.
    /// </summary>
    public int AnswerMs { get; init; } = 10_000;

    /// <summary>Between looks at the ports that are open here.</summary>
    public int LookMs { get; init; } = 20;

    /// <summary>
    /// Nothing is being started here, and for so long no further port was opened: what listened at the former holder
    /// will not listen here.
    /// </summary>
    public int PatienceMs { get; init; } = 3000;

    /// <summary>
    /// When, after it became silent and again after the new holder took the address, the former holder looks for
    /// connections that came late. The last is behind the last announcement of the new holder.
    /// </summary>
    public IReadOnlyList<int> LaterMs { get; init; } = [100, 400, 1500];

    /// <summary>Between counts of the connections that are left.</summary>
    public int CountMs { get; init; } = 1000;

    /// <summary>
    /// Packets in a row that the former holder must have missed; if it misses later ones too, its old connections are
    /// given up. A client that gets no answer has sent so many after two seconds.
    /// </summary>
    public int ProofPackets { get; init; } = 3;

    /// <summary>How often a former holder is asked that does not answer, because its version is an older one.</summary>
    public int ProofQuestions { get; init; } = 30;
}

/// <summary>What a node does of a handover.</summary>
public enum HandoverState
{
    /// <summary>Nothing: the address is held here in the ordinary way, or is no matter of this node.</summary>
    Quiet,

    /// <summary>Stopped, as the cluster sees it, but still answering until a successor is ready.</summary>
    Offering,

    /// <summary>Silent, and serving its old connections.</summary>
    Draining,

    /// <summary>Started, as the cluster sees it, but silent until whatever listened at the former holder listens
    /// here.</summary>
    Awaiting,

    /// <summary>Has asked who has old connections.</summary>
    Asking,

    /// <summary>Has asked the former holder to be silent.</summary>
    Muting,

    /// <summary>The guard is taking the address.</summary>
    Taking,
}

/// <summary>What members tell each other of one address, in the total order.</summary>
public enum HandoverWordKind : byte
{
    /// <summary>I still answer for it, until somebody else is ready to.</summary>
    Offer = 1,

    /// <summary>I am silent, and serve old connections.</summary>
    Drains,

    /// <summary>I have nothing to do with it any more, or hold it in the ordinary way.</summary>
    Done,

    /// <summary>I am ready for it: who has old connections?</summary>
    Ask,

    /// <summary>These are mine.</summary>
    Flows,

    /// <summary>Be silent.</summary>
    Mute,

    /// <summary>I am silent; these connections came since.</summary>
    Muted,

    /// <summary>These came late.</summary>
    More,

    /// <summary>It was stopped and goes nowhere: old connections end as well.</summary>
    Stopped,

    /// <summary>I was to take it, and have not.</summary>
    Declined,

    /// <summary>I hold it, and these clients are connected to me (<see cref="ClientLedger"/>).</summary>
    Clients,

    /// <summary>These are not any more.</summary>
    ClientsLeft,

    /// <summary>I have passed packets on to you: do they arrive?</summary>
    Passed,

    /// <summary>They do.</summary>
    Arrived,

    /// <summary>None does: the network between us drops them.</summary>
    Dropped,
}

/// <summary>A word about one address.</summary>
/// <param name="Kind">What is said.</param>
public sealed record HandoverWord(HandoverWordKind Kind)
{
    /// <summary>The sender's link address on the segment of the address.</summary>
    public LinkAddress Station { get; init; }

    /// <summary>Whom it is for (<see cref="HandoverWordKind.Mute"/>); 0: all.</summary>
    public uint To { get; init; }

    /// <summary>No further word of this kind belongs to it.</summary>
    public bool Last { get; init; } = true;

    /// <summary>
    /// With <see cref="HandoverWordKind.Muted"/>: the sender had lost the address for a moment, so somebody may have
    /// it.
    /// </summary>
    public bool WasSilent { get; init; }

    /// <summary>With <see cref="HandoverWordKind.Clients"/>: those told before do not count any more.</summary>
    public bool Anew { get; init; }

    /// <summary>Connections that are left; with <see cref="HandoverWordKind.Passed"/>: packets.</summary>
    public int Alive { get; init; }

    /// <summary>Ms until they are ended.</summary>
    public long LeftMs { get; init; }

    /// <summary>Ports that are open at the address.</summary>
    public IReadOnlyCollection<ushort> Ports { get; init; } = [];

    public IReadOnlyList<FlowKey> Flows { get; init; } = [];
}

/// <summary>What another node has to do with the address.</summary>
/// <param name="Offers">It still answers; else it only serves old connections.</param>
public sealed record HandoverPeer(
    LinkAddress Station, bool Offers, IReadOnlyCollection<ushort> Ports, int Alive, long LeftMs)
{
    /// <summary>One connection of each client, of a few clients.</summary>
    public IReadOnlyList<FlowKey> Clients { get; init; } = [];
}

/// <summary>Something that happened.</summary>
public abstract record HandoverEvent;

/// <summary>The cluster wants it stopped here. <see cref="AnswerOperation"/> follows.</summary>
/// <param name="Moves">It is this node's, can be silent, and will be started on another node.</param>
/// <param name="Ports">Open at the address.</param>
/// <param name="DrainMs">How long old connections are served at most.</param>
/// <param name="IdleMs">After so long those that carry nothing at the moment are closed.</param>
public sealed record HandoverStop(
    bool Moves, IReadOnlyCollection<ushort> Ports, long DrainMs, long IdleMs = long.MaxValue) : HandoverEvent;

/// <summary>The cluster wants it started here. <see cref="AnswerOperation"/> follows.</summary>
/// <param name="CanBeSilent">The address can be here without speaking.</param>
/// <param name="IsOwn">Its guard has it already.</param>
public sealed record HandoverStart(bool CanBeSilent, bool IsOwn = true) : HandoverEvent;

/// <summary>Answer to <see cref="LookAtPorts"/>.</summary>
/// <param name="Busy">Something is being started on this node.</param>
public sealed record PortsSeen(IReadOnlyCollection<ushort> Ports, bool Busy) : HandoverEvent;

/// <summary>Answer to <see cref="ListFlows"/>.</summary>
/// <param name="All">Connections with the address that are here.</param>
/// <param name="Alive">Of these, those that are not over.</param>
/// <param name="Held">This node spoke for the address when it last began to drain.</param>
public sealed record FlowsSeen(IReadOnlyList<FlowKey> All, int Alive, bool Held = true) : HandoverEvent
{
    /// <summary>One connection of each client that is alive, of a few clients.</summary>
    public IReadOnlyList<FlowKey> Clients { get; init; } = [];
}

/// <summary>A member's word.</summary>
public sealed record HandoverTold(uint From, HandoverWord Word) : HandoverEvent;

/// <summary>Other nodes are in the view.</summary>
/// <param name="LeftInOrder">Nodes that are not, but said so: their old connections go on without them.</param>
public sealed record HandoverView(IReadOnlyCollection<uint> Members, IReadOnlyCollection<uint> LeftInOrder)
    : HandoverEvent;

/// <summary>The guard has taken the address, or says why not.</summary>
public sealed record TakeEnded(string? Refused) : HandoverEvent;

/// <summary>Old connections that are here have so long left, at most; 0: they are ended now.</summary>
public sealed record LimitChanged(long Ms) : HandoverEvent;

/// <summary>Answer to <see cref="CountPassed"/>.</summary>
public sealed record PassedCounted(uint Node, int Packets) : HandoverEvent;

/// <summary>
/// Answer to <see cref="CountArrived"/>: packets since it was first asked for; null: it begins to count.
/// </summary>
public sealed record ArrivedCounted(long? Packets) : HandoverEvent;

/// <summary>Old connections that carry nothing at the moment are to be closed from now on.</summary>
public sealed record IdleUnwanted : HandoverEvent;

/// <summary>This node's link address on the segment of the address is another one.</summary>
public sealed record HandoverStationChanged : HandoverEvent;

/// <summary>The time that <see cref="AddressHandover.NextAt"/> named has come.</summary>
public sealed record HandoverTick : HandoverEvent;

/// <summary>Something the host must do, in order.</summary>
public abstract record HandoverEffect;

/// <summary>Tell all members.</summary>
public sealed record SayWord(HandoverWord Word) : HandoverEffect;

/// <summary>The operation of the cluster is done; a reason: it failed.</summary>
public sealed record AnswerOperation(string? Refused) : HandoverEffect;

/// <summary>Put the address on the interface, silently.</summary>
public sealed record PrepareAddress : HandoverEffect;

/// <summary>Undo <see cref="PrepareAddress"/>.</summary>
public sealed record UnprepareAddress : HandoverEffect;

/// <summary>Hand over <see cref="PortsSeen"/>.</summary>
public sealed record LookAtPorts : HandoverEffect;

/// <summary>Hand over <see cref="FlowsSeen"/>.</summary>
public sealed record ListFlows : HandoverEffect;

/// <summary>
/// Take it as if nobody had spoken of it: the guard asks the segment. <see cref="TakeEnded"/> follows.
/// </summary>
/// <param name="MayBeReleased">Unless its holder has just told that it stopped it.</param>
public sealed record TakeFreely(bool MayBeReleased) : HandoverEffect;

/// <summary>The guard is not to take it after all: <see cref="TakeWithdrawn"/>.</summary>
public sealed record WithdrawTake : HandoverEffect;

/// <summary>The guard's <see cref="HandoverExpected"/>.</summary>
public sealed record ExpectHandover(int Ms) : HandoverEffect;

/// <summary>The guard's <see cref="HandedOver"/>. <see cref="TakeEnded"/> follows.</summary>
/// <param name="From">The former holder.</param>
public sealed record TakeOver(LinkAddress From) : HandoverEffect;

/// <summary>The guard's <see cref="DrainAsked"/>; connections that are here go on.</summary>
public sealed record BeginDrain(long Ms) : HandoverEffect;

/// <summary>Give up the address and all connections with it that are here.</summary>
/// <param name="Alive">How many they are, as counted last.</param>
public sealed record EndService(int Alive) : HandoverEffect;

/// <summary>Hand over <see cref="PassedCounted"/>.</summary>
public sealed record CountPassed(uint Node, LinkAddress To) : HandoverEffect;

/// <summary>Hand over <see cref="ArrivedCounted"/>: what a station has passed on to this node.</summary>
public sealed record CountArrived(LinkAddress From) : HandoverEffect;

/// <summary>Close connections that carry nothing at the moment.</summary>
public sealed record CloseIdle : HandoverEffect;

/// <summary>Pass connections of a station on to it.</summary>
/// <param name="Late">It answered until now: what did not begin here is its own as well, until <see
/// cref="SettleRelay"/>.</param>
public sealed record BeginRelay(LinkAddress To, IReadOnlyList<FlowKey> Flows, bool Late) : HandoverEffect;

/// <summary>More of them.</summary>
public sealed record AddToRelay(LinkAddress To, IReadOnlyList<FlowKey> Flows) : HandoverEffect;

/// <summary>Only listed ones are passed on from now on.</summary>
public sealed record SettleRelay(LinkAddress To) : HandoverEffect;

/// <summary>The station has another link address: pass its connections on to that.</summary>
public sealed record MoveRelay(LinkAddress From, LinkAddress To) : HandoverEffect;

/// <summary>Pass nothing on any more.</summary>
/// <param name="Dead">The station is gone: its clients are to know at once.</param>
public sealed record EndRelay(LinkAddress To, bool Dead) : HandoverEffect;

/// <summary>The address could not be taken, though its start had been answered: a monitor must say so.</summary>
public sealed record HandoverFailed(string Reason) : HandoverEffect;

/// <summary>A line for the log.</summary>
public sealed record HandoverNote(string Text) : HandoverEffect;
