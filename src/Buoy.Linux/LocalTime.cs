using System.Runtime.InteropServices;

namespace Buoy.Linux;

/// <summary>
/// Local time as the C library computes it, where TZ may name a file or hold a rule (tzset(3)). The first use reads the
/// files, so it must come before a chroot.
/// </summary>
public static unsafe partial class LocalTime
{
    private const int SecondsPerMinute = 60;

    /// <summary>
    /// The bits that hold a UTC offset in minutes, which is less than a day. The bias makes it positive.
    /// </summary>
    private const int OffsetBits = 13;
    private const int Bias = 1 << (OffsetBits - 1);

    /// <summary>
    /// The minute that was last asked for, packed with its offset. Log lines ask for the same minute again and again.
    /// </summary>
    private static long _last;

    /// <summary>struct tm.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct BrokenDown
    {
        public fixed int Fields[9];
        public long Offset;
        public byte* Zone;
    }

    public static DateTimeOffset Now => At(DateTimeOffset.UtcNow);

    /// <summary>
    /// Keeps the time zone for a process that loses sight of its file. Without TZ, libc reads /etc/localtime again for
    /// each mktime(3), as in Lua's <c>os.time</c>, and falls back to UTC for the whole process.
    /// </summary>
    public static void KeepZone()
    {
        _ = setenv("TZ", ":/etc/localtime", overwrite: 0);
        tzset();
    }

    /// <summary>The same moment with the offset that local clocks have then.</summary>
    public static DateTimeOffset At(DateTimeOffset moment)
    {
        long seconds = moment.ToUnixTimeSeconds();
        long minute = Math.DivRem(seconds, SecondsPerMinute, out long rest) - (rest < 0 ? 1 : 0);
        long last = Volatile.Read(ref _last);
        if (last == 0 || last >> OffsetBits != minute)
        {
            long offset = Break(seconds).Offset / SecondsPerMinute;
            last = (minute << OffsetBits) | (offset + Bias);
            Volatile.Write(ref _last, last);
        }

        var difference = TimeSpan.FromMinutes((last & ((1 << OffsetBits) - 1)) - Bias);
        if (moment.UtcDateTime.Year is > 1 and < 9999)
        {
            return moment.ToOffset(difference);
        }

        return moment;
    }

    /// <summary>Name of the local time at that moment: CET, CEST.</summary>
    public static string ZoneAt(DateTimeOffset moment) =>
        Marshal.PtrToStringUTF8((nint)Break(moment.ToUnixTimeSeconds()).Zone) ?? "";

    private static BrokenDown Break(long seconds)
    {
        BrokenDown result = default;
        _ = localtime_r(&seconds, &result);
        return result;
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int setenv(string name, string value, int overwrite);

    [LibraryImport("libc")]
    private static partial void tzset();

    [LibraryImport("libc")]
    private static partial nint localtime_r(long* time, BrokenDown* result);
}
