using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Metrics.Traffic;

namespace Buoy.Features.Tests;

/// <summary>Moments that the seeds of the simulator reach only by luck, or not at all.</summary>
public sealed class ApplyCoordinatorTests
{
    private const long Stamp = 100, Request = 200;

    private static readonly TrialBaseline Baseline = new("", [new("n1", new("http://site/", "10.0.0.1"))], [], []);
    private static readonly TrialResult Passes = new([]) { PassedUrls = ["http://site/"] };

    private static readonly Commit Head = new(Stamp, 1, "new", "new",
        new(1, new Dictionary<uint, long> { [1] = Stamp }, []) { Founders = [1, 2], Conflicts = [] })
    {
        Revisions = [],
        Run = new(1, 1, RevisionCause.Apply, "new") { Baseline = Baseline },
    };

    private static readonly ApplyFacts Installed = new([Head], [], [new(1, "n1", new(Stamp, true, null))], new([]))
    {
        Members = [1],
        MayServe = true,
        NextStamp = 300,
    };

    private static readonly ApplyFacts Settled = Installed with { Verdicts = [new(Stamp, null, [], ["n1"])] };
    private static readonly FileResponse Staged = new("n1") { IsPassive = false };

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

    [Theory]
    [InlineData(null, false)]
    [InlineData(RequestOutcome.NoServer, false)]
    [InlineData(RequestOutcome.NoResponse, true)]
    [InlineData(RequestOutcome.NoResponse, false, OutcomeKind.Refused)]
    public void Commit_ThatClientsTakeBack_GoesForwardOnlyIfThePreviousFilesFailAlike(
        RequestOutcome? afterwards, bool goesForward, OutcomeKind kind = OutcomeKind.Failed)
    {
        TrialResult Failing(RequestOutcome cause) =>
            Passes with { Clients = new(kind, null, 30, 100, 20, 0, new("", "", "web/a", cause, 30)) };
        var head = Head with
        {
            Revisions = [new(Stamp, default, "n1", RevisionCause.Apply, "new")],
            Run = Head.Run! with
            {
                WayBack = new("old", "old", Head.History, new Dictionary<string, string>()),
                Edits = [new("/haproxy.cfg", "1", IsConfiguration: true)],
            },
        };
        var facts = Installed with { Commits = [head] };
        _coordinator.Handle(new ApplyTick(), facts, 0);
        var effects = _coordinator.Handle(new FilesJudged(Stamp, Failing(RequestOutcome.NoResponse)), facts, 10);
        var back = Assert.Single(effects.OfType<CommitFiles>()).Commit;
        int refusals = effects.OfType<PublishRefusal>().Count();
        Assert.Equal("old", back.Version);

        facts = facts with { Commits = [back], Online = [new(1, "n1", new(back.Id, true, null))], NextStamp = 400 };
        Assert.IsType<JudgeFiles>(Assert.Single(_coordinator.Handle(new ApplyTick(), facts, 20)));
        effects = _coordinator.Handle(new FilesJudged(back.Id, afterwards is { } c ? Failing(c) : Passes), facts, 30);
        Assert.Equal(goesForward ? ["new"] : [], effects.OfType<CommitFiles>().Select(e => e.Commit.Version));
        Assert.Equal(goesForward ? 0 : 1, refusals + effects.OfType<PublishRefusal>().Count());
        Assert.All(effects.OfType<PublishVerdict>(), e => Assert.Contains("30 of 100 requests", e.Verdict.Error));
        Assert.All(effects.OfType<CommitFiles>(), e => Assert.Null(e.Commit.Run!.Baseline!.Clients));
    }

    [Fact]
    public void Request_BesideAnotherResourcesApply_WaitsAndIsStagedAgain()
    {
        Assert.Single(Begin(Settled, 0).OfType<StageFiles>());
        var busy = Settled with { IsOtherOpen = true };
        var waiting = _coordinator.Handle(new FilesStaged(Request, [Staged]), busy, 10);
        Assert.Contains("waits", Assert.IsType<PrintOutput>(Assert.Single(waiting)).Output.Text);
        Assert.IsType<StageFiles>(Assert.Single(_coordinator.Handle(new ApplyTick(), Settled, 20)));
    }

    [Fact]
    public void Stage_ThatOutlastsAnotherResourcesApply_IsRepeated()
    {
        Begin(Settled, 0);
        _coordinator.Handle(new ApplyTick(), Settled with { IsOtherOpen = true }, 10);
        Assert.IsType<StageFiles>(
            Assert.Single(_coordinator.Handle(new FilesStaged(Request, [Staged]), Settled, 20)));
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

    [Fact]
    public void Stage_ThatANodesDeathInterrupts_IsRepeated()
    {
        Begin(Settled, 0);
        var lost = new FileResponse("n2", "gone") { IsInterrupted = true };
        Assert.Empty(_coordinator.Handle(new FilesStaged(Request, [Staged, lost]), Settled, 10));
        Assert.IsType<StageFiles>(Assert.Single(_coordinator.Handle(new ApplyTick(), Settled, 1010)));
    }

    [Theory]
    [InlineData("apply", "difference", "needs --yes")]
    [InlineData("apply", "failed candidate", "needs --yes")]
    [InlineData("apply", "no candidate", null)]
    [InlineData("yes", "most addresses", null)]
    [InlineData("yes", "certificate", "loses its certificate")]
    [InlineData("force", "certificate", null)]
    [InlineData("reload", "difference", null)]
    [InlineData("reload", "half the addresses", null)]
    [InlineData("reload", "most addresses", "turn away 3 of the 4")]
    [InlineData("reload", "crash", "crashed")]
    [InlineData("apply", "no unit", "needs --yes")]
    [InlineData("yes", "no unit", null)]
    [InlineData("reload", "no unit", "timeout server is 30 ms, because it has no unit")]
    [InlineData("reload", "no candidate", null)]
    [InlineData("reload", "certificate", "loses its certificate")]
    public void Change_IsCommittedOrRefused_ByWhatItsStageShows(string door, string finding, string? refusal)
    {
        var differs =
            new CandidateReport { Differences = [new(DifferenceKind.Denial, "get 403", "", 1, [], [])], Weight = 9 };
        var staged = finding switch
        {
            "difference" => Staged with { Trial = differs },
            "half the addresses" =>
                Staged with { Trial = differs with { ServedAddresses = 4, AddressesTurnedAway = 2 } },
            "most addresses" => Staged with { Trial = differs with { ServedAddresses = 4, AddressesTurnedAway = 3 } },
            "no unit" =>
                Staged with { Trial = new() { Settings = [new("timeout server", "30 s", "30 ms", ["a"], 1, true)] } },
            "failed candidate" => Staged with { Trial = new("too slow") { HasFailed = true } },
            "crash" => Staged with { Trial = new("signal 11") { HasCrashed = true } },
            "no candidate" => Staged with { Trial = new("no namespaces") },
            _ => Staged with { LostCertificates = ["a loses its certificate"] },
        };
        Begin(Settled, 0,
            new("lb") { NeedsConsent = door != "yes", IsForced = door == "force", IsReload = door == "reload" });
        _coordinator.Handle(new FilesStaged(Request, [staged]), Settled, 10);
        var effects = _coordinator.Handle(new BaselineMeasured(Request, Baseline), Settled, 20);
        Assert.Equal(refusal is null, effects.OfType<CommitFiles>().Any());
        Assert.Equal(refusal is not null, effects.OfType<PublishRefusal>().Any());
        Assert.Contains(refusal ?? "", ErrorOf(effects));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 3000)]
    public void Reload_BeforeTheFirstCommit_WaitsForItIfABalancerServes(bool serves, long readsAt)
    {
        var facts = Settled with { Commits = [], Verdicts = [], HasActiveNode = serves };
        bool Reads(ApplyEvent e, long now) => _coordinator.Handle(e, facts, now).OfType<PackFiles>().Any();
        Assert.Equal(readsAt == 0, Reads(new ApplyRequested(Request, new("lb") { IsReload = true }), 0));
        Assert.Equal((false, readsAt > 0), (Reads(new ApplyTick(), 2999), Reads(new ApplyTick(), 3000)));
    }

    [Theory]
    [InlineData(true, 20)]
    [InlineData(false, 10_010)]
    public void Command_WithAVerdict_EndsOnlyWhenThatIsSecuredOrLate(bool isSecured, long now)
    {
        Begin(Settled, 0);
        var head = Head with { Id = 300, Run = Head.Run! with { Id = Request } };
        var judged = Settled with { Commits = [head], Verdicts = [new(head.Id, null, [], ["n1"])] };
        var effects = _coordinator.Handle(new FilesStaged(Request, [Staged]), judged, 10);
        Assert.Single(effects.OfType<SecureVerdict>());
        Assert.Empty(effects.Concat(_coordinator.Handle(new ApplyTick(), judged, 15)).OfType<FinishRequest>());

        effects = _coordinator.Handle(isSecured ? new VerdictSecured(Request) : new ApplyTick(), judged, now);
        Assert.Null(Assert.Single(effects.OfType<FinishRequest>()).End.Error);
        Assert.Equal(!isSecured, effects.OfType<PrintOutput>().Any(print => print.Output.IsWarning));
        Assert.False(_coordinator.HasRequests);
    }

    private static string ErrorOf(List<ApplyEffect> effects) =>
        effects.OfType<FinishRequest>().SingleOrDefault()?.End.Error ?? "";

    private List<ApplyEffect> Begin(ApplyFacts facts, long now, ApplyRequest? request = null)
    {
        _coordinator.Handle(new ApplyRequested(Request, request ?? new("lb")), facts, now);
        var draft =
            new PackedFiles { Version = "next", Content = "next", Base = "new", Edits = [new("/cfg", "1", true)] };
        return _coordinator.Handle(new FilesPacked(Request, draft), facts, now);
    }
}
