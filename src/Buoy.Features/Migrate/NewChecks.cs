using System.Xml.Linq;
using Buoy.Agents;
using Buoy.Cib;
using Buoy.Service;

namespace Buoy.Features.Migrate;

/// <summary>Tries the checks that a change adds or edits, and whose result alone can stop a floating IP.</summary>
internal static class NewChecks
{
    /// <summary>Returns the id of the first that would keep its floating IP off this node, or null.</summary>
    public static string? FirstFailing(XElement present, XElement next) =>
        Bans(next).Except(Bans(present)).FirstOrDefault(static ban => ResultOf(ban) == ban.Result)?.Check;

    /// <summary>A check with values for single nodes is left out, because this node's may be another.</summary>
    private static IEnumerable<Ban> Bans(XElement cib)
    {
        var resources = new CibResources(cib);
        var locations = cib.Elements("configuration").Elements("constraints").Elements("rsc_location");
        return from rule in locations.Elements("rule")
               where (string?)rule.Attribute("score") is "-INFINITY" or "-inf"
               from test in rule.Elements("expression")
               where (string?)test.Attribute("operation") == "eq"
               let check = resources.Find((string?)test.Attribute("attribute") ?? "")
               where check is { IsCheck: true } && !check.Element.Descendants("rule").Any()
               select new Ban(check.Id, (string?)test.Attribute("value") ?? "", check.Value("script"),
                   check.Value("process"), check.Value("user"), CibTime.Milliseconds(check.Value("timeout") ?? "10s"));
    }

    /// <summary>Returns null for a file's number, which is no mistake of the configuration.</summary>
    private static string? ResultOf(Ban ban)
    {
        if (ban.Process is not null)
        {
            return CheckCommands.Runs(ban.Process) ? ServiceChecks.Passed : ServiceChecks.Failed;
        }

        if (ban.Script is null)
        {
            return null;
        }

        return CheckCommands.Passes(ban.Script, ban.User ?? "root", ban.TimeoutMs ?? 0)
            ? ServiceChecks.Passed : ServiceChecks.Failed;
    }

    /// <param name="Result">The result at which the rule bans a node.</param>
    private sealed record Ban(
        string Check, string Result, string? Script, string? Process, string? User, long? TimeoutMs);
}
