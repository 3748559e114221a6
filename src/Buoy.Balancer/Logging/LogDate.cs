using System.Globalization;

namespace Buoy.Balancer.Logging;

/// <summary>The formats of a timestamp, to the second.</summary>
internal enum DateStyle
{
    /// <summary>22/Nov/2026:16:32:17</summary>
    Local,

    /// <summary>22/Nov/2026:15:32:17 +0000</summary>
    Gmt,

    /// <summary>Nov 22 16:32:17</summary>
    Bsd,

    /// <summary>2026-11-22T16:32:17</summary>
    Iso,

    /// <summary>+01:00</summary>
    Zone,
}

/// <summary>
/// Formats dates for log lines. Each thread caches the last date of each style, because most lines fall in the same
/// second as the one before.
/// </summary>
internal sealed class LogDate
{
    [ThreadStatic]
    private static LogDate?[]? _last;
    private readonly byte[] _text = new byte[32];
    private long _second = -1;
    private int _length;

    /// <summary>Returns the formatted date. The result is valid until this thread's next call.</summary>
    public static ReadOnlySpan<byte> Of(DateTimeOffset at, DateStyle style)
    {
        var cache = _last ??= new LogDate?[(int)DateStyle.Zone + 1];
        var date = cache[(int)style] ??= new();
        long second = at.UtcTicks / TimeSpan.TicksPerSecond;
        if (date._second != second)
        {
            date._second = second;
            date.Format(style == DateStyle.Gmt ? at.ToUniversalTime() : Linux.LocalTime.At(at), style);
        }

        return date._text.AsSpan(0, date._length);
    }

    private void Format(DateTimeOffset at, DateStyle style) => at.TryFormat(_text, out _length, style switch
    {
        DateStyle.Local => "dd/MMM/yyyy:HH:mm:ss",
        DateStyle.Gmt => "dd/MMM/yyyy:HH:mm:ss +0000",
        DateStyle.Bsd => at.Day < 10 ? "MMM  d HH:mm:ss" : "MMM d HH:mm:ss",
        DateStyle.Iso => "yyyy-MM-ddTHH:mm:ss",
        _ => "zzz",
    }, CultureInfo.InvariantCulture);
}
