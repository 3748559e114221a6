using Buoy.Balancer.Host;
using Buoy.Linux;

namespace Buoy.Balancer.Tests.Host;

[Collection(Alone.Name)]
public sealed class HeapTrimmerTests
{
    [Fact]
    public void Heap_ThatHasDoubled_IsCollectedAfterASecond()
    {
        using var loop = new EventLoop();
        long heap = GC.GetTotalMemory(forceFullCollection: true);
        HeapTrimmer.Start(loop);
        long[] growth = GC.AllocateUninitializedArray<long>((int)(heap / sizeof(long)) + (1 << 20));
        int before = GC.CollectionCount(1);
        loop.Schedule(1001, loop.Stop);
        loop.Run();
        Assert.True(GC.CollectionCount(1) > before);
        GC.KeepAlive(growth);
    }
}
