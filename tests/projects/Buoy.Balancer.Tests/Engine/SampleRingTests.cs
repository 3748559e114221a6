using Buoy.Balancer.State;

namespace Buoy.Balancer.Tests.Engine;

public sealed class SampleRingTests
{
    [Fact]
    public void Ring_UnderBursts_WeighsEachKindOfRequestByItsShare()
    {
        // Each second begins with one request of kind 1, and goes on with 99 of which every fourth is of kind 2.
        var ring = new SampleRing(capacity: 1000, seed: 131);
        for (int i = 0; i < 100 * 100; i++)
        {
            int kind = i % 4 == 1 ? 2 : 0;
            Offer(ring, nowMs: 1000 + (i * 10), i % 100 == 0 ? 1 : kind);
        }

        var weights = ring.Copy().ToLookup(static entry => entry.Bind, static entry => entry.Weight);
        Assert.Equal(10_000, weights.Sum(static kind => kind.Sum()), 1.0);
        Assert.InRange(weights[1].Sum(), 30, 250);
        Assert.InRange(weights[2].Sum(), 2100, 2900);
    }

    [Fact]
    public void Ring_WhenFull_KeepsTheNewestAndAllocatesNothing()
    {
        var ring = new SampleRing(capacity: 20, seed: 131);
        Offer(ring, 0, 0);
        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int second = 1; second <= 50; second++)
        {
            Offer(ring, second * 1000, second);
        }

        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
        Assert.Equal(Enumerable.Range(31, 20), ring.Copy().Select(static entry => entry.Bind).Order());
    }

    private static void Offer(SampleRing ring, long nowMs, int kind)
    {
        if (ring.Draw(nowMs) is >= 0 and int place)
        {
            var entry = new SampleEntry { Bind = kind };
            entry.Client[0] = 2;
            ring.Store(place, entry);
        }
    }
}
