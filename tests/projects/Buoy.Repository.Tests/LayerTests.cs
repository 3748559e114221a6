using System.Reflection;

namespace Buoy.Repository.Tests;

/// <summary>
/// The directories of Scheduler and Shell are layers: a type uses only those of its own layer and below. Uses are read
/// from the compiled code. A file at a project's top is named by itself. <c>upward.txt</c> has the exceptions.
/// </summary>
public sealed class LayerTests
{
    /// <summary>The length of <c>upward.txt</c>. It is never raised.</summary>
    private const int MostUpward = 19;

    /// <summary>From the lowest layer up.</summary>
    private static readonly Dictionary<string, string[][]> Layers = new()
    {
        ["Buoy.Scheduler"] =
        [
            ["Model", "Transition.cs", "OperationDigest.cs"],
            ["Unpack", "CibLoader.cs"],
            ["Actions"],
            ["Placement"],
            ["Ordering", "Graph"],
            ["Run.cs", "Scheduler.cs"],
            ["Output", "ClusterStatus.cs", "FenceDevices.cs", "RuleQuery.cs", "UnsupportedFeatures.cs"],
            ["Explaining"],
            ["CrmSimulate.cs"],
        ],
        ["Buoy.Shell"] =
        [
            ["Language", "Terminal"],
            ["Cluster", "Agents"],
            ["Status", "ShellServices.cs"],
            ["Configure", "Help"],
            ["Metrics"],
            ["Top", "Tools", "Recipes"],
            ["Levels", "Crm.cs"],
        ],
    };

    [Theory]
    [InlineData("Buoy.Scheduler")]
    [InlineData("Buoy.Shell")]
    public void Directories_OfAProject_UseOnlyLowerLayers(string project)
    {
        var layers = Layers[project].SelectMany(static (names, i) => names.Select(n => (n, i))).ToDictionary();
        var places = SourceType.In("src/" + project).DistinctBy(static t => t.FullName)
            .ToDictionary(static t => t.FullName, static t => t.File.Split('/')[0]);
        Assert.Equal(layers.Keys.Order(), places.Values.Distinct().Order());

        string[] found =
        [
            .. (from type in Assembly.Load(project).GetTypes()
                let user = places.GetValueOrDefault(Outer(type))
                where user is not null
                from used in TypeUses.Of(type).Select(Outer)
                where places.TryGetValue(used, out string? place) && layers[place] > layers[user]
                select $"{project}/{user} uses {places[used]}/{used.Split('.')[^1]}").Distinct().Order(),
        ];
        string[] all = RepositoryFiles.List("upward.txt");
        string[] listed = [.. all.Where(l => l.StartsWith(project + "/", StringComparison.Ordinal))];
        string[] problems =
        [
            .. found.Except(listed).Select(static l => $"{l}, which is in a higher layer"),
            .. listed.Except(found).Select(static l => $"'{l}' is no longer so: take it out of upward.txt"),
        ];
        Assert.True(problems.Length == 0, string.Join('\n', problems));
        Assert.True(all.Length <= MostUpward, "upward.txt has grown: move the type instead");
    }

    /// <summary>The name of the top-level type, without its type arguments.</summary>
    private static string Outer(Type type) =>
        type.DeclaringType is { } outer ? Outer(outer) : $"{type.Namespace}.{type.Name.Split('`')[0]}";
}
