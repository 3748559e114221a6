using Buoy.Balancer.Engine.Clients;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>How many per second: <c>rate-limit sessions</c>.</summary>
public sealed class RateTests
{
    [Fact]
    public void Room_InASecond_IsUsedUpAndComesBack()
    {
        var rate = new PerSecondCounter();
        Assert.Equal(2, rate.Remaining(1000, 2));
        rate.Count();
        rate.Count();
        Assert.Equal(0, rate.Remaining(1999, 2));
        Assert.Equal(2, rate.Remaining(2000, 2));
    }
}
