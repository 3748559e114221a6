using System.Runtime.CompilerServices;
using System.Text;
using Buoy.Scheduler.Tests.Generated;
using Buoy.Scheduler.Tests.Rules;

namespace Buoy.Scheduler.Tests.Made;

/// <summary>
/// Made-up clusters (<see cref="ClusterMaker"/>) beside the newest release of the original: status, summary, actions
/// and the orderings between them. <c>differing.txt</c> has the seeds of the suite that differ, each with its cause; it
/// is exact in both directions. BUOY_CLUSTERS=FIRST+COUNT tries others and counts the differences by their first line;
/// BUOY_CLUSTERS=SEED,SEED… makes single ones as small as they get, ready to become a case in <c>Rules</c>.
/// BUOY_DIFF=FOLDER takes each cluster that differs, as lines and as a CIB.
/// </summary>
public sealed class MadeClusterTests(ITestOutputHelper output)
{
    private const int SuiteCount = 150, Together = 250, ShownAtMost = 5;

    [Fact]
    [Long(Tier.Compare)]
    public void Compute_MadeUpClusters_PlansAsTheOriginalDoes()
    {
        Assert.SkipUnless(
            OriginalSimulator.IsNewest,
            "there is no root with the newest originals beside the repository (tests/originals.sh makes it)");
        string? asked = Environment.GetEnvironmentVariable("BUOY_CLUSTERS");
        int[] seeds = Seeds(asked ?? $"0+{SuiteCount}");
        HashSet<int> known = asked is not null ? []
            : [.. OriginalSimulator.Known(Beside("differing.txt")).Select(int.Parse)];
        Dictionary<int, Verdict> verdicts = seeds.Chunk(Together)
            .SelectMany(some => some.Zip(Verdict.Of([.. some.Select(ClusterMaker.Make)]))).ToDictionary();
        Dictionary<int, Verdict> differing = verdicts.Where(v => v.Value.Differences.Length > 0).ToDictionary();
        Count("without bundles, remote and guest nodes", [.. verdicts.Values.Where(v => !v.HasRemotes)]);
        Count("with them", [.. verdicts.Values.Where(v => v.HasRemotes)]);
        foreach (var kind in differing.GroupBy(d => ReportComparison.Kind(d.Value.Differences[0]), d => d.Key)
            .OrderByDescending(g => g.Count()))
        {
            output.WriteLine($"{kind.Count()}\t{kind.Key}\t{string.Join(' ', kind.Take(ShownAtMost))}");
        }

        var problems = new StringBuilder();
        bool onlyCounts = asked?.Contains('+') == true;
        foreach ((int seed, Verdict whole) in differing.Where(d => !known.Contains(d.Key))
            .Take(asked is null ? ShownAtMost : int.MaxValue))
        {
            Verdict verdict = onlyCounts ? whole : Shrunk(whole);
            problems.AppendLine($"seed {seed}\n{verdict}");
            if (Environment.GetEnvironmentVariable("BUOY_DIFF") is { } folder)
            {
                File.WriteAllText(Path.Combine(folder, $"{seed}.txt"), verdict.ToString());
                SmallCluster.Read(verdict.Lines).Save(Path.Combine(folder, $"{seed}.xml"));
            }
        }

        foreach (int seed in known.Where(s => !differing.ContainsKey(s)))
        {
            problems.AppendLine($"seed {seed} does not differ any more: take it out of differing.txt");
        }

        Assert.True(problems.Length == 0 || onlyCounts, problems.ToString());
    }

    private void Count(string which, Verdict[] all) => output.WriteLine(
        $"{which}: of {all.Count(v => v.IsJudged)} clusters {all.Count(v => v.Differences.Length > 0)} differ, "
        + $"{all.Count(v => v.DiffersInDecisions)} in decisions, {all.Count(v => v.DiffersInExecution)} in what is "
        + $"executed; on {all.Count(v => !v.IsJudged)} more the original gives up or waits for itself, "
        + $"and ours comes to rest on {all.Count(v => !v.IsJudged && v.ComesToRest)} of those");

    private static Verdict Shrunk(Verdict whole)
    {
        string kind = ReportComparison.Kind(whole.Differences[0]);
        var shrinker = new LineShrinker(
            lines => Verdict.Of([lines]).Single().Differences.Any(d => ReportComparison.Kind(d) == kind));
        return Verdict.Of([shrinker.Shrink(whole.Lines)]).Single();
    }

    private static int[] Seeds(string text) => text.Split('+') is [string first, string count]
        ? [.. Enumerable.Range(int.Parse(first), int.Parse(count))]
        : [.. text.Split(',').Select(int.Parse)];

    private static string Beside(string file) => Path.Combine(Path.GetDirectoryName(Here())!, file);

    private static string Here([CallerFilePath] string path = "") => path;
}
