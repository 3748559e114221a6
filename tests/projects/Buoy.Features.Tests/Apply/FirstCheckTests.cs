using Buoy.Control;
using Buoy.Features.Apply.Commits;

namespace Buoy.Features.Tests;

/// <summary>What an apply says of a backend whose first check takes its time.</summary>
public sealed class FirstCheckTests
{
    private static readonly BackendCounts Down = new("a", "web", Up: 0, Pending: 0, Down: 1, Starting: 0);
    private static readonly BackendCounts Pending = Down with { Pending = 1, Down = 0 };
    private static readonly BackendCounts Up = Down with { Up = 1, Down = 0 };

    private long _now;

    [Fact]
    public void SilentHost_OfANewBackend_IsAwaited()
    {
        var result = Judge([], () => _now < 2000 ? Pending : Down);
        Assert.Equal((true, false), (result.HasDownBackend, result.HasUncheckedBackend));
        Assert.Empty(result.Failures);
    }

    [Fact]
    public void SlowHost_ThatPasses_NeedsNoWarning()
    {
        var result = Judge([Down], () => _now < 800 ? Pending : Up);
        Assert.Equal((false, false), (result.HasDownBackend, result.HasUncheckedBackend));
        Assert.Empty(result.Warnings);
    }

    [Fact]
    public void CheckWithoutAResult_IsNamed()
    {
        var result = Judge([], static () => Pending);
        Assert.True(result.HasUncheckedBackend);
        Assert.Contains("backend web", Assert.Single(result.Warnings));
        Assert.InRange(_now, 6000, 6100);
    }

    [Fact]
    public void BackendThatStaysDown_DelaysNoOtherChange()
    {
        var result = Judge([Down], static () => Pending with { Starting = 1 });
        Assert.True(result.HasDownBackend);
        Assert.InRange(_now, 0, 500);
    }

    [Fact]
    public void BackendThatStaysSilent_DelaysAChangeByASecond_AndIsNotTakenForUp()
    {
        Assert.True(Judge([Down], static () => Pending).HasUncheckedBackend);
        Assert.InRange(_now, 1000, 1400);
    }

    private TrialResult Judge(List<BackendCounts> before, Func<BackendCounts> count)
    {
        var judge = new ProbeJudge(new TrialBaseline("", [], before, [.. before.Select(static b => b.Name)]));
        var seen = new Sighting();
        while (judge.Next(seen, _now) is { } step)
        {
            _now += (step as CountServers)?.AfterMs ?? 0;
            seen = new() { Cluster = new("", [], []), Backends = [count()] };
        }

        return judge.Result!;
    }
}
