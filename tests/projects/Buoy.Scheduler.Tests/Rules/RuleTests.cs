using System.Runtime.CompilerServices;
using System.Xml.Linq;
using Buoy.Scheduler.Output;
using Buoy.Scheduler.Tests.Generated;

namespace Buoy.Scheduler.Tests.Rules;

/// <summary>
/// One small cluster for each rule of the scheduler, and what the original makes of it. A file is a chapter of
/// design/scheduler.md; a case is a title after <c>==</c>, the cluster (<see cref="SmallCluster"/>), and after
/// <c>--</c> the plan: the lines of the transition summary, then each action with those it waits for. <c>show
/// scores</c> and <c>show status</c> among the cluster's lines ask for those too; <c>show report</c> is all that
/// crm_simulate prints instead. <c>since 3.0</c>: what Debian's older release decides otherwise. <c>until 2.1</c>:
/// what 3.0.3 gets wrong. BUOY_REWRITE=rules asks the installed original anew, =rules:new for those without a plan.
/// </summary>
public sealed class RuleTests
{
    public static TheoryData<string, string> Titles =>
        new(Files().SelectMany(f => Read(f).Select(c => (Path.GetFileNameWithoutExtension(f), c.Title))));

    [Theory]
    [MemberData(nameof(Titles))]
    public void Create_SmallCluster_PlansAsRecorded(string chapter, string title)
    {
        RuleCase rule = Read(Path.Combine(Folder(), chapter + ".txt")).First(c => c.Title == title);
        Assert.Equal(rule.Plan, Ours(rule));
    }

    /// <summary>The command reads and records less than a report whose CIB is kept.</summary>
    [Fact]
    public void CrmSimulate_OfEachCluster_PrintsTheWholeReport() => Assert.All(Clusters(), c =>
    {
        var text = new StringWriter();
        CrmSimulate.Run(
            ["-Sp"], WideCib.Now, PosixRegex.Match, _ => new StringReader(c.Cib.ToString()), (_, _) => { }, text.Write);
        Assert.Equal(SimulateReport.Create(c.Cib, WideCib.Now, PosixRegex.Match).Text, text.ToString());
    });

    [Fact]
    public void Files_AreChaptersOfTheDesign()
    {
        string design = Path.Combine(Buoy.Tests.SharedData.Repository, "docs/dev/design/scheduler.md");
        string[] chapters = [.. File.ReadLines(design).Where(l => l.StartsWith('#'))
            .Select(l => l.TrimStart('#').Trim().ToLowerInvariant().Replace(' ', '-'))];
        Assert.Empty(Files().Select(f => Path.GetFileNameWithoutExtension(f)).Except(chapters));
    }

    [Fact]
    public void Titles_OfAFile_AreDifferent() => Assert.Empty(
        Files().SelectMany(f => Read(f).GroupBy(c => c.Title).Where(g => g.Count() > 1).Select(g => $"{f}: {g.Key}")));

    /// <summary>One in five: the original takes its time. BUOY_RULES=all compares all of them.</summary>
    [Fact]
    [Long(Tier.Reference)]
    public void Plans_AreTheOriginals()
    {
        OriginalSimulator.Require();
        string? asked = Environment.GetEnvironmentVariable("BUOY_REWRITE");
        bool rewrite = asked is "rules" or "rules:new";
        int step = rewrite || Environment.GetEnvironmentVariable("BUOY_RULES") == "all" ? 1 : 5, number = 0;
        var differing = new List<string>();
        foreach (string file in Files())
        {
            RuleCase[] cases = [.. Read(file)];
            int[] open = [.. Enumerable.Range(0, cases.Length).Where(i => number++ % step == 0
                && !(asked == "rules:new" && cases[i].Plan.Count > 0)
                && cases[i].HoldsForOriginal)];
            IReadOnlyList<OriginalAnswer> answers = OriginalSimulator.Ask([.. open.Select(i => cases[i].Cib())]);
            for (int i = 0; i < open.Length; i++)
            {
                RuleCase rule = cases[open[i]];
                string scores = rule.ShowsScores ? OriginalSimulator.Simulate(rule.Cib(), "-s").Report : "";
                RuleCase theirs = rule with { Plan = Theirs(rule, answers[i], scores) };
                if (!theirs.Plan.SequenceEqual(rule.Plan))
                {
                    differing.Add($"{Path.GetFileName(file)}: {rule.Title}");
                    cases[open[i]] = theirs;
                }
            }

            if (rewrite)
            {
                File.WriteAllText(file, string.Join('\n', cases.AsEnumerable()));
            }
        }

        Assert.True(rewrite || differing.Count == 0, string.Join('\n', differing));
    }

    private static string[] Ours(RuleCase rule)
    {
        SimulateReport report = SimulateReport.Create(rule.Cib(), WideCib.Now, PosixRegex.Match);
        return rule.Describe(report.Text, report.Scores, XElement.Parse(GraphXml.Write(report.Transition)));
    }

    private static string[] Theirs(RuleCase rule, OriginalAnswer answer, string scores) => answer.ExitCode == 0
        ? rule.Describe(answer.Report, scores, XElement.Parse(answer.Graph))
        : [answer.Report.ReplaceLineEndings(" ")];

    /// <summary>The clusters of all cases.</summary>
    internal static IEnumerable<(string Title, XElement Cib)> Clusters() =>
        Files().SelectMany(Read).Select(c => (c.Title, c.Cib()));

    private static IEnumerable<string> Files() => Directory.GetFiles(Folder(), "*.txt").Order(StringComparer.Ordinal);

    private static IEnumerable<RuleCase> Read(string file) => RuleCase.Read(File.ReadAllLines(file));

    private static string Folder([CallerFilePath] string path = "") => Path.GetDirectoryName(path)!;
}
