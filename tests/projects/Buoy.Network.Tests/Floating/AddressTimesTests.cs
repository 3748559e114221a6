using Buoy.Network.Guard;
using Buoy.Network.Rules;
using static Buoy.Network.Floating.AddressTimes;

namespace Buoy.Network.Tests.Floating;

/// <summary>The inequalities that the comments of <c>AddressTimes</c> give.</summary>
public sealed class AddressTimesTests
{
    [Theory]
    [InlineData(HeartbeatMs, TickMs, LateMs, SuspectMs)]
    [InlineData(SuspectMs + WindowMs - 1, TakeMs, WitnessTakeMs, LeaseMs, ResetDelayMs)]
    [InlineData(ActivateMs - 1, ProbeMs, ReleasedMs, WindowMs)]
    [InlineData(2 * AskWitnessMs, WitnessTakeMs)]
    [InlineData((4 * RenewMs) - 1, LeaseMs, 2 * LeaseMs, TicketMs, ResponseMs, DecideMs)]
    [InlineData(GlanceMs, MarginMs)]
    [InlineData(ClosingMs, LastPacketsMs)]
    public void Times_Ascend(params int[] times) => Assert.Equal(times.Distinct().Order(), times);

    [Fact]
    public void UsualTicketsAndLeases_AreNotRoundedDown()
    {
        Assert.Equal(WindowMs, new GuardParameters().WindowMs);
        Assert.All([GlanceMs, ActivateMs, ReleasedMs, ProbeWaitMs + ActivateMs, LeaseMs, TicketMs],
            static ms => Assert.Contains(ms, LeaseRules.StepsMs));
    }

    [Fact]
    public void Ticks_MeetEachRenewal() => Assert.All(Enumerable.Range(0, 1000),
        static now => Assert.InRange(UntilTick(now), 1, Math.Min(TickMs, RenewMs - (now % RenewMs))));
}
