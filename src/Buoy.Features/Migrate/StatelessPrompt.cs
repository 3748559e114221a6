using Microsoft.Win32.SafeHandles;

namespace Buoy.Features.Migrate;

/// <summary>
/// Asks on the terminal whether a service is stateless. The prompt times out, so that an unattended script still
/// finishes.
/// </summary>
internal sealed class StatelessPrompt
{
    private const int Seconds = 30;
    private bool _isUnattended;

    public bool Ask(string instance)
    {
        if (_isUnattended || Console.IsInputRedirected || Console.IsErrorRedirected || IsInBackground())
        {
            return false;
        }

        Console.Error.Write($"{instance}: is its service stateless, so that two nodes may serve for a moment? "
            + "A proxy is, and a database is not. [y/N] ");
        var reply = Task.Run(ReadLine);
        if (!reply.Wait(TimeSpan.FromSeconds(Seconds)))
        {
            _isUnattended = true;
            Console.Error.WriteLine($"\nNo answer came in {Seconds} s, which counts as no. For yes, use --stateless.");
            return false;
        }

        return reply.Result?.Trim().ToLowerInvariant() is "y" or "yes";
    }

    /// <summary>
    /// Returns whether the process is in the background, as under timeout(1). Reading the terminal would then suspend
    /// it.
    /// </summary>
    private static bool IsInBackground() => File.ReadAllText("/proc/self/stat").Split(") ")[^1].Split(' ')
        is [_, _, var group, _, _, var foreground, ..] && foreground != "-1" && group != foreground;

    /// <summary>Console.ReadLine would echo to the standard output, which may be the converted files.</summary>
    private static string? ReadLine()
    {
        using var input = new StreamReader(new FileStream(new SafeFileHandle(0, ownsHandle: false), FileAccess.Read));
        return input.ReadLine();
    }
}
