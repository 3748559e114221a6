using System.ComponentModel;
using System.Diagnostics;
using Buoy.Linux.Processes;

namespace Buoy.Agents;

/// <summary>Runs the test of an ocf:buoy:Check once and outside the daemon, to try it.</summary>
public static class CheckCommands
{
    /// <inheritdoc cref="CheckAgent.Runs"/>
    public static bool Runs(string process) => CheckAgent.Runs(process);

    public static bool Passes(string script, string user, long timeoutMs)
    {
        if (UserCommand.Words(user) is not { } words)
        {
            return false;
        }

        var start = new ProcessStartInfo(words[0], words[1..]);
        start.Environment[UserCommand.Variable] = UserCommand.Text($"exec >/dev/null 2>&1; {script}");
        try
        {
            var result = ShortCommand.Run(start, TimeSpan.FromMilliseconds(timeoutMs), input: null);
            return result is { Status: 0, HasTimedOut: false };
        }
        catch (Win32Exception)
        {
            return false;
        }
    }
}
