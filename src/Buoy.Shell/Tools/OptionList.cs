using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Shell.Agents;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>
/// <c>--list-options</c> of crm_attribute and crm_resource, from which crmsh 5 learns what may be set.
/// </summary>
internal static class OptionList
{
    /// <param name="allowed">The values of --list-options that the calling tool accepts.</param>
    public static int Run(ToolCall c, params string[] allowed)
    {
        string which = c.Options.Value("list-options")!;
        if (!allowed.Contains(which))
        {
            return c.Misused($"Invalid --list-options value '{which}'. Allowed values: {string.Join(", ", allowed)}");
        }

        (string name, string title, IEnumerable<ClusterOption> options) = which switch
        {
            "cluster" => ("cluster-options", "Cluster options", ClusterOptions.Properties.SelectMany(ByEachName)),
            "primitive" => ("primitive-meta", "Primitive meta-attributes", ClusterOptions.OfPrimitives),
            _ => ("fence-attributes", "Fencing resource common parameters",
                ClusterOptions.All.Where(o => o.Source == "fenced")),
        };
        c.Out.Line(title);
        foreach (ClusterOption o in options)
        {
            string values = o.Values.Count > 0 ? string.Join(", ", o.Values.Select(v => $"\"{v}\"")) : o.Type;
            string defaultNote = o.Default.Length > 0 ? $" (default: \"{o.Default}\")" : " (no default)";
            c.Out.Line($"\n  * {o.Name}: {o.Description}\n    * Possible values: {values}{defaultNote}");
        }

        XElement list = DaemonMetadata.Describe(name, title, title, options);
        foreach (XElement parameter in list.Descendants("parameter"))
        {
            bool generated = parameter.NameAttribute
                is "dc-version" or "cluster-infrastructure" or "have-watchdog";
            parameter.Add(new XAttribute("advanced", 0), new XAttribute("generated", generated ? 1 : 0));
        }

        c.Out.Add(list);
        return ExitCode.Ok;
    }

    private static IEnumerable<ClusterOption> ByEachName(ClusterOption o) =>
        Cib.ClusterProperties.Names(o.Name).Select(name => o with { Name = name });
}
