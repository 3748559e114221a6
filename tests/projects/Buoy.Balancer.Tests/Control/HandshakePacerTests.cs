using Buoy.Balancer.Control;
using Buoy.Linux;

namespace Buoy.Balancer.Tests.Control;

public sealed class HandshakePacerTests
{
    [Fact]
    public void Checks_WhileHandshakesAreLeftOver_WaitAndThenBeginInTheirOrder()
    {
        using var loop = new EventLoop();
        var pacer = new HandshakePacer(loop);
        List<int> begun = [];
        Enumerable.Range(0, 6).ToList().ForEach(i => pacer.Admit(() => begun.Add(i)));
        Assert.True(pacer.MayGoOn());
        Thread.Sleep(5);
        Assert.False(pacer.MayGoOn());
        loop.RunOnce(30_000);
        Assert.Empty(begun);

        Assert.True(pacer.MayGoOn());
        loop.RunOnce(30_000);
        Assert.Equal([0, 1, 2, 3], begun);
        loop.RunOnce(30_000);
        Assert.Equal([0, 1, 2, 3, 4, 5], begun);
    }

    [Fact]
    public void UrgentCheck_GoesAheadOfThoseThatWait()
    {
        using var loop = new EventLoop();
        var pacer = new HandshakePacer(loop);
        List<int> begun = [];
        Enumerable.Range(0, 6).ToList().ForEach(i => pacer.Admit(() => begun.Add(i), isUrgent: i == 5));
        loop.RunOnce(30_000);
        Assert.Equal([5, 0, 1, 2], begun.Take(4));
    }
}
