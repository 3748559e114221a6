using System.Globalization;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Samples.Converters;

/// <summary>Dates as text (manual 7.3.1): <c>http_date</c>, <c>ltime</c>, <c>utime</c>.</summary>
internal static class TimeConverters
{
    private const long PerSecondMs = 1000;
    private const long PerSecondUs = 1_000_000;

    public static IEnumerable<ConverterEntry> Entries() =>
    [
        new("http_date", "[integer,string]", SampleType.Sint, SampleType.Str, HttpDate, CheckUnit),
        new("date", "", SampleType.Str, SampleType.Sint, static (_, _, ref s) =>
        {
            long? seconds = HttpDates.Read(ByteText.Of(s.Bytes));
            s.SetInteger(seconds ?? 0);
            return seconds is not null;
        }),
        .. Formats("", 1), .. Formats("ms_", PerSecondMs), .. Formats("us_", PerSecondUs),
    ];

    private static ConverterEntry[] Formats(string prefix, long unit) =>
    [
        new(prefix + "ltime", "string[,integer]", SampleType.Sint, SampleType.Str,
            (c, a, ref s) => Format(c, a, ref s, unit, local: true)),
        new(prefix + "utime", "string[,integer]", SampleType.Sint, SampleType.Str,
            (c, a, ref s) => Format(c, a, ref s, unit, local: false)),
    ];

    private static string? CheckUnit(SampleArguments arguments, SampleContext context)
    {
        string unit = arguments[1]?.Text ?? "s";
        long? divisor = unit switch { "s" or "" => 1, "ms" => PerSecondMs, "us" => PerSecondUs, _ => null };
        arguments.Data = divisor;
        return divisor is null ? $"the unit '{unit}' is none of s, ms and us" : null;
    }

    private static bool HttpDate(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        long unit = (long)arguments.Data!;
        long value = sample.Integer + arguments.Integer(0, 0);
        long seconds = value / unit;
        if (!InRange(seconds))
        {
            return false;
        }

        Span<byte> text = stackalloc byte[48];
        if (!DateTimeOffset.FromUnixTimeSeconds(seconds).TryFormat(text, out int n, "r", CultureInfo.InvariantCulture))
        {
            return false;
        }

        if (unit > 1)
        {
            // The fraction goes before " GMT".
            n -= 4;
            text[n++] = (byte)'.';
            _ = (value % unit).TryFormat(
                text[n..], out int digits, unit == PerSecondMs ? "D3" : "D6", CultureInfo.InvariantCulture);
            n += digits;
            " GMT"u8.CopyTo(text[n..]);
            n += 4;
        }

        return sample.SetCopy(scope, text[..n]);
    }

    private static bool InRange(long seconds) =>
        seconds >= DateTimeOffset.MinValue.ToUnixTimeSeconds()
            && seconds <= DateTimeOffset.MaxValue.ToUnixTimeSeconds();

    private static bool Format(SampleScope scope, SampleArguments arguments, ref Sample sample, long unit, bool local)
    {
        var (seconds, part) = Math.DivRem(sample.Integer + arguments.Integer(1, 0), unit);
        if (!InRange(seconds))
        {
            return false;
        }

        var time = DateTimeOffset.FromUnixTimeSeconds(seconds);
        var shown = local ? Linux.LocalTime.At(time) : time;
        string zone = local ? Linux.LocalTime.ZoneAt(time) : "GMT";
        long? nanoseconds = unit > 1 ? Math.Abs(part) * (1_000_000_000 / unit) : null;
        string text = StrfTime.Format(arguments[0]?.Text ?? "", shown, zone, nanoseconds);
        return sample.SetCopy(scope, ByteText.Bytes(text));
    }
}
