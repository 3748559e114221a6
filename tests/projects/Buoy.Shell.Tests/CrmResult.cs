using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Buoy.Shell.Tests;

/// <summary>What came of input to <c>crm configure</c>: exit status, all that was said, the CIB and what
/// <c>configure show</c> prints.</summary>
internal sealed partial record CrmResult(int Status, string Said, string Cib, string Show)
{
    /// <summary>How another result differs in what it means.</summary>
    public List<string> Differences(CrmResult found)
    {
        var problems = new List<string>();
        Compare("exit status", $"{Status}", $"{found.Status}");
        Compare("messages", Messages(Said), Messages(found.Said));
        Compare("cib", Canonical(XElement.Parse(Cib)), Canonical(XElement.Parse(found.Cib)));
        Compare("show", Show.TrimEnd(), found.Show.TrimEnd());
        return problems;

        void Compare(string what, string expected, string other)
        {
            if (expected != other)
            {
                problems.Add($"{what}: expected\n{expected}\nfound\n{other}");
            }
        }
    }

    /// <summary>
    /// The level of each message, and its line of the input if it names one. The words are each program's own. What
    /// crmsh passes on from crm_verify does not count.
    /// </summary>
    public static string Messages(string text) => string.Join("\n", text.Split('\n')
        .Where(l => !PassedOn().IsMatch(l)).Select(l => LevelAndLine().Match(l).Value).Where(l => l.Length > 0)
        .Order(StringComparer.Ordinal));

    [GeneratedRegex(@"^(ERROR|WARNING)(: \d+(?=:))?")]
    private static partial Regex LevelAndLine();

    [GeneratedRegex(@"^\w+: +(\(\w+\) \t|crm_verify:|\w+ \(\d+\):|element \S+:|Entity:|Relax-NG|Reference not found)"
        + "|got no meta-data")]
    private static partial Regex PassedOn();

    /// <summary>Configuration and status with attributes in the order of their names.</summary>
    public static string Canonical(XElement cib)
    {
        var copy = new XElement(cib);
        foreach (XElement e in copy.DescendantsAndSelf())
        {
            List<XAttribute> sorted = [.. e.Attributes().OrderBy(a => a.Name.LocalName, StringComparer.Ordinal)];
            e.ReplaceAttributes(sorted);
            e.Nodes().Where(n => n is not XElement).ToList().ForEach(n => n.Remove());
        }

        var sections = copy.Element("configuration")!.Elements().Where(s => s.HasElements).OrderBy(s =>
            s.Name.LocalName).ToList();
        return string.Join("\n", sections.Select(s => s.ToString()));
    }
}
