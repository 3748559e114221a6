namespace Buoy.Control;

/// <summary>The failures of one part of Buoy on one node, since that node's daemon started.</summary>
/// <param name="At">The time of the last one, in seconds since 1970.</param>
/// <param name="Text">Its reason. The node's log has the stack trace.</param>
public sealed record FaultReport(string Node, string Part, long Count, long At, string Text)
{
    /// <summary>Parts that an exception switches off. Their state may be half changed, and clients need none.</summary>
    public const string Acme = "acme", Quic = "quic", Files = "files", History = "history";

    public const string Scheduler = "scheduler", DaemonExit = "daemon-exit", StoredFile = "stored-file";

    /// <summary>The part does not work now.</summary>
    public bool IsOff { get; init; }
}
