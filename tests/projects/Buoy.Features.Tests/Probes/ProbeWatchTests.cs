using Buoy.Control;
using Buoy.Features.Probes;

namespace Buoy.Features.Tests;

public sealed class ProbeWatchTests
{
    private static readonly ProbeResult Good = new(true, "status 200"), Bad = new(false, "status 503");
    private readonly ProbeWatch _watch = new(new Probe("http://site.test/", "192.0.2.9"));

    [Theory]
    [InlineData(10, false)]
    [InlineData(20, true)]
    public void Outage_WheneverItBegins_CountsByItsLength(int seconds, bool isReported)
    {
        for (int begin = 250; begin < 20_000; begin += 250)
        {
            var watch = new ProbeWatch(new Probe("http://site.test/", "192.0.2.9"));
            bool hasFailed = false;
            for (long now = 0; now < 60_000; now = watch.DueAt)
            {
                watch.OnResult(now >= begin && now < begin + (seconds * 1000) ? Bad : Good, 1, now, now / 1000);
                hasFailed |= watch.Fails;
            }

            Assert.Equal((isReported, false), (hasFailed, watch.Fails));
        }
    }

    [Fact]
    public void Failure_DatesFromItsFirstRequest()
    {
        _watch.OnResult(Bad, 1, 0, 70);
        Assert.Null(_watch.Report);
        _watch.OnResult(Bad, 3, 1000, 71);
        Assert.Equal(70, _watch.Report!.FailsSince);
    }

    [Fact]
    public void LateResult_OfAnEarlierRequest_IsDropped()
    {
        _watch.OnResult(Bad, 3, 2000, 2);
        _watch.OnResult(Good, 1, 1000, 1);
        Assert.True(_watch.Fails);
    }

    [Theory]
    [InlineData(1, 5000)]
    [InlineData(3, 0)]
    public void ChangeOfTheCluster_HastensOnlyTheRecovery(int failures, long dueAt)
    {
        _watch.OnResult(Bad, failures, 0, 0);
        _watch.OnClusterChanged();
        Assert.Equal(dueAt, _watch.DueAt);
    }
}
