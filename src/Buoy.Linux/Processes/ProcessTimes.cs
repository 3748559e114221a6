using System.Globalization;

namespace Buoy.Linux;

/// <summary>One thread as the kernel sees it.</summary>
/// <param name="State">As in proc(5): R runs or is ready to, D waits in the kernel, S sleeps, T is stopped.</param>
/// <param name="RanNs">Time on a processor since it began.</param>
/// <param name="WaitedNs">Time it was ready and had no processor. A wait counts only when it is over.</param>
/// <param name="Channel">The kernel's function in which it waits; empty where that is not told.</param>
public readonly record struct ThreadTimes(int Id, string Name, char State, long RanNs, long WaitedNs, string Channel);

/// <summary>What the kernel tells of another process's scheduling (proc(5)).</summary>
public static class ProcessTimes
{
    /// <summary>The threads of a process; none where it is gone or not ours to see.</summary>
    public static List<ThreadTimes> Threads(int pid)
    {
        List<ThreadTimes> threads = [];
        try
        {
            foreach (string task in Directory.EnumerateDirectories($"/proc/{pid}/task"))
            {
                // The name stands in brackets and may have some itself.
                string stat = Read(task + "/stat");
                int open = stat.IndexOf('(', StringComparison.Ordinal), close = stat.LastIndexOf(')');
                if (open < 0 || close < open || close + 2 >= stat.Length)
                {
                    continue;
                }

                string[] times = Read(task + "/schedstat").Split(' ');
                string channel = Read(task + "/wchan");
                threads.Add(new ThreadTimes(
                    int.Parse(stat.AsSpan(0, open), CultureInfo.InvariantCulture), stat[(open + 1)..close],
                    stat[close + 2], Number(times, 0), Number(times, 1), channel == "0" ? "" : channel));
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The process ended while we read: what was read so far counts.
        }

        return threads;
    }

    /// <summary>A debugger or tracer is attached.</summary>
    public static bool IsTraced(int pid)
    {
        try
        {
            return File.ReadLines($"/proc/{pid}/status").FirstOrDefault(
                static l => l.StartsWith("TracerPid:", StringComparison.Ordinal)) is { } line
                    && line[10..].Trim() != "0";
        }
        catch (IOException)
        {
            return false;
        }
        catch (UnauthorizedAccessException)
        {
            return false;
        }
    }

    private static long Number(string[] fields, int at)
    {
        if (at < fields.Length && long.TryParse(fields[at], CultureInfo.InvariantCulture, out long n))
        {
            return n;
        }

        return 0;
    }

    /// <summary>Empty where the thread has ended, or the kernel was built without this file.</summary>
    private static string Read(string path)
    {
        try
        {
            return File.ReadAllText(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
