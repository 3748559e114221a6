using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Shell.Agents;

/// <summary>Supplies the shell with the parameters and actions of agents.</summary>
public interface IAgentMetadata
{
    /// <summary>The agent's meta-data document (OCF resource agent API), or null where there is no such
    /// agent.</summary>
    /// <param name="name">CLASS:[PROVIDER:]TYPE.</param>
    string? MetaData(string name);
}

/// <summary>The parts of an agent's meta-data that the shell checks.</summary>
public sealed class AgentDescription
{
    private AgentDescription(XElement root)
    {
        ShortDescription = root.Element("shortdesc")?.Value.Trim() ?? "";
        LongDescription = root.Element("longdesc")?.Value.Trim() ?? "";
        Parameters = [.. root.Descendants("parameter").Select(p => new Parameter(
            p.NameAttribute ?? "", (string?)p.Attribute("required") is "1" or "true",
            p.Element("content")?.TypeAttribute ?? "string",
                (string?)p.Element("content")?.Attribute("default"),
            p.Element("shortdesc")?.Value.Trim() ?? "", p.Element("longdesc")?.Value.Trim() ?? "",
            (string?)p.Attribute("unique") is "1" or "true"))];
        Actions = [.. root.Descendants("action").Select(a => new AgentAction(
            a.NameAttribute ?? "", (string?)a.Attribute("timeout"), a.Interval,
            a.Role, (string?)a.Attribute("depth")))];
    }

    public string ShortDescription { get; }

    public string LongDescription { get; }

    public IReadOnlyList<Parameter> Parameters { get; }

    public IReadOnlyList<AgentAction> Actions { get; }

    /// <summary>One parameter.</summary>
    /// <param name="Unique">No two resources of this agent may have the same value.</param>
    public sealed record Parameter(string Name, bool Required, string Type, string? Default, string ShortDescription,
        string LongDescription, bool Unique);

    /// <summary>One action, with the values that the agent recommends.</summary>
    public sealed record AgentAction(string Name, string? Timeout, string? Interval, string? Role, string? Depth);

    /// <summary>Parses a meta-data document. Returns null if the text is not one.</summary>
    public static AgentDescription? Parse(string? xml)
    {
        if (string.IsNullOrWhiteSpace(xml))
        {
            return null;
        }

        try
        {
            var settings = new System.Xml.XmlReaderSettings { DtdProcessing = System.Xml.DtdProcessing.Ignore };
            using var reader = System.Xml.XmlReader.Create(new StringReader(xml), settings);
            XElement root = XElement.Load(reader);
            return root.Name == "resource-agent" ? new AgentDescription(root) : null;
        }
        catch (System.Xml.XmlException)
        {
            return null;
        }
    }
}
