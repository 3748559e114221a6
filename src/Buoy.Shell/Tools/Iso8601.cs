using System.Globalization;
using Buoy.Cib;
using Buoy.Shell.Language;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>iso8601(8): parses and prints dates, periods and durations.</summary>
internal sealed class Iso8601(ShellServices services)
{
    private static readonly OptionText Options = new(
        """
        Usage: iso8601 [OPTION …]
        Reads ISO 8601 dates and times and prints them.

          -n, --now                 the present time
          -d, --date=DATE           a time, such as '2019-09-24 00:30:00 +01:00', 2019-040 or 2019-W10-3
          -p, --period=PERIOD       from one time to another, such as 2005-040/2005-043
          -D, --duration=DURATION   a length, such as P1M; with -d also when it ends
          -E, --expected=TEXT       exit status 1 where the time is printed otherwise
          -s, --seconds             in seconds since the year 0
          -S, --epoch               in seconds since 1970
          -L, --local               in the zone that was given
          -O, --ordinal             by the day of the year
          -W, --week                by week and weekday
          -V, --verbose             accepted
          -$, --version             the version
          -h, --help                this text

        Example:
          iso8601 -d '2019-01-31 12:00:00Z' -D P1M

        """);

    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error) =>
        ToolCall.Run("iso8601", Options, services, args, (input, output, error), c =>
        {
            GivenOptions o = c.Options;
            DateTimeOffset now = services.Now();
            DateTimeOffset? at = o.Has("now") ? now : null;
            string printed = "";
            if (o.Value("date") is { } date)
            {
                at = date == "now" ? now : IsoDateTime.Parse(date, now);
                if (at is null)
                {
                    return Bad(c, "date/time", date);
                }
            }

            if (at is { } moment)
            {
                printed = Format(moment, o);
                c.Out.Line($"{(o.Value("date") is null or "now" ? "Current date/time" : "Date")}: {printed}");
            }

            if (o.Value("duration") is { } length)
            {
                if (IsoDuration.Parse(length) is not { } duration)
                {
                    return Bad(c, "duration", length);
                }

                c.Out.Line($"Duration: {duration}");
                if (at is { } start)
                {
                    printed = Format(duration.From(start), o);
                    c.Out.Line($"Duration ends at: {printed}");
                }
            }

            if (o.Value("period") is { } period)
            {
                if (Period(period, now) is not { } p)
                {
                    return Bad(c, "interval", period);
                }

                c.Out.Line($"Period: {Format(p.Start, o)} to {Format(p.End, o)}");
            }

            return o.Value("expected") is { } expected && expected != printed ? ExitCode.Error : ExitCode.Ok;
        });

    private static int Bad(ToolCall c, string what, string text)
    {
        c.Misused($"Invalid {what} specified: {text}");
        return 2;
    }

    private static (DateTimeOffset Start, DateTimeOffset End)? Period(string text, DateTimeOffset now)
    {
        string[] parts = text.Split('/');
        if (parts.Length != 2)
        {
            return null;
        }

        DateTimeOffset? start = IsoDateTime.Parse(parts[0], now), end = IsoDateTime.Parse(parts[1], now);
        if (start is null && end is { } e)
        {
            start = IsoDuration.Parse(parts[0])?.From(e, -1);
        }

        if (end is null && start is { } s)
        {
            end = IsoDuration.Parse(parts[1])?.From(s);
        }

        if (start is { } from && end is { } to)
        {
            return (from, to);
        }

        return null;
    }

    private static string Format(DateTimeOffset at, GivenOptions o)
    {
        DateTimeOffset t = o.Has("local") ? at : at.ToUniversalTime();
        if (o.Has("epoch"))
        {
            return t.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture);
        }

        if (o.Has("seconds"))
        {
            return (t.UtcTicks / TimeSpan.TicksPerSecond).ToString(CultureInfo.InvariantCulture);
        }

        DateTime d = t.DateTime;
        return $"{FormatDay(d, o)} {d.ToString("HH:mm:ss", CultureInfo.InvariantCulture)}"
            + (t.Offset == TimeSpan.Zero ? "Z" : " " + t.ToString("zzz", CultureInfo.InvariantCulture));
    }

    private static string FormatDay(DateTime d, GivenOptions o)
    {
        if (o.Has("ordinal"))
        {
            return $"{d.Year:0000}-{d.DayOfYear:000}";
        }

        if (o.Has("week"))
        {
            int weekday = d.DayOfWeek == DayOfWeek.Sunday ? 7 : (int)d.DayOfWeek;
            return $"{ISOWeek.GetYear(d):0000}-W{ISOWeek.GetWeekOfYear(d):00}-{weekday}";
        }

        return d.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
    }
}
