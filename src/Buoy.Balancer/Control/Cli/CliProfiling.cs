using System.Globalization;

namespace Buoy.Balancer.Control.Cli;

/// <summary>
/// The commands for profiling and tasks (management manual 9.3). HAProxy measures its own task scheduler. Buoy has
/// none, so the settings are only stored and the lists are empty.
/// </summary>
internal static class CliProfiling
{
    private const string Columns = "  function                      calls   cpu_tot   cpu_avg   lat_tot   lat_avg\n";

    /// <summary>set profiling tasks|memory auto|on|off.</summary>
    public static CliReply Set(CliContext c, string[] words)
    {
        string value = words.Length > 3 ? words[3] : "";
        switch (words.Length > 2 ? words[2] : "")
        {
            case "memory":
                return CliReply.Error("Memory profiling not compiled in.");
            case "tasks" when value is "on" or "auto" or "off":
                c.Plane.Profiling = value == "auto" ? "auto-on" : value;
                return CliReply.Done;
            case "tasks":
                return CliReply.Error("Expects 'on', 'auto', or 'off'.");
            default:
                return CliReply.Error("Expects either 'tasks' or 'memory'.");
        }
    }

    /// <summary>show profiling [all|status|tasks|memory] [byaddr] [LINES].</summary>
    public static CliReply Show(CliContext c, string[] words)
    {
        bool status = true, tasks = true;
        foreach (string word in words.Skip(2))
        {
            switch (word)
            {
                case "all":
                    status = true;
                    tasks = true;
                    break;
                case "status":
                    status = true;
                    tasks = false;
                    break;
                case "tasks":
                    status = false;
                    tasks = true;
                    break;
                case "memory":
                    status = false;
                    tasks = false;
                    break;
                case "byaddr":
                    break;
                default:
                    if (!char.IsAsciiDigit(word[0]))
                    {
                        return CliReply.Error(
                            "'show profiling' expects a number of lines, or one of all, status, tasks, memory and "
                            + "byaddr.");
                    }

                    break;
            }
        }

        string text = "";
        if (status)
        {
            text =
                $"Per-task CPU profiling              : {c.Plane.Profiling,-14}# set profiling tasks {{on|auto|off}}\n"
                + "Memory usage profiling              : off           # set profiling memory {on|off}\n";
        }

        return new CliReply(text + (tasks ? $"Tasks activity:\n{Columns}" : ""));
    }

    /// <summary>show tasks.</summary>
    public static CliReply Tasks(CliContext c, string[] words) => new(
        string.Create(CultureInfo.InvariantCulture, $"Running tasks: 0 ({c.Plane.State.Shards} threads)\n")
        + "  function                     places     %    lat_tot   lat_avg\n");

    /// <summary><c>show startup-logs</c> prints the messages that the process wrote during startup.</summary>
    public static CliReply StartupLogs(CliContext c, string[] words) => new(c.Plane.State.StartupLogs() + "\n");
}
