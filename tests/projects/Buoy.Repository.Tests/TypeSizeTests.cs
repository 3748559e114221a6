using System.Globalization;
using System.Text.RegularExpressions;

namespace Buoy.Repository.Tests;

/// <summary>
/// A type has one job, so 460 lines of code in three files hold it. <c>large.txt</c> names the larger types.
/// </summary>
public sealed partial class TypeSizeTests
{
    private const int MostFiles = 3, MostLines = 460;

    /// <summary>How far a listed limit may lie above its type: a fix fits in, but a split must lower it.</summary>
    private const int Slack = 60;

    /// <summary>The length of <c>large.txt</c>. It is never raised.</summary>
    private const int MostLarge = 17;

    /// <summary>
    /// Types that were larger when the rule was made, with their files. The list may only become shorter.
    /// </summary>
    private static readonly Dictionary<string, int> Larger = new()
    {
        ["Buoy.Balancer.Control.ControlPlane"] = 4,
        ["Buoy.Balancer.Control.ServerOperations"] = 4,
        ["Buoy.Cib.CibDocument"] = 4,
        ["Buoy.Membership.Configuration.CorosyncConfigReader"] = 5,
        ["Buoy.Membership.Totem.TotemCore"] = 7,
        ["Buoy.Shell.Configure.ConfigureSession"] = 6,
        ["Buoy.Shell.Help.HelpTexts"] = 4,
        ["Buoy.Shell.Language.CrmParser"] = 4,
        ["Buoy.Shell.Tools.Resources.CrmResource"] = 4,
        ["Buoy.Balancer.Loading.RuleParsers.RuleParser"] = 4,
    };

    [Fact]
    public void Lines_OfEveryType_KeepTheLimit()
    {
        var listed = RepositoryFiles.List("large.txt").Select(static l => l.Split(' '))
            .ToDictionary(static l => l[0], static l => int.Parse(l[1], CultureInfo.InvariantCulture));
        var lines = SourceType.In("src").GroupBy(static t => t.FullName)
            .ToDictionary(static t => t.Key, static t => t.Sum(static part => part.Lines));
        string[] problems =
        [
            .. lines.Where(t => t.Value > listed.GetValueOrDefault(t.Key, MostLines))
                .Select(t => $"{t.Key} has {t.Value} lines, {listed.GetValueOrDefault(t.Key, MostLines)} are allowed"),
            .. listed.Where(t => lines.GetValueOrDefault(t.Key) <= Math.Max(MostLines, t.Value - Slack - 1))
                .Select(t => $"{t.Key} has {lines.GetValueOrDefault(t.Key)} lines: lower or remove it in large.txt"),
        ];
        Assert.True(problems.Length == 0, string.Join('\n', problems));
        Assert.True(listed.Count <= MostLarge, "large.txt has grown: split the type instead");
    }

    [Fact]
    public void SourceTypes_OfAText_HaveTheirLines()
    {
        string[] text =
        [
            "namespace N;", "", "/// <summary>A class B.</summary>", "public sealed partial class A<T>", "{",
            "    private sealed class Inner;", "}", "", "internal readonly record struct B(", "    int X);",
        ];
        Assert.Equal([new("f", "N.A", 2), new("f", "N.B", 2)], SourceType.Parse("f", text));
    }

    [Fact]
    public void PartialFiles_OfEveryType_AreThreeAtMost()
    {
        var files = new Dictionary<string, HashSet<string>>();
        foreach (string file in
            Directory.EnumerateFiles(Path.Combine(RoomTests.Root(), "src"), "*.cs", SearchOption.AllDirectories))
        {
            if (file.Contains("/obj/") || file.Contains("/bin/"))
            {
                continue;
            }

            string text = File.ReadAllText(file);
            string room = Namespace().Match(text).Groups[1].Value;
            foreach (Match type in PartialType().Matches(text))
            {
                string name = $"{room}.{type.Groups[1].Value}";
                files.TryAdd(name, []);
                files[name].Add(file);
            }
        }

        Assert.NotEmpty(files);
        var grown = files.Where(t => t.Value.Count > Larger.GetValueOrDefault(t.Key, MostFiles))
            .Select(t => $"{t.Key} has {t.Value.Count} files, {Larger.GetValueOrDefault(t.Key, MostFiles)} are allowed")
            .Order();
        Assert.Empty(grown);
    }

    [GeneratedRegex(@"^namespace ([\w.]+);", RegexOptions.Multiline)]
    private static partial Regex Namespace();

    [GeneratedRegex(
        @"^[\w ]*\bpartial (?:class|struct|interface|record(?: struct| class)?) (\w+)", RegexOptions.Multiline)]
    private static partial Regex PartialType();
}
