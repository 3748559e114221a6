using Buoy.Control;
using Buoy.Features.Traffic;
using Buoy.Features.Traffic.History;
using Buoy.Metrics;
using Buoy.Metrics.Traffic;
using static Buoy.Features.Traffic.History.PeriodRecord;

namespace Buoy.Features.Tests;

public sealed class HistoryTests : IDisposable
{
    /// <summary>2026-03-02 00:00 UTC.</summary>
    private const long Midnight = 1_772_409_600, Incident = Midnight + (14 * Hour) + (9 * Minute);

    private static readonly TrafficSubject Site = new(SubjectKind.Site, "api.example.com");

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory();
    private readonly TrafficStore _store;

    public HistoryTests() => _store = new(PathOf("traffic.db"));

    public void Dispose()
    {
        _store.Dispose();
        _directory.Delete(recursive: true);
    }

    [Fact]
    public void Sums_OfAnyRange_AreThoseOfItsMinutes_InWhateverOrderTheRecordsCome()
    {
        var random = new Random(1);
        var minutes = Enumerable.Range(0, 300).Select(_ => (Start: Midnight + (random.Next(2800) * Minute),
            Origin: random.Next(1, 3), Count: random.Next(1, 50))).DistinctBy(m => (m.Start, m.Origin)).ToList();
        long now = Midnight + (2810 * Minute);
        foreach (var some in minutes.Chunk(100))
        {
            _store.Put(some.Select(m => _store.Extend(m.Start, m.Origin, Counts(m.Start, m.Count, 0))).ToList());
            _store.RollUp(now);
        }

        foreach (int i in Enumerable.Range(0, 60))
        {
            long from = Midnight + (random.Next(i % 3 == 0 ? 1 : 2000) * Minute);
            long to = from + (random.Next(2800) * Minute);
            Assert.Equal(
                minutes.Where(m => m.Start >= from && m.Start < to).Sum(m => m.Count), Ask(from, to, now).All.Total);
        }

        Assert.Equal(minutes.Sum(m => m.Count), Ask(Midnight, now, now, step: 600).Series!.Sum(p => p.Total));
    }

    [Fact]
    public void Record_ThatIsOlderOrComesTwice_ChangesNothing()
    {
        var first = _store.Extend(Midnight, 1, Counts(Midnight, 5, 0));
        Assert.True(_store.Put([first]));
        var second = _store.Extend(Midnight, 1, Counts(Midnight, 7, 0));
        Assert.Equal((true, false, false), (_store.Put([second]), _store.Put([first]), _store.Put([second])));
        Assert.Equal(12, Ask(Midnight, Midnight + Minute, Midnight + Minute).All.Total);
    }

    [Fact]
    public void Incident_IsToldInWords_AndOutlastsItsMinutes()
    {
        long now = Incident + (20 * Minute);
        _store.Put([.. Enumerable.Range(-10, 30).Select(i => Incident + (i * Minute))
            .Select(start => _store.Extend(start, 1, Counts(start, 62, start == Incident ? 17 : 0)))]);
        var text = new TrafficText(TimeZoneInfo.Utc, DateTimeOffset.FromUnixTimeSeconds(now));
        var then = Ask(Incident - Minute, Incident + (4 * Minute), now);
        Assert.Equal(
        [
            "14:08 to 14:12  api.example.com: 17 of 310 requests failed, and the slowest took 2.0 s",
            "  api/api2 closed the connection without a response, as for GET /reports/…",
            "  None has failed since. There was no commit or failover then.",
        ], text.Moment(then, Ask(then.To.ToUnixTimeSeconds(), now, now), isOfBackend: false));
        Assert.Equal("api.example.com  99.08 % served  1 incident of 1 min  1860 requests  95 % within 20 ms",
            text.Overview(Ask(now - (7 * Day), now, now), false, false).First());

        var later = Ask(Incident - Minute, Incident + Minute, now + (30 * Day));
        Assert.Equal((17, Incident), (later.All.Failed, later.All.Incidents[0].From.ToUnixTimeSeconds()));
    }

    [Fact]
    public void Time_ThatNoNodeHasSeenServed_IsAnOutage_ButNotTheTimeBeforeTheFirstRecord()
    {
        (int Minute, int Origin)[] seen = [(0, 1), (1, 2), (4, 1), (4, 2)];
        _store.Put([.. seen.Select(s => _store.Extend(
            Midnight + (s.Minute * Minute), s.Origin, Counts(Midnight + (s.Minute * Minute), 10, 0)))]);
        var answer = Ask(Midnight - Day, Midnight + (5 * Minute), Midnight + (5 * Minute));
        Assert.Equal([Period.Of(new(Midnight + 120, Midnight + 240))], answer.Outages);
        Assert.Equal(0.6, answer.Sites[0].Availability!.Value, 6);
    }

    [Fact]
    public void Clock_ThatJumpsAhead_DeletesNothing()
    {
        _store.Put([_store.Extend(Midnight, 1, Counts(Midnight, 5, 0))]);
        _store.RollUp(Midnight + (5000 * Day));
        Assert.Equal(5, Ask(Midnight, Midnight + Minute, Midnight + Minute).All.Total);
    }

    [Fact]
    public void Store_BeyondItsSize_LosesTheOldestServersFirst()
    {
        const int Limit = 2 << 20, Hours = 500;
        using var small = new TrafficStore(PathOf("small.db"), Limit);
        var record = Of(Hour, 0, 1, 1, Counts(0, 5, 0)) with { Servers = new byte[10_000] };
        foreach (int[] some in Enumerable.Range(0, Hours).Chunk(50))
        {
            small.Put(some.Select(i => record with { Start = i * Hour }));
        }

        var kept = small.Read(Hour, new(0, long.MaxValue), withServers: true).ToList();
        Assert.Equal((Hours, true, false), (kept.Count, kept[0].Servers is null, kept[^1].Servers is null));
        Assert.InRange(kept.Sum(r => r.Servers?.Length ?? 0), Limit / 2, Limit);
    }

    [Fact]
    public void File_ThatIsDamaged_IsSetAside_AndOneOfALaterReleaseIsLeftAlone()
    {
        File.WriteAllText(PathOf("traffic.db"), new string('x', 5000));
        bool wasDamaged = false;
        Assert.True(_store.Use(s => s.Put([Of(Minute, 0, 1, 1, new())]), () => wasDamaged = true));
        Assert.True(wasDamaged && File.Exists(PathOf("traffic.db.damaged")));

        _store.Dispose();
        using (var db = new Database(PathOf("traffic.db")))
        {
            db.Run("PRAGMA user_version = 2");
        }

        Assert.Contains("format 2", Assert.Throws<IOException>(() => _store.Use(s => s.Groups(), () => { })).Message);
    }

    [Fact]
    public void Records_ThatCouldNotBeWritten_AreWrittenLater()
    {
        Directory.CreateDirectory(PathOf("traffic.db"));
        foreach (long minute in new[] { Midnight, Midnight, Midnight + Minute })
        {
            var record = _store.Extend(minute, 1, Counts(minute, 5, 0));
            Assert.Throws<UnauthorizedAccessException>(() => _store.Put([record]));
        }

        Directory.Delete(PathOf("traffic.db"));
        Assert.True(_store.Put([]));
        var answer = Ask(Midnight, Midnight + (2 * Minute), Midnight + (2 * Minute));
        Assert.Equal((15, 0), (answer.All.Total, answer.Outages.Count));
    }

    [Fact]
    public void Incident_ThatTouchesAnOutage_NamesBoth()
    {
        _store.Put([_store.Extend(Incident, 1, Counts(Incident, 62, 17))]);
        long now = Incident + Minute + 6;
        var answer = Ask(Incident, now, now);
        Assert.Equal("14:09, for 1 min: api.example.com; no node served for 6 s",
            new TrafficText(TimeZoneInfo.Utc, answer.To).Describe(answer.All.Incidents[0], answer));
    }

    /// <summary>These bytes are format 1, and must stay readable.</summary>
    [Fact]
    public void Record_OfFormat1_IsRead()
    {
        byte[] totals = Convert.FromBase64String("eJxjZmC429LRwGQneGUC0wV+XUFdQUb+xIJMvdSKxNyCnFS95PxcdAVMzIkF"
            + "mQR1gRRxJBZk6icWZBqJf2MUFHB3DVHQL0otyC8qKdZ/1LCMCUMP45/N086y2YAtgLKhFAAtATol");
        byte[] servers = Convert.FromBase64String("eJxjZOZILMjUTyzINLrb0tHAZCd4ZQLTBX5dQV1BAHVUCF0=");
        var record = new PeriodRecord(Minute, Incident, 1, 1, totals, servers);
        var summary = new TrafficSummary();
        record.AddTo(summary);
        Assert.Equal((62, 17, 2000, 45), (summary[Site].Requests, summary[Site].Failed, summary[Site].MaxMs,
            summary[new(SubjectKind.Server, "api/api2")].Statuses[1]));
        Assert.Equal(new(17, "GET /reports/…"), Assert.Single(summary.Failures).Value);
        Assert.Equal([new(Incident, Incident + Minute)], summary.Served.All);
    }

    [Fact]
    public void Minutes_BeyondTwoDays_Go_AndTheirHoursStay()
    {
        const int Minutes = 3000;
        var record = Of(Minute, 0, 1, 1, Counts(Midnight, 1, 0));
        _store.Put(Enumerable.Range(0, Minutes).Select(i => record with { Start = Midnight + (i * Minute) }));
        long now = Midnight + (Minutes * Minute);
        Assert.Equal(Minutes, Ask(Midnight, now, now).All.Total);
        Assert.Equal(Midnight + Hour, _store.Read(Minute, new(0, now)).First().Start);
    }

    [Fact]
    public void Metrics_HaveTheSameCounts_AndNoExample()
    {
        var text = new MetricText();
        byte[] packed = TrafficMetrics.Pack(Counts(0, 62, 17));
        new TrafficMetrics(packed).Write(text);
        Assert.Contains("buoy_site_wait_seconds_bucket{site=\"api.example.com\",le=\"0.02\"} 45\n", $"{text}");
        Assert.Contains("server=\"api/api2\",cause=\"no_response\"} 17\n", $"{text}");
        Assert.Equal(-1, packed.AsSpan().IndexOf("reports"u8));
    }

    [Theory]
    [InlineData("25:00", null, "--at is '25:00'")]
    [InlineData("2999-01-01 10:00", null, "in the future")]
    [InlineData(null, "7", "--last is '7'")]
    [InlineData(null, "", "--last is ''")]
    [InlineData(null, "401d", "400d at most")]
    [InlineData("14:10", "1h", "excludes")]
    public void Times_ThatAreWrong_AreRefused(string? at, string? last, string why) => Assert.Contains(why,
        Assert.Throws<FormatException>(() => TrafficCommand.QueryOf(at, last, DateTimeOffset.UnixEpoch.AddYears(56)))
            .Message);

    [Fact]
    public void Ranges_AreTheSetOfTheirSeconds()
    {
        var random = new Random(1);
        var ranges = new TimeRanges();
        HashSet<long> seconds = [];
        foreach (int from in Enumerable.Range(0, 80).Select(_ => random.Next(300)))
        {
            int length = random.Next(8);
            ranges.Add(new(from, from + length));
            seconds.UnionWith(Enumerable.Range(from, length).Select(second => (long)second));
            var gaps = ranges.GapsIn(new(20, 250)).SelectMany(g => Enumerable.Range((int)g.From, (int)(g.To - g.From)));
            Assert.Equal(Enumerable.Range(20, 230).Where(second => !seconds.Contains(second)), gaps);
        }
    }

    private static TrafficSummary Counts(long minute, int requests, int failed)
    {
        var summary = new TrafficSummary();
        TrafficSubject[] subjects =
            [TrafficSubject.All, Site, new(SubjectKind.Backend, "api"), new(SubjectKind.Server, "api/api2")];
        foreach (bool fails in Enumerable.Range(0, requests).Select(i => i < failed))
        {
            Array.ForEach(subjects, s => summary[s].Count(true, fails ? 502 : 200, fails, fails ? 2000 : 20));
        }

        if (failed > 0)
        {
            var end = new RequestEnd(Site.Name, "api", "api/api2", RequestOutcome.NoResponse, 502);
            summary.Add(end, new(failed, "GET /reports/…"));
        }

        summary.Served.Add(new(minute, minute + Minute));
        return summary;
    }

    private string PathOf(string name) => Path.Combine(_directory.FullName, name);

    private TrafficAnswer Ask(long from, long to, long now, int step = 0)
    {
        var period = Period.Of(new(from, to));
        return new HistoryReader(_store, now).Answer(new(period.From, period.To) { StepSeconds = step });
    }
}
