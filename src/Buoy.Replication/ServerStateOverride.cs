using System.Text;

namespace Buoy.Replication;

/// <summary>
/// The state of a server that was taken out. It is in the daemons' own journal, which no reload empties.
/// </summary>
/// <param name="Name">BACKEND/SERVER.</param>
/// <param name="State">drain, maint, or ready for one that has been released.</param>
public sealed record ServerStateOverride(string Name, string State, long Stamp)
{
    public const string KeyPart = "held", Ready = "ready";

    public bool IsOut => State != Ready;

    /// <summary>
    /// In a frame to a new process: the digests that the server's line had when it was taken out, with commas between
    /// them. It is empty if they are not known.
    /// </summary>
    public string Lines { get; init; } = "";

    /// <summary>Returns whether a line with this digest is another one than was taken out.</summary>
    public bool IsEndedBy(ulong digest) => Lines.Length > 0 && !Lines.Split(',').Contains($"{digest:x}");

    public static IEnumerable<Frame> EntriesIn(ReplicaHub hub) =>
        hub[ReplicaHub.ClusterScope].Below(Journal.KeyOf(KeyPart));

    public static IEnumerable<ServerStateOverride> OutIn(ReplicaHub hub) =>
        EntriesIn(hub).Select(Read).Where(static s => s.IsOut);

    public static bool IsEntry(Frame frame) => frame is { Kind: FrameKind.Entry, Scope: ReplicaHub.ClusterScope }
        && frame.Key.StartsWith(Journal.KeyOf(KeyPart), StringComparison.Ordinal);

    public static ServerStateOverride Read(Frame frame) =>
        new(frame.Key.Split(Journal.Separator)[1], Encoding.UTF8.GetString(frame.Body.Span), frame.Stamp)
        {
            Lines = frame.Until,
        };
}
