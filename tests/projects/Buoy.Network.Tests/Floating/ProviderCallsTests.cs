using Buoy.Network.Announcing;

namespace Buoy.Network.Tests;

public sealed class ProviderCallsTests
{
    private readonly ProviderCalls _calls = new();
    private long _now;

    [Fact]
    public void Api_ThatIsDownForTenMinutes_IsNoFailure_AndIsCalledSeldom()
    {
        _calls.Claim(0);
        Assert.Equal(ProviderCall.Claim, Next(0));
        int calls = 0;
        for (; _now < 600_000; calls++)
        {
            Assert.Equal(ProviderCall.Observe, Next(calls % 2 == 0 ? null : 1));
        }

        Assert.Equal((true, null), (_calls.IsAnnounced, _calls.Obstacle));
        Assert.InRange(calls, 10, 14);
    }

    [Fact]
    public void Address_ThatIsFoundElsewhere_IsClaimedAgain_AfterTenSeconds()
    {
        _calls.Claim(0);
        _ = Next(0);
        Assert.Equal(ProviderCall.Observe, Next(ProviderCalls.Elsewhere));
        Assert.False(_calls.IsAnnounced);
        Assert.Equal((ProviderCall.Claim, 10_000), (Next(0), _now));
    }

    [Fact]
    public void Claim_DoesNotWaitForAPrepareThatHangs_AndIsReportedAtItsThirdFailure()
    {
        Assert.Equal(ProviderCall.Prepare, _calls.Begin(0));
        Assert.Null(_calls.Begin(1));
        _calls.Claim(2);
        Assert.Equal([null, null, "why"], Enumerable.Range(0, 3)
            .Select(_ => Next(1) == ProviderCall.Claim ? _calls.Obstacle : "another call"));
        Assert.Equal(3002, _now);
        _calls.Withdraw(_now);
        Assert.Equal((ProviderCall.Prepare, null), (Next(0), _calls.Obstacle));
    }

    private ProviderCall Next(int? status)
    {
        _now = _calls.NextAt;
        var call = _calls.Begin(_now)!.Value;
        _calls.End(status, "why", _now);
        return call;
    }
}
