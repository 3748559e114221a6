using System.Xml.Linq;

namespace Buoy.Repository.Tests;

/// <summary>The references between rooms are those that ARCHITECTURE.md allows: only downwards.</summary>
public sealed class RoomTests
{
    private static readonly Dictionary<string, string[]> Allowed = new()
    {
        ["Buoy.Linux"] = [],
        ["Buoy.Http"] = [],
        ["Buoy.Metrics"] = [],
        ["Buoy.LeanLinq"] = [],
        ["Buoy.Network"] = ["Buoy.Linux"],
        ["Buoy.Tls"] = ["Buoy.Linux"],
        ["Buoy.Splice"] = ["Buoy.Linux"],
        ["Buoy.Replication"] = ["Buoy.Linux"],
        ["Buoy.Catalog"] = [],
        ["Buoy.Cib"] = [],
        ["Buoy.Control"] = ["Buoy.Metrics"],
        ["Buoy.Membership"] = ["Buoy.Linux"],
        ["Buoy.Scheduler"] = ["Buoy.Cib"],
        ["Buoy.Agents"] = ["Buoy.Catalog", "Buoy.Cib", "Buoy.Network", "Buoy.Replication", "Buoy.Linux"],
        ["Buoy.Balancer"] =
            ["Buoy.Catalog", "Buoy.Http", "Buoy.Linux", "Buoy.Metrics", "Buoy.Replication", "Buoy.Splice", "Buoy.Tls"],
        ["Buoy.Service"] = ["Buoy.Catalog", "Buoy.Cib", "Buoy.Control", "Buoy.Scheduler"],
        ["Buoy.Shell"] =
            ["Buoy.Catalog", "Buoy.Cib", "Buoy.Control", "Buoy.Linux", "Buoy.Metrics", "Buoy.Scheduler",
             "Buoy.Service"],
        ["Buoy.Cluster"] =
            ["Buoy.Membership", "Buoy.Cib", "Buoy.Control", "Buoy.Scheduler", "Buoy.Agents", "Buoy.Network",
             "Buoy.Linux", "Buoy.Service"],
        ["Buoy"] = ["Buoy.Features"],
        ["Buoy.Features"] =
            ["Buoy.Shell", "Buoy.Cluster", "Buoy.Balancer", "Buoy.Membership", "Buoy.Cib", "Buoy.Control",
                "Buoy.Scheduler",
             "Buoy.Agents", "Buoy.Network", "Buoy.Linux"],
    };

    [Fact]
    public void References_OfEveryRoom_AreThoseAllowed()
    {
        string src = Path.Combine(Root(), "src");
        var rooms = Directory.GetDirectories(src).Select(Path.GetFileName).Order().ToArray();
        Assert.Equal(Allowed.Keys.Order(), rooms);
        foreach (string room in Allowed.Keys)
        {
            var found = XDocument.Load(Path.Combine(src, room, room + ".csproj")).Descendants("ProjectReference")
                .Select(r => Path.GetFileNameWithoutExtension((string)r.Attribute("Include")!)).Order();
            Assert.True(found.SequenceEqual(Allowed[room].Order()), $"{room} refers to {string.Join(", ", found)}");
        }
    }

    [Theory]
    [InlineData("Buoy.Features", "Features", 2)]
    [InlineData("Buoy.Cluster", "The daemon", 1)]
    public void Map_OfArchitecture_NamesEachDirectoryOnce(string project, string chapter, int column)
    {
        var rows = File.ReadLines(Path.Combine(Root(), "ARCHITECTURE.md")).SkipWhile(line => line != $"## {chapter}")
            .SkipWhile(static line => !line.StartsWith("| ---")).Skip(1).TakeWhile(static line => line != "");
        var named = rows.SelectMany(row => row.Split('|')[column].Split(','))
            .Select(static cell => cell.Trim(' ', '`'));
        var found = RepositoryFiles.Below(Path.Combine(Root(), "src", project)).Where(static f => f.Contains('/'));
        Assert.Equal(found.Select(static f => f.Split('/')[0]).Distinct().Order(), named.Order());
    }

    [Fact]
    public void NativeCalls_StandOnlyInTheLinuxRoom()
    {
        foreach (string file in
            Directory.EnumerateFiles(Path.Combine(Root(), "src"), "*.cs", SearchOption.AllDirectories))
        {
            string relative = Path.GetRelativePath(Root(), file);
            if (relative.StartsWith("src/Buoy.Linux/", StringComparison.Ordinal) || relative.Contains("/obj/"))
            {
                continue;
            }

            string text = File.ReadAllText(file);
            Assert.False(
                text.Contains("[LibraryImport") || text.Contains("[DllImport"), $"{relative} calls native code itself");
        }
    }

    internal static string Root()
    {
        string? d = AppContext.BaseDirectory;
        while (d is not null && !File.Exists(Path.Combine(d, "Buoy.slnx")))
        {
            d = Path.GetDirectoryName(d);
        }

        return d ?? throw new InvalidOperationException("the repository's root is not above the test");
    }
}
