namespace Buoy.Control;

/// <summary>The failures of one part of Buoy on one node, since that node's daemon started.</summary>
/// <param name="At">The time of the last one, in seconds since 1970.</param>
/// <param name="Text">The reason for the last one. The node's log has the stack trace.</param>
public sealed record FaultReport(string Node, string Part, long Count, long At, string Text)
{
    /// <summary>
    /// The parts that are switched off after an exception: their state may be half changed, and clients are served
    /// without them.
    /// </summary>
    public const string Acme = "acme", Quic = "quic", Files = "files", History = "history";

    public const string Scheduler = "scheduler", DaemonExit = "daemon-exit", StoredFile = "stored-file";

    /// <summary>Whether the part is currently not working.</summary>
    public bool IsOff { get; init; }
}
