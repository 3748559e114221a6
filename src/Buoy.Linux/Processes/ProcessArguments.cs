namespace Buoy.Linux.Processes;

/// <summary>A process's command line, from /proc.</summary>
public static class ProcessArguments
{
    /// <summary>Returns the program's name and its arguments, or an empty array if the process has exited.</summary>
    public static string[] Of(int pid)
    {
        try
        {
            // A process that rewrites its title may leave out the last terminator.
            string[] words = File.ReadAllText($"/proc/{pid}/cmdline").Split('\0');
            return words[^1].Length == 0 ? words[..^1] : words;
        }
        catch (IOException)
        {
            return [];
        }
    }
}
