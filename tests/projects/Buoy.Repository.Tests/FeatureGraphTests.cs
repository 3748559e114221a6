using System.Text.RegularExpressions;

namespace Buoy.Repository.Tests;

/// <summary>
/// The directories of Buoy.Features form no cycle, and ARCHITECTURE.md says which uses which. Uses are read from the
/// source text, because a constant leaves no trace in compiled code.
/// </summary>
public sealed partial class FeatureGraphTests
{
    private const string Project = "src/Buoy.Features", Root = "Buoy.Features.", Floor = "Floor";

    private static readonly SortedDictionary<string, string[]> Uses = GraphOf(Sources());

    [Fact]
    public void Features_OfTheProgram_FormNoCycle()
    {
        string? cycle = CycleIn(Uses);
        Assert.True(cycle is null, $"{cycle}: move the type to the feature that it belongs to");
    }

    [Fact]
    public void Floor_OfTheFeatures_UsesNone() => Assert.Empty(Uses[Floor]);

    [Fact]
    public void Table_OfArchitecture_NamesWhatEachFeatureUses()
    {
        var rows = File.ReadLines(Path.Combine(SharedData.Repository, "ARCHITECTURE.md"))
            .SkipWhile(static line => line != "## Features").SkipWhile(static line => !line.StartsWith("| ---"))
            .Skip(1).TakeWhile(static line => line != "").Select(static line => line.Split('|'));
        var named = rows.ToDictionary(static cells => cells[2].Trim(' ', '`'), static cells => cells[3].Trim());
        string[] problems =
        [
            .. from feature in Uses
               let cell = string.Join(", ", feature.Value.Except([Floor]).Select(static used => $"`{used}`"))
               where named.GetValueOrDefault(feature.Key) != cell
               select $"the column 'uses' of {feature.Key} should be: {cell}",
        ];
        Assert.True(problems.Length == 0, string.Join('\n', problems));
    }

    [Theory]
    [InlineData("using Buoy.Features.Apply.Trees;", true)]
    [InlineData("using static Buoy.Features.Apply.Trees.Store;", true)]
    [InlineData("using Other = Buoy.Features.Apply.Trees.Store;", true)]
    [InlineData("    int _limit = global::Buoy.Features.Apply.Trees.Store.Limit;", true)]
    [InlineData("    int _limit = Features.Apply.Trees.Store.Limit;", true)]
    [InlineData("    int _limit = Apply.Trees.Store.Limit;", true)]
    [InlineData("    string _text = $\"{Apply.Trees.Store.Limit}\";", true)]
    [InlineData("    // Apply.Trees.Store has the files.", false)]
    [InlineData("    int _count = Apply.Count + request.Apply.Trees.Store;", false)]
    public void Cycle_ThroughALine_IsFound(string line, bool isUse)
    {
        var graph = GraphOf(new()
        {
            ["Apply/Trees/Store.cs"] =
                ["using Buoy.Features.Daily;", "namespace Buoy.Features.Apply.Trees;", "internal class Store;"],
            ["Daily/Move.cs"] = ["using Buoy.Features.Status;"],
            ["Status/View.cs"] = [line],
        });
        Assert.Equal(isUse ? "Apply -> Daily -> Status -> Apply" : null, CycleIn(graph));
    }

    private static Dictionary<string, string[]> Sources()
    {
        string root = Path.Combine(SharedData.Repository, Project);
        return RepositoryFiles.Below(root).Where(static file => file.EndsWith(".cs", StringComparison.Ordinal))
            .ToDictionary(static file => file, file => File.ReadAllLines(Path.Combine(root, file)));
    }

    /// <summary>Maps each feature to the others that its files name.</summary>
    private static SortedDictionary<string, string[]> GraphOf(Dictionary<string, string[]> files)
    {
        var types = files.SelectMany(static file => SourceType.Parse(file.Key, file.Value))
            .Select(static type => type.FullName[Root.Length..]).ToHashSet();
        var graph = new SortedDictionary<string, string[]>(StringComparer.Ordinal);
        foreach (var feature in files.GroupBy(static file => file.Key.Split('/')[0], static file => file.Value))
        {
            var code = feature.SelectMany(static lines => lines)
                .Where(static line => !line.TrimStart().StartsWith("//", StringComparison.Ordinal));
            var used = code.SelectMany(static line => DottedName().Matches(line))
                .Select(name => FeatureOf(name.Value.Split('.'), types)).OfType<string>();
            graph[feature.Key] = [.. used.Except([feature.Key]).Order(StringComparer.Ordinal)];
        }

        return graph;
    }

    /// <summary>A name without the root is also the shape of a member's, so it counts only if it has a type.</summary>
    private static string? FeatureOf(string[] name, HashSet<string> types) => name switch
    {
        ["Buoy", "Features", var feature, ..] => feature,
        ["Features", .. var rest] => FeatureOf(rest, types),
        _ when Enumerable.Range(1, name.Length).Any(n => types.Contains(string.Join('.', name[..n]))) => name[0],
        _ => null,
    };

    /// <summary>Returns one cycle as text, or null.</summary>
    private static string? CycleIn(SortedDictionary<string, string[]> graph)
    {
        HashSet<string> seen = [];
        return graph.Keys.Select(feature => Visit(feature, [])).FirstOrDefault(static cycle => cycle is not null);

        string? Visit(string feature, string[] path)
        {
            if (path.Contains(feature))
            {
                return string.Join(" -> ", path.SkipWhile(step => step != feature).Append(feature));
            }

            if (!seen.Add(feature))
            {
                return null;
            }

            return graph[feature].Select(used => Visit(used, [.. path, feature]))
                .FirstOrDefault(static cycle => cycle is not null);
        }
    }

    [GeneratedRegex(@"(?<![\w.])[A-Z]\w*(?:\.\w+)+")]
    private static partial Regex DottedName();
}
