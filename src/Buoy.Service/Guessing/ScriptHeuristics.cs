using System.Text.RegularExpressions;

namespace Buoy.Service.Guessing;

/// <summary>Guesses the purpose of a check or a notify script from its text.</summary>
public static partial class ScriptHeuristics
{
    private static readonly string[] ShellWords =
        ["if", "then", "elif", "else", "fi", "!", "{", "}", "exec", "sh", "bash", "-c"];

    private static readonly string[] OtherCommands =
    [
        "test", "[", "[[", "ls", "cat", "stat", "grep", "ping", "ping6", "fping", "arping", "ip", "true", "false",
        "exit", "echo", "logger", "set",
    ];

    /// <summary>
    /// Whether a shell script tests only files, network links or other hosts, as a check for a maintenance file does. A
    /// single unknown command makes this false.
    /// </summary>
    public static bool AsksNoService(string script) => !SignOfService().IsMatch(script)
        && Separator().Split(Noise().Replace(script, " ")).Select(ProgramOf)
            .All(static program => program is null || OtherCommands.Contains(program));

    /// <summary>
    /// Whether a script names a known service, or tests a process, a systemd unit, a port or a response.
    /// </summary>
    public static bool AsksService(string script) => SignOfService().IsMatch(script) || Probe().IsMatch(script)
        || KnownServices.IsNamedIn(DirectoriesAndLogs().Replace(script, " "));

    /// <summary>
    /// Removes the messages that a script prints, because they do not show what it tests. Text that is piped into
    /// another program is kept, because it may be a query.
    /// </summary>
    public static string WithoutMessages(string script) => Message().Replace(script, "echo ");

    /// <summary>
    /// Returns the script lines in the output of a <see cref="ScriptReader"/>, or the command if there are none.
    /// </summary>
    public static string Body(string text) => text.Split('\n', 2) is [_, var lines] ? lines : text;

    public static bool AsksForPrimary(string script) => PrimaryQuery().IsMatch(script);

    /// <summary>
    /// Whether a command fails only while a file exists, or is a converted track_file of keepalived. A command that
    /// requires a file to exist does not count, because that file may reflect the service's health.
    /// </summary>
    public static bool IsMaintenanceFile(string command) => AsksNoService(command)
        && FileTest().Match(Noise().Replace(command, " ").Trim()).Groups["not"].Captures.Count % 2 == 1;

    /// <summary>
    /// The commands of a notify script that stop something. One script often serves all states, so its cases for
    /// the other states do not count.
    /// </summary>
    public static IEnumerable<string> StopsOnStandby(string script) =>
        CaseOfAnotherState().Replace(script, "").Split('\n', ';', '&', '|').Where(static line => Stops().IsMatch(line));

    private static string? ProgramOf(string command) => Path.GetFileName(command
        .Split([' ', '\t', '\r'], StringSplitOptions.RemoveEmptyEntries)
        .FirstOrDefault(static word => !word.Contains('=') && !ShellWords.Contains(Path.GetFileName(word))));

    [GeneratedRegex(@"\.(pid|sock|socket)\b|/proc/|/dev/(tcp|udp)/")]
    private static partial Regex SignOfService();

    /// <summary>Redirections between descriptors, and quoting. A quote after "=" belongs to an assignment.</summary>
    [GeneratedRegex(@"\d?>&\d|&>|\w+=(""[^""$`]*""|'[^']*')|[\\'""]")]
    private static partial Regex Noise();

    [GeneratedRegex(@"[;&|\n`(]")]
    private static partial Regex Separator();

    [GeneratedRegex(@"(?<![\w.-])(pgrep|pidof|p?kill|killall|ps|systemctl|service|docker|podman|ss|netstat|lsof|curl"
        + @"|wget|nc|ncat|netcat|socat|nmap|dig|nslookup|fuser|supervisorctl|check_(tcp|http|procs)|\w+[_-]cli)\s"
        + @"|/init\.d/|localhost|127\.0\.0\.1")]
    private static partial Regex Probe();

    [GeneratedRegex(@"(?m)(?<![\w.-])(echo|logger|printf|(?<!/)log) (?>""[^""\n]*""|'[^'\n]*'|[^;&|>\n])*"
        + @"(?=[;&>]|\|(\|| *(tee|logger|mail)\b)|$)")]
    private static partial Regex Message();

    [GeneratedRegex(@"/[\w./-]*(\.log\b|/)")]
    private static partial Regex DirectoriesAndLogs();

    /// <summary>One test of a file. Each capture of "not" inverts its result.</summary>
    [GeneratedRegex(@"^(\S*sh +-c +)?(if +)?(?<not>! +)?(\S*/)?((test|\[\[?) +(?<not>! +)?-[efs]|ls|grep -Eqs +\S+)"
        + @" +[^\s;&|]+( +]]?)?(?<not> *(&&|; *then) +(exit +[1-9]\d*|false))?"
        + @"([\s;&|]|then|else|fi|true|false|exit +\d+|2?> */dev/null)*$")]
    private static partial Regex FileTest();

    /// <summary>
    /// Matches the usual ways to ask Patroni, Vault, PostgreSQL and Redis whether they are the primary.
    /// </summary>
    [GeneratedRegex(@":(\d+|\$\{?\w+}?)/(primary|master|leader|read-write)\b|pg_is_in_recovery|role:master"
        + @"|/v1/sys/health(?!\S*[?&]standbyok)")]
    private static partial Regex PrimaryQuery();

    [GeneratedRegex(@"(?ims)^\s*[""']?(master|fault|stop)[""']?\s*\).*?;;")]
    private static partial Regex CaseOfAnotherState();

    [GeneratedRegex(@"^(?!\s*(echo|logger|printf)\s).*(\s(stop|quit)(?! +(slave|replica))(\s|$)|compose\s(.*\s)?down\b"
        + @"|\b(p?kill|killall) +(-(9|KILL|TERM) +)?[\w$`])")]
    private static partial Regex Stops();
}
