using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Unpack;

/// <summary>
/// Evaluates date expressions. Times without a zone are local. The hours of a <c>date_spec</c> are local too, unless
/// the scheduler's current time was given in another zone.
/// </summary>
internal static class DateRules
{
    public static bool Evaluate(ConfigReader reader, XElement e, RuleContext context)
    {
        Cluster cluster = context.Cluster;
        DateTimeOffset now = cluster.Now;
        DateTimeOffset local = now.ToLocalTime();
        DateTimeOffset? start = IsoDateTime.Parse((string?)e.Attribute("start"), local);
        DateTimeOffset? end = IsoDateTime.Parse((string?)e.Attribute("end"), local);
        switch ((e.Operation ?? "in_range").ToLowerInvariant())
        {
            case "gt":
                if (start is not { } after)
                {
                    return false;
                }

                cluster.RecheckAt(CibTime.Add(after, 1));
                return now > after;
            case "lt":
                if (end is not { } before)
                {
                    return false;
                }

                cluster.RecheckAt(before);
                return now < before;
            case "date_spec":
                return e.Element("date_spec") is not { } spec || InSpec(reader.Resolve(spec), now);
            default:
                if (end is null && start is { } s && e.Element("duration") is { } duration)
                {
                    end = AddDuration(s, reader.Resolve(duration));
                }

                if (start is { } from && now < from)
                {
                    cluster.RecheckAt(from);
                    return false;
                }

                if (end is { } until)
                {
                    cluster.RecheckAt(CibTime.Add(until, 1));
                    return now <= until;
                }

                return start is not null;
        }
    }

    private static DateTimeOffset AddDuration(DateTimeOffset from, XElement duration)
    {
        double Get(string name) => Values.Number((string?)duration.Attribute(name)) ?? 0;
        double hours = (24 * ((7 * Get("weeks")) + Get("days"))) + Get("hours");
        return CibTime.Add(from, (3600 * hours) + (60 * Get("minutes")) + Get("seconds"), Get("years"), Get("months"));
    }

    private static bool InSpec(XElement spec, DateTimeOffset now)
    {
        DateTime t = now.DateTime;
        int weekday = t.DayOfWeek == DayOfWeek.Sunday ? 7 : (int)t.DayOfWeek;
        (string Name, int Value)[] fields =
        [
            ("seconds", t.Second), ("minutes", t.Minute), ("hours", t.Hour), ("monthdays", t.Day),
            ("weekdays", weekday), ("yearsdays", t.DayOfYear), ("yeardays", t.DayOfYear), ("months", t.Month),
            ("weeks", ISOWeek.GetWeekOfYear(t)), ("years", t.Year), ("weekyears", ISOWeek.GetYear(t)),
        ];
        return fields.All(f => InRange((string?)spec.Attribute(f.Name), f.Value));
    }

    private static bool InRange(string? range, int value)
    {
        if (range is null)
        {
            return true;
        }

        int dash = range.IndexOf('-');
        long? low = Values.Number(dash < 0 ? range : range[..dash]);
        long? high = dash < 0 ? low : Values.Number(range[(dash + 1)..]);
        if (low is null && high is null)
        {
            return false;
        }

        return value >= (low ?? long.MinValue) && value <= (high ?? long.MaxValue);
    }
}
