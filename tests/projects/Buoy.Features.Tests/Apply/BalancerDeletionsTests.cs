using Buoy.Features.Apply;

namespace Buoy.Features.Tests;

/// <summary>A CIB is written as its ids. Those of balancers have their file after an equals sign.</summary>
public sealed class BalancerDeletionsTests
{
    private const int Grace = BalancerDeletions.GraceMs, LongGrace = BalancerDeletions.ReplacedGraceMs;

    private readonly BalancerDeletions _deletions = new();

    [Theory]
    [InlineData("address lb=a", "address", Grace)]
    [InlineData("address lb=a", "", LongGrace)]
    [InlineData("address lb=a", "other", LongGrace)]
    [InlineData("address", "address", LongGrace)]
    public void Balancer_ThatTheCibLacks_IsDeletedAfterAWait(string before, string after, int wait)
    {
        Observe(before, 0);
        Observe(after, 0);

        // A CIB that is entered again line by line has the address before the balancer.
        Observe("address", 1);
        Assert.False(_deletions.IsDeleted("lb", wait - 1));
        Assert.True(_deletions.IsDeleted("lb", wait));
    }

    [Fact]
    public void Wait_StartsAgain_AfterAReturnOrADoubt()
    {
        Observe("address lb=a", 0);
        Observe("address", 0);
        Observe("address lb=a", Grace - 1);
        Assert.False(_deletions.IsDeleted("lb", LongGrace));
        Observe("address", Grace);
        Assert.False(_deletions.IsDeleted("lb", Grace + 1));
        _deletions.Doubt();
        Observe("address", 2 * Grace);
        Assert.False(_deletions.IsDeleted("lb", (3 * Grace) - 1));
        Assert.True(_deletions.IsDeleted("lb", 3 * Grace));
    }

    [Theory]
    [InlineData("lb=a", "new=a", "new")]
    [InlineData("lb=a", "new=b", null)]
    [InlineData("lb=a twin=a", "twin=a", null)]
    public void NewBalancer_WithTheSameFile_IsTheRenamedOne(string before, string after, string? name)
    {
        Observe(before, 0);
        Observe("", 1);
        Observe(after, 2);
        Assert.Equal(name, _deletions.NewNameOf("lb"));
    }

    private void Observe(string cib, long now)
    {
        var all = cib.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(static id => id.Split('=')).ToList();
        var current = new ConfiguredResources(
            all.Where(static r => r.Length == 2).ToDictionary(static r => r[0], static r => r[1]),
            all.Select(static r => r[0]).ToHashSet());
        _deletions.Observe(current, current.Resources.Contains("lb") ? [] : ["lb"], now);
    }
}
