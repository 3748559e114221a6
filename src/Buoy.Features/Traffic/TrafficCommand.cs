using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Metrics.Traffic;

namespace Buoy.Features.Traffic;

/// <summary><c>buoy traffic</c>: what clients have got, at one time or lately.</summary>
internal static class TrafficCommand
{
    private const int AroundMinutes = 2, MaxDays = 400;

    private static readonly string[] Dates =
        ["yyyy-MM-dd H:mm", "yyyy-MM-dd H:mm:ss", "yyyy-MM-ddTHH:mmK", "yyyy-MM-ddTHH:mm:ssK"];

    public static Command Create()
    {
        var at = new Option<string>("--at")
        {
            Description = "the five minutes around 14:10, or around '2026-03-02 14:10'", HelpName = "TIME",
        };
        var last = new Option<string>("--last")
        {
            Description = "the last 15m, 24h or 7d, up to 400d (default: 1h)", HelpName = "LENGTH",
        };
        var site = new Option<string>("--site") { Description = "only this host name or frontend", HelpName = "NAME" };
        var backend = new Option<string>("--backend")
        {
            Description = "only this backend, with its servers", HelpName = "NAME",
        };
        var json = new Option<bool>("--json") { Description = "print all figures as JSON" };
        site.CompletionSources.Add(static _ => DailyTask.Offer(static task => NamesOf(Today(task).Sites)));
        backend.CompletionSources.Add(static _ => DailyTask.Offer(static task => NamesOf(Today(task).Backends)));
        var command = DailyTask.Describe("traffic", "Says what the clients of the built-in balancer have got on all "
            + "nodes: how many were served, who failed the others, and how long they waited.", "traffic --at 14:10");
        Array.ForEach<Option>([at, last, site, backend, json], command.Add);
        command.SetAction(p => DailyTask.Run("traffic", task =>
        {
            var query = QueryOf(p.GetValue(at), p.GetValue(last), DateTimeOffset.Now);
            query = WithSubject(task, query, p.GetValue(site), p.GetValue(backend));
            Print(task, query, isMoment: p.GetValue(at) is not null, p.GetValue(json));
        }));
        return command;
    }

    /// <summary>Throws <see cref="FormatException"/> with a message for the user.</summary>
    internal static TrafficQuery QueryOf(string? at, string? last, DateTimeOffset now)
    {
        if (at is null)
        {
            return new(now - LengthOf(last ?? "1h"), now);
        }

        if (last is not null)
        {
            throw new FormatException("--at excludes --last");
        }

        var time = TimeOf(at, now);
        if (time > now.AddMinutes(1))
        {
            throw new FormatException($"--at is '{at}', which is in the future");
        }

        time = time.AddSeconds(-time.Second);
        return new(time.AddMinutes(-AroundMinutes), time.AddMinutes(AroundMinutes + 1));
    }

    private static TimeSpan LengthOf(string text)
    {
        int minutes = text.LastOrDefault() switch { 'm' => 1, 'h' => 60, 'd' => 24 * 60, 'w' => 7 * 24 * 60, _ => 0 };
        if (minutes > 0 && ushort.TryParse(text[..^1], NumberStyles.None, null, out ushort count) && count > 0
            && (long)count * minutes <= MaxDays * 24 * 60)
        {
            return TimeSpan.FromMinutes((long)count * minutes);
        }

        throw new FormatException($"--last is '{text}', expected a number with m, h, d or w, of {MaxDays}d at most");
    }

    /// <summary>A time without a date is the last such time.</summary>
    private static DateTimeOffset TimeOf(string text, DateTimeOffset now)
    {
        if (TimeOnly.TryParseExact(text, ["H:mm", "H:mm:ss"], null, DateTimeStyles.None, out var clock))
        {
            var today = now.LocalDateTime.Date + clock.ToTimeSpan();
            return new(today > now.LocalDateTime.AddMinutes(1) ? today.AddDays(-1) : today);
        }

        if (DateTimeOffset.TryParseExact(text, Dates, null, DateTimeStyles.AssumeLocal, out var time)
            && time > DateTimeOffset.UnixEpoch)
        {
            return time;
        }

        throw new FormatException($"--at is '{text}', expected a time such as 14:10 or '2026-03-02 14:10'");
    }

    private static IEnumerable<string> NamesOf(IEnumerable<TrafficFigures> all) => all.Select(static one => one.Name);

    private static TrafficAnswer Today(DailyTask task) =>
        TrafficClient.Ask(task.Daemon, new(DateTimeOffset.Now.AddDays(-1), DateTimeOffset.Now));

    /// <summary>A mistyped name must not read as a site without failures.</summary>
    private static TrafficQuery WithSubject(DailyTask task, TrafficQuery query, string? site, string? backend)
    {
        if (site is not null && backend is not null)
        {
            throw new FormatException("--site excludes --backend");
        }

        if ((site ?? backend) is not { } name)
        {
            return query;
        }

        string[] forms = site is null ? [name] : [SiteName.Canonical(name), name, TrafficSubject.SiteOfFrontend(name)];
        List<string> Known(TrafficAnswer answer) => [.. NamesOf(site is null ? answer.Backends : answer.Sites)];
        var known = Known(Today(task));
        if (!forms.Intersect(known).Any())
        {
            known = [.. known.Union(Known(TrafficClient.Ask(task.Daemon, query)))];
        }

        string found = forms.Intersect(known).FirstOrDefault() ?? throw DailyTask.Refusal(
            DailyTask.Unknown(site is null ? "counted backend" : "counted site", name, known));
        return site is null ? query with { Backend = found, WithServers = true } : query with { Site = found };
    }

    private static void Print(DailyTask task, TrafficQuery query, bool isMoment, bool isJson)
    {
        var answer = TrafficClient.WithEvents(task.Daemon, TrafficClient.Ask(task.Daemon, query));
        if (isJson)
        {
            Console.WriteLine(JsonSerializer.Serialize(answer, TrafficOutput.Default.TrafficAnswer));
            return;
        }

        var now = DateTimeOffset.Now;
        var text = new TrafficText(TimeZoneInfo.Local, now);
        if (answer.From >= answer.To && answer.All is { Total: 0, Planned: 0 })
        {
            Console.WriteLine("Nothing is known of that time. Counting begins when a built-in balancer has a floating "
                + "IP, and its counts are kept for 400 days.");
            return;
        }

        bool isOfBackend = query.Backend is not null;
        var later = isMoment && answer.All.Failed > 0 && query.To < now
            ? TrafficClient.Ask(task.Daemon, query with { From = answer.To, To = now, WithServers = false }) : null;
        var lines = isMoment ? text.Moment(answer, later, isOfBackend)
            : text.Overview(answer, isOfBackend, hasDetails: isOfBackend || query.Site is not null);
        Console.WriteLine(string.Join('\n', lines));
        if (!isMoment && answer.From > query.From)
        {
            Console.WriteLine($"The history begins at {text.At(answer.From)}.");
        }
    }
}

internal sealed class OutcomeNames() : JsonStringEnumConverter<RequestOutcome>(JsonNamingPolicy.SnakeCaseLower);

/// <summary>The JSON of <c>buoy traffic</c> and of the console's charts.</summary>
[JsonSourceGenerationOptions(
    WriteIndented = true, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    Converters = [typeof(OutcomeNames)])]
[JsonSerializable(typeof(TrafficAnswer))]
[JsonSerializable(typeof(ChartData))]
internal sealed partial class TrafficOutput : JsonSerializerContext;
