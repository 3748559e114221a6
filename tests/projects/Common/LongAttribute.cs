using Xunit.v3;

namespace Buoy.Tests;

/// <summary>Why a test cannot be part of <c>./buoy test</c>.</summary>
public enum Tier
{
    /// <summary>It bounds a time from above, or fails when one of the product's timers fires early or late.</summary>
    RealTime,

    /// <summary>It runs HAProxy, Pacemaker, Corosync or crmsh beside Buoy and compares the two.</summary>
    Compare,

    /// <summary>It runs only the other program, to check our expectations. It is not counted as our test.</summary>
    Reference,

    /// <summary>It simulates further fixed seeds of a kind that the default tier has too. The gate runs it.</summary>
    Sweeps,

    /// <summary>It draws new seeds, runs for minutes, or boots machines.</summary>
    Soak,
}

/// <summary>
/// Moves a test, or all tests of a class, from <c>./buoy test</c> to <c>./buoy test --long TIER</c>. A test has one
/// tier, so a class and its methods are never both marked. A row of a theory can carry <see cref="Trait"/> itself.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
public sealed class LongAttribute(Tier tier) : Attribute, ITraitAttribute
{
    /// <summary>The trait's name. Its value is the tier in lower case.</summary>
    public const string Trait = "Long";

    public Tier Tier => tier;

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() =>
        [new(Trait, tier.ToString().ToLowerInvariant())];
}
