using Buoy.Control;
using Buoy.Features.Apply;

namespace Buoy.Cluster.Tests;

/// <summary>Moments that the seeds of the simulator reach only by luck, or not at all.</summary>
public sealed class ApplyCoordinatorTests
{
    private const long Stamp = 100, Request = 200;

    private static readonly TrialBaseline Baseline = new("", [new("n1", new("http://site/", "10.0.0.1"))], [], []);
    private static readonly TrialResult Passes = new([]) { PassedUrls = ["http://site/"] };

    private static readonly ApplyFacts Installed = new(
        new("new", "old", [1, 2]) { Run = new(1, 1, RevisionCause.Apply, "new") { Baseline = Baseline } },
        Stamp, null, [new(1, "n1", new(Stamp, true, null))], new([]))
    {
        Members = [1],
        MayServe = true,
    };

    private static readonly ApplyFacts Settled = Installed with { Verdict = new(Stamp, null, [], ["n1"]) };

    private readonly ApplyCoordinator _coordinator = new(1);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Trial_DuringWhichANodeJoinsTheRing_IsRepeated(bool joins)
    {
        Assert.IsType<JudgeFiles>(Assert.Single(_coordinator.Handle(new ApplyTick(), Installed, 0)));
        var later = joins ? Installed with { Members = [1, 2] } : Installed;
        var effects = _coordinator.Handle(new FilesJudged(Stamp, Passes), later, 10);
        Assert.Equal(!joins, effects.OfType<PublishVerdict>().Any());
        if (joins)
        {
            Assert.IsType<JudgeFiles>(Assert.Single(_coordinator.Handle(new ApplyTick(), later, 2000)));
        }
    }

    [Fact]
    public void Request_BesideAnotherResourcesApply_WaitsAndIsStagedAgain()
    {
        Assert.Single(Begin(Settled, 0).OfType<StageFiles>());
        var busy = Settled with { IsOtherOpen = true };
        var waiting = _coordinator.Handle(new FilesStaged(Request, [new("n1")]), busy, 10);
        Assert.Contains("waits", Assert.IsType<PrintOutput>(Assert.Single(waiting)).Output.Text);
        Assert.IsType<StageFiles>(Assert.Single(_coordinator.Handle(new ApplyTick(), Settled, 20)));
    }

    [Fact]
    public void Stage_ThatOutlastsAnotherResourcesApply_IsRepeated()
    {
        Begin(Settled, 0);
        _coordinator.Handle(new ApplyTick(), Settled with { IsOtherOpen = true }, 10);
        Assert.IsType<StageFiles>(
            Assert.Single(_coordinator.Handle(new FilesStaged(Request, [new("n1")]), Settled, 20)));
    }

    [Fact]
    public void Request_BesideANodeThatCannotInstall_WaitsTenSecondsAtMost()
    {
        var late = Settled with { Online = [.. Settled.Online, new(2, "n2", null)] };
        _coordinator.Handle(new ApplyTick(), late, 0);
        Assert.Empty(Begin(late, 60_000));
        Assert.Empty(_coordinator.Handle(new ApplyTick(), late, 69_000));
        Assert.IsType<StageFiles>(Assert.Single(_coordinator.Handle(new ApplyTick(), late, 70_000)));
    }

    private List<ApplyEffect> Begin(ApplyFacts facts, long now)
    {
        _coordinator.Handle(new ApplyRequested(Request, new("lb")), facts, now);
        return _coordinator.Handle(
            new FilesPacked(Request, new("n1") { Version = "next", Content = "next" }), facts, now);
    }
}
