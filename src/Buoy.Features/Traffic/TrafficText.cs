using Buoy.Control;

namespace Buoy.Features.Traffic;

/// <summary>What <c>buoy traffic</c> prints for people. It is pure.</summary>
/// <param name="zone">The time zone of the reader.</param>
internal sealed class TrafficText(TimeZoneInfo zone, DateTimeOffset now)
{
    private const int MaxCauses = 3, MaxQuietSites = 3, MaxIncidents = 5, MaxEvents = 5;

    public static string Time(long ms) => ms < 1000 ? $"{ms} ms" : $"{ms / 1000.0:0.0} s";

    public static string Length(TimeSpan length) => length switch
    {
        { TotalMinutes: < 1 } => $"{length.TotalSeconds:0} s",
        { TotalHours: < 2 } => $"{length.TotalMinutes:0} min",
        { TotalDays: < 2 } => $"{length.TotalHours:0.#} h",
        _ => $"{length.TotalDays:0.#} days",
    };

    /// <summary>It rounds down, so that one failure never reads as 100 %.</summary>
    public static string Percent(double share) => share >= 1 ? "100 %" : $"{Math.Floor(share * 10_000) / 100:0.00} %";

    /// <summary>Tells what happened in a few minutes.</summary>
    /// <param name="later">The time from then until now, or null if that is now.</param>
    public IEnumerable<string> Moment(TrafficAnswer answer, TrafficAnswer? later, bool isOfBackend)
    {
        string period = Between(answer.From, answer.To.AddSeconds(-1));
        var subjects = isOfBackend ? answer.Backends : answer.Sites;
        var failing = subjects.Where(static s => s.Failed > 0).OrderByDescending(static s => s.Failed).ToList();
        List<string> lines = [];
        foreach (var subject in failing)
        {
            lines.Add($"{period}  {Summary(subject)}");
            var causes = answer.Failures.Where(f => (isOfBackend ? f.Backend : f.Site) == subject.Name).ToList();
            lines.AddRange(Causes(causes));
        }

        var quiet = subjects.Except(failing).OrderByDescending(static s => s.MaxMs).ToList();
        lines.AddRange(quiet.Take(MaxQuietSites).Select(subject => $"{period}  {Summary(subject)}"));
        if (quiet.Count > MaxQuietSites)
        {
            lines.Add($"  {quiet.Count - MaxQuietSites} more sites were faster, and failed no request.");
        }

        if (subjects.Count == 0)
        {
            lines.Add($"{period}  no request was counted");
        }

        lines.AddRange(answer.Outages.Select(outage => $"  {Outage(outage)}."));
        var afterwards = isOfBackend ? later?.Backends : later?.Sites;
        string since = failing.Count == 0 || afterwards is null ? "" : Since(failing, afterwards);
        if (answer.Events is not [_, ..] events)
        {
            return [.. lines, $"  {since}There was no commit or failover then."];
        }

        return [.. lines, .. Events(events), .. since == "" ? [] : new[] { $"  {since.TrimEnd()}" }];
    }

    /// <summary>Tells how well a longer time was served.</summary>
    public IEnumerable<string> Overview(TrafficAnswer answer, bool isOfBackend, bool hasDetails)
    {
        var subjects = isOfBackend ? [.. answer.Backends, .. answer.Servers] : answer.Sites;
        List<string> lines = [.. Table(subjects)];
        if (subjects.Count == 0)
        {
            lines.Add("No request was counted.");
        }

        if (hasDetails)
        {
            lines.AddRange(Causes([.. answer.Failures]));
        }

        var incidents = answer.All.Incidents;
        if (incidents.Count > 0)
        {
            lines.Add("");
            lines.Add(incidents.Count > MaxIncidents ? $"The last {MaxIncidents} incidents:" : "Incidents:");
            lines.AddRange(incidents.TakeLast(MaxIncidents).Select(incident => $"  {Describe(incident, answer)}"));
            lines.Add($"To see what happened: buoy traffic --at '{Local(incidents[^1].From):yyyy-MM-dd HH:mm}'");
        }

        return lines;
    }

    /// <summary>Names an incident's time, and the sites that it has hit.</summary>
    public string Describe(Period incident, TrafficAnswer answer)
    {
        bool Overlaps(Period other) => other.From < incident.To && other.To > incident.From;
        string when = $"{At(incident.From)}, for {Length(incident.Length)}";
        var outages = answer.Outages.Where(Overlaps).ToList();
        var without = outages.Aggregate(TimeSpan.Zero, static (sum, outage) => sum + outage.Length);
        if (without >= incident.Length)
        {
            return $"{when}: no node served";
        }

        bool WasHit(TrafficFigures subject) => subject.Failed > 0 && subject.Incidents.Any(Overlaps);
        var hit = answer.Sites.Where(WasHit).ToList();
        if (hit.Count == 0)
        {
            hit = [.. answer.Backends.Where(WasHit)];
        }

        string more = hit.Count > MaxQuietSites ? $" and {hit.Count - MaxQuietSites} more" : "";
        string names = string.Join(", ", hit.Take(MaxQuietSites).Select(static s => s.Name)) + more;
        string[] parts = [names, outages.Count == 0 ? "" : $"no node served for {Length(without)}"];
        return $"{when}: {string.Join("; ", parts.Where(static part => part != ""))}";
    }

    public string At(DateTimeOffset time) =>
        Local(time).Date == Local(now).Date ? $"{Local(time):HH:mm}" : $"{Local(time):yyyy-MM-dd HH:mm}";

    private static string Clients(TrafficFigures figures) => figures switch
    {
        { Connections: 0 } => figures.Total == 1 ? "request" : "requests",
        { Requests: 0 } => figures.Total == 1 ? "connection" : "connections",
        _ => "requests and connections",
    };

    private static string Summary(TrafficFigures subject)
    {
        if (subject is { Total: 0, Planned: > 0 })
        {
            return $"{subject.Name}: {Planned(subject)}";
        }

        string failed = subject.Failed == 0 ? "none" : $"{subject.Failed}";
        return $"{subject.Name}: {failed} of {subject.Total} {Clients(subject)} failed, and the slowest took "
            + Time(subject.MaxMs) + (subject.Planned > 0 ? $"; {Planned(subject)}" : "");
    }

    private static string Planned(TrafficFigures subject) =>
        subject.Planned == 0 ? "" : $"{subject.Planned} got the page of a planned pause";

    private static IEnumerable<string> Causes(List<TrafficFailure> causes)
    {
        var lines = causes.Take(MaxCauses)
            .Select(cause => causes.Count == 1 ? $"  {cause.Describe()}" : $"  {cause.Count} × {cause.Describe()}");
        long others = causes.Skip(MaxCauses).Sum(static cause => cause.Count);
        return others == 0 ? lines : lines.Append($"  {others} failed otherwise; --json lists the causes");
    }

    private static string Since(List<TrafficFigures> failing, IReadOnlyList<TrafficFigures> later)
    {
        var same = later.Where(subject => failing.Exists(other => other.Name == subject.Name)).ToList();
        long failed = same.Sum(static subject => subject.Failed);
        long all = same.Sum(static subject => subject.Total);
        return failed == 0 ? "None has failed since. " : $"Since then {failed} of {all} have failed. ";
    }

    private static IEnumerable<string> Table(IReadOnlyList<TrafficFigures> subjects)
    {
        string[][] rows = [.. subjects.Select(static s => new[]
        {
            s.Name, $"{Percent(s.Availability ?? 1)} served", IncidentsOf(s), $"{s.Total} {Clients(s)}",
            $"95 % within {Time(s.P95Ms ?? 0)}", Planned(s),
        })];
        int[] widths = [.. (rows.FirstOrDefault() ?? []).Select((_, i) => rows.Max(row => row[i].Length))];
        return rows.Select(row => string.Join("  ", row.Select((cell, i) => cell.PadRight(widths[i]))).TrimEnd());
    }

    private static string IncidentsOf(TrafficFigures subject) => subject.Incidents switch
    {
        [] when subject.Name.Contains('/') => $"{subject.Failed} failed",
        [] => "no incident",
        [var only] => $"1 incident of {Length(only.Length)}",
        var all => $"{all.Count} incidents, the longest {Length(all.Max(static incident => incident.Length))}",
    };

    private IEnumerable<string> Events(IReadOnlyList<TrafficEvent> events)
    {
        var lines = events.TakeLast(MaxEvents).Select(e => $"  At {Local(e.At):HH:mm:ss} there was {e.Text}.");
        int earlier = events.Count - MaxEvents;
        return earlier > 0 ? lines.Prepend($"  There were {earlier} more commits or failovers before these:") : lines;
    }

    private string Outage(Period outage) =>
        $"No node served for {Length(outage.Length)}, from {Local(outage.From):HH:mm:ss} on";

    private string Between(DateTimeOffset from, DateTimeOffset to) => $"{At(from)} to {Local(to):HH:mm}";

    private DateTimeOffset Local(DateTimeOffset time) => TimeZoneInfo.ConvertTime(time, zone);
}
