using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Shell.Agents;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>
/// Implements the commands that cluster shells run on Pacemaker's daemons, such as <c>pacemaker-controld metadata</c>
/// and <c>version</c>.
/// </summary>
internal static class DaemonMetadata
{
    /// <summary>Names of the daemons that have options.</summary>
    public static IReadOnlyList<string> Daemons { get; } =
        ["pacemaker-controld", "pacemaker-schedulerd", "pacemaker-based", "pacemaker-fenced"];

    public static int Run(string daemon, string[] args, TextWriter output, TextWriter error)
    {
        switch (args)
        {
            case ["metadata"]:
                output.Write(Document(daemon));
                return ExitCode.Ok;
            case ["version"]:
                output.Write("CRM Version: 2.1.5 (Buoy)\n");
                return ExitCode.Ok;
            default:
                error.Write($"{daemon}: expected metadata or version: the daemon itself is buoy cluster\n");
                return ExitCode.Usage;
        }
    }

    /// <summary>The meta-data document of a daemon's options.</summary>
    private static string Document(string daemon)
    {
        string source = daemon["pacemaker-".Length..];
        return "<?xml version=\"1.0\"?>\n" + CibText.Format(
            Describe(daemon, $"Options that {daemon} reads", $"{daemon} options", Options(source)));
    }

    /// <summary>Describes options in the format of a resource agent's meta-data.</summary>
    public static XElement Describe(string name, string about, string title, IEnumerable<ClusterOption> options) => new(
        "resource-agent", new XAttribute("name", name), new XAttribute("version", "2.1.5"),
        new XElement("version", "1.1"), Text("longdesc", about), Text("shortdesc", title),
        new XElement("parameters", options.Select(Parameter)));

    /// <summary>
    /// Returns the options that a daemon's metadata lists. controld also lists no-quorum-policy and shutdown-lock.
    /// </summary>
    private static IEnumerable<ClusterOption> Options(string source) => ClusterOptions.All.Where(o =>
        o.Source == source || (source == "controld" && o.Name is "no-quorum-policy" or "shutdown-lock"));

    private static XElement Parameter(ClusterOption o) => new("parameter", new XAttribute("name", o.Name),
        Text("longdesc", o.Description
            + (o.Values.Count > 0 ? $"  Allowed values: {string.Join(", ", o.Values)}" : "")),
        Text("shortdesc", o.Description),
        new XElement("content", new XAttribute("type", o.Type), new XAttribute("default", o.Default),
            o.Values.Select(v => new XElement("option", new XAttribute("value", v)))));

    private static XElement Text(string name, string text) => new(name, new XAttribute("lang", "en"), text);
}
