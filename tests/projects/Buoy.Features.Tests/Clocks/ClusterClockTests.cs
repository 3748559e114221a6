using Buoy.Features.Clocks.Agreement;

namespace Buoy.Features.Tests;

/// <summary>The clock of node 2, whose daemon starts at 0.</summary>
public sealed class ClusterClockTests
{
    private const long Epoch = 1_800_000_000, Hours = 7200, Settle = ClusterClock.SettleMs / 1000;

    [Theory]
    [InlineData(Hours)]
    [InlineData(-Hours)]
    public void OwnClock_ThatJumpsAndReturns_NeverMovesTheTime(long error)
    {
        var clock = Start(0, (1, 0, 0));
        Assert.Equal((0, Epoch + 20), (clock.Advance(At(20, error)), clock.Seconds));
        Assert.Equal([(2u, error * 1000)], clock.Deviations);
        Assert.Equal((0, Epoch + 25), (clock.Advance(At(25, 0)), clock.Seconds));
        Assert.Empty(clock.Deviations);
    }

    [Theory]
    [InlineData(Hours)]
    [InlineData(-Hours)]
    public void Node_ThatBootsWithAWrongClock_TakesTheOlderMembersTime(long error)
    {
        var clock = new ClusterClock(2, At(0, error));
        clock.OnReading(3, At(1, 0), steadyMs: 60_000);
        Assert.Equal((-error, Epoch + 1), (clock.Advance(At(1, error)), clock.Seconds));
    }

    [Fact]
    public void OtherClock_ThatHasJumped_IsNamedAndNotFollowed()
    {
        var clock = Start(0);
        clock.OnReading(1, At(30, Hours), steadyMs: 500);
        Assert.Equal(0, clock.Advance(At(30, 0)));
        Assert.Equal([(1u, Hours * 1000)], clock.Deviations);
    }

    [Fact]
    public void Majority_OutvotesAnOlderClock() =>
        Assert.Equal([(1u, Hours * 1000)], Start(0, (1, Hours, 9000), (3, 0, 0)).Deviations);

    [Theory]
    [InlineData(3, 0)]
    [InlineData(4, 1)]
    public void Clocks_MayDifferByThreeSeconds(long error, int named) =>
        Assert.Equal(named, Start(0, (1, error, 0)).Deviations.Count());

    [Fact]
    public void LoneNode_ReportsEachJump_AndDeletesNothingUntilItsClockHasSettled()
    {
        var clock = Start(0);
        clock.Advance(At(Settle, 0));
        Assert.Equal((true, Epoch + Settle), (clock.IsSettled, clock.SurelyPast));
        Assert.Equal((Hours, false, 0), (clock.Advance(At(Settle + 1, Hours)), clock.IsSettled, clock.SurelyPast));
        Assert.Equal(-Hours, clock.Advance(At(Settle + 9, 0)));
    }

    [Fact]
    public void Clocks_ThatKeepDisagreeing_NeverSettle_AndTheEarliestSaysWhatIsPast()
    {
        var clock = Start(0, (1, -Hours, 0));
        clock.Advance(At(3 * Settle, 0));
        Assert.Equal((false, Epoch + (3 * Settle) - Hours), (clock.IsSettled, clock.SurelyPast));
    }

    [Fact]
    public void Time_OfALostNode_OutlastsAFailoverToAWrongClock()
    {
        var clock = Start(Hours, (1, 0, 9000));
        clock.OnLeft(1);
        Assert.Equal((0, Epoch + 60), (clock.Advance(At(60, Hours)), clock.Seconds));
        Assert.Equal((0, Epoch + 70), (clock.Advance(At(70, 0)), clock.Seconds));
        Assert.Equal(2u, clock.Reference);
    }

    private static ClockReading At(long seconds, long error) => new(seconds * 1000, (Epoch + seconds + error) * 1000);

    private static ClusterClock Start(long error, params (uint Node, long Error, long SteadySeconds)[] others)
    {
        var clock = new ClusterClock(2, At(0, error));
        Array.ForEach(others, other => clock.OnReading(other.Node, At(0, other.Error), other.SteadySeconds * 1000));
        clock.Advance(At(0, error));
        return clock;
    }
}
