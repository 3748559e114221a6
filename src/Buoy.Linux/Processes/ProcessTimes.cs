using System.Globalization;

namespace Buoy.Linux.Processes;

/// <summary>One thread as the kernel sees it.</summary>
/// <param name="State">
/// The state as in proc(5): R is running or runnable, D waits in the kernel, S sleeps, T is stopped.
/// </param>
/// <param name="RanNs">The CPU time that the thread has used since it started.</param>
/// <param name="WaitedNs">The time that it was runnable but had no CPU. A wait is counted only when it is over.</param>
/// <param name="Channel">
/// The kernel function in which it waits (wchan), or empty if the kernel does not report one.
/// </param>
public readonly record struct ThreadTimes(int Id, string Name, char State, long RanNs, long WaitedNs, string Channel);

/// <summary>Reads the scheduling statistics of another process from /proc (proc(5)).</summary>
public static class ProcessTimes
{
    /// <summary>
    /// Returns the threads of a process. The list is empty if the process is gone or access is denied.
    /// </summary>
    public static List<ThreadTimes> Threads(int pid)
    {
        List<ThreadTimes> threads = [];
        try
        {
            foreach (string task in Directory.EnumerateDirectories($"/proc/{pid}/task"))
            {
                // The name is in parentheses and may itself contain parentheses.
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
            // The process exited during the read. Return the threads that were read so far.
        }

        return threads;
    }

    /// <summary>Returns true if a debugger or tracer is attached.</summary>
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

    /// <summary>Returns an empty string if the thread has exited, or the kernel was built without this file.</summary>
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
