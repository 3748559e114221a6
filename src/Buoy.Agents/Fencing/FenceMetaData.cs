using System.Xml;
using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Agents;

/// <summary>What of a fence agent's meta-data (FenceAgentAPI, "Agent XML metadata") decides how it is called.</summary>
/// <param name="Actions">Names of its actions.</param>
/// <param name="PlugParameter">Its parameter that names the machine: <c>plug</c> where it has that and no <c>port</c>,
/// else <c>port</c>.</param>
public sealed record FenceMetaData(IReadOnlySet<string> Actions, string PlugParameter)
{
    /// <summary>Of an agent whose meta-data cannot be had: the common actions and name.</summary>
    public static FenceMetaData Unknown { get; } = new(new HashSet<string> { "on", "off", "reboot", "monitor" },
        "port");

    /// <summary>Actions that only their target may run, as fence_scsi registers the node that calls it.</summary>
    public IReadOnlyList<string> OnTarget { get; init; } = [];

    /// <summary>Reads the XML; <see cref="Unknown"/> where it is none.</summary>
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
