namespace Buoy.Linux.Tests;

/// <summary>What an effect causes waits until the effects of its event are done.</summary>
public sealed class EventQueueTests
{
    [Fact]
    public void EventCausedByAnEffect_WaitsForTheOtherEffects()
    {
        var seen = new List<string>();
        EventQueue<int>? queue = null;
        queue = new EventQueue<int>(e =>
        {
            seen.Add($"{e} begins");
            if (e < 3)
            {
                Assert.False(queue!.Feed(e + 1));
            }

            seen.Add($"{e} ends");
        });
        Assert.True(queue.Feed(1));
        Assert.Equal(["1 begins", "1 ends", "2 begins", "2 ends", "3 begins", "3 ends"], seen);
    }

    [Fact]
    public void End_WhileHandling_LeavesTheRest()
    {
        var seen = new List<int>();
        EventQueue<int>? queue = null;
        queue = new EventQueue<int>(e =>
        {
            seen.Add(e);
            queue!.Feed(e + 1);
            if (e == 2)
            {
                queue.End();
            }
        });
        queue.Feed(1);
        Assert.False(queue.Feed(7));
        Assert.Equal([1, 2], seen);
    }

    [Fact]
    public void Failure_OfOneEvent_DoesNotStopTheNext()
    {
        var seen = new List<int>();
        var queue = new EventQueue<int>(e =>
        {
            ArgumentOutOfRangeException.ThrowIfZero(e);
            seen.Add(e);
        });
        Assert.Throws<ArgumentOutOfRangeException>(() => queue.Feed(0));
        Assert.True(queue.Feed(1));
        Assert.Equal([1], seen);
    }
}
