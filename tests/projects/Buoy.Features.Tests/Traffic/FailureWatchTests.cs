using Buoy.Control;
using Buoy.Features.Traffic.Judging;
using Buoy.Metrics.Traffic;

namespace Buoy.Features.Tests;

/// <summary>A site with three servers, whose trouble begins after two minutes.</summary>
public sealed class FailureWatchTests
{
    private const int Onset = 120, FirstScanner = 100;

    /// <summary>Returns the chance that a server fails a request, some seconds after the onset.</summary>
    private delegate double Trouble(int second, int server);

    [Theory]
    [InlineData(7, 0.16, 60)]
    [InlineData(20, 0.3, 20)]
    [InlineData(500, 0.1, 17)]
    public void Server_ThatFailsSomeClients_IsNamedUntilItServesAgain(int rate, double share, int withinSeconds)
    {
        var found = Watch(rate, 400, (second, server) => second is >= 0 and < 200 && server == 1 ? share : 0);
        Assert.InRange(found.FindIndex(all => all.Count > 0) - Onset, 15, withinSeconds);
        Assert.All(found[(Onset + 60)..(Onset + 190)], all => Assert.Equal("web/1", Assert.Single(all).Cause.Server));
        Assert.InRange(found[Onset + 100][0].Since, Onset, Onset + 15);
        Assert.All(found[(Onset + 200 + 45)..], Assert.Empty);
    }

    [Fact]
    public void Outage_IsOverSecondsAfterItsRepair()
    {
        var found = Watch(20, 200, (second, _) => second is >= 0 and < 40 ? 1 : 0);
        Assert.Equal(SubjectKind.Site, found[Onset + 39][0].Kind);
        Assert.All(found[(Onset + 45)..], Assert.Empty);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(20)]
    public void Site_ThatAlwaysFailsTwoPerCent_RaisesNoAlarmInHours(int rate) =>
        Assert.All(Watch(rate, 7200, (_, _) => 0.02), Assert.Empty);

    [Fact]
    public void Restart_OfAServer_RaisesNoAlarm() =>
        Assert.All(Watch(20, 300, (second, server) => second is >= 0 and < 8 && server == 1 ? 1 : 0), Assert.Empty);

    [Theory]
    [InlineData(99, 1)]
    [InlineData(FirstScanner, 10)]
    public void FloodOrScanners_ThatMakeServersFail_RaiseNoAlarm(int first, int count) =>
        Assert.All(Watch(20, 300, (second, _) => second >= 0 ? 0.5 : 0, null, first, count), Assert.Empty);

    [Fact]
    public void Server_ThatFlaps_IsNamedWithoutAPause() => Assert.All(
        Watch(20, 400, (second, server) => second >= 0 && second % 20 < 5 && server == 1 ? 1 : 0)[(Onset + 25)..],
        Assert.NotEmpty);

    [Theory]
    [InlineData(0, true)]
    [InlineData(30, false)]
    public void Site_ThatFailsFromTheFirstClientOn_IsNamedUnlessItsHistorySaysSo(int usualPercent, bool isNamed)
    {
        var history = new TrafficSummary();
        foreach (var subject in Enumerable.Range(0, 3).SelectMany(SubjectsOf))
        {
            Enumerable.Range(0, usualPercent * 100).ToList()
                .ForEach(i => history[subject].Count(true, 200, i % 100 < usualPercent, 1));
        }

        Assert.Equal(isNamed, Watch(20, 60, (_, _) => 0.3, history)[^1].Count > 0);
    }

    private static TrafficSubject[] SubjectsOf(int server) =>
        [new(SubjectKind.Site, "site"), new(SubjectKind.Backend, "web"), new(SubjectKind.Server, $"web/{server}")];

    /// <summary>Returns the findings of each second.</summary>
    private static List<List<FailingTraffic>> Watch(
        int rate, int seconds, Trouble trouble, TrafficSummary? history = null, int firstFailed = 1, int failed = 60)
    {
        var random = new Random(1);
        var watch = new FailureWatch();
        static IEnumerable<ClientResult> Results(int first, int count, RequestOutcome outcome) => Enumerable
            .Range(first, count).Select(i => new ClientResult(new("site", "", "", outcome, 0), (uint)i, 0, 0, 5));
        ClientResult[] results =
            [.. Results(1, 60, RequestOutcome.Served), .. Results(FirstScanner, 10, RequestOutcome.ClientError)];
        return [.. Enumerable.Range(0, seconds).Select(second =>
        {
            var frame = new CountsFrame();
            foreach (int server in Enumerable.Range(second * rate, rate).Select(turn => turn % 3))
            {
                bool fails = random.NextDouble() < trouble(second - Onset, server);
                Array.ForEach(SubjectsOf(server), subject => frame.Summary[subject].Count(true, 200, fails, 1));
                if (fails)
                {
                    var end = new RequestEnd("site", "web", $"web/{server}", RequestOutcome.NoResponse, 502);
                    frame.Summary.Add(end, new(1, ""));
                    frame.FailedClients.Add((end, (uint)random.Next(firstFailed, firstFailed + failed)));
                }
            }

            watch.Add(frame, second * 1000L);
            return watch.Poll(history ?? new(), _ => results, second * 1000L, second);
        })];
    }
}
