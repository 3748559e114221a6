using Buoy.Network.Guard;

namespace Buoy.Network.Tests.Guard;

/// <summary>Single steps of a planned move; whole ones are in <see cref="HandoverPropertyTests"/>.</summary>
public sealed class AddressHandoverTests
{
    private const int Minute = 60_000;
    private static readonly LinkAddress s_station = new(1), s_next = new(2);
    private long _now = 1000;

    [Fact]
    public void OldConnections_AreClosedWhenIdle_FromTheSetTimeOn()
    {
        var core = Draining(idleMs: 5 * Minute);
        Assert.DoesNotContain(new CloseIdle(), Pass(core, 5 * Minute - 2000));
        Assert.Contains(new CloseIdle(), Pass(core, 4000));
    }

    [Fact]
    public void OldConnections_AskedFor_AreClosedWhenIdleAtOnce()
    {
        var core = Draining(idleMs: 5 * Minute);
        core.Handle(new IdleUnwanted(), _now);
        Assert.Contains(new CloseIdle(), Pass(core, 2000));
    }

    [Fact]
    public void IdleTimeNotBelowTheLimit_NothingIsClosedBefore()
    {
        var core = Draining(idleMs: 30 * Minute);
        Assert.DoesNotContain(new CloseIdle(), Pass(core, 30 * Minute - 2000));
    }

    /// <summary>The last connection may have been spliced, and its record be on its way to the new holder.</summary>
    [Fact]
    public void LastOldConnection_IsGone_WhatIsPassedOnEndsOneCountLater()
    {
        var core = Draining(idleMs: 5 * Minute);
        Pass(core, 5000);
        foreach (var state in (HandoverState[])[HandoverState.Draining, HandoverState.Quiet])
        {
            core.Handle(new HandoverTick(), _now = core.NextAt!.Value);
            core.Handle(new FlowsSeen([], 0), _now);
            Assert.Equal(state, core.State);
        }
    }

    [Fact]
    public void FormerHoldersLinkAddressChanges_ItsConnectionsArePassedOnToTheNewOne()
    {
        var core = new AddressHandover(new HandoverParameters(), 2);
        core.Handle(new HandoverView([1, 2], []), _now);
        core.Handle(new HandoverTold(1, new HandoverWord(HandoverWordKind.Offer) { Station = s_station }), _now);
        core.Handle(new HandoverStart(CanBeSilent: true), _now);
        core.Handle(new PortsSeen([], Busy: false), _now);
        core.Handle(new HandoverTold(1, new HandoverWord(HandoverWordKind.Flows) { Station = s_station }), _now);
        var effects = core.Handle(
            new HandoverTold(1, new HandoverWord(HandoverWordKind.Drains) { Station = s_next }), _now);
        Assert.Contains(new MoveRelay(s_station, s_next), effects);
    }

    [Theory]
    [InlineData(0, HandoverWordKind.Dropped)]
    [InlineData(2, HandoverWordKind.Arrived)]
    public void FormerHolder_AskedForPacketsThatWerePassedOn_SaysWhetherAnyArrived(int arrived, HandoverWordKind answer)
    {
        var core = Draining(idleMs: 5 * Minute);
        core.Handle(new ArrivedCounted(null), _now);
        Assert.Contains(new CountArrived(s_next), core.Handle(Passed(2), _now));
        Assert.Equal(arrived > 0, core.Handle(new ArrivedCounted(arrived), _now).Any(static e => e is SayWord));
        core.Handle(Passed(3), _now);
        core.Handle(new ArrivedCounted(arrived), _now);

        // The kernel may have spliced the first ones before they were counted.
        Assert.Equal(HandoverState.Draining, core.State);
        core.Handle(Passed(4), _now);
        var effects = core.Handle(new ArrivedCounted(arrived), _now);
        Assert.Contains(effects, e => e is SayWord { Word: { To: 2 } w } && w.Kind == answer);
        Assert.Equal(arrived == 0, core.State == HandoverState.Quiet);

        static HandoverTold Passed(int packets) =>
            new(2, new HandoverWord(HandoverWordKind.Passed) { Station = s_next, To = 1, Alive = packets });
    }

    [Theory]
    [InlineData(HandoverWordKind.Dropped)]
    [InlineData(HandoverWordKind.Arrived)]
    public void NetworkDropsWhatIsPassedOn_ClientsOfOldConnectionsAreTold(HandoverWordKind answer)
    {
        var core = new AddressHandover(new HandoverParameters(), 2);
        core.Handle(new HandoverView([1, 2], []), _now);
        core.Handle(new HandoverTold(1, new HandoverWord(HandoverWordKind.Offer) { Station = s_station }), _now);
        core.Handle(new HandoverStart(CanBeSilent: true), _now);
        core.Handle(new PortsSeen([], Busy: false), _now);
        foreach (var kind in (HandoverWordKind[])[HandoverWordKind.Flows, HandoverWordKind.Muted])
        {
            core.Handle(new HandoverTold(1, new HandoverWord(kind) { Station = s_station }), _now);
        }

        core.Handle(new TakeEnded(null), _now);
        _now += 1000;
        Assert.Contains(new CountPassed(1, s_station), core.Handle(new HandoverTick(), _now));
        Assert.Empty(core.Handle(new PassedCounted(1, 0), _now));
        Assert.Contains(core.Handle(new PassedCounted(1, 3), _now),
            static e => e is SayWord { Word: { Kind: HandoverWordKind.Passed, To: 1, Alive: 3 } });
        var effects = core.Handle(new HandoverTold(1, new HandoverWord(answer) { To = 2 }), _now);
        Assert.Equal(answer == HandoverWordKind.Dropped, effects.Contains(new EndRelay(s_station, Dead: true)));
        Assert.Null(
            core.NextAt is { } at && core.Handle(new HandoverTick(), at).Any(static e => e is CountPassed) ? at : null);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Start_WhileItIsOffered_IsOverAtOnceOnlyWhereTheGuardStillHasIt(bool isOwn)
    {
        var core = new AddressHandover(new HandoverParameters(), 1);
        core.Handle(new HandoverView([1, 2], []), _now);
        core.Handle(new HandoverStop(true, [80], 30 * Minute), _now);
        var effects = core.Handle(new HandoverStart(CanBeSilent: true, isOwn), _now);
        Assert.Equal(isOwn, effects.Contains(new AnswerOperation(null)));
        Assert.Equal(!isOwn, effects.OfType<TakeFreely>().Any());
    }

    [Fact]
    public void Offer_ThatComesWhileTheSegmentIsAsked_EndsThatAndIsAnswered()
    {
        var core = new AddressHandover(new HandoverParameters(), 2);
        core.Handle(new HandoverView([1, 2], []), _now);
        core.Handle(new HandoverStart(CanBeSilent: true, IsOwn: false), _now);
        var effects = core.Handle(new HandoverTold(1, new HandoverWord(HandoverWordKind.Offer)), _now);
        Assert.Contains(new WithdrawTake(), effects);
        Assert.Contains(effects, static e => e is SayWord { Word.Kind: HandoverWordKind.Ask });

        core.Handle(new HandoverTold(1, new HandoverWord(HandoverWordKind.Flows) { Last = true }), _now);
        core.Handle(new HandoverTold(1, new HandoverWord(HandoverWordKind.Muted) { Last = true }), _now);
        Assert.Contains(new AnswerOperation(null), core.Handle(new TakeEnded(null), _now));
    }

    private AddressHandover Draining(long idleMs)
    {
        var core = new AddressHandover(new HandoverParameters(), 1);
        core.Handle(new HandoverView([1, 2], []), _now);
        core.Handle(new HandoverStop(true, [80], 30 * Minute, idleMs), _now);
        core.Handle(new HandoverTold(2, new HandoverWord(HandoverWordKind.Mute) { To = 1 }), _now);
        core.Handle(new FlowsSeen([], 1), _now);
        core.Handle(new HandoverTold(2, new HandoverWord(HandoverWordKind.Done)), _now);
        Assert.Equal(HandoverState.Draining, core.State);
        return core;
    }

    /// <summary>Lets time pass, with one connection that stays.</summary>
    private List<HandoverEffect> Pass(AddressHandover core, long ms)
    {
        var effects = new List<HandoverEffect>();
        for (long end = _now + ms; core.NextAt is { } at && at <= end;)
        {
            _now = Math.Max(_now, at);
            effects.AddRange(core.Handle(new HandoverTick(), _now));
            core.Handle(new FlowsSeen([], 1), _now);
        }

        return effects;
    }
}
