using Buoy.Control;
using Buoy.Metrics.Traffic;
using static Buoy.Features.Traffic.History.PeriodRecord;

namespace Buoy.Features.Traffic.History;

/// <summary>Answers from the store, by the longest periods that fit. It runs on the store's thread.</summary>
/// <param name="now">In seconds since 1970.</param>
internal sealed class HistoryReader(TrafficStore store, long now)
{
    /// <summary>Nodes look once a second whether one of them serves. buoy history has the shorter outages.</summary>
    private const int MinOutageSeconds = 3;

    private const int MaxFailures = 50, MaxPoints = 2000;

    private static readonly long[] Spans = [Day, Hour, Minute];

    public TrafficSummary Sum(TimeRange range, Predicate<TrafficSubject>? wants = null, bool withServers = false)
    {
        var summary = new TrafficSummary();
        foreach (var record in Records(range, Day, withServers))
        {
            record.AddTo(summary, wants);
        }

        return summary;
    }

    public TrafficAnswer Answer(TrafficQuery query)
    {
        var range = Rounded(new(query.From.ToUnixTimeSeconds(), Math.Min(query.To.ToUnixTimeSeconds(), now + 1)));
        var subject = SubjectOf(query);
        var summary = Sum(range, other => Wants(query, other), query.WithServers);
        long to = Math.Max(range.From, Math.Min(range.To, now));
        var known = new TimeRange(Math.Clamp(store.Beginning ?? now, range.From, to), to);
        var outages = summary.Served.GapsIn(known).Where(static gap => gap.To - gap.From >= MinOutageSeconds).ToList();
        double uptime = 1 - (outages.Sum(static gap => gap.To - gap.From) / Math.Max(1.0, known.To - known.From));

        TrafficFigures Figures(TrafficSubject of)
        {
            var counts = summary[of];
            var own = summary.Incidents.Where(row => of.Kind == SubjectKind.All || row.Key == of);
            var incidents = own.SelectMany(static row => row.Value.All)
                .Select(minutes => new TimeRange(Math.Max(minutes.From, known.From), Math.Min(minutes.To, known.To)));
            return new(of.Name, counts.Requests, counts.Connections, counts.Failed, [.. counts.Statuses],
                counts.QuantileMs(0.5), counts.QuantileMs(0.95), counts.MaxMs,
                Incidents.Join(incidents.Concat(of.Kind == SubjectKind.Server ? [] : outages)))
            {
                Availability = counts.Total == 0 ? null : uptime * (1 - ((double)counts.Failed / counts.Total)),
                Planned = counts.Paused,
            };
        }

        List<TrafficFigures> All(SubjectKind kind) =>
        [
            .. summary.Counts.Where(row => row.Key.Kind == kind && !row.Value.IsEmpty)
                .OrderByDescending(static row => row.Value.Total).ThenBy(row => row.Key.Name, StringComparer.Ordinal)
                .Select(static row => row.Key).ToList().Select(Figures),
        ];
        var period = Period.Of(known);
        return new(period.From, period.To, Figures(subject), All(SubjectKind.Site), All(SubjectKind.Backend),
            All(SubjectKind.Server), FailuresOf(summary, subject), outages.ConvertAll(Period.Of))
        {
            Series = query.StepSeconds > 0 ? Series(subject, range, query.StepSeconds) : null,
        };
    }

    private static TrafficSubject SubjectOf(TrafficQuery query) => query switch
    {
        { Site: { } site } => new(SubjectKind.Site, site),
        { Backend: { } backend } => new(SubjectKind.Backend, backend),
        _ => TrafficSubject.All,
    };

    private static bool Wants(TrafficQuery query, TrafficSubject subject)
    {
        if (query.Backend is { } backend && subject.Kind == SubjectKind.Server)
        {
            return subject.Name.AsSpan(0, subject.Name.IndexOf('/')).SequenceEqual(backend);
        }

        return query is { Site: null, Backend: null } || subject == SubjectOf(query);
    }

    private static List<TrafficFailure> FailuresOf(TrafficSummary summary, TrafficSubject subject) =>
    [
        .. summary.Failures.Where(row => row.Key.Concerns(subject)).OrderByDescending(static row => row.Value.Count)
            .Take(MaxFailures).Select(static row => TrafficFailure.Of(row.Key, row.Value.Count) with
            {
                Example = row.Value.Example == "" ? null : row.Value.Example,
            }),
    ];

    private static long Floor(long time, long span) => time - (time % span);

    private static long Ceiling(long time, long span) => Floor(time + span - 1, span);

    /// <summary>Widens a range to whole minutes, or to whole hours where the minutes are gone.</summary>
    private TimeRange Rounded(TimeRange range)
    {
        long SpanAt(long time) => now - time > TrafficStore.KeptMinutes * Minute ? Hour : Minute;
        long from = Floor(Math.Max(0, range.From), SpanAt(range.From));
        return new(from, Ceiling(Math.Max(0, range.To), SpanAt(range.To)));
    }

    private List<TrafficPoint> Series(TrafficSubject subject, TimeRange range, long step)
    {
        range = range with { From = Floor(Math.Max(range.From, range.To - (MaxPoints * step)), step) };
        int count = (int)Math.Max(0, Ceiling(range.To - range.From, step) / step);
        TrafficCounts[] points = [.. Enumerable.Range(0, count).Select(static _ => new TrafficCounts())];
        foreach (var record in Records(range, step, withServers: false))
        {
            record.AddTo(points[(record.Start - range.From) / step], subject);
        }

        return [.. points.Select((counts, i) => new TrafficPoint(
            DateTimeOffset.FromUnixTimeSeconds(range.From + (i * step)), counts.Total, counts.Failed,
            counts.QuantileMs(0.5), counts.QuantileMs(0.95)))];
    }

    private IEnumerable<PeriodRecord> Records(TimeRange range, long longest, bool withServers)
    {
        store.RollUp(now);
        return Cover(range, Array.FindAll(Spans, span => span <= Math.Max(Minute, longest)))
            .SelectMany(part => store.Read(part.Span, part.Range, withServers));
    }

    /// <summary>An hour or a day has a record only once it has ended.</summary>
    private IEnumerable<(long Span, TimeRange Range)> Cover(TimeRange range, long[] spans)
    {
        if (spans is not [var span, _, ..])
        {
            return [(Minute, range)];
        }

        var whole = new TimeRange(Ceiling(range.From, span), Floor(Math.Min(range.To, now), span));
        if (whole.From >= whole.To)
        {
            return Cover(range, spans[1..]);
        }

        var before = Cover(range with { To = whole.From }, spans[1..]);
        var after = Cover(range with { From = whole.To }, spans[1..]);
        return [.. before, (span, whole), .. after];
    }
}
