using Buoy.Cib;
using Buoy.Control;
using Buoy.Membership;

namespace Buoy.Cluster.Controller;

/// <summary>
/// What the controller reports to the log. <see cref="LogSentences"/> has the words. It runs after the controller has
/// gone on, so a field is a value or a copy, and never the controller's own state.
/// </summary>
internal closed record LogEvent
{
    // Membership
    public sealed record ViewAgreed(
        RingId Ring, IReadOnlyList<string> Members, string Dc, bool IsQuorate, CibVersion Version,
        StartupProgress Startup) : LogEvent;
    public sealed record QuorumChanged(bool IsQuorate) : LogEvent;
    public sealed record StartupWindowOver(IReadOnlyList<string> Members) : LogEvent;
    public sealed record NodeReplaced : LogEvent;
    public sealed record NodeRenamed(string Former, string Name) : LogEvent;
    public sealed record FormerNameInDoubt(string Former, string Name, IReadOnlyList<string> Places) : LogEvent;
    public sealed record StalledNodeStops(string Node, string Resource) : LogEvent;
    public sealed record NameTaken(uint NodeId, string Name) : LogEvent;
    public sealed record OldMembersExpelled(IReadOnlyList<MemberRelease> Members) : LogEvent;
    public sealed record ClusterTooOld(IReadOnlyList<MemberRelease> Members) : LogEvent;
    public sealed record WatchdogUnfit(string Reason) : LogEvent;

    // The CIB
    public sealed record CibChanged(CibVersion Version, string User, string Client, string Node) : LogEvent;
    public sealed record CibMerged(CibVersion Version, string Node) : LogEvent;
    public sealed record CibAdopted(CibVersion Version, string Node) : LogEvent;
    public sealed record ChangeLost(string Conflict, string Subject, string Node) : LogEvent;
    public sealed record CibNotWritten(string Error) : LogEvent;
    public sealed record CibWrittenAgain : LogEvent;
    public sealed record ReplicaDiffers(CibVersion Own, CibVersion OfDc) : LogEvent;

    // Messages that are dropped
    public sealed record MessageUnreadable(uint Sender, int Bytes, string? Error) : LogEvent;
    public sealed record QueueFull(uint Sender, int Waiting) : LogEvent;
    public sealed record CibUnreadable(string Error) : LogEvent;
    public sealed record HistoryUnreadable(string Error) : LogEvent;

    // Transitions and their actions
    public sealed record TransitionStarted(long Number, int Actions, IReadOnlyList<string> Summary) : LogEvent;
    public sealed record TransitionAborted(long Number, string Cause) : LogEvent;
    public sealed record TransitionStuck(long Number, int ActionsLeft) : LogEvent;
    public sealed record TransitionRepeats(int Times, long WaitMs, string Signature) : LogEvent;
    public sealed record SchedulerProblem(string Text) : LogEvent;
    public sealed record ActionUnsupported(string Key, string? Node, string Task) : LogEvent;
    public sealed record ActionWithoutResource(string Key) : LogEvent;
    public sealed record ActionForAbsentNode(string Key, string? Node) : LogEvent;
    public sealed record ActionTimedOut(string Key, string Node) : LogEvent;
    public sealed record OperationEnded(ResultMessage Result, bool IsFailure) : LogEvent;
    public sealed record RetryAllowed(string Resource, string Node) : LogEvent;

    // The return of clients to this node
    public sealed record FailbackWaits(IReadOnlyList<string> Resources) : LogEvent;
    public sealed record FailbackWaitOver : LogEvent;

    // Fencing
    public sealed record FencingRequested(string Target, string Action, string Client, string Origin, bool IsUnderWay)
        : LogEvent;
    public sealed record FencingPlanIncomplete(string Target, string Missing) : LogEvent;
    public sealed record FenceAgentCalled(string Target, string Task, string Device, string Agent) : LogEvent;
    public sealed record FencingSucceeded(string Target, string Action, string Client, string? Delegate, string? Device)
        : LogEvent;
    public sealed record FencingFailed(string Target, string Action, string Client, string Reason) : LogEvent;
    public sealed record FencingGivenUp(string Target, int Failures) : LogEvent;
    public sealed record FencedButRunning(string By) : LogEvent;

    // The shutdown of this node
    public sealed record ShutdownBegun : LogEvent;
    public sealed record Leaving(LeaveCause Cause) : LogEvent;
    public sealed record ShutdownTimedOut : LogEvent;

    /// <summary>An unexpected exception that was contained. The status counts it under its part.</summary>
    public closed record Fault(string Part, Exception Error) : LogEvent;

    public sealed record InternalError(string Part, Exception Error) : Fault(Part, Error);
    public sealed record ChangeFailed(string User, string Client, Exception Error) : Fault("change", Error);
    public sealed record SchedulerFailed(Exception Error) : Fault(FaultReport.Scheduler, Error);
}

/// <summary>What a view means for a daemon that waits for the other nodes after its start.</summary>
internal enum StartupProgress { Waiting, AllArrived, Over }

/// <summary>Why a daemon that shuts down leaves the ring now.</summary>
internal enum LeaveCause { NotEstablished, Ordered, Escalation }

/// <summary>The release of Buoy that a member runs.</summary>
internal sealed record MemberRelease(string Node, string Release);
