namespace Buoy.LabTests;

/// <summary>
/// Tests that tell a lost connection from a starved one run after all others, one at a time. One of them needs less
/// than a processor, so tests/run.sh runs two lanes side by side; they are of about the same length.
/// </summary>
public static class Calm
{
    /// <summary>For <see cref="CollectionAttribute"/>.</summary>
    public const string FirstLane = "first lane", SecondLane = "second lane";

    [CollectionDefinition(FirstLane, DisableParallelization = true)]
    [Trait("Lane", "1")]
    public sealed class First;

    [CollectionDefinition(SecondLane, DisableParallelization = true)]
    [Trait("Lane", "2")]
    public sealed class Second;
}
