namespace Buoy.Scheduler.Tests.Made;

internal enum UnitKind
{
    Primitive,
    Group,
    Clone,
    Promotable,
    Unique,
    Bundle,
    Remote,
    Guest,
}

/// <summary>A top resource of a made-up cluster, as its history needs it.</summary>
internal sealed record Unit(UnitKind Kind, string Id, IReadOnlyList<string> Leafs)
{
    /// <summary>Of a clone: what is cloned is a group.</summary>
    public bool Grouped { get; init; }

    /// <summary>How many copies there may be.</summary>
    public int Copies { get; init; } = 1;

    /// <summary>The remote or guest node that it makes.</summary>
    public string? Makes { get; init; }

    public bool MayMigrate { get; init; }

    /// <summary>Of a bundle: what runs the containers.</summary>
    public string Engine { get; init; } = "";

    public bool IsPromotable { get; init; }

    public bool IsClone => Kind is UnitKind.Clone or UnitKind.Promotable or UnitKind.Unique;
}
