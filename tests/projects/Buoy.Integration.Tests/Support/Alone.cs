namespace Buoy.Integration.Tests;

/// <summary>
/// Tests that keep the CPUs busy run after the others, one at a time: they would delay other clusters' timers.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class Alone
{
    public const string Name = "alone";
}
