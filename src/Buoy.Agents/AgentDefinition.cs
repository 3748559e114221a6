using System.Xml;
using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Agents;

/// <summary>
/// The part of an agent's meta-data that is recorded with its operations. It distinguishes a parameter change that can
/// be reloaded from one that needs a restart (Pacemaker Explained, "Reloading an Agent After a Definition Change").
/// </summary>
/// <param name="NotReloadable">
/// The parameters whose change needs a restart, or null if the agent has no <c>reload-agent</c> action.
/// </param>
/// <param name="Secret">Parameters that a copy of the CIB may hide.</param>
public sealed record AgentDefinition(IReadOnlyList<string>? NotReloadable, IReadOnlyList<string> Secret)
{
    /// <summary>The definition used for an agent whose meta-data is unavailable.</summary>
    public static AgentDefinition Unknown { get; } = new(null, []);

    /// <summary>Parses the meta-data. Returns <see cref="Unknown"/> if it is not valid XML.</summary>
    public static AgentDefinition Read(string? xml)
    {
        try
        {
            var root = XElement.Parse(xml ?? "");
            var parameters = root.Elements("parameters").Elements("parameter").ToList();
            bool reloads = root.Elements("actions").Elements("action").Any(a =>
                a.NameAttribute == "reload-agent");
            return new(
                reloads ? Names(parameters.Where(p => !True(p, "reloadable"))) : null,
                Names(parameters.Where(p => True(p, "private")
                    || p.NameAttribute is "password" or "passwd")));
        }
        catch (XmlException)
        {
            return Unknown;
        }
    }

    private static List<string> Names(IEnumerable<XElement> parameters) =>
        [.. parameters.Select(p => p.NameAttribute ?? "").Where(n =>
            n.Length > 0).Order(StringComparer.Ordinal)];

    private static bool True(XElement p, string name) => CibBoolean.OfParameter((string?)p.Attribute(name)) == true;
}
