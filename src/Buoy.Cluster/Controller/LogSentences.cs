using Buoy.Control;

namespace Buoy.Cluster.Controller;

/// <summary>Turns the controller's events into lines of the log. The topic gives a line its id and level.</summary>
internal static class LogSentences
{
    public static (LogTopic Topic, string Text) Of(LogEvent logged) => logged switch
    {
        LogEvent.ViewAgreed e => (LogTopic.Membership, View(e)),
        LogEvent.QuorumChanged e => (LogTopic.Membership, e.IsQuorate ? "quorum acquired" : "quorum lost"),
        LogEvent.StartupWindowOver e => (LogTopic.Membership,
            $"start-up window over: going on with {string.Join(' ', e.Members)}"),
        LogEvent.NodeReplaced => (LogTopic.Membership,
            "a member with a new id has replaced the absent node of its name"),
        LogEvent.NodeRenamed e => (LogTopic.Membership,
            $"node {e.Former} is called {e.Name}: the configuration follows"),
        LogEvent.FormerNameInDoubt e => (LogTopic.Membership,
            $"{string.Join(", ", e.Places)}: names node {e.Former}, which is called {e.Name}; expected "
            + $"{e.Name}, or pcmk_host_map={e.Name}:{e.Former} where the device knows the node as {e.Former}"),
        LogEvent.StalledNodeStops e => (LogTopic.Membership,
            $"{e.Node} was stalled and {e.Resource} failed over: stopping it on {e.Node}"),
        LogEvent.NameTaken e => (LogTopic.Problem,
            $"node {e.NodeId} is called {e.Name}, like a member that was here first, "
            + "so its daemon exits. Give that machine another host name, and start the daemon again"),
        LogEvent.OldMembersExpelled e => (LogTopic.Problem,
            $"{Releases(e.Members)}, which is too old for this cluster, so its daemon is told to exit. "
            + "Stop it there, upgrade that node, and start it again"),
        LogEvent.ClusterTooOld e => (LogTopic.Problem,
            $"this node cannot take part: {Releases(e.Members)}. {SupportedReleases.Cure}"),
        LogEvent.WatchdogUnfit e => (LogTopic.Problem, $"this node cannot take part: {e.Reason}"),

        LogEvent.CibChanged e => (LogTopic.Configuration,
            $"CIB {e.Version}: changed by {e.User} with {e.Client} on {e.Node}"),
        LogEvent.CibMerged e => (LogTopic.Configuration, $"merged CIB {e.Version} from {e.Node}"),
        LogEvent.CibAdopted e => (LogTopic.Configuration, $"adopted CIB {e.Version} from {e.Node}"),
        LogEvent.ChangeLost e => (LogTopic.Problem,
            $"conflict {e.Conflict}: the change of {e.Subject} on {e.Node} is not in effect; "
            + "see crm cluster conflicts"),
        LogEvent.CibNotWritten e => (LogTopic.Problem, $"the CIB could not be written: {e.Error}"),
        LogEvent.CibWrittenAgain => (LogTopic.Configuration, "the disk has room again: the CIB is written"),
        LogEvent.ReplicaDiffers e => (LogTopic.Divergence,
            $"replicas differ: CIB {e.Own} is not the DC's {e.OfDc}: asking for the DC's"),

        LogEvent.MessageUnreadable e => (LogTopic.MessageDropped,
            $"message of node {e.Sender}, {e.Bytes} bytes, dropped: {e.Error}"),
        LogEvent.QueueFull e => (LogTopic.MessageDropped,
            $"message of node {e.Sender} dropped: {e.Waiting} wait already"),
        LogEvent.CibUnreadable e => (LogTopic.MessageDropped,
            $"the whole CIB of another node cannot be read: {e.Error}"),
        LogEvent.HistoryUnreadable e => (LogTopic.MessageDropped,
            $"the history of another node cannot be read: {e.Error}"),

        LogEvent.TransitionStarted e => (LogTopic.Decision,
            $"transition {e.Number}: {e.Actions} actions{string.Concat(e.Summary.Select(s => $"; {s.Trim()}"))}"),
        LogEvent.TransitionAborted e => (LogTopic.Decision, $"transition {e.Number} aborted: {e.Cause}"),
        LogEvent.TransitionStuck e => (LogTopic.Problem,
            $"transition {e.Number}: {e.ActionsLeft} actions could never be fired"),
        LogEvent.TransitionRepeats e => (LogTopic.Loop,
            $"the same transition {e.Times} times on end: waiting {e.WaitMs} ms ({e.Signature})"),
        LogEvent.SchedulerProblem e => (LogTopic.Problem, e.Text),
        LogEvent.ActionUnsupported e => (LogTopic.Problem, $"{e.Key} on {e.Node}: this program has no {e.Task}"),
        LogEvent.ActionWithoutResource e => (LogTopic.Problem, $"{e.Key}: an operation without a resource"),
        LogEvent.ActionForAbsentNode e => (LogTopic.Problem, $"{e.Key} cannot be carried out: {e.Node} is no member"),
        LogEvent.ActionTimedOut e => (LogTopic.Problem, $"{e.Key} on {e.Node}: no result in time"),
        LogEvent.OperationEnded e => (e.IsFailure ? LogTopic.OperationFailed : LogTopic.Operation, Operation(e.Result)),
        LogEvent.RetryAllowed e => (LogTopic.Operation,
            $"{e.Resource} may be tried on {e.Node} again: the reason of its failure there is gone"),

        LogEvent.FailbackWaits e => (LogTopic.Decision,
            $"this node takes {string.Join(", ", e.Resources)} from a healthy one only after a pending "
            + "apply, its checks, its script for BACKUP and its preempt-delay"),
        LogEvent.FailbackWaitOver => (LogTopic.Decision, "this node no longer waits before it takes clients"),

        LogEvent.FencingRequested e => (LogTopic.Fencing,
            $"{e.Client} on {e.Origin} wants {e.Target} fenced ({e.Action})"
            + (e.IsUnderWay ? ", which is under way" : "")),
        LogEvent.FencingPlanIncomplete e => (LogTopic.Problem, $"fencing {e.Target}: {e.Missing}"),
        LogEvent.FenceAgentCalled e => (LogTopic.Fencing, $"{e.Task} of {e.Target} with {e.Device} ({e.Agent})"),
        LogEvent.FencingSucceeded e => (LogTopic.Fencing,
            $"{e.Action} of {e.Target} for {e.Client} by {e.Delegate} with {e.Device}"),
        LogEvent.FencingFailed e => (LogTopic.Problem, $"{e.Action} of {e.Target} for {e.Client} failed: {e.Reason}"),
        LogEvent.FencingGivenUp e => (LogTopic.Problem,
            $"fencing {e.Target} failed {e.Failures} times; next attempt after a membership or configuration change"),
        LogEvent.FencedButRunning e => (LogTopic.Problem,
            $"this node was fenced by {e.By}, but still runs: the daemon exits at once"),

        LogEvent.ShutdownBegun => (LogTopic.Shutdown, "stopping: resources are stopped or moved first"),
        LogEvent.Leaving e => (LogTopic.Shutdown, $"leaving the cluster: {Words(e.Cause)}"),
        LogEvent.ShutdownTimedOut => (LogTopic.Problem,
            "graceful shutdown timed out; exiting with resources still active"),

        LogEvent.InternalError e => (LogTopic.Problem, $"internal error in a {e.Part}: {e.Error}"),
        LogEvent.ChangeFailed e => (LogTopic.Problem,
            $"internal error while applying the change by {e.User} ({e.Client}): {e.Error}"),
        LogEvent.SchedulerFailed e => (LogTopic.Problem, $"the scheduler failed: {e.Error}"),
    };

    private static string View(LogEvent.ViewAgreed view)
    {
        string quorum = view.IsQuorate ? "quorum" : "no quorum";
        string startup = view.Startup switch
        {
            StartupProgress.Waiting => ", waiting for others",
            StartupProgress.AllArrived => ", all known nodes are here",
            _ => "",
        };
        return $"view {view.Ring}: {string.Join(' ', view.Members)}, DC {view.Dc}, {quorum}, "
            + $"CIB {view.Version}{startup}";
    }

    private static string Words(LeaveCause cause) => cause switch
    {
        LeaveCause.NotEstablished => "not yet part of a cluster that schedules",
        LeaveCause.Escalation => "shutdown escalation",
        _ => "the DC has ordered the shutdown",
    };

    private static string Releases(IEnumerable<MemberRelease> members) =>
        string.Join(", ", members.Select(static m => $"{m.Node} runs Buoy {m.Release}"));

    private static string Operation(ResultMessage r)
    {
        string reason = r.ExitReason.Length > 0 ? $", {r.ExitReason}" : "";
        return $"{r.Resource.Id} {r.Task} on {r.Node}: {r.Outcome()} ({r.ExecMs} ms{reason})";
    }
}
