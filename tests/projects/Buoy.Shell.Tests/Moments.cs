using System.Globalization;
using System.Text.RegularExpressions;
using System.Xml;

namespace Buoy.Shell.Tests;

/// <summary>
/// Two programs that run one after the other write different times. A time that lies within a program's own run becomes
/// NOW, one that lies a named duration behind it NOW+PT5M, and a day of the run TODAY; all others stay as they are.
/// </summary>
internal sealed partial class Moments
{
    /// <summary>time(2) tells the second of the last tick, which may be the one before.</summary>
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    private readonly DateTime _begin = DateTime.UtcNow - Tick;
    private readonly (string Name, TimeSpan Length)[] _distances;

    /// <param name="command">The durations in it (PT5M) are distances at which times are expected.</param>
    public Moments(string command) => _distances = [("NOW", TimeSpan.Zero),
        .. Durations().Matches(command).Select(m => ($"NOW+{m.Value}", XmlConvert.ToTimeSpan(m.Value)))];

    /// <summary>What a program that has just ended wrote.</summary>
    public string Replace(string text)
    {
        DateTime end = DateTime.UtcNow;
        text = Times().Replace(text, m => Time(m.Value) is { } t ? Name(t, end) ?? m.Value : m.Value);
        return Days().Replace(text, m => DateTime.TryParseExact(m.Value, "yyyy-MM-dd", CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal, out DateTime day)
            && day >= _begin.Date && day <= end.Date ? "TODAY" : m.Value);
    }

    private string? Name(DateTime t, DateTime end) =>
        _distances.FirstOrDefault(d => t >= _begin + d.Length && t <= end + d.Length).Name;

    private static DateTime? Time(string text) =>
        long.TryParse(text, CultureInfo.InvariantCulture, out long seconds)
            ? DateTimeOffset.FromUnixTimeSeconds(seconds).UtcDateTime
            : DateTime.TryParseExact(text, ["yyyy-MM-dd HH:mm:ss'Z'", "yyyy-MM-dd HH:mm:ss", "ddd MMM d HH:mm:ss yyyy"],
                CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal
                | DateTimeStyles.AllowInnerWhite, out DateTime t) ? t : null;

    [GeneratedRegex(@"\b([12][0-9]{9}|20[0-9]{2}-[0-9]{2}-[0-9]{2} [0-9:]{8}Z?|"
        + @"[A-Z][a-z]{2} [A-Z][a-z]{2} [ 0-9][0-9] [0-9:]{8} 20[0-9]{2})\b")]
    private static partial Regex Times();

    [GeneratedRegex(@"\b20[0-9]{2}-[0-9]{2}-[0-9]{2}\b")]
    private static partial Regex Days();

    [GeneratedRegex(@"\bPT?[0-9][0-9TDHMS]*\b")]
    private static partial Regex Durations();
}
