using System.Xml.Linq;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Placement;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler;

/// <summary>A fence device as it is configured (a resource of the class stonith).</summary>
/// <param name="Id">The id of the device's resource.</param>
/// <param name="Agent">The agent's type, <c>fence_…</c>.</param>
/// <param name="Priority">Higher ones are tried first.</param>
/// <param name="Nodes">
/// The nodes on which location constraints allow the device to be used, each with the device's parameters there.
/// </param>
/// <param name="RunningOn">Where its monitor runs.</param>
public sealed record FenceDevice(
    string Id, string Agent, int Priority, IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> Nodes,
    IReadOnlyList<string> RunningOn)
{
    /// <summary>
    /// Whether the device must unfence a node before that may run anything (meta attribute <c>provides=unfencing</c>).
    /// </summary>
    public bool Unfences { get; init; }
}

/// <summary>One level of the fencing topology: all of its devices must succeed.</summary>
public sealed record FenceLevel(int Index, IReadOnlyList<string> Devices);

/// <summary>
/// Reads the fencing configuration, with the same evaluation of rules, templates and locations that the scheduler uses.
/// </summary>
public static class FenceDevices
{
    private const int LastLevel = 9;

    /// <summary>The devices that are enabled, those of higher priority first.</summary>
    public static IReadOnlyList<FenceDevice> Read(XElement cib, DateTimeOffset now, PatternMatcher patterns)
    {
        Cluster cluster = Run.Unpack(cib, now, null).Cluster;
        new Locations(cluster, new ConfigReader(cib), patterns).ApplyConstraints();
        return [.. cluster.AllLeafs()
            .Where(l => l.IsFenceDevice && !l.Removed
                && Roles.Parse(l.Meta.GetValueOrDefault("target-role")) != ResourceRole.Stopped)
            .GroupBy(l => l.XmlId).Select(g => g.First())
            .OrderByDescending(l => l.Priority)
            .Select(l => new FenceDevice(
                l.XmlId, l.Type, l.Priority,
                l.Scores.Entries.Where(e => e.Score >= 0)
                    .ToDictionary(e => e.Node.Name, e => l.Parameters.On(e.Node)),
                [.. l.ActiveOn.Select(n => n.Name)])
            {
                Unfences = string.Equals(
                    l.Meta.GetValueOrDefault("provides"), "unfencing", StringComparison.OrdinalIgnoreCase),
            })];
    }

    /// <summary>
    /// Returns the fencing levels for a node, lowest first. If there are none, every device that can fence it is tried.
    /// Levels that name the node take precedence over those whose pattern or attribute matches (Pacemaker Explained,
    /// "Fencing Topologies").
    /// </summary>
    public static IReadOnlyList<FenceLevel> Levels(
        XElement cib, DateTimeOffset now, PatternMatcher patterns, string node)
    {
        XElement[] all = [.. cib.Elements("configuration").Elements("fencing-topology").Elements("fencing-level")];
        if (all.Length == 0)
        {
            return [];
        }

        IEnumerable<XElement> found = all.Where(l =>
            node.Equals((string?)l.Attribute("target"), StringComparison.OrdinalIgnoreCase));
        if (!found.Any())
        {
            found = all.Where(l => (string?)l.Attribute("target-pattern") is { } p && Fits(patterns, p, node));
        }

        if (!found.Any())
        {
            Node? known = Run.Unpack(cib, now, null).Cluster.NodeByName(node);
            found = all.Where(l => (string?)l.Attribute("target-attribute") is { } name && known is not null
                && known.Attributes.TryGetValue(name, out string? value)
                && value == (string?)l.Attribute("target-value"));
        }

        return [.. found
            .Select(l => (Index: int.TryParse((string?)l.Attribute("index"), out int i) ? i : 0, Level: l))
            .Where(l => l.Index is > 0 and <= LastLevel).OrderBy(l => l.Index)
            .Select(l => new FenceLevel(l.Index, [.. ((string?)l.Level.Attribute("devices") ?? "")
                .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)]))
            .GroupBy(l => l.Index).Select(g => new FenceLevel(g.Key, [.. g.SelectMany(l => l.Devices)]))];
    }

    private static bool Fits(PatternMatcher patterns, string pattern, string node)
    {
        try
        {
            return patterns(pattern, [node]) is [not null];
        }
        catch (FormatException)
        {
            return false;
        }
    }
}
