using Buoy.Network.Floating;
using Buoy.Network.Guard;
using static Buoy.Network.Floating.HandoverMessageKind;

namespace Buoy.Network.Tests.Floating;

/// <summary>A move to and from a node of release 6d3d760d, whose messages are played here.</summary>
public sealed class LegacyHandoverTests
{
    private const uint Own = 1, Old = 2;
    private static readonly FlowKey First = new(1, 1, 80), Late = new(1, 2, 80);
    private readonly AddressPeer _peer = new(Old, new PeerContact()) { IsInView = true };
    private readonly List<HandoverMessage> _said = [];
    private readonly List<FlowKey> _flows = [First];
    private readonly List<GuardEvent> _guard = [];
    private readonly AddressMachine _machine;
    private readonly LegacyHandover _legacy;
    private long _now = 1000;

    public LegacyHandoverTests() =>
        (_machine, _legacy) = (new(Own, "vip", [_peer]), new(Own, () => _flows, _said.Add));

    [Fact]
    public void FromTheEarlierRelease_ItIsAskedToBeSilent_AndItsDrainIsTrusted()
    {
        Hear(new(Offer) { Mac = new(2), LeftMs = 60_000 });
        Handle(new StartRequested());
        Assert.Equal((Mute, Old), (_said.Single().Kind, _said.Single().To));
        Hear(new(Muted) { Mac = new(2), Flows = [First], Last = false });
        Assert.DoesNotContain(_guard, static e => e is HandedOver);
        Hear(new(Muted) { Mac = new(2), Flows = [Late] });
        Assert.IsType<HandedOver>(_guard[^1]);
        Handle(new AcquireEnded(null));
        Assert.Equal([Mute, Done], _said.Select(static w => w.Kind));
        Assert.Equal([First, Late], _peer.Clients);

        _peer.Forget(drains: true);
        var plan = ForwardPlan.Of(_machine, Own, [_peer], false, _now + 59_000)!;
        Assert.Equal((new MacAddress(2), 0), (plan.Next, plan.Probed.Count));
        Assert.Null(ForwardPlan.Of(_machine, Own, [_peer], false, _now + 60_000));
    }

    [Fact]
    public void FromTheEarlierRelease_WhoseLeaseHadLapsed_TheSegmentIsProbed()
    {
        Hear(new(Offer) { Mac = new(2), LeftMs = 60_000 });
        Handle(new StartRequested());
        Hear(new(Muted) { Mac = new(2), WasMuted = true });
        Assert.False(Assert.IsType<AcquireRequested>(_guard[^1]).Released);
    }

    [Fact]
    public void ToTheEarlierRelease_ItGetsEachConnectionOnce_AndTheAddressComesBackWhenItIsLost()
    {
        Handle(new StartRequested());
        Handle(new AcquireEnded(null));
        _said.Clear();
        Handle(new StopRequested(Moves: true));
        Hear(new(Ask) { Mac = new(2) });
        Hear(new(Mute) { Mac = new(2), To = Own });
        Assert.IsType<DrainRequested>(_guard[^1]);
        Hear(new(Done) { Mac = new(2) });
        _flows.Add(Late);
        _now += AddressTimes.LearnMs;
        Handle(new Reevaluate());
        Assert.Equal([Offer, Flows, Muted, Drains, More], _said.Select(static w => w.Kind));
        Assert.Equal([First, Late], _said.SelectMany(static w => w.Flows));
        Assert.DoesNotContain(_said, static w => w.WasMuted);
        Assert.Null(ForwardPlan.Of(_machine, Own, [_peer], false, _now)!.Next);

        _now += AddressTimes.TicketMs;
        _peer.Forget(drains: false);
        _peer.IsInView = false;
        Handle(new Reevaluate());
        Assert.IsType<AcquireRequested>(_guard[^1]);
    }

    [Fact]
    public void BackToTheEarlierRelease_ThatStillDrains_ItsConnectionsAreForwardedUntilClientsHaveLearned()
    {
        Handle(new StartRequested());
        Handle(new AcquireEnded(null));
        Hear(new(Drains) { Mac = new(2), LeftMs = 60_000 });
        Handle(new StopRequested(Moves: true));
        foreach (var kind in (HandoverMessageKind[])[Ask, Mute, Done])
        {
            Hear(new(kind) { Mac = new(2), To = Own });
            Assert.Equal(new MacAddress(2),
                ForwardPlan.Of(_machine, Own, [_peer], false, _now + AddressTimes.LearnMs)!.Next);
        }

        Assert.Null(ForwardPlan.Of(_machine, Own, [_peer], false, _now + 10_000)!.Next);
    }

    private void Hear(HandoverMessage word)
    {
        _legacy.Receive(_peer, word, _now);
        Handle(new Reevaluate());
    }

    private void Handle(AddressEvent e)
    {
        var facts = new AddressFacts
        {
            GuardWants = true, AnswersArp = true, CanBeMuted = true, IsServiceReady = true, MayRenew = true,
            HasLegacyMembers = true, DrainMs = 60_000, DrainIdleMs = 60_000,
            Members = new Dictionary<MacAddress, GuardMember>(),
        };
        _guard.AddRange(((AddressEvent[])[e, new Reevaluate()]).SelectMany(each => _machine.Handle(each, facts, _now))
            .OfType<NotifyGuard>().Select(static t => t.Event));
        _legacy.SendStatus(_machine, _machine.Status(new(1), true), AddressDetails.None, [_peer], _now);
    }
}
