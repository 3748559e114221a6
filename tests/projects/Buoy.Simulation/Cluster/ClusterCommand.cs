using System.Diagnostics;
using System.Globalization;
using Buoy.Network.Announcing;

namespace Buoy.Simulation.Cluster;

/// <summary><c>sim --cluster</c>: stories of whole clusters.</summary>
internal static class ClusterCommand
{
    private const int Chunk = 200, Progress = 1000;

    /// <summary>The setup of a seed: what the tests run, and what a replay must run too.</summary>
    public static ClusterSetup Setup(int seed) => (seed % 5 == 4 ? ClusterSetup.ThreeNodes
        : seed % 5 == 2
            ? ClusterSetup.Witnessed with { IsWitnessStrict = seed % 10 == 2, IsWitnessALease = seed % 11 < 5 }
        : ClusterSetup.TwoNodes) with
    {
        HasSpareLink = seed % 3 == 0, TokenMs = TokenOf(seed),
        Mutation = seed % 13 == 12 ? ClusterMutation.BlocksHeartbeats : ClusterMutation.None,
    };

    /// <summary>The same with a route, a provider's API or probe, or all nodes active.</summary>
    public static ClusterSetup Routed(int seed) => Setup(seed) with
    {
        Announce = seed % 19 % 5 == 0 ? AnnounceKind.Command
            : seed % 19 % 5 == 1 ? AnnounceKind.Probe : AnnounceKind.Route,
        IsShared = seed % 19 % 5 == 2,
    };

    /// <summary>Half-broken nodes, behind each kind of router.</summary>
    public static ClusterSetup Impaired(int seed) =>
        Setup(seed) with { IsImpaired = true, RouterMemory = (RouterMemory)(seed % 23 % 3) };

    /// <summary>Half-broken nodes that are all active.</summary>
    public static ClusterSetup AllActive(int seed) => Setup(seed) with
    {
        IsImpaired = true, Announce = AnnounceKind.Route, IsShared = true,
        Order = seed % 7 < 5 ? "Optional" : "Mandatory",
    };

    /// <summary>Many changes of the configuration, on two, three and five nodes.</summary>
    public static ClusterSetup Changing(int seed) => (seed % 10 is not (3 or 8) ? Setup(seed) : Setup(seed) with
    {
        Nodes = seed % 10 == 3 ? 5 : 3, Quorum = new() { ExpectedVotes = seed % 10 == 3 ? 5 : 3 },
        WithoutQuorum = seed % 10 == 3 ? "stop" : "ignore",
    }) with { HasManyChanges = true };

    /// <summary>Most seeds have early takeovers. A longer token than this only makes the stories longer.</summary>
    private static int TokenOf(int seed) => seed % 17 < 12 ? 1500 : 300;

    /// <summary>Two nodes with a witness, whatever the seed.</summary>
    private static ClusterSetup Witnessed(int seed) => ClusterSetup.Witnessed with
    {
        IsWitnessStrict = seed % 4 != 0, HasSpareLink = seed % 3 == 0, IsWitnessALease = seed % 11 < 5,
        TokenMs = TokenOf(seed),
    };

    private static Func<int, ClusterSetup> Choose(string? kind) => kind switch
    {
        "--routed" => Routed, "--witness" => Witnessed, "--impaired" => Impaired, "--changes" => Changing,
        "--all-active" => AllActive, "--forecast" => ForecastJudge.Setup, _ => Setup,
    };

    /// <summary>The command that replays a failure needs the option too.</summary>
    private static string WithKind(string failure, string? kind) =>
        kind is null ? failure : failure.Replace("--cluster", $"--cluster {kind}", StringComparison.Ordinal);

    /// <summary>0: all held; 1: a violation, printed with its seed.</summary>
    public static int One(int seed, bool story, string? kind, int timing)
    {
        var (totals, failure, world) = ClusterStory.Run(seed, Choose(kind)(seed) with { Timing = timing });
        if (story)
        {
            ClusterStory.Tell(world, Console.Out);
        }

        Console.WriteLine(totals);
        Console.WriteLine(WithKind(failure ?? "no violation", kind));
        return failure is null ? 0 : 1;
    }

    /// <summary>
    /// For each rule that is left out: the first seed whose story is sound with the rule and breaks its invariant
    /// without. Where no drawn story does, the one that is aimed at the rule must. 0: each was caught.
    /// </summary>
    public static int Broken(int from, int seeds)
    {
        int missed = 0;
        foreach (var (name, c) in BrokenClusterTests.Cases)
        {
            bool Shows(IEnumerable<string> found) =>
                found.Any(v => v.StartsWith(c.Violation + ":", StringComparison.Ordinal));
            string? by = Enumerable.Range(from, seeds)
                .Where(s => Shows(ClusterStory.Run(s, c.Break(c.Sound)).World.Watch.Violations)
                    && ClusterStory.Run(s, c.Sound).Failure is null).Select(static s => $"seed {s}").FirstOrDefault()
                ?? Enumerable.Range(c.Seed, c.Seeds).Where(s => Shows(ClusterStory.Run(c.Break(c.Sound), c.Story, s)))
                    .Select(s => $"its own story with seed {s}, and none of {seeds} drawn ones").FirstOrDefault();
            missed += by is null ? 1 : 0;
            Console.WriteLine($"{name}: {(by is null ? "NOT CAUGHT" : $"{c.Violation}, {by}")}");
        }

        return missed == 0 ? 0 : 1;
    }

    /// <inheritdoc cref="One"/>
    public static int Many(int from, int seeds, int jobs, string? kind)
    {
        var watch = Stopwatch.StartNew();
        var totals = new ClusterTotals();
        int failed = 0;
        for (int done = 0; done < seeds; done += Chunk)
        {
            var (run, failures) = ClusterStory.Many(from + done, Math.Min(Chunk, seeds - done),
                Choose(kind), jobs);
            totals.Add(run);
            failed += failures.Count;
            failures.ForEach(f => Console.WriteLine(WithKind(f, kind)));
            if (totals.Seeds % Progress == 0 && totals.Seeds < seeds)
            {
                Console.Error.WriteLine($"{totals.Seeds} of {seeds} stories, {failed} with violations");
            }
        }

        Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"{totals}; {failed} stories with violations; {watch.Elapsed.TotalSeconds:F0} s"));
        return failed == 0 ? 0 : 1;
    }
}
