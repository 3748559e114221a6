using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;
using System.Xml.Linq;

namespace Buoy.Scheduler.Tests.Generated;

/// <summary>
/// Cases with something valid changed in each (<see cref="CaseMutator"/>), beside the original. Only cases that the
/// installed original decides as its newest release does (<c>agreed.txt</c>) are changed, so that what differs is ours
/// to explain; <c>mutants.txt</c> lists the seeds of the suite that differ all the same. BUOY_REWRITE=agreed finds
/// those cases anew. BUOY_MUTANTS=FIRST+COUNT (or single seeds: A,B,C) tries others, and BUOY_DIFF=folder takes each
/// difference, with a list of the most frequent ones; single seeds are made smaller before, and as "A/N" only while
/// their Nth difference stays.
/// </summary>
public sealed class MutantTests(ITestOutputHelper output)
{
    private const int SuiteCount = 60;

    [Fact]
    [Long(Tier.Compare)]
    public void Compute_ChangedCases_PlansAsTheOriginalDoes()
    {
        string folder = SharedData.Require("scheduler-cases");
        if (Environment.GetEnvironmentVariable("BUOY_REWRITE") == "agreed")
        {
            File.WriteAllLines(Beside("agreed.txt"), AgreedCases.Find(folder, output.WriteLine));
        }

        string[] agreed = File.ReadAllLines(Beside("agreed.txt"));
        (int[] seeds, int at) = Seeds();
        string? save = Environment.GetEnvironmentVariable("BUOY_DIFF");
        HashSet<int> known = [.. OriginalSimulator.Known(Beside("mutants.txt")).Select(int.Parse)];
        var found = new ConcurrentDictionary<int, (string Case, string[] Differences)>();
        int refused = 0, aborted = 0;

        // Once here: without an original it is this test that is skipped, not a part of the loop that fails.
        OriginalSimulator.Require();
        Parallel.ForEach(
            seeds, new ParallelOptions { MaxDegreeOfParallelism = 2 },
            seed =>
            {
                string name = agreed[(int)((uint)seed * 2654435761u % (uint)agreed.Length)];
                XElement cib = CaseMutator.Mutate(XElement.Load(Path.Combine(folder, "xml", name + ".xml")), seed);
                string theirs, graph;
                try
                {
                    (theirs, graph) = OriginalSimulator.Simulate(cib);
                }
                catch (InvalidOperationException e)
                {
                    Interlocked.Increment(ref e.Message.Contains("schema") ? ref refused : ref aborted);
                    return;
                }

                string[] differences = ReportComparison.Differences(theirs, graph, cib);
                if (differences.Length > 0)
                {
                    found[seed] = (name, differences);
                    if (save is not null)
                    {
                        if (at >= 0)
                        {
                            string kept = ReportComparison.Kind(differences[Math.Min(at, differences.Length - 1)]);
                            cib = CibShrinker.Shrink(
                                cib, c => Try(c).Any(d => ReportComparison.Kind(d) == kept));
                            differences = Try(cib);
                        }

                        string scores = OriginalSimulator.Simulate(cib, "-s").Report;
                        cib.Save(Path.Combine(save, $"{seed}.xml"));
                        File.WriteAllLines(
                            Path.Combine(save, $"{seed}.txt"),
                            [name, .. differences, .. ReportComparison.ScoreDifferences(scores, cib)]);
                    }
                }
            });
        if (save is not null)
        {
            File.WriteAllLines(
                Path.Combine(save, "frequent.txt"),
                found.GroupBy(f => ReportComparison.Kind(f.Value.Differences[0])).OrderByDescending(g => g.Count())
                    .Select(g => $"{g.Count()}\t{g.Key}\t{string.Join(' ', g.Select(f => f.Key).Order())}"));
        }

        output.WriteLine($"{seeds.Length} seeds from {seeds[0]}: {found.Count} differ, {refused} refused, on {aborted} "
            + $"the original aborted");
        var problems = new StringBuilder();
        foreach ((int seed, (string name, string[] differences)) in found.OrderBy(f => f.Key)
            .Where(f => !known.Contains(f.Key)))
        {
            problems.AppendLine($"seed {seed} ({name})").AppendJoin('\n', differences.Take(20)).AppendLine();
        }

        foreach (int seed in known.Where(s => seeds.Contains(s) && !found.ContainsKey(s)))
        {
            problems.AppendLine($"seed {seed} does not differ any more: take it out of mutants.txt");
        }

        Assert.True(problems.Length == 0 || save is not null, problems.ToString());
    }

    private static string[] Try(XElement cib)
    {
        try
        {
            (string report, string graph) = OriginalSimulator.Simulate(cib);
            return ReportComparison.Differences(report, graph, cib);
        }
        catch (InvalidOperationException)
        {
            return [];
        }
    }

    /// <summary>The seeds, and of single ones the difference to keep while they shrink (else -1).</summary>
    private static (int[] Seeds, int Keep) Seeds()
    {
        string asked = Environment.GetEnvironmentVariable("BUOY_MUTANTS") ?? $"0+{SuiteCount}";
        if (asked.Split('+') is [string first, string count])
        {
            return ([.. Enumerable.Range(int.Parse(first), int.Parse(count))], -1);
        }

        string[] parts = asked.Split('/');
        return ([.. parts[0].Split(',').Select(int.Parse)], parts.Length > 1 ? int.Parse(parts[1]) : 0);
    }

    private static string Beside(string file) => Path.Combine(Path.GetDirectoryName(Here())!, file);

    private static string Here([CallerFilePath] string path = "") => path;
}
