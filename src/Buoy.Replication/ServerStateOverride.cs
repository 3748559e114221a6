using System.Text;

namespace Buoy.Replication;

/// <summary>
/// A state that <c>buoy server</c> has set. It is in the daemons' own journal, which no reload empties.
/// </summary>
/// <param name="Name">BACKEND/SERVER.</param>
/// <param name="State">drain, maint, or ready for one that has been released.</param>
public sealed record ServerStateOverride(string Name, string State, long Stamp)
{
    public const string KeyPart = "held", Ready = "ready";

    public bool IsOut => State != Ready;

    /// <summary>Returns whether a balancer's journal has a later command that made the server ready.</summary>
    public bool IsReadyIn(Journal journal) => journal[Journal.KeyOf("server", Name, "state")] is { } entry
        && entry.Stamp > Stamp && JournalCommand.IsTyped(entry.Body.Span)
        && JournalCommand.Read(entry.Body).Words is [.., Ready];

    public static IEnumerable<Frame> EntriesIn(ReplicaHub hub) =>
        hub[ReplicaHub.ClusterScope].Below(Journal.KeyOf(KeyPart));

    public static IEnumerable<ServerStateOverride> OutIn(ReplicaHub hub) =>
        EntriesIn(hub).Select(Read).Where(static s => s.IsOut);

    public static bool IsEntry(Frame frame) => frame is { Kind: FrameKind.Entry, Scope: ReplicaHub.ClusterScope }
        && frame.Key.StartsWith(Journal.KeyOf(KeyPart), StringComparison.Ordinal);

    public static ServerStateOverride Read(Frame frame) =>
        new(frame.Key.Split(Journal.Separator)[1], Encoding.UTF8.GetString(frame.Body.Span), frame.Stamp);
}
