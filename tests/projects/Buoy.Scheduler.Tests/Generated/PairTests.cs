using System.Runtime.CompilerServices;
using System.Text;
using System.Xml.Linq;

namespace Buoy.Scheduler.Tests.Generated;

/// <summary>
/// Every way in which two resources meet (<see cref="PairCib"/>), beside the original. <c>pairs.txt</c> lists those
/// that differ; it is exact in both directions. The suite takes every thirteenth; BUOY_PAIRS=FIRST/STEP takes others
/// (0/1: all), BUOY_REWRITE=pairs lists anew, and BUOY_DIFF=folder takes the clusters of new differences there.
/// </summary>
public sealed class PairTests(ITestOutputHelper output)
{
    [Fact]
    [Long(Tier.Compare)]
    public void Compute_TwoResources_PlansAsTheOriginalDoes()
    {
        string[] step = (Environment.GetEnvironmentVariable("BUOY_PAIRS") ?? "0/13").Split('/');
        (int first, int every) = (int.Parse(step[0]), int.Parse(step[1]));
        string list = Path.Combine(Path.GetDirectoryName(Here())!, "pairs.txt");
        HashSet<string> known = OriginalSimulator.Known(list);
        (string Name, XElement Cib)[] pairs = [.. Pairs().Where((_, i) => i % every == first)];
        IReadOnlyList<OriginalAnswer> answers = OriginalSimulator.Ask([.. pairs.Select(p => p.Cib)]);
        var problems = new StringBuilder();
        var differing = new List<string>();
        for (int i = 0; i < pairs.Length; i++)
        {
            (string name, XElement cib) = pairs[i];
            string[] differences = [.. ReportComparison.Differences(answers[i].Report, answers[i].Graph, cib)
                .Where(d => OriginalSimulator.IsNewest || !IsOldWord(d))];
            if (differences.Length > 0)
            {
                differing.Add(name);
            }

            if (differences.Length > 0 != known.Contains(name))
            {
                problems.AppendLine(name).AppendJoin('\n', differences.Take(12)).AppendLine();
                if (Environment.GetEnvironmentVariable("BUOY_DIFF") is { } folder)
                {
                    cib.Save(Path.Combine(folder, $"pair{i}.xml"));
                }
            }
        }

        output.WriteLine($"{pairs.Length} pairs: {differing.Count} differ");
        if (Environment.GetEnvironmentVariable("BUOY_REWRITE") == "pairs")
        {
            File.WriteAllLines(list, differing.Select(d => $"{d}\tboth\t"));
            output.WriteLine(problems.ToString());
            return;
        }

        Assert.True(problems.Length == 0, $"{problems}\n(no difference shown: take it out of pairs.txt)");
    }

    private static IEnumerable<(string Name, XElement Cib)> Pairs() =>
        from a in PairCib.Kinds
        from b in PairCib.Kinds
        from relation in PairCib.Relations
        from happens in PairCib.Events
        select ($"{a}, {b}: {relation}; {happens}", PairCib.Make(a, b, relation, happens));

    /// <summary>
    /// 3.0 has another word for why something cannot migrate (scheduler case 11-a-then-bm-b-move-a-clone-starting).
    /// </summary>
    private static bool IsOldWord(string difference) =>
        (difference.StartsWith("summary + * Move ", StringComparison.Ordinal) && difference.Contains(" unmigrateable "))
        || (difference.StartsWith("summary - * Move ", StringComparison.Ordinal)
            && difference.Contains(" unrunnable "));

    private static string Here([CallerFilePath] string path = "") => path;
}
