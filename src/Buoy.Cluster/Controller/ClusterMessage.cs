using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Buoy.Agents;
using Buoy.Cib;
using Buoy.Cluster.Controller.Attributes;
using Buoy.Cluster.Controller.Fencing;
using Buoy.Scheduler;
using Buoy.Scheduler.Model;

namespace Buoy.Cluster.Controller;

/// <summary>A totally ordered message on the ring. Every member handles the same messages in the same order.</summary>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "k")]
[JsonDerivedType(typeof(StateMessage), "state")]
[JsonDerivedType(typeof(CibMessage), "cib")]
[JsonDerivedType(typeof(EstablishMessage), "establish")]
[JsonDerivedType(typeof(QuorumMessage), "quorum")]
[JsonDerivedType(typeof(ApplyMessage), "apply")]
[JsonDerivedType(typeof(CleanupMessage), "cleanup")]
[JsonDerivedType(typeof(FailureOverMessage), "failure-over")]
[JsonDerivedType(typeof(ShutdownMessage), "shutdown")]
[JsonDerivedType(typeof(ActionMessage), "action")]
[JsonDerivedType(typeof(ResultMessage), "result")]
[JsonDerivedType(typeof(IdleMessage), "idle")]
[JsonDerivedType(typeof(ResyncMessage), "resync")]
[JsonDerivedType(typeof(WrittenMessage), "written")]
[JsonDerivedType(typeof(StepMessage), "step")]
[JsonDerivedType(typeof(AttributeMessage), "attribute")]
[JsonDerivedType(typeof(AttributeWriteMessage), "attribute-write")]
[JsonDerivedType(typeof(FenceMessage), "fence")]
[JsonDerivedType(typeof(FenceOrderMessage), "fence-order")]
[JsonDerivedType(typeof(FenceStepMessage), "fence-step")]
[JsonDerivedType(typeof(FenceDoneMessage), "fence-done")]
[JsonDerivedType(typeof(FenceForgetMessage), "fence-forget")]
public closed record ClusterMessage;

/// <summary>
/// The state that each member multicasts when a new view is installed. Make no further field required:
/// <see cref="ReleaseGate"/> must be able to read the state of any release.
/// </summary>
public sealed record StateMessage : ClusterMessage
{
    public const int CurrentProtocol = 5;

    /// <summary>The ring of the view that the message belongs to. It is dropped in any other view.</summary>
    public required ulong RingSeq { get; init; }
    public required uint RingRep { get; init; }
    public required string Name { get; init; }

    /// <summary>
    /// Only a member that is too old reads it. Without it, that member would judge the view by the rules of the first
    /// release before <see cref="ReleaseGate"/> has separated the two.
    /// </summary>
    public int Protocol { get; init; }
    public required string FeatureSet { get; init; }
    public required string DcVersion { get; init; }
    public required string ClusterName { get; init; }
    public required CibVersion Version { get; init; }

    /// <summary>The opposite of <see cref="CibReplica.HadQuorum"/>.</summary>
    public bool ChangedAlone { get; init; }

    /// <summary>
    /// The sender's <see cref="CibReplica.QuorateEpoch"/>, or null if quorum does not matter in its configuration.
    /// </summary>
    public long? QuorateEpoch { get; init; }

    /// <summary><see cref="CibReplica.QuorateRing"/>.</summary>
    public ulong QuorateRing { get; init; }

    /// <summary>Identifies the sender's change history.</summary>
    public HistoryMark History { get; init; } = new(0, 0);

    /// <summary>The names of the nodes in its CIB.</summary>
    public List<string> KnownNodes { get; init; } = [];

    /// <summary><see cref="CibReplica.DefaultProtection"/> is auto.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool ProtectsByDefault { get; init; }

    /// <summary><see cref="CibReplica.DefaultProtection"/> is kubernetes.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool ProtectsKubernetes { get; init; }

    /// <summary>
    /// The transition keys of starts in flight that have failed, but whose result has not reached the members yet.
    /// </summary>
    public List<string> FailedStarts { get; init; } = [];
    public required string Digest { get; init; }
    public required bool Quorate { get; init; }
    public required int ExpectedVotes { get; init; }

    /// <summary>The node IDs in the node list of the sender's corosync.conf.</summary>
    public required List<uint> Configured { get; init; }

    /// <summary>The sender's start-up window is over, so it is part of a cluster that schedules resources.</summary>
    public required bool Established { get; init; }

    /// <summary>Its own <c>node_state</c>: each node is the authority for its operation history and transient
    /// attributes.</summary>
    public string? NodeState { get; init; }

    /// <summary>Operations that it is running.</summary>
    public required List<InFlight> InFlight { get; init; }

    /// <summary>How many ms the sender's daemon has stalled since it last synchronised with the others, or 0.</summary>
    public long SleptMs { get; init; }

    /// <summary>See <see cref="ViewInstalled.RightLeftMs"/>.</summary>
    public long RightLeftMs { get; init; }

    /// <summary>The sender currently answers ARP for a guarded floating IP.</summary>
    public bool Speaks { get; init; }

    /// <summary>
    /// The stops that a stalled sender offers for the resources it runs. Each is executed at once if a member that did
    /// not stall has taken the resource over.
    /// </summary>
    public List<InFlight> Yields { get; init; } = [];

    /// <summary>The version of the configuration on the sender's disk.</summary>
    public CibVersion Written { get; init; }

    /// <summary>How many operations the sender can run at once, or 0 if unknown.</summary>
    public int ActionLimit { get; init; }

    /// <summary>The sender's fencing state.</summary>
    public FencingState Fencing { get; init; } = FencingState.None;

    /// <summary>The sender's node attributes that are not in the CIB.</summary>
    public AttributeState Attributes { get; init; } = AttributeState.None;

    /// <summary>The sender's wall clock time, in seconds.</summary>
    public required long At { get; init; }
}

/// <summary>Identifies a <see cref="Cib.Merging.CibHistory"/>.</summary>
public sealed record HistoryMark(ulong Origin, ulong Digest);

/// <summary>An operation that was sent to a node and has no result yet.</summary>
/// <param name="TransitionKey">ACTION:TRANSITION:TARGETRC:UUID.</param>
/// <param name="Node">Where it runs.</param>
/// <param name="Action">What it is.</param>
public sealed record InFlight(string TransitionKey, string Node, GraphAction Action);

/// <summary>
/// One part of a whole CIB. It is meant for the members of a view that have a different CIB, or for the one that asked
/// for it (<see cref="For"/>).
/// </summary>
public sealed record CibMessage(ulong RingSeq, uint RingRep, uint? For, int Part, int Parts, string Text)
    : ClusterMessage;

/// <summary>
/// Announces that the start-up window is over, so that scheduling begins with the nodes that are present.
/// </summary>
public sealed record EstablishMessage(long At) : ClusterMessage;

/// <summary>Quorum changed without a change of the ring.</summary>
/// <param name="RingSeq">The ring that the message refers to.</param>
public sealed record QuorumMessage(bool Quorate, ulong RingSeq, uint RingRep) : ClusterMessage;

/// <summary>A change of the CIB, asked for by a tool on <paramref name="Origin"/>.</summary>
public sealed record ApplyMessage(
    uint Origin, long RequestId, List<CibOperation> Operations, string? Expect, string Client, string User, long At)
        : ClusterMessage
{
    /// <summary>The ids of the merge conflicts to dismiss.</summary>
    public List<string>? Dismisses { get; init; }
}

/// <summary>The sender has the configuration of this version on its disk.</summary>
public sealed record WrittenMessage(CibVersion Version) : ClusterMessage;

/// <summary>Reports a step of the current failover, for every member's failover history.</summary>
/// <param name="AgoMs">How many ms before the message was sent the step happened.</param>
/// <param name="OutageMs">The length of the outage that the step ended, in ms.</param>
public sealed record StepMessage(string What, long? AgoMs = null, long? OutageMs = null) : ClusterMessage
{
    /// <summary>
    /// Set if the step is a takeover that caused no membership change. It then gets a record of its own, with this
    /// cause.
    /// </summary>
    public string? Cause { get; init; }
}

/// <summary>
/// Clears the failures and the history of a resource on a node. Null means all resources or all nodes.
/// </summary>
public sealed record CleanupMessage(uint Origin, long RequestId, string? Resource, string? Node) : ClusterMessage;

/// <summary>
/// Announces that the cause of a resource's failure on a node is gone, so its failures there are cleared. If that is
/// only a guess, the DC sends it once a retry costs nothing (<see cref="Transitions.StartRetries"/>).
/// </summary>
public sealed record FailureOverMessage(string Node, string Resource, bool IsGuess = false) : ClusterMessage;

/// <summary>A node asks to shut down. Its resources are moved, and then the DC orders it to leave.</summary>
public sealed record ShutdownMessage(uint NodeId, long At) : ClusterMessage;

/// <summary>
/// The DC's order to execute an action of its transition. It is valid only in the view in which it was sent. If it is
/// delivered in another view, nobody executes it, and that view's DC computes a new transition.
/// </summary>
public sealed record ActionMessage(ulong RingSeq, uint RingRep, string Uuid, int Transition, GraphAction Action,
    string Digest) : ClusterMessage
{
    /// <summary>The transition key, in the form that the operation history uses.</summary>
    [JsonIgnore]
    public string TransitionKey => $"{Action.Id}:{Transition}:{Action.TargetRc}:{Uuid}";
}

/// <summary>An operation ended, or a recurring one changed its result.</summary>
public sealed record ResultMessage : ClusterMessage
{
    public required string Node { get; init; }
    public required string TransitionKey { get; init; }
    public required GraphResource Resource { get; init; }
    public required string Task { get; init; }
    public required string Key { get; init; }
    public required long IntervalMs { get; init; }
    public required int TargetRc { get; init; }
    public required long CallId { get; init; }
    public required int Rc { get; init; }
    public required OperationStatus Status { get; init; }
    public required string ExitReason { get; init; }

    /// <summary>The wall clock time of the start, in seconds. <see cref="At"/> is that of the result.</summary>
    public required long Started { get; init; }
    public required long At { get; init; }
    public required long ExecMs { get; init; }
    public required long QueueMs { get; init; }
    public required string Digest { get; init; }

    /// <summary>
    /// The parameters whose change needs a restart, or null if the agent cannot reload. <see cref="RestartDigest"/>
    /// covers only these.
    /// </summary>
    public string? ForceRestart { get; init; }
    public string? RestartDigest { get; init; }

    /// <summary>
    /// The private parameters, which copies of the CIB may hide. <see cref="SecureDigest"/> leaves them out.
    /// </summary>
    public string? SecureParams { get; init; }
    public string? SecureDigest { get; init; }
    public string? MigrateSource { get; init; }
    public string? MigrateTarget { get; init; }

    /// <summary>Returns the result as text for users.</summary>
    public string Outcome() => Status switch
    {
        OperationStatus.Timeout => "timed out",
        OperationStatus.NotInstalled => "not installed",
        _ => Rc switch
        {
            0 => "ok",
            1 => "error",
            2 => "invalid parameter",
            3 => "unimplemented",
            4 => "insufficient privileges",
            5 => "not installed",
            6 => "not configured",
            7 => "not running",
            8 => "promoted",
            9 => "failed in promoted role",
            190 => "degraded",
            191 => "promoted (degraded)",
            _ => $"status {Rc}",
        },
    };
}

/// <summary>
/// The DC found nothing left to do. <see cref="Applied"/> is how many of the view's messages it had handled. If the
/// receiver has handled the same number, no message came in between, so version and digest must be equal.
/// </summary>
public sealed record IdleMessage(ulong RingSeq, uint RingRep, long Applied, CibVersion Version, string Digest)
    : ClusterMessage;

/// <summary>The sender's replica differs: it asks the DC for the whole CIB.</summary>
public sealed record ResyncMessage : ClusterMessage;

/// <summary>JSON of the messages on the ring.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ClusterMessage))]
internal sealed partial class ClusterJson : JsonSerializerContext
{
    // Quotes of XML must not become six bytes each.
    private static readonly ClusterJson Ring = new(new JsonSerializerOptions
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });

    public static byte[] Encode(ClusterMessage message) => JsonSerializer.SerializeToUtf8Bytes(message,
        Ring.ClusterMessage);

    /// <summary>Decodes a message. Returns null and a reason if the payload is invalid.</summary>
    public static ClusterMessage? Decode(ReadOnlySpan<byte> payload, out string? reason)
    {
        try
        {
            reason = null;
            var m = JsonSerializer.Deserialize(payload, Ring.ClusterMessage);
            reason = m is null ? "null" : null;
            return m;
        }
        catch (Exception e) when (e is JsonException or NotSupportedException or InvalidOperationException)
        {
            reason = e.Message;
            return null;
        }
    }
}
