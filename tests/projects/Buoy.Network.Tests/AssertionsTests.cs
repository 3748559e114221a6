using System.Diagnostics;
using Buoy.Network.Floating;

namespace Buoy.Network.Tests;

public sealed class AssertionsTests
{
    private const string Text = "assertion failed for 10.0.0.1, which is a bug in Buoy: owners <= 1";
    private readonly List<string> _log = [];

    [Fact]
    public void Failure_InATest_Throws()
    {
        var assertions = new Assertions(static () => "10.0.0.1", _log.Add);
        CheckOwners(assertions, 1);
        Assert.Equal(Text, Assert.Throws<UnreachableException>(() => CheckOwners(assertions, 2)).Message);
        Assert.Empty(_log);
    }

    [Fact]
    public void Failure_InTheProduct_IsOnlyLoggedOnce()
    {
        var assertions = new Assertions(static () => "10.0.0.1", _log.Add) { Throws = false };
        CheckOwners(assertions, 1);
        Assert.Empty(_log);
        CheckOwners(assertions, 2);
        CheckOwners(assertions, 3);
        Assert.Equal([Text], _log);
    }

    [Fact]
    public void Failure_OfACoreBesideTheGuard_IsLoggedAndCounted()
    {
        var node = new AddressNode();
        var assertions = new Assertions(static () => "the ports", node.Counting(_log.Add)) { Throws = false };
        List<string> counted = [];
        node.AssertionFailed = counted.Add;
        CheckOwners(assertions, 2);
        Assert.Equal(Assert.Single(_log), Assert.Single(counted));
    }

    private static void CheckOwners(Assertions assertions, int owners) => assertions.That(owners <= 1);
}
