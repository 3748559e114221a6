using Buoy.Control;

namespace Buoy.Cluster.Controller.Fencing;

/// <summary>A node is to be fenced. One member, the coordinator, does it.</summary>
/// <param name="Id">The request's ID. It is a transition key if the DC's transition requested the fencing.</param>
/// <param name="RequestId">
/// The ID of the request that a local tool on <paramref name="Origin"/> waits for, or 0 if there is none.
/// </param>
/// <param name="At">The wall clock time, in seconds.</param>
public sealed record FenceMessage(
    string Id, string Target, string Action, uint Origin, string Client, long RequestId, int TimeoutMs, long DelayMs,
    long ToleranceMs, long At) : ClusterMessage;

/// <summary>A fencing request that has not finished yet.</summary>
/// <param name="Coordinator">The member that coordinates it.</param>
/// <param name="Run">
/// The run of the target's daemon that is to be fenced, or null if none was ever seen. A later run is not affected.
/// </param>
public sealed record PendingFencing(FenceMessage Wish, uint Coordinator, string? Run);

/// <summary>The coordinator has a member call a fence agent.</summary>
public sealed record FenceOrderMessage(
    string Id, int Step, string Target, string Device, string Agent, string Task, string Node, int TimeoutMs,
        long DelayMs)
    : ClusterMessage;

/// <summary>The result of the agent's call that a <see cref="FenceOrderMessage"/> ordered.</summary>
public sealed record FenceStepMessage(string Id, int Step, int Rc, string Reason) : ClusterMessage
{
    /// <summary>Why the call has failed. It is null after a success.</summary>
    public FenceFailure? Failure { get; init; }
}

/// <summary>A fencing has finished, or an operator has confirmed that a node is down.</summary>
public sealed record FenceDoneMessage(
    string Id, string Target, string Action, bool Ok, string? Delegate, string? Device, string Reason, uint Origin,
    string Client, long RequestId, long At, string? Run) : ClusterMessage
{
    /// <summary>Why the fencing has failed. It is null after a success.</summary>
    public FenceFailure? Failure { get; init; }
}

/// <summary>The history of fencing is cleaned.</summary>
public sealed record FenceForgetMessage(uint Origin, long RequestId, string? Node) : ClusterMessage;

/// <summary>A run of a node's daemon that was fenced. If it rejoins, it must exit at once.</summary>
public sealed record FencedRun(string Node, string Uuid);

/// <summary>The fencing state that a member reports in a new view.</summary>
/// <param name="Uuid">Identifies this run of the member's daemon.</param>
/// <param name="Watchdog">The member's watchdog is armed, and resets the node if the daemon stops feeding it.</param>
/// <param name="WatchdogMs">
/// The watchdog's timeout (SBD_WATCHDOG_TIMEOUT). It is 0 if there is no watchdog.
/// </param>
public sealed record FencingState(
    string Uuid, bool Watchdog, List<PendingFencing> Pending, List<FencingReport> History, List<FencedRun> Fenced,
    long WatchdogMs = 0)
{
    /// <summary>The empty state.</summary>
    public static FencingState None { get; } = new("", false, [], [], []);
}
