namespace Buoy.Linux.Processes;

/// <summary>This program as the kernel and its tools (ps, pgrep, killall, ss) know it.</summary>
public static class CurrentProgram
{
    private static readonly string? Started = Environment.ProcessPath;

    /// <summary>
    /// The path by which to start this program again. After an upgrade in place, that starts the new program. If the
    /// file is gone, it is /proc/self/exe, the running program.
    /// </summary>
    public static string Path => File.Exists(Started) ? Started : "/proc/self/exe";

    /// <summary>
    /// Sets the process's name to the one that it was started by. The kernel takes the name from the file that was
    /// executed, which a link or another first argument does not change.
    /// </summary>
    /// <param name="first">argv[0], of which only the file name is used.</param>
    public static void TakeName(string first)
    {
        try
        {
            File.WriteAllText("/proc/self/comm", System.IO.Path.GetFileName(first));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Without /proc nobody can read the name either.
        }
    }
}
