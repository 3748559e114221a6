using Buoy.Linux.Processes;
using CsCheck;

namespace Buoy.Agents.Tests;

/// <summary>Who is silent is accused, who is starved, traced or watched by somebody who was late is not.</summary>
public sealed class HangWatchTests
{
    private const int Limit = 1000;

    [Fact]
    public void Silence_OfAProcessThatMightRun_IsAHangAfterTheLimit() => Assert.Equal(Limit, AccusedAt(0, 0, false));

    [Fact]
    public void Starvation_ExcusesUntilItEnds()
    {
        // Its threads wait 300 of 1000 ms for a processor until 4000 ms, then they get all they want.
        int at = AccusedAt(300, 4000, false);
        Assert.InRange(at, 4000, 4000 + Limit);
    }

    [Fact]
    public void Starvation_ThatNeverEnds_IsAHangAfterAll() =>
        Assert.InRange(
            AccusedAt(900, int.MaxValue, false), HangWatch.MaxSilentWindows * Limit,
            (HangWatch.MaxSilentWindows + 1) * Limit);

    [Theory]
    [InlineData('R', 0, "", true)] // It is ready and never gets its turn.
    [InlineData('D', 0, "folio_wait_bit_common", true)]
    [InlineData('D', 1, "rtnl_lock", true)]
    [InlineData('R', 1000, "", false)] // It spins.
    [InlineData('S', 0, "futex_wait", false)]
    [InlineData('T', 0, "do_signal_stop", false)]
    [InlineData('D', 0, "__refrigerator", false)]
    public void OneThread_ThatTheMachineHoldsUp_ExcusesWhileOthersServe(
        char state, int runsPerSecond, string channel, bool excused)
    {
        int at = AccusedAt(ms => new(
            [
                new(1, "shard 0", 'R', 1 + (ms * 500_000), 0, ""),
                new(2, "shard 1", state, 1 + (ms * runsPerSecond * 1000), 0, channel),
            ], false));
        Assert.Equal(excused ? HangWatch.MaxSilentWindows * Limit : Limit, at);
    }

    [Fact]
    public void Thread_ThatEnds_DoesNotHideTheStarvationOfOthers()
    {
        var ended = new ThreadTimes(2, "worker", 'S', 1, 9_000_000_000, "");
        var then = new ProcessProgress([new(1, "shard 0", 'S', 1, 0, ""), ended], false);
        Assert.True(new ProcessProgress([new(1, "shard 0", 'S', 2, 300_000_000, "")], false).WasHeldUp(then, 500));
    }

    [Fact]
    public void Threads_OfARealProcess_AreToldWithNameAndState()
    {
        var own = ProcessProgress.Of(Environment.ProcessId);
        Assert.Contains(own.Threads, static t => t.Id == Environment.ProcessId);
        Assert.Contains(own.Threads, static t => t is { State: 'R', Name.Length: > 0 });
    }

    [Fact]
    public void Tracer_Excuses() =>
        Assert.InRange(
            AccusedAt(0, 0, true), HangWatch.MaxSilentWindows * Limit, (HangWatch.MaxSilentWindows + 1) * Limit);

    [Fact]
    public void LateLook_GivesHalfAWindowMore()
    {
        var w = new HangWatch(Limit);
        w.OnHeartbeat(10_000);
        Assert.False(w.Poll(10_000, Idle));
        Assert.False(w.Poll(15_000, Idle));
        long now = 15_000;
        while (!w.Poll(now += w.Next(now), Idle))
        {
            Assert.InRange(now, 15_000, 15_000 + Limit);
        }

        Assert.Equal(15_000 + (Limit / 2), now);
        Assert.True(w.OnHeartbeat(now + 1));
        Assert.False(w.Hangs);
    }

    [Fact]
    public void LateLooks_OneAfterTheOther_DoNotExcuseForEver()
    {
        var w = new HangWatch(Limit);
        long now = 5000;
        w.OnHeartbeat(now);
        int looks = 0;
        while (!w.Poll(now += w.Next(now) + (Limit * 3 / 4), Idle))
        {
            Assert.InRange(++looks, 1, HangWatch.MaxLatePolls + 2);
        }
    }

    [Fact]
    public void Beats_InTime_AreNeverAHang() =>
        Gen.Int[1, (Limit / 2) + (Limit / 4)].Array[1, 50].SampleFixed(gaps =>
        {
            var w = new HangWatch(Limit);
            long now = 1000, beat = 1000;
            w.OnHeartbeat(now);
            foreach (int gap in gaps)
            {
                for (beat += gap; now + w.Next(now) < beat;)
                {
                    Assert.False(w.Poll(now += w.Next(now), Idle));
                }

                Assert.False(w.OnHeartbeat(now = beat));
            }
        });

    private static ProcessProgress Idle() => new([], false);

    private static int AccusedAt(int waitsPerSecond, int waitsUntil, bool traced) => AccusedAt(ms => new(
        [new(1, "shard 0", 'S', 1, Math.Min(ms, waitsUntil) * waitsPerSecond * 1000, "")], traced));

    /// <summary>When a process is accused that beats once and is silent then, ms after the beat.</summary>
    private static int AccusedAt(Func<long, ProcessProgress> after)
    {
        var w = new HangWatch(Limit);
        long now = 5000;
        w.OnHeartbeat(now);
        while (!w.Poll(now, () => after(now - 5000)))
        {
            now += w.Next(now);
        }

        return (int)(now - 5000);
    }
}
