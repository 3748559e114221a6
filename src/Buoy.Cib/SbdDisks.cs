using System.Xml.Linq;

namespace Buoy.Cib;

/// <summary>
/// Fence agents that only write a message to a shared disk. Buoy does not read it, so they would report a living node
/// as fenced.
/// </summary>
public static class SbdDisks
{
    public const string Refusal = "SBD with a shared disk is not supported; use another fence device, or watchdogs";

    /// <param name="plugin">The parameter of that name, by which fence_legacy chooses its plugin.</param>
    public static bool IsAgent(string? type, string? plugin) =>
        (type == "fence_legacy" ? plugin : type)?.Split('/')[^1] is "fence_sbd" or "sbd";

    /// <summary>Returns a message for each primitive or template with such an agent.</summary>
    public static IEnumerable<string> Problems(XElement cib) => cib.Elements("configuration").Elements("resources")
        .Descendants().Where(static e => e.AgentClass == "stonith" && IsAgent(
            e.TypeAttribute, e.Descendants("nvpair")
                .FirstOrDefault(static p => p.NameAttribute == "plugin")?.ValueAttribute))
        .Select(static e => $"{e.Name} '{e.Attribute("id")?.Value}': stonith:{e.Attribute("type")?.Value}: {Refusal}");
}
