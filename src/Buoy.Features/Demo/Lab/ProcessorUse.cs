using System.Globalization;

namespace Buoy.Features.Demo.Lab;

/// <summary>
/// Measures how busy this machine's CPUs are, from /proc/stat. On an overloaded machine, the client's figures do not
/// reflect Buoy.
/// </summary>
internal sealed class ProcessorUse
{
    /// <summary>The CPU usage, in percent, from which responses wait so long for a CPU that clients notice.</summary>
    public const int Starved = 90;
    private (long Idle, long All) _from = Read();

    /// <summary>
    /// Returns the CPU usage in percent since the last call, or since the start. Returns 0 if it cannot be read.
    /// </summary>
    public int Take()
    {
        var to = Read();
        long all = to.All - _from.All;
        long idle = to.Idle - _from.Idle;
        _from = to;
        return all <= 0 ? 0 : (int)(100 * (all - idle) / all);
    }

    private static (long Idle, long All) Read()
    {
        // cpu user nice system idle iowait irq softirq steal …, in ticks of all processors
        const int Idle = 3, Waiting = 4, Last = 8;
        try
        {
            long[] ticks = [.. File.ReadLines("/proc/stat").First().Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Skip(1).Take(Last)
                .Select(static t => long.Parse(t, CultureInfo.InvariantCulture))];
            return (ticks[Idle] + ticks[Waiting], ticks.Sum());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException
            or InvalidOperationException)
        {
            return default;
        }
    }
}
