using Buoy.Cluster.Controller;
using Microsoft.Extensions.Logging;

namespace Buoy.Cluster.Logging;

/// <summary>
/// The daemon's log catalogue. Ids are stable: 100-199 are those of <see cref="LogTopic"/>, and 200-299 the parts'.
/// </summary>
internal static partial class Log
{
    /// <summary>Logs the event itself, under its type's name and its topic's id.</summary>
    public static void Controller(ILogger log, LogEvent e)
    {
        var (topic, text) = LogSentences.Of(e);
        log.Log(LevelOf(topic), new EventId((int)topic, e.GetType().Name), e, null, (_, _) => text);
    }

    private static LogLevel LevelOf(LogTopic topic) => topic switch
    {
        LogTopic.Divergence or LogTopic.Problem => LogLevel.Error,
        LogTopic.OperationFailed or LogTopic.MessageDropped or LogTopic.Loop or LogTopic.Fencing => LogLevel.Warning,
        _ => LogLevel.Information,
    };

    [LoggerMessage(102, LogLevel.Information, "{Outcome}")]
    public static partial void KeyWiped(ILogger log, string outcome);

    [LoggerMessage(108, LogLevel.Error, "{Problem}")]
    public static partial void StoredFile(ILogger log, string problem);

    [LoggerMessage(200, LogLevel.Information, "started as node {NodeId} ({Name}) of cluster {Cluster}, CIB {Version}")]
    public static partial void Started(ILogger log, uint nodeId, string name, string cluster, string version);

    [LoggerMessage(201, LogLevel.Warning, "CIB on disk: {Problem}")]
    public static partial void StoredCib(ILogger log, string problem);

    [LoggerMessage(202, LogLevel.Information, "stopped")]
    public static partial void Stopped(ILogger log);

    [LoggerMessage(203, LogLevel.Warning, "control socket: {Problem}")]
    public static partial void Control(ILogger log, string problem);

    [LoggerMessage(204, LogLevel.Information, "corosync.conf reloaded")]
    public static partial void Reloaded(ILogger log);

    [LoggerMessage(205, LogLevel.Error, "corosync.conf not taken: {Error}")]
    public static partial void NotReloaded(ILogger log, string error);

    [LoggerMessage(206, LogLevel.Information, "signal {Name}")]
    public static partial void Signal(ILogger log, string name);

    [LoggerMessage(207, LogLevel.Critical, "the daemon cannot go on: {Error}")]
    public static partial void CannotGoOn(ILogger log, string error);

    [LoggerMessage(207, LogLevel.Critical, "a fault ended the daemon: {Fault}")]
    public static partial void EndedByFault(ILogger log, string fault);

    [LoggerMessage(207, LogLevel.Critical, "this node cannot take part: {Problem}")]
    public static partial void WatchdogMissing(ILogger log, string problem);

    [LoggerMessage(207, LogLevel.Critical, "{State}")]
    public static partial void Watchdog(ILogger log, string state);

    [LoggerMessage(207, LogLevel.Critical, "{Reason}")]
    public static partial void Killed(ILogger log, string reason);

    [LoggerMessage(208, LogLevel.Warning, "address guard: {Problem}")]
    public static partial void Guard(ILogger log, string problem);

    [LoggerMessage(212, LogLevel.Warning, "fault in {Part}: {Error}")]
    public static partial void Fault(ILogger log, string part, string error);

    [LoggerMessage(220, LogLevel.Warning, "acme: {Problem}")]
    public static partial void Acme(ILogger log, string problem);

    [LoggerMessage(230, LogLevel.Warning, "files: {Problem}")]
    public static partial void Sharing(ILogger log, string problem);

    [LoggerMessage(231, LogLevel.Information, "files: {Change}")]
    public static partial void Installed(ILogger log, string change);

    [LoggerMessage(240, LogLevel.Warning, "traffic: {Problem}")]
    public static partial void Traffic(ILogger log, string problem);

    [LoggerMessage(209, LogLevel.Warning, "alert agent {Path} ended with {Status}: {Reason}")]
    public static partial void Alert(ILogger log, string path, int status, string reason);

    [LoggerMessage(210, LogLevel.Warning, "{Refusal}")]
    public static partial void Priority(ILogger log, string refusal);

    [LoggerMessage(211, LogLevel.Warning, "{State}")]
    public static partial void Witness(ILogger log, string state);
}
