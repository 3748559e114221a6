namespace Buoy.Linux;

/// <summary>This program as the kernel and its tools (ps, pgrep, killall, ss) know it.</summary>
public static class CurrentProgram
{
    private static readonly string? Started = Environment.ProcessPath;

    /// <summary>
    /// Its file, to start it again: an upgraded program at the same path is the one that runs then. Where the file is
    /// gone, the program that runs.
    /// </summary>
    public static string Path => File.Exists(Started) ? Started : "/proc/self/exe";

    /// <summary>
    /// Names the process as it was started. The kernel takes the name from the file that was executed, which a link or
    /// another first argument does not change.
    /// </summary>
    /// <param name="first">argv[0]; its last part counts.</param>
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
