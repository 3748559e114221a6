using Buoy.Cluster.Host;
using Buoy.Linux;

namespace Buoy.Cluster.Tests;

/// <summary>The daemon's heap: collected while a burst lasts, given back once after it, left alone otherwise.</summary>
public sealed class DaemonHeapTrimmerTests
{
    private static byte[]? s_last;

    [Fact]
    [Long(Tier.RealTime)]
    public void Burst_OfManyMegabytes_IsCollectedAsItGoesAndReturnedOnce()
    {
        using var loop = new EventLoop();
        var keeper = new DaemonHeapTrimmer(loop);
        int before = GC.CollectionCount(0);
        for (int turn = 0; turn < 100; turn++)
        {
            loop.Schedule(0, () => s_last = new byte[1 << 20]);
            loop.RunOnce(0);
        }

        Assert.InRange(GC.CollectionCount(0) - before, 20, int.MaxValue);
        Assert.Equal(0, keeper.Returns);
        for (int turns = 0; keeper.Returns == 0; turns++)
        {
            Assert.InRange(turns, 0, 10_000);
            loop.RunOnce(-1);
        }

        Assert.Equal(0, loop.TimersHeld);
    }

    /// <summary>A message under way outlives a collection; it must not keep all that was allocated around it.</summary>
    [Fact]
    [Long(Tier.RealTime)]
    public void Load_WhoseMessagesOutliveACollection_DoesNotGrowTheProcess()
    {
        using var loop = new EventLoop();
        var keeper = new DaemonHeapTrimmer(loop);
        byte[][] underWay = new byte[10][];
        for (int turn = 0; turn < 60_000; turn++)
        {
            loop.Schedule(0, () =>
            {
                underWay[turn % underWay.Length] = new byte[1000];
                for (int others = 0; others < 19; others++)
                {
                    s_last = new byte[1000];
                }
            });
            loop.RunOnce(0);
        }

        Assert.Equal(0, keeper.Returns);
        Assert.InRange(GC.GetGCMemoryInfo().TotalCommittedBytes, 0, 400 << 20);
    }

    [Fact]
    public void Turns_ThatAllocateLittle_SetNoTimer()
    {
        // What the thread did before is not this loop's.
        s_last = new byte[64 << 20];
        using var loop = new EventLoop();
        var keeper = new DaemonHeapTrimmer(loop);
        for (int turn = 0; turn < 100; turn++)
        {
            loop.Schedule(0, () => s_last = new byte[1000]);
            loop.RunOnce(0);
        }

        Assert.Equal((0, 0), (keeper.Returns, loop.TimersHeld));
    }
}
