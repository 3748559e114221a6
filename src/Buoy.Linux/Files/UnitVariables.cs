using System.Text.RegularExpressions;

namespace Buoy.Linux.Files;

/// <summary>What systemd reads from an <c>EnvironmentFile</c> (systemd.exec(5)).</summary>
public static partial class UnitVariables
{
    public const string BalancerFile = "/etc/default/haproxy";

    /// <summary>
    /// Returns the environment variables of haproxy.service. haproxy.cfg may use them, even in rules that deny
    /// requests.
    /// </summary>
    public static Dictionary<string, string> OfBalancer() => OfUnit(
        from unit in (string[])["haproxy", "buoy-balancer"]
        let directory = $"/etc/systemd/system/{unit}.service.d"
        where Directory.Exists(directory)
        from file in Directory.GetFiles(directory, "*.conf", new EnumerationOptions()).Order(StringComparer.Ordinal)
        select Text(file),
        [BalancerFile, "/etc/sysconfig/haproxy"]);

    /// <param name="dropIns">
    /// The texts of the unit's drop-ins. A variable from an environment file overrides their <c>Environment</c>.
    /// </param>
    /// <param name="files">The environment files that the unit itself names.</param>
    public static Dictionary<string, string> OfUnit(IEnumerable<string> dropIns, List<string> files)
    {
        Dictionary<string, string> direct = [];
        foreach (string line in dropIns.SelectMany(static t => t.Replace("\\\n", " ").Replace("%%", "%").Split('\n')))
        {
            switch (line.Split('=', 2, StringSplitOptions.TrimEntries))
            {
                case ["EnvironmentFile", var file]:
                    files = file == "" ? [] : [.. files, file.TrimStart('-')];
                    break;
                case ["Environment", var words]:
                    if (words == "")
                    {
                        direct = [];
                    }

                    foreach (string[] pair in Word().Matches(words)
                        .Select(static m => string.Concat(m.Groups["c"].Captures).Split('=', 2))
                        .Where(static pair => pair is [not "", _]))
                    {
                        direct[pair[0]] = pair[1];
                    }

                    break;
            }
        }

        return Read([.. files]).UnionBy(direct, static v => v.Key).ToDictionary();
    }

    /// <summary>
    /// Reads environment files, in which the last assignment wins. A file that is missing or unreadable counts as
    /// empty.
    /// </summary>
    public static Dictionary<string, string> Read(string[] files) => Enumerable.Reverse(files)
        .SelectMany(static file => Parse(Text(file))).DistinctBy(static v => v.Key).ToDictionary();

    private static string Text(string file)
    {
        try
        {
            return File.Exists(file) ? InputFile.ReadText(file) : "";
        }
        catch (UnauthorizedAccessException)
        {
            return "";
        }
    }

    public static Dictionary<string, string> Parse(string text)
    {
        Dictionary<string, string> all = [];
        foreach (var g in Assignment().Matches(text.ReplaceLineEndings("\n")).Select(static m => m.Groups))
        {
            all[g["name"].Value] = string.Concat(g["quoted"].Captures.Select(static c => Unquote(c.Value)))
                + Escape().Replace(g["plain"].Value.Trim(), "$1");
        }

        return all;
    }

    /// <param name="part">A quoted part with its opening quote, but without the closing one.</param>
    private static string Unquote(string part) => part[0] == '"' ? QuotedEscape().Replace(part[1..], "$1") : part[1..];

    /// <summary>Quoted parts may follow each other. One that is not closed takes the rest of the file.</summary>
    [GeneratedRegex("""
        ^[ \t]*(?<name>[A-Za-z_]\w*)[ \t]*=[ \t]*
        (?:(?:(?<quoted>'[^']*)'?|(?<quoted>"(?:\\.|[^"\\])*)"?)[ \t]*)*(?<plain>(?:\\.|[^\n\\])*)
        """, RegexOptions.Multiline | RegexOptions.Singleline | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Assignment();

    [GeneratedRegex("""(?:"(?:\\(?<c>.)|(?<c>[^"\\]))*"|'(?<c>[^']*)'|\\?(?<c>\S))+""")]
    private static partial Regex Word();

    [GeneratedRegex("""\\(?:\n|(["\\`$]))""")]
    private static partial Regex QuotedEscape();

    [GeneratedRegex(@"\\(?:\n|(.))")]
    private static partial Regex Escape();
}
