using Buoy.Balancer.Language;
using Buoy.Linux;

namespace Buoy.Balancer.Control.Cli;

/// <summary>
/// The command <c>wait</c> waits for a duration, or at most that long for a condition (management manual of 3.2, 9.3).
/// </summary>
internal static class CliWait
{
    /// <summary>Shards do not report when a server's last connection closes, so their counters are polled.</summary>
    private const int PollMs = 10;

    private const string Usage = """
        Usage: wait {-h|<duration>} [condition [args...]]
          Later commands run when the duration is over, or as soon as the condition holds.
          A duration is in ms, unless it ends in us, s, m, h or d.
          The one condition is 'srv-removable <backend>/<server>': 'del server' would succeed.
        """;

    public static CliReply Run(CliContext c, string[] words)
    {
        if (words.Length < 2)
        {
            return CliReply.Error("Expects a duration in milliseconds.");
        }

        if (words is [_, "-h", ..] or [_, _, "-h", ..])
        {
            return CliReply.Note(Usage);
        }

        if (Units.Time(words[1], out int ms, out _) != Units.TimeError.None || ms < 1)
        {
            return CliReply.Error("Invalid duration.");
        }

        switch (words)
        {
            case [_, _]:
                c.Session.Suspend(ms, static () => CliReply.Note("Done."));
                return CliReply.Done;
            case [_, _, "srv-removable"]:
                return CliReply.Error("Missing server name (<backend>/<server>).");
            case [_, _, "srv-removable", var name, ..] when !name.Contains('/'):
                return CliReply.Error("Require 'backend/server'.");
            case [_, _, "srv-removable", var name, ..]:
                long end = EventLoop.Now + ms;
                c.Session.Suspend(PollMs, () => Removable(c, name)
                    ?? (EventLoop.Now >= end ? CliReply.Error("Wait delay expired.") : null));
                return CliReply.Done;
            default:
                return CliReply.Error(Usage);
        }
    }

    /// <summary>
    /// Returns the response, or null while the server still has connections. Another session may delete the server
    /// meanwhile.
    /// </summary>
    private static CliReply? Removable(CliContext c, string name)
    {
        if (!CliSet.FindServer(c, name, out var s, out _) || CliDynamic.Unremovable(s) is not null)
        {
            return CliReply.Error("Failed.");
        }

        if (c.Plane.Attached(s.Config.Index) == 0)
        {
            return CliReply.Note("Done.");
        }

        return null;
    }
}
