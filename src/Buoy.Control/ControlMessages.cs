using System.Text.Json.Serialization;

namespace Buoy.Control;

/// <summary>
/// One call of a local tool to the cluster daemon over the Unix socket <see cref="ControlPaths.Socket"/>. On the wire:
/// a 4-byte big-endian length, then this record as UTF-8 JSON. One answer (<see cref="ControlResponse"/>) per request,
/// in order; a connection may carry any number of requests.
/// </summary>
/// <param name="Command">What to do: one of <see cref="ControlCommand"/>.</param>
/// <param name="Arguments">Named arguments of the command; absent ones have the command's default.</param>
/// <param name="Body">Payload, for CIB commands an XML text.</param>
public sealed record ControlRequest(string Command, IReadOnlyDictionary<string, string> Arguments, string? Body = null);

/// <summary>Sends a request to the daemon, and waits for its response.</summary>
/// <param name="patience">The longest wait. Zero means no limit.</param>
public delegate ControlResponse DaemonCall(ControlRequest request, TimeSpan patience);

/// <summary>The daemon's answer.</summary>
/// <param name="Status">0, or an exit status of Pacemaker's tools (<see cref="ControlStatus"/>).</param>
/// <param name="Output">The output, which is XML, JSON or text depending on the command.</param>
/// <param name="Error">A message for the user, of one or more lines. With status 0 it is a warning.</param>
public sealed record ControlResponse(int Status, string Output = "", string? Error = null)
{
    /// <summary>Why a requested fencing has failed, if its coordinator has sent a code.</summary>
    public FenceFailure? FenceFailure { get; init; }

    /// <summary>
    /// Appends warnings. The first line gets no "WARNING:" label here, because the tool prints that one.
    /// </summary>
    public ControlResponse WithWarnings(IReadOnlyList<string> more)
    {
        if (more.Count == 0)
        {
            return this;
        }

        return this with { Error = string.Join("\nWARNING: ", more.Prepend(Error).OfType<string>().Distinct()) };
    }
}

/// <summary>The names of the daemon's commands, each documented with its arguments, its body and its output.</summary>
public static class ControlCommand
{
    /// <summary>No arguments. Output: the whole live <c>cib</c> element, status section included.</summary>
    public const string CibQuery = "cib-query";

    /// <summary>
    /// Changes the CIB. The body is a JSON list of <c>CibOperation</c> (Buoy.Cib). The optional argument <c>expect</c>
    /// is the admin_epoch.epoch that the CIB must still have, or else the status is
    /// <see cref="ControlStatus.OldData"/>. The argument <c>client</c> is the tool's name, for <c>update-client</c>.
    /// The response comes when this node has applied the change; a daemon that has just started first waits up to two
    /// seconds for the other nodes. If the scheduler cannot honour the result, the change is refused with
    /// <see cref="ControlStatus.NotSupported"/> and one line per reason.
    /// </summary>
    public const string CibApply = "cib-apply";

    /// <summary>
    /// Outputs the losing version of the merge conflict <c>id</c>, or of all conflicts, as XML. A deletion has no
    /// output.
    /// </summary>
    public const string ShowConflict = "show-conflict";

    /// <summary>
    /// Makes every node forget the merge conflict <c>id</c>, or all conflicts, along with the losing version.
    /// </summary>
    public const string DismissConflict = "dismiss-conflict";

    /// <summary>No arguments. Output: JSON <see cref="FactsReport"/>.</summary>
    public const string Facts = "facts";

    /// <summary>No arguments. Output: JSON <see cref="MembershipReport"/>.</summary>
    public const string Membership = "membership";

    /// <summary>
    /// Forgets failures and operation history, and probes again. The arguments <c>resource</c> and <c>node</c> are
    /// optional.
    /// </summary>
    public const string Cleanup = "cleanup";

    /// <summary>
    /// Responds when the cluster is idle (no transition is running), or with status Timeout (124) after <c>timeout</c>
    /// seconds.
    /// </summary>
    public const string WaitIdle = "wait-idle";

    /// <summary>Output: JSON list of failover records, newest last.</summary>
    public const string History = "history";

    /// <summary>Outputs a text that explains why <c>resource</c> is placed where it is.</summary>
    public const string Explain = "explain";

    /// <summary>
    /// Makes the programs of <c>resource</c>, or of all resources, load their changed configuration without losing a
    /// connection. With <c>local</c> it acts only on this node. The output has a line for each node. The status is
    /// Error if a node keeps its previous configuration.
    /// </summary>
    public const string ReloadResource = "reload-resource";

    /// <summary>Reload corosync.conf on every node (corosync-cfgtool -R).</summary>
    public const string Reload = "reload";

    /// <summary>Gives the ring a new key, as soon as all nodes can take it.</summary>
    public const string RenewKey = "renew-key";

    /// <summary>Responds with <see cref="bool.TrueString"/> while the ring waits for that key.</summary>
    public const string IsKeyDue = "is-key-due";

    /// <summary>Argument <c>votes</c>: set expected votes at run time (corosync-quorumtool -e).</summary>
    public const string SetExpectedVotes = "set-expected-votes";

    /// <summary>
    /// Argument <c>prefix</c>, <c>map</c> (icmap or stats). Output: JSON list of <see cref="MapEntry"/>.
    /// </summary>
    public const string MapList = "cmap-list";

    /// <summary>
    /// Sets the cmap key <c>key</c> to <c>value</c> of <c>type</c>. An error is given by its Corosync name (CS_ERR_…).
    /// </summary>
    public const string MapSet = "cmap-set";

    /// <summary>Deletes the cmap key <c>key</c>. An error is given by its Corosync name (CS_ERR_…).</summary>
    public const string MapDelete = "cmap-delete";

    /// <summary>
    /// Outputs the members of the process groups on all nodes, as a JSON list of <see cref="GroupEntry"/>.
    /// </summary>
    public const string GroupList = "cpg-list";

    /// <summary>Makes the daemon of the member <c>node</c> exit at once (corosync-cfgtool -k).</summary>
    public const string KillNode = "kill-node";

    /// <summary>Reopens the log files (corosync-cfgtool -L).</summary>
    public const string ReopenLogs = "reopen-logs";

    /// <summary>
    /// Outputs the floating IPs that have moved and still drain connections on their previous node, as a JSON list of
    /// <see cref="DrainReport"/>. With <c>limit</c>, this node closes its draining connections, of <c>resource</c> or
    /// of all, after that many ms.
    /// </summary>
    public const string Drain = "drain";

    /// <summary>
    /// Forwards the body, such as a drill's probes, to the node whose id is the argument <c>node</c>.
    /// </summary>
    public const string Probe = "probe";

    /// <summary>
    /// Makes all members close the connections from the network <c>clients</c>. The output has a line for each member.
    /// </summary>
    public const string Disconnect = "disconnect";

    /// <summary>Keeps servers in the argument <c>state</c>. The body has one BACKEND/SERVER per line.</summary>
    public const string HoldServers = "hold-servers";

    /// <summary>The body is a JSON <see cref="TrafficQuery"/>. Output: JSON <see cref="TrafficAnswer"/>.</summary>
    public const string Traffic = "traffic";

    /// <summary>Outputs what this node's clients have got since its daemon started, packed for the metrics.</summary>
    public const string TrafficTotals = "traffic-totals";

    /// <summary>Orderly stop: resources are stopped or moved, the node leaves, the daemon exits.</summary>
    public const string Shutdown = "shutdown";
}

/// <summary>Exit statuses that the tools of Pacemaker give (crm_error(8)).</summary>
public static class ControlStatus
{
    public const int Ok = 0;
    public const int Error = 1;
    public const int NotSupported = 3;
    public const int NoPermission = 4;
    public const int Usage = 64;
    public const int Invalid = 78;
    public const int NotConnected = 102;
    public const int OldData = 103;
    public const int NoSuchObject = 105;
    public const int Exists = 108;
    public const int Timeout = 124;
}

/// <summary>The paths that the daemon and its tools share. BUOY_RUN in the environment replaces /run/buoy.</summary>
public static class ControlPaths
{
    /// <summary>The directory of sockets and pid files.</summary>
    public static string RunDirectory
    {
        get
        {
            if (Environment.GetEnvironmentVariable("BUOY_RUN") is { Length: > 0 } d)
            {
                return d;
            }

            return "/run/buoy";
        }
    }

    /// <summary>The daemon's control socket.</summary>
    public static string Socket => Path.Combine(RunDirectory, "cluster.sock");

    /// <summary>
    /// The read-only control socket, for the group <see cref="ReaderGroup"/>. It refuses every change.
    /// </summary>
    public static string ReadSocket => Path.Combine(RunDirectory, "read.sock");

    public const string ReaderGroup = "buoy-read";

    /// <summary>Whether this process runs in Buoy's container image, which has no systemd and no shell.</summary>
    public static bool IsPod => Environment.GetEnvironmentVariable("BUOY_POD") == "1";
}

/// <summary>The ring and quorum as the corosync tools show them.</summary>
public sealed record MembershipReport
{
    public required uint NodeId { get; init; }
    public required string NodeName { get; init; }
    public required string ClusterName { get; init; }
    public required string Transport { get; init; }
    public required ulong RingSeq { get; init; }
    public required uint RingRep { get; init; }
    public required string State { get; init; }
    public required bool Quorate { get; init; }
    public required string QuorumProvider { get; init; }
    public required int ExpectedVotes { get; init; }
    public required int HighestExpected { get; init; }
    public required int TotalVotes { get; init; }
    public required int Quorum { get; init; }

    /// <summary>
    /// Flags as corosync-quorumtool prints them: 2Node, Quorate, WaitForAll, LastManStanding, AutoTieBreaker …
    /// </summary>
    public required IReadOnlyList<string> Flags { get; init; }
    public required IReadOnlyList<MemberReport> Members { get; init; }
    public required IReadOnlyList<LinkReport> Links { get; init; }
    public required IReadOnlyDictionary<string, long> Counters { get; init; }

    /// <summary>
    /// Whether the ring takes datagrams without a key. Without it, the package of 0.10.0 can refuse a downgrade.
    /// </summary>
    public bool? IsKeyless { get; init; }

    /// <summary>The protected connections of each floating IP. Null if protection is not in use.</summary>
    public IReadOnlyList<ProtectionReport>? Protection { get; init; }

    /// <summary>Why connections are not protected.</summary>
    public ProtectionDetails? ProtectionDetails { get; init; }

    /// <summary>One entry for each floating IP that has a passive node.</summary>
    public IReadOnlyList<TakeoverReport>? Takeovers { get; init; }

    /// <summary>How the nodes' balancers differ. Null if no built-in balancer is configured.</summary>
    public SharingReport? Sharing { get; init; }

    /// <summary>
    /// The node that currently owns each floating IP, by resource id. The CIB learns of a takeover only later.
    /// </summary>
    public IReadOnlyDictionary<string, string>? Serving { get; init; }

    /// <summary>One entry for each floating IP and node that has it.</summary>
    public IReadOnlyList<TrafficReport>? Traffic { get; init; }

    /// <summary>What corosync-qdevice-tool prints, or null if there is no quorum device.</summary>
    public DeviceReport? Device { get; init; }

    /// <summary>Null if no witness is configured.</summary>
    public WitnessReport? Witness { get; init; }

    /// <summary>The configuration changes that lost in a merge.</summary>
    public IReadOnlyList<ConflictReport>? Conflicts { get; init; }

    /// <summary>The faults of all members.</summary>
    public IReadOnlyList<FaultReport>? Faults { get; init; }

    /// <summary>How each member would be fenced. Null if fencing is off.</summary>
    public IReadOnlyList<FencingPreview>? Fencing { get; init; }

    /// <summary>The diagnostics of all members.</summary>
    public IReadOnlyList<NodeDiagnostics>? Evidence { get; init; }

    /// <summary>The probe results of all members.</summary>
    public IReadOnlyList<NodeProbes>? Probes { get; init; }

    /// <summary>Null if alerts have no recipient.</summary>
    public AlertReport? Alerts { get; init; }

    /// <summary>Null if this daemon can keep no pauses and blocks.</summary>
    public HoldsReport? Holds { get; init; }

    /// <summary>The members whose clocks disagree with the cluster's time.</summary>
    public IReadOnlyList<ClockDeviation>? Clocks { get; init; }

    /// <summary>The hosts whose ring datagrams were dropped in the last few seconds.</summary>
    public IReadOnlyList<RefusedSender>? Refused { get; init; }

    /// <summary>
    /// The members of which any one can be lost without losing quorum. Null if the votes are counted by Corosync.
    /// </summary>
    public IReadOnlyList<uint>? Dispensable { get; init; }

    public MembershipReport WithCounters(IEnumerable<KeyValuePair<string, long>> more) =>
        this with { Counters = Counters.Concat(more).ToDictionary() };

    public MemberReport? Member(string? name) => Members.FirstOrDefault(m => m.Name == name);

    /// <summary>
    /// Whether the other nodes keep quorum without this one, by the ring's votes alone. A witness is not considered.
    /// </summary>
    public bool IsQuorateWithout(string node) =>
        Dispensable?.Contains(Member(node)?.NodeId ?? 0) ?? TotalVotes - Member(node)?.Votes >= Quorum;
}

/// <summary>A host whose ring datagrams arrive and are dropped.</summary>
/// <param name="IsKey">True if its key differs, and false if its cluster name or its crypto settings do.</param>
public sealed record RefusedSender(string Address, bool IsKey);

/// <summary>A change of the configuration that lost in a merge. It has no values, so anybody may read it.</summary>
public sealed record ConflictReport(string Id, string Subject, bool IsDeletion, string Node, string User, long At);

/// <summary>The status of the node's quorum device, as a short and as a long text.</summary>
public sealed record DeviceReport(string Short, string Long);

/// <summary>The node's state with respect to the cluster's witness.</summary>
/// <param name="State">
/// "together": the ring has both nodes. "absent": it has both, but neither reaches the witness. "unused": the cluster
/// does not have two nodes. A node that has lost the other is "granted" if it has permission to go on, "long" if it has
/// that even without the witness, "refused" if it has no permission, and "unreached" if it does not reach the witness.
/// </param>
/// <param name="Members">Which members reach the witness, by their own reports.</param>
public sealed record WitnessReport(string Host, string State, IReadOnlyList<WitnessMemberReport> Members);

/// <summary>Whether a member reaches the witness.</summary>
public sealed record WitnessMemberReport(string Node, bool Reaches);

/// <summary>How soon a standby would take a floating IP over if the active node died now.</summary>
/// <param name="Obstacle">What delays the takeover, or null if nothing does.</param>
/// <param name="IsConfigured">Whether the obstacle follows from the configuration, and so is not a fault.</param>
public sealed record TakeoverReport(string Resource, string Node, int Ms, string? Obstacle, bool IsConfigured)
{
    /// <summary>The prefix of the obstacle of a node on which the cluster would not start the floating IP.</summary>
    public const string NoTarget = "it is not the failover target";

    [JsonIgnore]
    public TakeoverObstacle Kind => PeerTexts.ObstacleOf(Obstacle, IsConfigured);
}

public enum TakeoverObstacle
{
    None, NoTarget, NoHeartbeats, NoBalancer, NoNeighbour, Other,
}

/// <summary>Open connections of a floating address.</summary>
/// <param name="Node">The node that serves them.</param>
/// <param name="Protected">How many of the open connections would survive the loss of that node.</param>
public sealed record ProtectionReport(string Address, string Node, int Protected, int Open);

/// <summary>Why connections would be lost with their node.</summary>
/// <param name="Default">
/// This node's protection mode for a floating IP that does not set the parameter: auto, on or off.
/// </param>
/// <param name="Lacks">The members that could not continue connections, where protection is wanted.</param>
/// <param name="Reasons">The open connections that are not protected.</param>
/// <param name="IsQuiet">
/// True if no member could continue connections and no parameter asks for protection. That is then not a fault.
/// </param>
public sealed record ProtectionDetails(
    string Default, IReadOnlyList<ProtectionGapReport> Lacks, IReadOnlyList<UnprotectedReport> Reasons, bool IsQuiet)
{
    /// <summary>What the running balancers have found. Null if none has reported.</summary>
    public IReadOnlyList<BackendReport>? Backends { get; init; }
}

/// <summary>A section of haproxy.cfg through which a node's balancer protects no connection, for one reason.</summary>
/// <param name="Address">The floating IP, or an empty string for all of them.</param>
/// <param name="Reason">A label as in <see cref="UnprotectedReport"/>, or <see cref="Keywords"/>.</param>
/// <param name="Subject">The keywords, or else the address of a server.</param>
public sealed record BackendReport(
    string Section, string Node, string Address, string Reason, string Text, string Subject)
{
    public const string Keywords = "keywords";
}

/// <summary>A member that could not continue another node's connections, and why.</summary>
public sealed record ProtectionGapReport(string Node, string Lack);

/// <summary>The open connections of a floating IP that are unprotected for one reason.</summary>
/// <param name="Reason">A label for metrics.</param>
/// <param name="Text">The reason for operators.</param>
public sealed record UnprotectedReport(string Address, string Node, string Reason, int Connections, string Text);

/// <summary>One configured or seen node.</summary>
public sealed record MemberReport(uint NodeId, string Name, int Votes, bool Present, bool Local,
    IReadOnlyList<string> Addresses)
{
    /// <summary>The node's name, or its first address if corosync.conf gives it no name.</summary>
    [JsonIgnore]
    public string NameOrAddress
    {
        get
        {
            if ((Name == "" || Name == $"{NodeId}") && Addresses is [var first, ..])
            {
                return first;
            }

            return Name;
        }
    }
}

/// <param name="AheadSeconds">Negative if the node's clock is behind.</param>
/// <param name="Reference">The node whose clock counts.</param>
public sealed record ClockDeviation(string Node, double AheadSeconds, string Reference);

/// <summary>One link of the local node and what is known of each peer on it.</summary>
public sealed record LinkReport(int LinkId, string Transport, string Address, IReadOnlyList<LinkPeerReport> Peers);

/// <summary>
/// A peer's state on a link (localhost, connected or disconnected), and the path's MTU, which is 0 if unknown.
/// </summary>
public sealed record LinkPeerReport(uint NodeId, string State, int Mtu = 0);

/// <summary>
/// A cmap key and its value. The type is one of i8 … u64, flt, dbl, str and bin (hexadecimal digits).
/// </summary>
public sealed record MapEntry(string Key, string Type, string Value);

/// <summary>A process in a group; each character of the group's name is one byte.</summary>
public sealed record GroupEntry(string Group, uint ProcessId, uint NodeId);

/// <summary>A floating IP that was moved, and the node that still serves its draining connections.</summary>
/// <param name="Node">The name of that node.</param>
/// <param name="LeftMs">The longest time until the connections are closed.</param>
/// <param name="Answers">Whether the node still answers ARP for the address, because no successor is ready.</param>
/// <param name="Clients">The clients' addresses, or a few of them if there are many.</param>
public sealed record DrainReport(
    string Resource, string Node, int Connections, long LeftMs, bool Answers, IReadOnlyList<string>? Clients = null);

/// <summary>One failover with its steps, which are timed in ms from the first sign of the failure.</summary>
public sealed record FailoverRecord
{
    public required DateTimeOffset At { get; init; }
    public required string Cause { get; init; }
    public required IReadOnlyList<FailoverStep> Steps { get; init; }

    /// <summary>The longest time in which no node served a floating IP, or null if there was no outage.</summary>
    [JsonIgnore]
    public long? OutageMs => Steps.Max(static s => s.OutageMs);

    /// <summary>Whether a failure has caused it. A node that stops in order does not count.</summary>
    [JsonIgnore]
    public bool IsUnplanned => PeerTexts.IsUnplanned(Cause);

    [JsonIgnore]
    public IEnumerable<ResourceStart> Starts =>
        Steps.Select(static s => PeerTexts.StartOf(s.What)).OfType<ResourceStart>();
}

/// <summary>A step of a failover: what was done, and how long after the first sign of the failure.</summary>
/// <param name="OutageMs">How long no node had served a floating IP, up to this step.</param>
public sealed record FailoverStep(string What, double Milliseconds, long? OutageMs = null)
{
    [JsonIgnore]
    public FailoverStepKind Kind => PeerTexts.StepKindOf(What);
}

/// <summary>Source-generated JSON of the control protocol.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ControlRequest))]
[JsonSerializable(typeof(ControlResponse))]
[JsonSerializable(typeof(FactsReport))]
[JsonSerializable(typeof(MembershipReport))]
[JsonSerializable(typeof(List<FailoverRecord>))]
[JsonSerializable(typeof(List<DrainReport>))]
[JsonSerializable(typeof(List<FaultReport>))]
[JsonSerializable(typeof(List<TrafficReport>))]
[JsonSerializable(typeof(NodeDiagnostics))]
[JsonSerializable(typeof(NodeProbes))]
[JsonSerializable(typeof(ProbeRequest))]
[JsonSerializable(typeof(List<ProbeResult>))]
[JsonSerializable(typeof(List<MapEntry>))]
[JsonSerializable(typeof(List<GroupEntry>))]
public sealed partial class ControlJson : JsonSerializerContext;
