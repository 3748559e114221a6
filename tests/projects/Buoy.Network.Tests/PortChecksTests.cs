using Buoy.Network.NodeHealth;

namespace Buoy.Network.Tests;

public sealed class PortChecksTests
{
    private readonly PortChecks[] _nodes = [new(0), new(1), new(2)];
    private long _now;
    private int _checks, _reports;

    [Fact]
    public void OpenPorts_CauseNoReport()
    {
        Run(2, 60_000, (_, _) => true);
        Assert.Equal((60, 0), (_checks, _reports));
    }

    [Fact]
    public void ClosedPort_IsToldToItsNode_UntilItOpens()
    {
        Run(2, 1000, (_, to) => to != 1);
        Assert.Equal([1], Closed());
        Run(2, 60_000, (_, to) => to != 1);
        Assert.Equal([1], Closed());
        Run(2, PortChecks.CalmMs, (_, _) => true);
        Assert.Empty(Closed());
    }

    [Fact]
    public void PortThatIsClosedOnBoth_IsCheckedSeldom()
    {
        Run(2, 10_000, (_, _) => false);
        _checks = 0;
        Run(2, 60_000, (_, _) => false);
        Assert.Equal(4, _checks);
        Assert.Equal([0, 1], Closed());
    }

    [Fact]
    public void PortThatAThirdNodeReaches_IsOpen()
    {
        Run(3, 20_000, (from, to) => (from, to) != (2, 0));
        Assert.Empty(Closed());
    }

    [Theory]
    [InlineData(3, true, false)]
    [InlineData(10, false, false)]
    [InlineData(50, false, true)]
    public void Loss_IsJudgedByTheRequestsThatWereRepeated(int oneIn, bool isHeavy, bool isLight)
    {
        var loss = new PacketLoss();
        Enumerable.Range(0, 200).ToList().ForEach(i => loss.OnResponse(i % oneIn == 0 ? 40 : 1));
        Assert.Equal((isHeavy, isLight), (loss.IsHeavy, loss.IsLight));
    }

    [Theory]
    [InlineData(true, false, 30_000, Certainty.Follows)]
    [InlineData(true, true, 30_000, Certainty.Suspected)]
    [InlineData(true, true, 70_000, Certainty.Relative)]
    [InlineData(false, false, 30_000, Certainty.Relative)]
    [InlineData(true, false, 700_000, Certainty.Relative)]
    public void Loss_HasFollowed_IfItHasEndedWhereTheAddressWas(bool wasLossy, bool isLossy, int now, Certainty meaning)
    {
        var origin = new LossOrigin();
        origin.Poll(hasAddress: false, () => true, now: 0);
        origin.Poll(hasAddress: true, () => wasLossy, now: 1000);
        origin.Poll(hasAddress: true, () => !wasLossy, now: 2000);
        Assert.Equal(meaning, origin.Judge(isLossy, now));
    }

    [Fact]
    public void Loss_ThatComesInWaves_KeepsFollowingUntilTheAddressLeaves()
    {
        var origin = new LossOrigin();
        origin.Poll(hasAddress: true, () => true, now: 0);
        Assert.All([500_000, 1_000_000, 1_500_000], now => Assert.Equal(Certainty.Follows, origin.Judge(false, now)));
        origin.Poll(hasAddress: false, () => true, now: 1_500_001);
        Assert.Equal(Certainty.Relative, origin.Judge(false, 1_500_002));
    }

    private int[] Closed() => [.. Enumerable.Range(0, 3).Where(n => _nodes[n].Closed(_now).Any())];

    private void Run(int count, int ms, Func<int, int, bool> isOpen)
    {
        for (long end = _now + ms; _now < end; _now += PortChecks.UrgentMs)
        {
            foreach (int from in Enumerable.Range(0, count))
            {
                var others = Enumerable.Range(0, count).Except([from]).ToList();
                foreach (int to in others.Where(to => _nodes[from].DueAt((uint)to, 443) <= _now))
                {
                    _checks++;
                    _nodes[from].OnResult((uint)to, 443, isOpen(from, to), _now);
                }

                byte[] report = _nodes[from].TakeReport();
                _reports += Math.Sign(report.Length);
                others.ForEach(to => _nodes[to].Receive((uint)from, report, _now));
            }
        }
    }
}
