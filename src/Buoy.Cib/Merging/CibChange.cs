namespace Buoy.Cib.Merging;

/// <summary>Of two changes to one element, the one with the higher rank stays.</summary>
public enum ChangeRank
{
    /// <summary>The cluster wrote it by itself, and writes it again if needed.</summary>
    Automatic,
    WithoutQuorum,
    WithQuorum,
}

/// <summary>Who made a change of the configuration.</summary>
/// <param name="At">The wall clock time on <paramref name="Node"/>, in seconds.</param>
public sealed record CibChange(ChangeRank Rank, long At, string Node, string User)
{
    /// <summary>A hash of the change and of all that the replica had seen before it.</summary>
    internal ulong Id { get; init; }

    internal (ChangeRank, long, ulong) Priority => (Rank, At, Id);

    internal bool Beats(CibChange other) => Priority.CompareTo(other.Priority) > 0;
}

/// <summary>The losing side of a conflict.</summary>
/// <param name="Subject">The object, and the options concerned: <c>node lb1 (standby)</c>.</param>
/// <param name="Xml">The object as the losing side had it. Empty if that side deleted it.</param>
public sealed record LostChange(CibChange Change, string Subject, string Xml)
{
    public string Id => $"{Key >> 32:x8}";

    internal ulong Key => CibParts.Hash(CibParts.Hash(Change.Id, Subject), "");
}
