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

/// <summary>The daemon's answer.</summary>
/// <param name="Status">0, or an exit status of Pacemaker's tools (<see cref="ControlStatus"/>).</param>
/// <param name="Output">What was asked for: XML, JSON or text, by the command.</param>
/// <param name="Error">For a person, in one or several lines. With status 0 it is a warning.</param>
public sealed record ControlResponse(int Status, string Output = "", string? Error = null)
{
    /// <summary>The tool prints the first one's label.</summary>
    public ControlResponse WithWarnings(IReadOnlyList<string> more)
    {
        if (more.Count == 0)
        {
            return this;
        }

        return this with { Error = string.Join("\nWARNING: ", more.Prepend(Error).OfType<string>().Distinct()) };
    }
}

/// <summary>Names of the daemon's commands. Each says its arguments, its body and its output.</summary>
public static class ControlCommand
{
    /// <summary>No arguments. Output: the whole live <c>cib</c> element, status section included.</summary>
    public const string CibQuery = "cib-query";

    /// <summary>
    /// Body: a list of <c>CibOperation</c> (JSON, Buoy.Cib). Argument <c>expect</c> (optional): admin_epoch.epoch that
    /// the CIB must still have, else status <see cref="ControlStatus.OldData"/>. Answered when this node applied it;
    /// a daemon that has just started waits for the other nodes first, two seconds at most.
    /// Argument <c>client</c>: the tool's name, for <c>update-client</c>. Refused with
    /// <see cref="ControlStatus.NotSupported"/> and one line per reason when the scheduler cannot honour the result.
    /// </summary>
    public const string CibApply = "cib-apply";

    /// <summary>Argument <c>id</c>, or all. Output: the losing version as XML; nothing for a deletion.</summary>
    public const string ShowConflict = "show-conflict";

    /// <summary>Argument <c>id</c>, or all. Every node forgets the conflict and its losing version.</summary>
    public const string DismissConflict = "dismiss-conflict";

    /// <summary>No arguments. Output: JSON <see cref="MembershipReport"/>.</summary>
    public const string Membership = "membership";

    /// <summary>
    /// Arguments <c>resource</c> (optional), <c>node</c> (optional). Forgets failures and operation history, and probes
    /// anew.
    /// </summary>
    public const string Cleanup = "cleanup";

    /// <summary>
    /// Argument <c>timeout</c> seconds. Answered when the cluster is idle (no transition running), status Timeout (124)
    /// else.
    /// </summary>
    public const string WaitIdle = "wait-idle";

    /// <summary>Output: JSON list of failover records, newest last.</summary>
    public const string History = "history";

    /// <summary>Argument <c>resource</c>. Output: why it is where it is, text.</summary>
    public const string Explain = "explain";

    /// <summary>
    /// Arguments <c>resource</c> (absent: all), <c>local</c> (only on this node). The programs load their changed
    /// configuration without losing a connection. Output: a line for each node; status Error where one keeps its former
    /// configuration.
    /// </summary>
    public const string ReloadResource = "reload-resource";

    /// <summary>Reload corosync.conf on every node (corosync-cfgtool -R).</summary>
    public const string Reload = "reload";

    /// <summary>Argument <c>votes</c>: set expected votes at run time (corosync-quorumtool -e).</summary>
    public const string SetExpectedVotes = "set-expected-votes";

    /// <summary>
    /// Argument <c>prefix</c>, <c>map</c> (icmap or stats). Output: JSON list of <see cref="MapEntry"/>.
    /// </summary>
    public const string MapList = "cmap-list";

    /// <summary>Arguments <c>key</c>, <c>type</c>, <c>value</c>. Error: Corosync's name of it.</summary>
    public const string MapSet = "cmap-set";

    /// <summary>Argument <c>key</c>. Error: Corosync's name of it.</summary>
    public const string MapDelete = "cmap-delete";

    /// <summary>Output: JSON list of <see cref="GroupEntry"/>: processes in groups, all nodes'.</summary>
    public const string GroupList = "cpg-list";

    /// <summary>Argument <c>node</c>: the daemon of that member ends at once (corosync-cfgtool -k).</summary>
    public const string KillNode = "kill-node";

    /// <summary>The log files are opened anew (corosync-cfgtool -L).</summary>
    public const string ReopenLogs = "reopen-logs";

    /// <summary>
    /// Addresses that were moved and still have connections where they were. Output: JSON list of
    /// <see cref="DrainReport"/>. Argument <c>limit</c>: this node's, of <c>resource</c> or all, end after so many ms.
    /// </summary>
    public const string Drain = "drain";

    /// <summary>Argument <c>node</c>, by id: that node serves the body, such as a drill's probes.</summary>
    public const string Probe = "probe";

    /// <summary>Argument <c>clients</c>: a network whose connections all members close. Output: a line each.</summary>
    public const string Disconnect = "disconnect";

    /// <summary>Keeps servers in the argument <c>state</c>. The body has one BACKEND/SERVER per line.</summary>
    public const string HoldServers = "hold-servers";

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

/// <summary>Where the daemon and its tools meet. BUOY_RUN in the environment replaces /run/buoy.</summary>
public static class ControlPaths
{
    /// <summary>Folder of sockets and pid files.</summary>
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

    /// <summary>The same for the group <see cref="ReaderGroup"/>. It refuses every change.</summary>
    public static string ReadSocket => Path.Combine(RunDirectory, "read.sock");

    public const string ReaderGroup = "buoy-read";

    /// <summary>This is Buoy's image, which has no systemd and no shell.</summary>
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

    /// <summary>Null: connections do not outlive a node here, or the daemon is older.</summary>
    public IReadOnlyList<ProtectionReport>? Protection { get; init; }

    /// <summary>Null: the daemon is older.</summary>
    public ProtectionDetails? ProtectionDetails { get; init; }

    /// <summary>One for each floating IP that has a standby. Null: the daemon is older.</summary>
    public IReadOnlyList<TakeoverReport>? Takeovers { get; init; }

    /// <summary>Null: no built-in balancer is configured, or the daemon is older.</summary>
    public SharingReport? Sharing { get; init; }

    /// <summary>By floating IP's resource, the node that answers for it. The CIB learns of a takeover later.</summary>
    public IReadOnlyDictionary<string, string>? Serving { get; init; }

    /// <summary>One for each floating IP and node that has it. Nodes with 0.3.0 or earlier give none.</summary>
    public IReadOnlyList<TrafficReport>? Traffic { get; init; }

    /// <summary>What corosync-qdevice-tool prints; null: there is no quorum device.</summary>
    public DeviceReport? Device { get; init; }

    /// <summary>Null: no witness is configured, or the daemon is older.</summary>
    public WitnessReport? Witness { get; init; }

    /// <summary>Null: the daemon is older.</summary>
    public IReadOnlyList<ConflictReport>? Conflicts { get; init; }

    /// <summary>Of all members. Null: the daemon is older.</summary>
    public IReadOnlyList<FaultReport>? Faults { get; init; }

    /// <summary>One for each member. Null: fencing is off, or this daemon is 0.8.0 or earlier.</summary>
    public IReadOnlyList<FencingPreview>? Fencing { get; init; }

    /// <summary>Of all members but those with 0.6.0 or earlier.</summary>
    public IReadOnlyList<NodeDiagnostics>? Evidence { get; init; }

    /// <summary>Of all members but those with 0.7.0 or earlier.</summary>
    public IReadOnlyList<NodeProbes>? Probes { get; init; }

    /// <summary>Of the last few seconds. Null: the daemon is older.</summary>
    public IReadOnlyList<RefusedSender>? Refused { get; init; }

    /// <summary>The members without any one of which the others keep quorum. Null: Corosync or 0.7.0 counts.</summary>
    public IReadOnlyList<uint>? Dispensable { get; init; }

    public MemberReport? Member(string? name) => Members.FirstOrDefault(m => m.Name == name);

    /// <summary>By the ring's votes. A witness decides otherwise.</summary>
    public bool IsQuorateWithout(string node) =>
        Dispensable?.Contains(Member(node)?.NodeId ?? 0) ?? TotalVotes - Member(node)?.Votes >= Quorum;
}

/// <summary>A host whose ring datagrams arrive and are dropped.</summary>
/// <param name="IsKey">Its key differs. False: its cluster name or its crypto settings do.</param>
public sealed record RefusedSender(string Address, bool IsKey);

/// <summary>A change of the configuration that lost in a merge. It has no values, so anybody may read it.</summary>
public sealed record ConflictReport(string Id, string Subject, bool IsDeletion, string Node, string User, long At);

/// <summary>How the node stands with its quorum device, in short and in full.</summary>
public sealed record DeviceReport(string Short, string Long);

/// <summary>How the node stands with the cluster's witness.</summary>
/// <param name="State">
/// together: the ring is whole; absent: and nobody reaches the witness; granted, long, refused, unreached: this node is
/// without the other, and has the right to go on, has it without the witness too, has it not, does not reach the
/// witness; unused: there are not two nodes.
/// </param>
/// <param name="Members">Who reaches it, as the members said.</param>
public sealed record WitnessReport(string Host, string State, IReadOnlyList<WitnessMemberReport> Members);

/// <summary>Whether a member reaches the witness.</summary>
public sealed record WitnessMemberReport(string Node, bool Reaches);

/// <summary>How soon a standby would take a floating IP over if the active node died now.</summary>
/// <param name="Obstacle">Why not sooner; null: nothing delays it.</param>
/// <param name="IsConfigured">The obstacle is part of the configuration, and no fault.</param>
public sealed record TakeoverReport(string Resource, string Node, int Ms, string? Obstacle, bool IsConfigured)
{
    /// <summary>Begins the obstacle of a node on which the cluster would not start the floating IP.</summary>
    public const string NoTarget = "it is not the failover target";

    /// <summary>The obstacle comes from the standby as text, also from earlier releases. Only this reads it.</summary>
    [JsonIgnore]
    public TakeoverObstacle Kind => Obstacle?.Split(' ') switch
    {
        null => TakeoverObstacle.None,
        _ when Obstacle.StartsWith(NoTarget, StringComparison.Ordinal) => TakeoverObstacle.NoTarget,
        ["no", "heartbeats", ..] => TakeoverObstacle.NoHeartbeats,
        ["no", "other", "host", ..] => TakeoverObstacle.NoNeighbour,
        ["its", "balancer", _, "fails:", ..] or ["its", "balancer", _, "is", "not", "ready"] when !IsConfigured =>
            TakeoverObstacle.NoBalancer,
        _ => TakeoverObstacle.Other,
    };
}

public enum TakeoverObstacle
{
    None, NoTarget, NoHeartbeats, NoBalancer, NoNeighbour, Other,
}

/// <summary>Open connections of a floating address.</summary>
/// <param name="Node">The node that serves them.</param>
/// <param name="Protected">Of these, those that go on if that node is lost.</param>
public sealed record ProtectionReport(string Address, string Node, int Protected, int Open);

/// <summary>Why connections would end with their node.</summary>
/// <param name="Default">On this node, for a floating IP without the parameter: auto, on or off.</param>
/// <param name="Lacks">The members that could not continue connections, where protection is wanted.</param>
/// <param name="Reasons">The open connections that are not protected.</param>
/// <param name="IsQuiet">No member is able, and no parameter asks for protection: the lacks are no fault.</param>
public sealed record ProtectionDetails(
    string Default, IReadOnlyList<ProtectionGapReport> Lacks, IReadOnlyList<UnprotectedReport> Reasons, bool IsQuiet)
{
    /// <summary>What the running balancers have found; null: none has reported, as up to release 0.5.0.</summary>
    public IReadOnlyList<BackendReport>? Backends { get; init; }

    /// <summary>The members that continue connections and send no such report, so they run 0.5.0 or older.</summary>
    public IReadOnlyList<string>? OlderNodes { get; init; }
}

/// <summary>A section of haproxy.cfg through which a node's balancer protects no connection, for one reason.</summary>
/// <param name="Address">The floating IP; empty: all.</param>
/// <param name="Reason">A label as in <see cref="UnprotectedReport"/>, or <see cref="Keywords"/>.</param>
/// <param name="Subject">The keywords, or else the address of a server.</param>
public sealed record BackendReport(
    string Section, string Node, string Address, string Reason, string Text, string Subject)
{
    public const string Keywords = "keywords";
}

/// <summary>A member that could not continue another node's connections, and why.</summary>
public sealed record ProtectionGapReport(string Node, string Lack);

/// <summary>Open connections of a floating IP that would end with their node, for one reason.</summary>
/// <param name="Reason">A label for metrics.</param>
/// <param name="Text">The reason for operators.</param>
public sealed record UnprotectedReport(string Address, string Node, string Reason, int Connections, string Text);

/// <summary>One configured or seen node.</summary>
public sealed record MemberReport(uint NodeId, string Name, int Votes, bool Present, bool Local,
    IReadOnlyList<string> Addresses)
{
    /// <summary>corosync.conf need not name its nodes.</summary>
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

/// <summary>One link of the local node and what is known of each peer on it.</summary>
public sealed record LinkReport(int LinkId, string Transport, string Address, IReadOnlyList<LinkPeerReport> Peers);

/// <summary>
/// State of a peer on a link: localhost, connected, disconnected; and the path's MTU, 0 where it is not known.
/// </summary>
public sealed record LinkPeerReport(uint NodeId, string State, int Mtu = 0);

/// <summary>A key of cmap: i8 … u64, flt, dbl, str, bin (hexadecimal digits).</summary>
public sealed record MapEntry(string Key, string Type, string Value);

/// <summary>A process in a group; each character of the group's name is one byte.</summary>
public sealed record GroupEntry(string Group, uint ProcessId, uint NodeId);

/// <summary>An address that was moved, and the node that still serves its old connections.</summary>
/// <param name="Node">Its name.</param>
/// <param name="LeftMs">When they are ended, at the latest.</param>
/// <param name="Answers">No successor is ready: the node still answers for the address.</param>
/// <param name="Clients">Addresses of the clients, a few where there are many; null: an older daemon's.</param>
public sealed record DrainReport(
    string Resource, string Node, int Connections, long LeftMs, bool Answers, IReadOnlyList<string>? Clients = null);

/// <summary>One failover, step by step, in ms after the first sign.</summary>
public sealed record FailoverRecord
{
    public required DateTimeOffset At { get; init; }
    public required string Cause { get; init; }
    public required IReadOnlyList<FailoverStep> Steps { get; init; }

    /// <summary>The longest time in which no node answered for a floating IP; null: there was none.</summary>
    [JsonIgnore]
    public long? OutageMs => Steps.Max(static s => s.OutageMs);
}

/// <summary>A step of a failover: what was done and how long after the first sign.</summary>
/// <param name="OutageMs">No node had answered for a floating IP for so long, until this step.</param>
public sealed record FailoverStep(string What, double Milliseconds, long? OutageMs = null);

/// <summary>Source-generated JSON of the control protocol.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ControlRequest))]
[JsonSerializable(typeof(ControlResponse))]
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
