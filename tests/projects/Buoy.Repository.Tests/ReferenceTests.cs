using System.Reflection;
using System.Text.RegularExpressions;
using Buoy.Catalog;
using Buoy.Composition;
using Buoy.Control;
using Buoy.Metrics;
using Buoy.Service.Verdicts;

namespace Buoy.Repository.Tests;

/// <summary>commands.md lists all that the program has. BUOY_REWRITE=reference writes its tables anew.</summary>
public sealed class ReferenceTests
{
    private const BindingFlags Hidden = BindingFlags.Static | BindingFlags.NonPublic;
    private static readonly string Page = Path.Combine(SharedData.Repository, "docs/reference/commands.md");

    /// <summary>The last one has no finding, because there is no verdict without the scheduler.</summary>
    private static IEnumerable<string> Reasons => Enum.GetValues<Reason>().Where(r => r != Reason.None)
        .Select(r => Finding.Warning(r, "").Label).Append("scheduler_fails");

    [Fact]
    public void Tables_OfCommandsAgentsAndMetrics_AreThoseOfTheProgram()
    {
        var tables = new Dictionary<string, string>
        {
            ["commands"] = Table(["command", "what it does"],
                    CommandTree.All.Select(w => Row($"`{w.Usage}`", w.Summary)))
                + $"\nIt also acts as these programs, as its first word or under their name: {Code(Commands.Names)}.\n",
            ["agents"] = string.Join('\n', BuiltInAgents.All.Select(a => $"### {a.Name}\n{a.Long}\n\n"
                + Table(["parameter", "default", "meaning"], a.Parameters.Select(p =>
                    Row($"`{p.Name}`", p.IsRequired ? "required" : p.Default ?? "", p.Explanation))))),
            ["metrics"] = Table(["metric", "type", "labels", "meaning"], AllMetrics().Select(m =>
                Row($"`{m.Name}`", m.Kind.ToString().ToLowerInvariant(), Code(m.Labels), m.Help))),
            ["reasons"] = Table(["reason", "meaning"], Reasons.Select(r => Row($"`{r}`", MeaningOf(r)))),
        };
        string wanted = Regex.Replace(File.ReadAllText(Page), @"(?s)(<!-- generated: (\w+) -->\n).*?(?=<!-- end)",
            m => $"{m.Groups[1]}\n{tables[m.Groups[2].Value]}\n");
        if (Environment.GetEnvironmentVariable("BUOY_REWRITE") == "reference")
        {
            File.WriteAllText(Page, wanted);
        }

        Assert.True(wanted == File.ReadAllText(Page), "commands.md is out of date: BUOY_REWRITE=reference");
    }

    [Fact]
    public void JsonFields_OfTheStatus_HaveARow()
    {
        string chapter = File.ReadAllText(Page).Split("\n## The status as JSON\n")[1].Split("\n## ")[0];
        var rows = Regex.Matches(chapter, @"(?m)^\| `(\w+)` \|").Select(static m => m.Groups[1].Value);
        Assert.Equal(JsonFields.Status.Properties.Select(static p => p.Name).Order(), rows.Order());
    }

    [Fact]
    public void Reasons_OfTheStatus_HaveAMeaning() => Assert.Equal([], Reasons.Where(r => MeaningOf(r) == ""));

    [Theory]
    [InlineData("reference/settings", "Environment", @"""(BUOY_[A-Z_]+)(?<!_FDS?)""", "`{0}`")]
    [InlineData("reference/commands", "Metrics", @"""(buoy_[a-z_]+)"",\s+[""M]", "`{0}`")]
    [InlineData("reference/commands", "Log messages", @"\[LoggerMessage\((?:EventId = )?(\d+)", "\n| {0} |")]
    public void Names_InTheSources_AreListed(string page, string chapter, string pattern, string entry) => Lists(
        page, chapter,
        Directory.EnumerateFiles(Path.Combine(SharedData.Repository, "src"), "*.cs", SearchOption.AllDirectories)
            .Where(f => !Regex.IsMatch(f, "/src/(.*/obj|Buoy.Features/Demo/Lab)/"))
            .SelectMany(f => Regex.Matches(File.ReadAllText(f), pattern))
            .Select(m => string.Format(null, entry, m.Groups[1])));

    [Fact]
    public void Topics_OfTheController_AreListed() => Lists("reference/commands", "Log messages",
        Enum.GetValues<Cluster.Controller.LogTopic>().Select(static topic => $"\n| {(int)topic} |"));

    [Fact]
    public void Events_OfAFloatingIP_AreListed() => Lists("reference/commands", "Log messages",
        Enum.GetValues<Network.Floating.AddressNotice>().Select(Network.Floating.NoticeNames.Of)
            .Concat(Enum.GetValues<Network.Guard.GuardNotice>().Select(Network.Floating.NoticeNames.Of))
            .Select(name => $"`{name}`"));

    [Fact]
    public void ExitCodes_OfTheDaemonsAnswers_AreListed() =>
        Lists("reference/commands", "Exit codes",
            typeof(ControlStatus).GetFields().Select(f => $"\n| {f.GetRawConstantValue()} |"));

    /// <summary>The code has only the names, so a meaning is written on the page and kept from there.</summary>
    private static string MeaningOf(string reason) => Regex.Match(
        File.ReadAllText(Page).Split("<!-- generated: reasons")[1].Split("<!-- end")[0],
        $@"\| `{reason}` \| (.*) \|").Groups[1].Value;

    private static void Lists(string page, string chapter, IEnumerable<string> entries)
    {
        string text = File.ReadAllText(Path.Combine(SharedData.Repository, "docs", page + ".md"))
            .Split($"\n## {chapter}\n")[1].Split("\n## ")[0];
        var all = entries.ToHashSet();
        Assert.NotEmpty(all);
        Assert.Equal([], all.Where(e => !text.Contains(e, StringComparison.Ordinal)));
    }

    internal static IEnumerable<Metric> AllMetrics()
    {
        var balancer = (Array)Type.GetType("Buoy.Balancer.Metrics.BuoyMetrics, Buoy.Balancer")!
            .GetField("All", Hidden)!.GetValue(null)!;
        return typeof(Shell.Metrics.ClusterMetrics).GetFields(Hidden).Select(f => f.GetValue(null))
            .Concat(Type.GetType("Buoy.Features.Traffic.TrafficMetrics, Buoy.Features")!.GetFields(Hidden)
                .Select(f => f.GetValue(null)))
            .Concat(balancer.Cast<System.Runtime.CompilerServices.ITuple>().Select(t => t[0]))
            .Concat(Type.GetType("Buoy.Balancer.Extensions.Quic.QuicMetrics, Buoy.Balancer")!.GetFields(Hidden)
                .SelectMany(f => f.GetValue(null) as object?[] ?? [f.GetValue(null)])).OfType<Metric>();
    }

    private static string Table(string[] head, IEnumerable<string> rows) =>
        Row(head) + Row([.. head.Select(_ => "---")]) + string.Concat(rows);

    private static string Row(params string[] cells) =>
        $"| {string.Join(" | ", cells.Select(c => c.Replace("|", "\\|", StringComparison.Ordinal)))} |\n";

    private static string Code(IEnumerable<string> names) => string.Join(", ", names.Select(n => $"`{n}`"));
}
