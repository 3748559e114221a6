using System.Globalization;
using System.Text;
using Buoy.Balancer.Control;
using Buoy.Balancer.Control.Cli;

namespace Buoy.Balancer.Host.Master;

/// <summary>The commands that the master itself handles (management manual 9.4.1).</summary>
internal static class MasterCommands
{
    private static readonly (string Usage, string Help)[] All =
    [
        ("@!<pid>", "address the worker with this PID"),
        ("@<relative pid>", "address a worker by its number; 1 is the current one"),
        ("@master", "address the master again"),
        ("operator", "give up this session's admin permissions"),
        ("reload", "start a new worker, and let the old one finish"),
        ("show cli level", "print this session's permission level"),
        ("show cli sockets", "list the sockets of the runtime API"),
        ("show proc", "list the master and its workers"),
        ("show version", "print the version"),
        ("user", "make this session read-only"),
        ("help [<command>]", "describe the commands that begin so, or all"),
        ("prompt", "keep the session open, and print a prompt"),
        ("quit", "end this session"),
    ];

    /// <summary>
    /// The commands that HAProxy added after 2.6. As on a worker's socket, <c>help WORD</c> finds them.
    /// </summary>
    private static readonly (string Usage, string Help)[] Newer =
    [
        ("@@<relative pid>", "send the rest of the line to the <relative pid> process"),
        ("echo <text>", "print the text"),
        ("hard-reload", "start a new worker, and end the old one at once"),
        ("set severity-output [none|number|string]", "choose how responses show their severity"),
        ("show startup-logs", "repeat the warnings and alerts of the start"),
    ];

    /// <summary>Returns the response to a read-only command.</summary>
    public static string Respond(MasterProcess master, CliLevel level, string[] words) => words switch
    {
        ["show", "proc", ..] => Processes(master),
        ["show", "version", ..] => BalancerVersion.Compatible + "\n",
        ["show", "cli", "level", ..] => level switch
        {
            CliLevel.Admin => "admin\n", CliLevel.Operator => "operator\n", _ => "user\n",
        },
        ["show", "cli", "sockets", ..] => "",
        ["show", "startup-logs", ..] => master.StartupLogs,
        ["echo", .. var text] => string.Join(' ', text) + "\n",
        ["reload" or "hard-reload", ..] => "Permission denied\n",
        ["help"] => List("Commands at this level:", All),
        ["help", .. var what] => List("Commands at this level:", Near(what)),
        [_, ..] when Near(words) is { Count: > 3 } near =>
            List("Unknown command. These commands are similar:", near),
        _ => List("Unknown command. These are the commands at this level:", All),
    };

    private static string Processes(MasterProcess master)
    {
        var s = new StringBuilder();
        Row(s, "#<PID>", "<type>", "<reloads>", "<uptime>", "<version>");
        Row(s, Number(Environment.ProcessId), "master", $"{master.Reloads} [failed: {master.Failed}]",
            Time(master.Uptime), BalancerVersion.Compatible);
        s.Append("# workers\n");
        Workers(s, master.Workers.Where(w => !w.Former));
        if (master.Workers.Any(w => w.Former))
        {
            s.Append("# old workers\n");
            Workers(s, master.Workers.Where(w => w.Former));
        }

        s.Append("# programs\n");
        Programs(s, master.Programs.Where(p => !p.Former));
        if (master.Programs.Any(p => p.Former))
        {
            s.Append("# old programs\n");
            Programs(s, master.Programs.Where(p => p.Former));
        }

        return s.ToString();
    }

    private static void Workers(StringBuilder s, IEnumerable<Worker> workers)
    {
        foreach (var w in workers)
        {
            Row(s, Number(w.Pid), "worker", Number(w.Reloads), Time(Linux.EventLoop.Now - w.Begun),
                BalancerVersion.Compatible);
        }
    }

    private static void Programs(StringBuilder s, IEnumerable<MasterPrograms.Running> programs)
    {
        foreach (var p in programs)
        {
            Row(s, Number(p.Process.Pid), p.Name, Number(p.Reloads), Time(Linux.EventLoop.Now - p.Begun), "-");
        }
    }

    private static void Row(StringBuilder s, params string[] columns) =>
        s.AppendJoin(' ', columns.Select(c => c.PadRight(15))).Append('\n');

    private static string Number(int n) => n.ToString(CultureInfo.InvariantCulture);

    private static string Time(long ms)
    {
        long t = ms / 1000;
        return string.Create(
            CultureInfo.InvariantCulture, $"{t / 86400}d{t / 3600 % 24:00}h{t / 60 % 60:00}m{t % 60:00}s");
    }

    private static List<(string Usage, string Help)> Near(string[] words) =>
        [.. All[..^3].Concat(Newer).Where(c => c.Usage.Split(' ')[0] == words[0]
            || c.Usage.StartsWith(string.Join(' ', words), StringComparison.Ordinal)), .. All[^3..]];

    private static string List(string title, IEnumerable<(string Usage, string Help)> commands)
    {
        var s = new StringBuilder(title).Append('\n');
        foreach (var (usage, help) in commands)
        {
            s.Append("  ").Append(usage.PadRight(40)).Append(": ").Append(help).Append('\n');
        }

        return s.ToString();
    }
}
