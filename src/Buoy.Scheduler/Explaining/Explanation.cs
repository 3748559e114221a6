using System.Text;
using System.Text.Json;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Explaining;

/// <summary>How suitable a node is for a resource, and why.</summary>
/// <param name="Verdict">here, possible, less wanted, impossible.</param>
/// <param name="Reasons">Sentences without full stop.</param>
/// <param name="Score">The score that the scheduler gave the node, or null if it gave none.</param>
public sealed record NodeVerdict(string Node, string Verdict, IReadOnlyList<string> Reasons, string? Score);

/// <summary>Why one resource is where it is, for people.</summary>
public sealed record Explanation
{
    public required string Resource { get; init; }

    /// <summary>One sentence: where it is, and what is about to happen.</summary>
    public required string Headline { get; init; }

    /// <summary>The node where the resource runs now, and (Next) where it is to run. Null means nowhere.</summary>
    public string? Current { get; init; }
    public string? Next { get; init; }
    public string Role { get; init; } = "";

    /// <summary>The id of its group or clone, or else its own.</summary>
    public string Top { get; init; } = "";
    public bool IsInClone { get; init; }
    public bool CanMove { get; init; }

    /// <summary>The reasons that decided the placement.</summary>
    public IReadOnlyList<string> Why { get; init; } = [];

    /// <summary>What keeps the cluster from doing anything with it, or from running it.</summary>
    public IReadOnlyList<string> Blocks { get; init; } = [];

    /// <summary>What would change its place.</summary>
    public IReadOnlyList<string> WouldMove { get; init; } = [];
    public IReadOnlyList<NodeVerdict> Nodes { get; init; } = [];

    /// <summary>Text for a terminal.</summary>
    /// <param name="node">The only node to describe, or null for all nodes.</param>
    public string ToText(string? node = null)
    {
        var text = new StringBuilder(Headline).Append('\n');
        Section(text, "Why", node is null ? Why : []);
        Section(text, "What is in the way", Blocks);
        Section(text, "Nodes", Nodes.Where(n => node is null || n.Node == node).Select(Describe));
        Section(text, "What would move it", node is null ? WouldMove : []);
        return text.ToString();
    }

    /// <summary>Writes itself as one JSON object.</summary>
    public void Write(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteString("resource", Resource);
        json.WriteString("headline", Headline);
        json.WriteString("current", Current);
        json.WriteString("next", Next);
        json.WriteString("role", Role);
        Strings(json, "why", Why);
        Strings(json, "blocks", Blocks);
        Strings(json, "wouldMove", WouldMove);
        json.WriteStartArray("nodes");
        foreach (NodeVerdict node in Nodes)
        {
            json.WriteStartObject();
            json.WriteString("node", node.Node);
            json.WriteString("verdict", node.Verdict);
            json.WriteString("score", node.Score);
            Strings(json, "reasons", node.Reasons);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static string Describe(NodeVerdict n)
    {
        string reasons = n.Reasons.Count == 0 ? "" : $": {string.Join("; ", n.Reasons)}";
        string score = n.Score is null ? "" : $"  [score {n.Score}]";
        return $"{n.Node}: {n.Verdict}{reasons}{score}";
    }

    private static void Section(StringBuilder text, string title, IEnumerable<string> lines)
    {
        bool first = true;
        foreach (string line in lines)
        {
            if (first)
            {
                text.Append(title).Append(":\n");
                first = false;
            }

            text.Append("  - ").Append(line).Append('\n');
        }
    }

    private static void Strings(Utf8JsonWriter json, string name, IEnumerable<string> values)
    {
        json.WriteStartArray(name);
        foreach (string value in values)
        {
            json.WriteStringValue(value);
        }

        json.WriteEndArray();
    }
}
