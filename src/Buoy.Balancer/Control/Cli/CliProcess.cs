using System.Globalization;
using System.Text;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Control.Cli;

/// <summary>
/// The commands about the process itself (management manual 9.3): descriptors, threads, libraries, modes.
/// </summary>
internal static class CliProcess
{
    private const string RateUsage =
        "'set rate-limit' expects one of these, and then the limit for this process:\n   - 'connections global': new "
        + "connections in a second\n   - 'sessions global': new sessions in a second\n   - 'ssl-sessions global': new "
        + "TLS sessions in a second\n   - 'http-compression global': only 0, since compression is not throttled";

    /// <summary><c>show fd [NUMBER]</c> lists each open descriptor with its target in <c>/proc/self/fd</c>.</summary>
    public static CliReply Descriptors(CliContext c, string[] words)
    {
        int? only = null;
        if (words.Length > 2 && int.TryParse(words[2], NumberStyles.None, CultureInfo.InvariantCulture, out int n))
        {
            only = n;
        }

        var s = new StringBuilder();
        foreach (string name in ProcSelf.List("fd"))
        {
            if (int.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out int fd)
                && (only is null || only == fd) && ProcSelf.Link("fd/" + name) is { } target)
            {
                s.Append(CultureInfo.InvariantCulture, $"{fd,7} : {target}\n");
            }
        }

        return new CliReply(s.ToString());
    }

    /// <summary>show threads: the process's threads as the kernel knows them, with their processor time.</summary>
    public static CliReply Threads(CliContext c, string[] words)
    {
        const int Name = 1, State = 2, UserTime = 13, SystemTime = 14;
        const int MsPerTick = 10;
        var s = new StringBuilder();
        foreach (string task in ProcSelf.List("task"))
        {
            if (ProcSelf.Read($"task/{task}/stat") is not { } stat)
            {
                continue; // The thread has exited.
            }

            int close = stat.LastIndexOf(')');
            string[] f = ["", stat[(stat.IndexOf('(') + 1)..close], .. stat[(close + 2)..].Split(' ')];
            long ticks = long.Parse(f[UserTime], CultureInfo.InvariantCulture)
                + long.Parse(f[SystemTime], CultureInfo.InvariantCulture);
            s.Append(CultureInfo.InvariantCulture, $"  Thread {task} : name={f[Name]} state={f[State]} ");
            s.Append(CultureInfo.InvariantCulture, $"cpu_ms={ticks * MsPerTick}\n");
        }

        return new CliReply(s.ToString());
    }

    /// <summary>show libs: the files that are mapped executable.</summary>
    public static CliReply Libraries(CliContext c, string[] words)
    {
        var s = new StringBuilder();
        foreach (string line in (ProcSelf.Read("maps") ?? "").Split('\n'))
        {
            string[] f = line.Split(' ', 6, StringSplitOptions.RemoveEmptyEntries);
            if (f.Length == 6 && f[1].Contains('x') && f[5].StartsWith('/'))
            {
                string[] range = f[0].Split('-');
                long from = long.Parse(range[0], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
                long to = long.Parse(range[1], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
                s.Append(CultureInfo.InvariantCulture, $"0x{from:x12}-0x{to - 1:x12} (0x{to - from:x7}) {f[5]}\n");
            }
        }

        return new CliReply(s.ToString());
    }

    /// <summary>expert-mode and experimental-mode [on|off].</summary>
    public static CliReply Mode(CliContext c, string[] words)
    {
        bool expert = words[0] == "expert-mode";
        string argument = words.Length > 1 ? words[1] : "";
        if (argument.Length == 0)
        {
            bool on = expert ? c.Session.Expert : c.Session.Experimental;
            return CliReply.Note($"{words[0]} is {(on ? "ON" : "OFF")}");
        }

        if (expert)
        {
            c.Session.Expert = argument == "on";
        }
        else
        {
            c.Session.Experimental = argument == "on";
        }

        return CliReply.Done;
    }

    /// <summary>set rate-limit KIND global N. A session counts when it is accepted.</summary>
    public static CliReply RateLimit(CliContext c, string[] words)
    {
        if (words.Length < 4 || words[3] != "global"
            || words[2] is not ("connections" or "sessions" or "ssl-sessions" or "http-compression"))
        {
            return CliReply.Error(RateUsage);
        }

        if (words.Length < 5)
        {
            return CliReply.Error("Expects an integer value.");
        }

        int n = Language.Units.Atoi(words[4]);
        if (n < 0)
        {
            return CliReply.Error("Value out of range.");
        }

        var p = c.Plane;
        switch (words[2])
        {
            case "connections":
                p.ConnectionRateLimit = n;
                break;
            case "sessions":
                p.SessionRateLimit = n;
                break;
            case "ssl-sessions":
                p.TlsRateLimit = n;
                p.DataPlane?.SetTlsAcceptRate(n);
                return CliReply.Done;
            default:
                if (n == 0)
                {
                    return CliReply.Done;
                }

                return CliReply.Error("'set rate-limit http-compression' is not supported: only 0 (no limit) applies.");
        }

        p.LimitRates();
        return CliReply.Done;
    }

    /// <summary>show schema json: JSON schema of <c>show info json</c> and <c>show stat json</c>.</summary>
    public static CliReply Schema(CliContext c, string[] words) => new(JsonSchema.Text + "\n");
}
