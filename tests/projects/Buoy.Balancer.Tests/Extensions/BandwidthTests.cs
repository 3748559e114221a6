using Buoy.Balancer.Extensions.Bandwidth;
using Buoy.Balancer.Filters;

namespace Buoy.Balancer.Tests.Extensions;

public sealed class BandwidthTests
{
    [Fact]
    public void Pacer_OfAnyLimit_IsNeverAheadAndHardlyBehind()
    {
        var random = new Random(1);
        for (int round = 0; round < 200; round++)
        {
            var (perSecond, pacer, filters) = (random.Next(1000, 1_000_000), new BandwidthPacer(), new BodyFilters());
            pacer.Start(new(true, default) { Smallest = random.Next(1000) }, perSecond, 1000, 0);
            filters.Add(pacer);
            long now = 0;
            for (long sent = 0; sent < 10L * perSecond; filters.Granted = 0)
            {
                now = filters.Grant(random.Next(1, 65536), now) ? now : filters.RetryAt + random.Next(4);
                Assert.InRange(sent += filters.Granted, 0, (now * perSecond / 1000) + 1);
            }

            Assert.InRange(now, 10_000, 11_100);
        }
    }
}
