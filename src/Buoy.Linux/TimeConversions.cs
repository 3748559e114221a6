using System.Globalization;

namespace Buoy.Linux;

/// <summary>
/// The conversions of strftime(3) in the C locale. Flags and widths are left to the callers, because HAProxy's formats
/// and Pacemaker's differ in them.
/// </summary>
public static class TimeConversions
{
    private static readonly CultureInfo C = CultureInfo.InvariantCulture;

    /// <summary>Returns the text of the conversion <paramref name="c"/>, or null if there is no such one.</summary>
    /// <param name="zone">The name of the time's zone.</param>
    public static string? Of(char c, DateTimeOffset t, string zone) => c switch
    {
        'a' => t.ToString("ddd", C),
        'A' => t.ToString("dddd", C),
        'b' or 'h' => t.ToString("MMM", C),
        'B' => t.ToString("MMMM", C),
        'c' => Composed("a b e H:M:S Y", t),
        'C' => (t.Year / 100).ToString("00", C),
        'd' => t.ToString("dd", C),
        'D' or 'x' => Composed("m/d/y", t),
        'e' => t.Day.ToString(C).PadLeft(2),
        'F' => Composed("Y-m-d", t),
        'g' => (ISOWeek.GetYear(t.DateTime) % 100).ToString("00", C),
        'G' => ISOWeek.GetYear(t.DateTime).ToString(C),
        'H' => t.ToString("HH", C),
        'I' => t.ToString("hh", C),
        'j' => t.DayOfYear.ToString("000", C),
        'k' => t.Hour.ToString(C).PadLeft(2),
        'l' => (((t.Hour + 11) % 12) + 1).ToString(C).PadLeft(2),
        'm' => t.ToString("MM", C),
        'M' => t.ToString("mm", C),
        'n' => "\n",
        'p' => t.Hour < 12 ? "AM" : "PM",
        'P' => t.Hour < 12 ? "am" : "pm",
        'r' => Composed("I:M:S p", t),
        'R' => Composed("H:M", t),
        's' => t.ToUnixTimeSeconds().ToString(C),
        'S' => t.ToString("ss", C),
        't' => "\t",
        'T' or 'X' => Composed("H:M:S", t),
        'u' => (((int)t.DayOfWeek + 6) % 7 + 1).ToString(C),
        'U' => ((t.DayOfYear + 6 - (int)t.DayOfWeek) / 7).ToString("00", C),
        'V' => ISOWeek.GetWeekOfYear(t.DateTime).ToString("00", C),
        'w' => ((int)t.DayOfWeek).ToString(C),
        'W' => ((t.DayOfYear + 6 - (((int)t.DayOfWeek + 6) % 7)) / 7).ToString("00", C),
        'y' => (t.Year % 100).ToString("00", C),
        'Y' => t.Year.ToString(C),
        'z' => (t.Offset < TimeSpan.Zero ? "-" : "+") + t.Offset.ToString("hhmm", C),
        'Z' => zone,
        '%' => "%",
        _ => null,
    };

    /// <summary>Replaces each letter of the pattern with its conversion.</summary>
    private static string Composed(string pattern, DateTimeOffset t) =>
        string.Concat(pattern.Select(c => Of(c, t, zone: "") ?? $"{c}"));
}
