using System.Text.RegularExpressions;

namespace Buoy.Linux;

/// <summary>What systemd reads from an <c>EnvironmentFile</c> (systemd.exec(5)).</summary>
public static partial class UnitVariables
{
    /// <summary>Those of haproxy.service. haproxy.cfg may use them, also in rules that deny.</summary>
    public static Dictionary<string, string> OfBalancer() => Read(["/etc/default/haproxy", "/etc/sysconfig/haproxy"]);

    /// <summary>Lets this process read haproxy.cfg as the balancer does.</summary>
    public static void AdoptBalancers()
    {
        foreach (var (name, value) in OfBalancer())
        {
            Environment.SetEnvironmentVariable(name, Environment.GetEnvironmentVariable(name) ?? value);
        }
    }

    /// <summary>The last assignment counts. A file that is missing, or only for root, has none.</summary>
    public static Dictionary<string, string> Read(string[] files) => Parse(string.Join('\n', files.Select(static f =>
    {
        try
        {
            return File.Exists(f) ? File.ReadAllText(f) : "";
        }
        catch (UnauthorizedAccessException)
        {
            return "";
        }
    })));

    public static Dictionary<string, string> Parse(string text)
    {
        Dictionary<string, string> all = [];
        foreach (var g in Assignment().Matches(text.ReplaceLineEndings("\n")).Select(static m => m.Groups))
        {
            all[g["name"].Value] = g["single"].Value + QuotedEscape().Replace(g["double"].Value, "$1")
                + Escape().Replace(g["plain"].Value.Trim(), "$1");
        }

        return all;
    }

    [GeneratedRegex("""
        ^[ \t]*(?<name>[A-Za-z_]\w*)[ \t]*=[ \t]*
        (?:'(?<single>[^']*)'|"(?<double>(?:\\.|[^"\\])*)")?(?<plain>(?:\\.|[^\n\\])*)
        """, RegexOptions.Multiline | RegexOptions.Singleline | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Assignment();

    [GeneratedRegex("""\\(?:\n|(["\\`$]))""")]
    private static partial Regex QuotedEscape();

    [GeneratedRegex(@"\\(?:\n|(.))")]
    private static partial Regex Escape();
}
