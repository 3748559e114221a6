namespace Buoy.Balancer.Tests;

/// <summary>
/// Tests with checks of a quarter of a second, which tell a server that hangs from one that is slow, want the machine
/// for themselves. So do tests that close a socket and expect it to be gone: a child that another test starts holds
/// every socket of this process until its exec.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class Alone
{
    /// <summary>For <see cref="CollectionAttribute"/>.</summary>
    public const string Name = "alone";
}
