using System.Globalization;

namespace Buoy.Cib;

/// <summary>
/// ISO 8601 dates and times as Pacemaker takes them: calendar, ordinal and week dates, basic and extended, with or
/// without time and zone. A time without zone is local, a date without time begins at midnight UTC.
/// </summary>
public static class IsoDateTime
{
    /// <summary>Returns null if the text is not a valid date or time.</summary>
    /// <param name="text">The text to parse.</param>
    /// <param name="now">Supplies the offset of local times, and the day if the text has only a time.</param>
    public static DateTimeOffset? Parse(string? text, DateTimeOffset now)
    {
        string s = text?.Trim() ?? "";
        if (s.Length == 0 || s == "epoch")
        {
            return s.Length == 0 ? null : DateTimeOffset.UnixEpoch;
        }

        int split = s.IndexOfAny(['T', 't', ' ']);
        string date = split < 0 ? s : s[..split];
        string time = split < 0 ? "" : s[(split + 1)..].TrimStart();
        if (split < 0 && s.IndexOf(':') is 1 or 2)
        {
            date = "";
            time = s;
        }

        // A zone after a date alone changes nothing: days are those of UTC.
        if (time.Length == 0 && (date.EndsWith('Z') || date.Contains('+')))
        {
            date = date.Split('Z', '+')[0];
        }

        try
        {
            DateTime? parsedDay = date.Length == 0 ? now.Date : Day(date);
            if (parsedDay is not { } day)
            {
                return null;
            }

            (TimeSpan Time, TimeSpan Offset)? parsedClock =
                time.Length == 0 ? (TimeSpan.Zero, TimeSpan.Zero) : Clock(time, now.Offset);
            if (parsedClock is { } clock)
            {
                return new DateTimeOffset(day + clock.Time, clock.Offset);
            }

            return null;
        }
        catch (ArgumentException)
        {
            // The time is before year 1 or after 9999 in UTC, or its zone offset has seconds.
            return null;
        }
    }

    private static DateTime? Day(string date)
    {
        string[] p = date.Split('-');
        if (p is [{ Length: 8 } basic])
        {
            p = [basic[..4], basic[4..6], basic[6..]];
        }

        if (p.Length is < 2 or > 3 || p[0].Length != 4 || Number(p[0]) is not { } year || year < 1)
        {
            return null;
        }

        if (p is [_, ['W', .. var w], var weekday])
        {
            if (Number(w) is int week and >= 1 && week <= ISOWeek.GetWeeksInYear(year)
                && Number(weekday) is int wd and >= 1 and <= 7)
            {
                return ISOWeek.ToDateTime(year, week, (DayOfWeek)(wd % 7));
            }

            return null;
        }

        if (p.Length == 2)
        {
            if (Number(p[1]) is int ordinal and >= 1 && ordinal <= (DateTime.IsLeapYear(year) ? 366 : 365))
            {
                return new DateTime(year, 1, 1).AddDays(ordinal - 1);
            }

            return null;
        }

        if (Number(p[1]) is int month and >= 1 and <= 12
            && Number(p[2]) is int d and >= 1 && d <= DateTime.DaysInMonth(year, month))
        {
            return new DateTime(year, month, d);
        }

        return null;
    }

    private static (TimeSpan Time, TimeSpan Offset)? Clock(string text, TimeSpan local)
    {
        int zone = text.IndexOfAny(['Z', 'z', '+', '-']);
        string clock = (zone < 0 ? text : text[..zone]).TrimEnd();
        int fraction = clock.IndexOfAny(['.', ',']);
        if (fraction > 0 && clock[(fraction + 1)..].All(char.IsAsciiDigit))
        {
            clock = clock[..fraction];
        }

        if (Span(clock) is not { } time)
        {
            return null;
        }

        if (zone < 0)
        {
            return (time, local);
        }

        if (text[zone] is 'Z' or 'z')
        {
            return zone == text.Length - 1 ? (time, TimeSpan.Zero) : null;
        }

        if (Span(text[(zone + 1)..]) is not { TotalHours: <= 14 } away)
        {
            return null;
        }

        return (time, text[zone] == '-' ? -away : away);
    }

    /// <summary>Parses HH, HH:MM, HH:MM:SS, HHMM or HHMMSS. 24:00:00 is the end of the day.</summary>
    private static TimeSpan? Span(string text)
    {
        string[] p;
        if (text.Contains(':'))
        {
            p = text.Split(':');
        }
        else if (text.Length is 2 or 4 or 6)
        {
            p = [.. text.Chunk(2).Select(c => new string(c))];
        }
        else
        {
            return null;
        }

        if (p.Length > 3 || p.Any(n => n.Length is 0 or > 2 || Number(n) is null))
        {
            return null;
        }

        int[] n = [.. p.Select(x => Number(x)!.Value), 0, 0];
        if (n[0] <= 24 && n[1] < 60 && n[2] < 60 && (n[0] < 24 || n[1] + n[2] == 0))
        {
            return new TimeSpan(n[0], n[1], n[2]);
        }

        return null;
    }

    private static int? Number(string text)
    {
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int n))
        {
            return null;
        }

        return n;
    }
}
