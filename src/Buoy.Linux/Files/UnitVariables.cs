using System.Text.RegularExpressions;

namespace Buoy.Linux;

/// <summary>What systemd reads from an <c>EnvironmentFile</c> (systemd.exec(5)).</summary>
public static partial class UnitVariables
{
    public const string BalancerFile = "/etc/default/haproxy";

    /// <summary>Those of haproxy.service. haproxy.cfg may use them, also in rules that deny.</summary>
    public static Dictionary<string, string> OfBalancer() => OfUnit(
        from unit in (string[])["haproxy", "buoy-balancer"]
        let directory = $"/etc/systemd/system/{unit}.service.d"
        where Directory.Exists(directory)
        from file in Directory.GetFiles(directory, "*.conf", new EnumerationOptions()).Order(StringComparer.Ordinal)
        select Text(file),
        [BalancerFile, "/etc/sysconfig/haproxy"]);

    /// <param name="dropIns">Their texts. What a file sets wins over their <c>Environment</c>.</param>
    /// <param name="files">Those that the unit itself names.</param>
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

    /// <summary>The last assignment counts. A file that is missing, or only for root, has none.</summary>
    public static Dictionary<string, string> Read(string[] files) => Enumerable.Reverse(files)
        .SelectMany(static file => Parse(Text(file))).DistinctBy(static v => v.Key).ToDictionary();

    private static string Text(string file)
    {
        try
        {
            return File.Exists(file) ? File.ReadAllText(file) : "";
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

    /// <param name="part">It has its opening quote, but not the closing one.</param>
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
