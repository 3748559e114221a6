using System.Xml;
using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Agents.Fencing;

/// <summary>
/// The part of a fence agent's meta-data (FenceAgentAPI, "Agent XML metadata") that decides how it is called.
/// </summary>
/// <param name="Actions">Names of its actions.</param>
/// <param name="PlugParameter">Its parameter that names the machine: <c>plug</c> where it has that and no <c>port</c>,
/// else <c>port</c>.</param>
public sealed record FenceMetaData(IReadOnlySet<string> Actions, string PlugParameter)
{
    /// <summary>The common actions and parameter name, used for an agent whose meta-data is unavailable.</summary>
    public static FenceMetaData Unknown { get; } = new(new HashSet<string> { "on", "off", "reboot", "monitor" },
        "port");

    /// <summary>
    /// The actions that must run on the target node itself. For example, fence_scsi registers the node that calls it.
    /// </summary>
    public IReadOnlyList<string> OnTarget { get; init; } = [];

    /// <summary>Parses the meta-data. Returns <see cref="Unknown"/> if it is not valid XML or has no actions.</summary>
    public static FenceMetaData Read(string xml)
    {
        try
        {
            var root = XElement.Parse(xml);
            var parameters = root.Descendants("parameter").Select(p => p.NameAttribute).ToHashSet();
            var actions = root.Descendants("action").Select(a => a.NameAttribute ?? "").ToHashSet();
            if (actions.Count == 0)
            {
                return Unknown;
            }

            return new(actions, parameters.Contains("plug") && !parameters.Contains("port") ? "plug" : "port")
            {
                OnTarget = [.. root.Descendants("action")
                    .Where(a => (string?)a.Attribute("on_target") is "1" or "true" or "yes")
                    .Attributes("name").Select(name => name.Value)],
            };
        }
        catch (XmlException)
        {
            return Unknown;
        }
    }
}
