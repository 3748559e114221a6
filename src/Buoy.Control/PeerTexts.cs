namespace Buoy.Control;

/// <summary>Why a fencing has failed. The ring and the control protocol carry these numbers.</summary>
public enum FenceFailure { NoDevice = 0, Timeout = 1, Other = 2 }

/// <summary>What a <see cref="FailoverStep"/> records.</summary>
public enum FailoverStepKind { ViewInstalled, Scheduled, Idle, Other }

/// <summary>
/// Reads the reasons that the ring, the control protocol and the stored history carry only as text. Other nodes may run
/// another release, so the words that are named here are a format and must not change. All other code decides by the
/// codes that this class returns.
/// </summary>
public static class PeerTexts
{
    /// <summary>The steps that every failover has.</summary>
    public const string ViewInstalled = "view installed", Scheduled = "scheduled", Idle = "idle";

    /// <summary>Follows the name of a node that has left without notice, in the cause of a failover.</summary>
    public const string WasLost = "was lost";

    private const string StartDone = " start done on ", FirstAnswer = " first answer";

    /// <param name="isConfigured">Whether the obstacle follows from the configuration, and so is not a fault.</param>
    public static TakeoverObstacle ObstacleOf(string? text, bool isConfigured) => text?.Split(' ') switch
    {
        null => TakeoverObstacle.None,
        _ when text.StartsWith(TakeoverReport.NoTarget, StringComparison.Ordinal) => TakeoverObstacle.NoTarget,
        ["no", "heartbeats", ..] => TakeoverObstacle.NoHeartbeats,
        ["no", "other", "host", ..] => TakeoverObstacle.NoNeighbour,
        ["its", "balancer", _, "fails:", ..] or ["its", "balancer", _, "is", "not", "ready"] when !isConfigured =>
            TakeoverObstacle.NoBalancer,
        _ => TakeoverObstacle.Other,
    };

    /// <summary>Whether the cause of a failover is a lost node, a failed check or a failed monitor.</summary>
    public static bool IsUnplanned(string cause)
    {
        bool isFailedCheck = cause.Split(' ') is ["the", "check", _, "fails", ..];
        bool isLostNode = cause.Contains($" {WasLost}", StringComparison.Ordinal);
        bool isFailedMonitor = cause.Contains(" monitor on ", StringComparison.Ordinal);
        return isFailedCheck || isLostNode || isFailedMonitor;
    }

    public static FailoverStepKind StepKindOf(string step) => step switch
    {
        ViewInstalled => FailoverStepKind.ViewInstalled,
        Scheduled => FailoverStepKind.Scheduled,
        Idle => FailoverStepKind.Idle,
        _ => FailoverStepKind.Other,
    };

    /// <summary>Returns the start that a step of a failover records, or null for any other step.</summary>
    public static ResourceStart? StartOf(string step) =>
        step.Split(StartDone) is [var resource, var node] ? new(resource, node) : null;

    /// <summary>Returns the floating IP whose first new client a step records, or null for any other step.</summary>
    public static string? FirstClientOf(string step) =>
        step.EndsWith(FirstAnswer, StringComparison.Ordinal) ? step[..^FirstAnswer.Length] : null;

    /// <summary>Whether the reason in a node's attribute is a BGP daemon that does not respond.</summary>
    public static bool IsSilentBgpDaemon(string reason) =>
        reason.EndsWith("does not respond", StringComparison.Ordinal);

    /// <summary>Whether a balancer's error is about a socket on this IP address.</summary>
    public static bool IsBindErrorOf(string error, string address) =>
        error.Contains($"[{address}:", StringComparison.Ordinal)
        || error.Contains($"[{address}]", StringComparison.Ordinal);
}

/// <summary>A resource has started on a node.</summary>
public sealed record ResourceStart(string Resource, string Node);
