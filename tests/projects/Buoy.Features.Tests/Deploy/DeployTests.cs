using System.Diagnostics;
using Buoy.Balancer.Health;
using Buoy.Cib;
using Buoy.Features.Daily;
using Buoy.Features.Deploy;
using Buoy.Linux.Processes;

namespace Buoy.Features.Tests;

public sealed class DeployTests
{
    [Theory]
    [InlineData("printf '[%s]' {server}", "[NAME]")]
    [InlineData("printf '[%s]' \"a {server}\" {address}:{port}", "[a NAME][2001:db8::1:80]")]
    [InlineData("printf '[%s]' 'a {server} {print}' \\'{backend}", "[a NAME {print}]['web]")]
    [InlineData("server=own; printf '[%s]' ${server}", "[own]")]
    public void Name_ReachesTheCommandAsData(string typed, string expected)
    {
        const string Name = "a b'\";$(echo c)*";
        var start = new ProcessStartInfo("/bin/sh", ["-c", EachCommand.ToScript(typed)]);
        foreach (var (name, value) in EachCommand.Variables(new($"web/{Name}", "[2001:db8::1]:80", "UP", 0, "")))
        {
            start.Environment[name] = value;
        }

        Assert.Equal(expected.Replace("NAME", Name), ShortCommand.Run(start, TimeSpan.FromSeconds(30), "").Output);
    }

    [Fact]
    public void MistypedPlaceholder_IsRefused() =>
        Assert.Throws<FormatException>(static () => EachCommand.ToScript("./deploy.sh {adress}"));

    [Fact]
    public void Order_BeginsWithThoseWithoutClients_AndLeavesWhatAnOperatorTookOut()
    {
        List<ListedServer> all =
        [
            Server(1), Server(2, "MAINT"), Server(3, "DOWN"), Server(4, "MAINT"), Server(5) with { IsBackup = true },
            Server(6, "DOWN"),
        ];
        var plan = DeployPlan.Of(["web"], all, held: ["web/s2", "web/s4", "web/s6"], leftOut: ["web/s4"]);
        Assert.Equal(["web/s3", "web/s4", "web/s1"], plan.Order.Select(static s => s.Name));
        Assert.Equal(["web/s2", "web/s5", "web/s6"], plan.Skipped.Select(static s => s.Name));
        Assert.Throws<CibException>(() => DeployPlan.Of(["web"], [Server(1, "no check")], [], []));
    }

    [Fact]
    public void LastServer_IsNeeded_AlsoBesideABackupOrByAnotherBackend()
    {
        static string? Beside(params ListedServer[] others) =>
            DeployPlan.BackendThatNeeds("web/s1", [Server(1), .. others]);
        Assert.Null(Beside(Server(2)));
        ListedServer[] useless = [Server(2, "DOWN"), Server(2) with { IsBackup = true }, Server(2) with { Weight = 0 }];
        Assert.All(useless, static other => Assert.Equal("web", Beside(other)));
        Assert.Equal("api", Beside(Server(2), Server(1) with { Name = "api/a" }));
    }

    /// <summary>Each of 200 seeds has 40 looks, with ten requests for each server between them.</summary>
    [Theory]
    [InlineData(0, 0, 0)]
    [InlineData(0.01, 0.01, 0)]
    [InlineData(0.3, 0.3, 0)]
    [InlineData(0.2, 0, 200)]
    [InlineData(1, 0.3, 200)]
    public void Release_IsStopped_OnlyIfItFailsMoreThanTheOthers(double own, double others, int stopped) =>
        Assert.Equal(stopped, Enumerable.Range(1, 200).Count(seed =>
        {
            var random = new Random(seed);
            ServerCounts Next(double share) =>
                new(10, Enumerable.Range(0, 10).Count(_ => random.NextDouble() < share), 0);
            var watch = new ReleaseWatch("web/s1");
            ServerCounts first = default, second = default;
            return Enumerable.Range(0, 41).Any(look =>
            {
                watch.Look([Server(1) with { Counts = first }, Server(2) with { Counts = second }], isBack: true);
                (first, second) = (first + Next(own), second + Next(others));
                return watch.FailsMore(isOver: look == 40);
            });
        }));

    [Fact]
    public void Counters_OfAnotherNodeOrAfterAReload_AreNoRequests()
    {
        var watch = new ReleaseWatch("web/s1");
        (string Node, long Requests)[] looks = [("lb1", 100), ("lb1", 102), ("lb2", 900), ("lb2", 3), ("lb2", 4)];
        foreach (var (node, requests) in looks)
        {
            watch.Look([Server(1) with { Node = node, Counts = new(requests, requests, 0) }], isBack: true);
        }

        Assert.Equal(new(3, 3, 0), watch.Own);
    }

    [Fact]
    public void Checks_FromBeforeTheCommand_DoNotMakeAServerReady()
    {
        var checks = new FreshChecks(rise: 2, fall: 3);
        FreshVerdict After(CheckStatus status, long began)
        {
            checks.Note(status, began);
            return checks.Ask(since: 1000, now: began);
        }

        var passed = Enum.GetValues<CheckStatus>().First(static s => s.Result() == CheckResult.Passed);
        var failed = Enum.GetValues<CheckStatus>().First(static s => s.Result() == CheckResult.Failed);
        (CheckStatus, long)[] results = [(passed, 1), (passed, 999), (passed, 1000), (failed, 2000), (passed, 3000)];
        Assert.All(results, result => Assert.Equal(FreshVerdict.Pending, After(result.Item1, result.Item2)));
        Assert.True(checks.AreAwaited(now: 3000));
        Assert.False(checks.AreAwaited(now: 9000));
        Assert.Equal(FreshVerdict.Passed, After(passed, 4000));
        Assert.False(checks.AreAwaited(now: 4000));
    }

    [Theory]
    [InlineData("Passed a", "Failed b", true)]
    [InlineData("Unchecked", "Passed b", true)]
    [InlineData("Passed a", "Pending b", false)]
    [InlineData("Failed a", "Passed b", false)]
    [InlineData("No such server.", "Passed b", false)]
    public void Ready_NeedsTheNamedLineToPass_AndAResultOfTheOthers(string named, string other, bool isReady)
    {
        List<FreshResult> results = [FreshResult.Read($"web/s1\t{named}"), FreshResult.Read($"api/a\t{other}")];
        List<ListedServer> lines = [Server(1), Server(1) with { Name = "api/a" }];
        Assert.Equal(isReady, ServerLines.AwaitedCheck(new(["web/s1"], "ready"), lines, results) is null);
    }

    private static ListedServer Server(int number, string state = "UP") =>
        new($"web/s{number}", $"10.0.0.{number}:80", state, 0, "L7OK") { Weight = 1 };
}
