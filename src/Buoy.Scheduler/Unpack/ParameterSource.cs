using System.Xml.Linq;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Unpack;

/// <summary>
/// The instance attributes of a leaf: its own blocks, then those of its parents. Rules can make them depend on the
/// node.
/// </summary>
internal sealed class ParameterSource(ConfigReader? reader, RuleContext? context, IReadOnlyList<XElement> elements)
{
    private readonly bool _dependsOnNode = reader is { } r && elements.Any(
        e => r.Children(e, "instance_attributes").Any(b => r.Children(b, "rule").Any()));

    /// <summary>
    /// The parameters shared by all nodes if no rule depends on the node. They are cached because a large cluster
    /// requests them for every node.
    /// </summary>
    private Dictionary<string, string>? _common;
    private Dictionary<Node, Dictionary<string, string>>? _perNode;
    private Dictionary<(string Task, long IntervalMs), string>? _digests;

    public static ParameterSource None { get; } = new(null, null, []);

    /// <summary>
    /// The resource whose node's name replaces the value <c>#uname</c>, once that resource has a node.
    /// </summary>
    public Resource? Host { get; set; }

    public bool DependsOnHost => Host is not null && Known(null).ContainsValue("#uname");

    /// <summary>
    /// Returns the parameters on a node. For a null node, rules are evaluated without node attributes.
    /// </summary>
    public IReadOnlyDictionary<string, string> On(Node? node)
    {
        Dictionary<string, string> known = Known(node);
        if ((Host?.Assigned ?? Host?.CurrentNode) is { } at)
        {
            return known.ToDictionary(p => p.Key, p => p.Value == "#uname" ? at.Name : p.Value);
        }

        return known;
    }

    /// <summary>The digest that an operation is recorded with on a node.</summary>
    public string Digest(OperationTable operations, string task, long intervalMs, int timeoutMs, Node node)
    {
        string Make() =>
            OperationDigest.All(On(node), operations.Parameters(task, intervalMs), intervalMs, timeoutMs).All;
        if (_dependsOnNode || Host is not null)
        {
            return Make();
        }

        _digests ??= [];
        if (_digests.TryGetValue((task, intervalMs), out string? known))
        {
            return known;
        }

        return _digests[(task, intervalMs)] = Make();
    }

    private Dictionary<string, string> Known(Node? node)
    {
        if (!_dependsOnNode || node is null)
        {
            return _common ??= Read(null);
        }

        _perNode ??= [];
        if (_perNode.TryGetValue(node, out Dictionary<string, string>? known))
        {
            return known;
        }

        return _perNode[node] = Read(node);
    }

    private Dictionary<string, string> Read(Node? node)
    {
        var table = new Dictionary<string, string>(StringComparer.Ordinal);
        if (reader is not null && context is not null)
        {
            RuleContext here = context with { NodeAttributes = node?.Attributes };
            foreach (XElement element in elements)
            {
                reader.Fill(table, element, "instance_attributes", here);
            }
        }

        ConfigReader.RemoveUnset(table);

        return table;
    }
}
