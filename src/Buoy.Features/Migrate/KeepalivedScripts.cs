using System.Text.RegularExpressions;
using Buoy.Linux.Processes;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Migrate;

/// <summary>Reads the scripts of a keepalived.conf, and reports those that cannot work without keepalived.</summary>
internal static partial class KeepalivedScripts
{
    private const string QuotedText = @"\\.|'[^']*'|""[^""]*""";

    /// <summary>The command for /bin/sh. keepalived 2 uses no shell, unless the command begins with "&lt;".</summary>
    public static string Command(KeepalivedStatement statement)
    {
        string text = statement.Value;
        string unquoted = Quoted().Replace(text, "");
        if (text.StartsWith('<'))
        {
            return text;
        }

        if (ShellSyntax().IsMatch(unquoted))
        {
            // Such lines were written for keepalived 1, and it is not known which version runs them today.
            statement.Refuse("a shell now runs it; keepalived 2 takes its operators and variables for arguments");
            return text;
        }

        return QuotedOrSpecial().Replace(text, static m => EscapeForShell(m.Value));
    }

    /// <summary>Keeps the shell from interpreting a special character or a text in double quotes.</summary>
    private static string EscapeForShell(string token)
    {
        if (token.Length == 1)
        {
            return $"\\{token}";
        }

        return token[0] == '"' ? ShellWord.Quote(token[1..^1]) : token;
    }

    /// <summary>
    /// Returns the user name at a position of a statement, or null if there is none. A different group after it is
    /// reported.
    /// </summary>
    public static string? User(KeepalivedStatement? statement, int position = 1)
    {
        if (statement?.Words.Skip(position).ToList() is [var user, var group, ..] && group != user)
        {
            statement.Refuse($"scripts run with the groups of {user}, not with the group {group}");
        }

        return statement?.Words.ElementAtOrDefault(position);
    }

    /// <param name="directory">
    /// The directory of keepalived.conf. If that is a copy from another machine, its scripts may be there too.
    /// </param>
    public static void Inspect(KeepalivedStatement statement, string directory)
    {
        string program = statement.Value.Trim().Split(' ')[0];
        if (IsMissing(program, directory))
        {
            statement.Remark = $"{program} is not on this machine, so it was not read. It must be on every node, "
                + "and must not stop or query keepalived";
        }

        if (program.StartsWith('/') && File.Exists(program)
            && !File.GetUnixFileMode(program).HasFlag(UnixFileMode.UserExecute))
        {
            statement.Refuse($"{program} is not executable. keepalived ignores it, but here it fails");
        }

        if (PlaceOfKeepalived(statement, directory) is { } place)
        {
            statement.Refuse($"{place} stops or queries keepalived, which will not run. To fail over, let a check "
                + "without a weight exit with 1. That takes fall times interval; with fall 1 it is fastest");
        }

        if (statement.Name == "notify" && PlaceOf(statement, directory, UsesPriority().IsMatch) is { } user)
        {
            statement.Refuse($"{user} reads the priority, which is now the one in keepalived.conf, without weights");
        }
    }

    /// <summary>
    /// Returns whether any word of the command is a missing file, because a script can also be its interpreter's
    /// argument.
    /// </summary>
    public static bool NamesMissingFile(KeepalivedStatement statement, string directory) =>
        statement.Value.Split(' ').Any(word => IsMissing(word, directory));

    /// <summary>
    /// Returns the place where a statement's command stops or queries keepalived, or null if it does not.
    /// </summary>
    public static string? PlaceOfKeepalived(KeepalivedStatement statement, string directory) =>
        PlaceOf(statement, directory, static line => UsesKeepalived().IsMatch(Messages().Replace(line, "")));

    private static bool IsMissing(string word, string directory) =>
        word.StartsWith('/') && ScriptFiles.Locate(word, directory) is null;

    private static string? PlaceOf(KeepalivedStatement statement, string directory, Func<string, bool> isWanted) =>
        ScriptFiles.Lines(statement.Value, "its command", directory, []).FirstOrDefault(l => isWanted(l.Text)).Place;

    [GeneratedRegex(QuotedText)]
    private static partial Regex Quoted();

    [GeneratedRegex(QuotedText + @"|[&*?#~()\[]")]
    private static partial Regex QuotedOrSpecial();

    [GeneratedRegex(@"[|;<>$`]|&&|\s&|^\s*(\[\[|exit\b|!|\()")]
    private static partial Regex ShellSyntax();

    [GeneratedRegex(@"\b(echo|logger|printf|log)\s(?:(?!\$\()[^;&|`])*|\s#.*")]
    private static partial Regex Messages();

    [GeneratedRegex(@"\b(p?kill|killall|systemctl|service|pidof|pgrep|ps|init\.d|rc\.d|stop|restart)\b"
        + @".*\[?k]?eepalived(\.service|\.init)?(?![\w/.-])|(keepalived|vrrp)\.(pid|data)\b"
        + @"|^\s*\w+=[""']?keepalived(\.service)?[""']?\s*$|\bkill\b.*PPID")]
    private static partial Regex UsesKeepalived();

    [GeneratedRegex(@"(\[|\btest |\bcase ).*\$\{?(4|(?i:prio(rity)?))\b")]
    private static partial Regex UsesPriority();
}
