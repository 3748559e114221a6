using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Scheduler;

/// <summary>
/// Finds the features of a configuration that a live cluster does not support yet. The scheduler plans for them
/// (<c>crm_simulate</c> shows how), but nothing executes or records them.
/// </summary>
public static class UnsupportedFeatures
{
    /// <summary>
    /// One sentence for each such thing, naming its element; empty when all of the configuration is honoured.
    /// </summary>
    public static IReadOnlyList<string> Find(XElement cib)
    {
        var found = new List<string>();
        XElement? configuration = cib.Element("configuration");
        if (configuration is null)
        {
            return found;
        }

        foreach (XElement bundle in configuration.Descendants("bundle"))
        {
            found.Add($"bundle '{Id(bundle)}': bundles are not supported yet");
        }

        foreach (XElement primitive in configuration.Descendants("primitive"))
        {
            if (primitive.AgentClass == "ocf"
                && primitive.AgentProvider == "pacemaker"
                && primitive.TypeAttribute == "remote")
            {
                found.Add($"primitive '{Id(primitive)}': remote nodes (ocf:pacemaker:remote) are not supported yet");
            }
        }

        foreach (XElement node in configuration.Elements("nodes").Elements("node"))
        {
            if (node.TypeAttribute == "remote")
            {
                found.Add($"node '{node.NodeName}': remote nodes are not supported yet");
            }
        }

        foreach (XElement pair in configuration.Descendants("nvpair"))
        {
            AddPair(found, pair);
        }

        return found;
    }

    private static void AddPair(List<string> found, XElement pair)
    {
        string name = pair.NameAttribute ?? "";
        XElement? block = pair.Parent;
        XElement? owner = block?.Parent;
        string where = owner is null || owner.Attribute("id") is null
            ? $"nvpair '{Id(pair)}'"
            : $"{owner.Name.LocalName} '{Id(owner)}'";
        bool meta = block?.Name.LocalName == "meta_attributes";
        string? sentence = name switch
        {
            "remote-node" when meta => "guest nodes (remote-node) are not supported yet",
            "container" when meta => "resources inside a container are not supported yet",
            _ => null,
        };
        if (sentence is not null)
        {
            found.Add($"{where}: {sentence}");
        }
    }

    private static string Id(XElement e) => e.Id ?? "";
}
