using System.Globalization;
using System.Text;
using System.Xml.Linq;

namespace Buoy.Catalog;

/// <summary>An operation of an agent, with the recommended timeout and interval in seconds.</summary>
public sealed record AgentOperation(string Name, int Timeout, int? Interval = null);

/// <summary>
/// The metadata of a built-in agent. The agent uses it to read its parameters, and the shell for validation and
/// completion.
/// </summary>
/// <param name="Type">Its name among the agents of its provider.</param>
/// <param name="Short">The short description.</param>
/// <param name="Long">The long description.</param>
/// <param name="Parameters">All parameters that the agent reads.</param>
/// <param name="Operations">All operations that the agent supports.</param>
public sealed record AgentDeclaration(
    string Type, string Short, string Long, IReadOnlyList<AgentParameter> Parameters,
        IReadOnlyList<AgentOperation> Operations)
{
    /// <summary>The OCF provider. It is heartbeat for an agent that replaces one of that provider.</summary>
    public string Provider { get; init; } = "heartbeat";

    /// <summary>The full name, as CLASS:PROVIDER:TYPE.</summary>
    public string Name => $"ocf:{Provider}:{Type}";

    /// <summary>The parameter of that name. Asking for one that is not declared is a programming error.</summary>
    public AgentParameter this[string parameter] => Parameters.FirstOrDefault(p => p.Name == parameter)
        ?? throw new ArgumentException($"{Name} declares no parameter {parameter}", nameof(parameter));

    /// <summary>The answer to the operation meta-data (OCF Resource Agent API 1.1, section 6).</summary>
    public string MetaData()
    {
        var b = new StringBuilder($"""
            <?xml version="1.0"?>
            <!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
            <resource-agent name="{Type}" version="1.0">
            <version>1.1</version>
            {Text("longdesc", Long)}
            {Text("shortdesc", Short)}
            <parameters>

            """);
        foreach (var p in Parameters)
        {
            var content = new XElement("content", new XAttribute("type", TypeName(p.Type)),
                p.Default is null ? null : new XAttribute("default", p.Default));
            int unique = p.IsUnique ? 1 : 0;
            int required = p.IsRequired ? 1 : 0;
            string reload = p.IsReloadable ? " reloadable=\"1\"" : "";
            b.Append(CultureInfo.InvariantCulture, $"""
                <parameter name="{p.Name}" unique="{unique}" required="{required}"{reload}>
                {Text("longdesc", p.Explanation)}
                {Text("shortdesc", p.Short)}
                {content}
                </parameter>

                """);
        }

        b.Append("</parameters>\n<actions>\n");
        foreach (var o in Operations)
        {
            var depth = o.Name is "monitor" or "status" ? new XAttribute("depth", 0) : null;
            var timeout = new XAttribute("timeout", $"{o.Timeout}s");
            var interval = o.Interval is { } s ? new XAttribute("interval", $"{s}s") : null;
            b.Append(new XElement("action", new XAttribute("name", o.Name), depth, timeout, interval)).Append('\n');
        }

        return b.Append("</actions>\n</resource-agent>\n").ToString();
    }

    private static XElement Text(string name, string text) => new(name, new XAttribute("lang", "en"), text);

    private static string TypeName(ParameterType type) => type switch
    {
        ParameterType.Boolean => "boolean",
        ParameterType.Integer => "integer",
        ParameterType.Time => "time",
        _ => "string",
    };
}
