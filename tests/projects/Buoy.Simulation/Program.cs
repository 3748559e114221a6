using System.Diagnostics;
using System.Globalization;
using Buoy.Simulation.Cluster;

namespace Buoy.Simulation;

/// <summary><c>sim</c> runs seeds; every other command line is the test runner's.</summary>
internal static class Program
{
    private const int Chunk = 500;
    private const string Usage =
        "usage: sim --seeds N [--from S] [--jobs N] | sim --seed S [--trace]   (--brief: as the tests run them)\n"
        + "       sim --cluster --seeds N [--from S] [--jobs N] | sim --cluster --seed S [--story]   (whole nodes;\n"
        + "         --witness: two, with a witness; --broken: rules left out, each with the seed that catches it;\n"
        + "         --routed: behind a router or a cloud provider; --impaired: with half-broken nodes;\n"
        + "         --all-active: those behind a router that sends to all of them;\n"
        + "         --changes: with many changes of the configuration, on up to five nodes;\n"
        + "         --forecast: the successor that the status names, against the one that serves;\n"
        + "         --timing N: the faults of --seed with other delays)\n"
        + "       sim --cases [--rewrite]";

    public static int Main(string[] args)
    {
        if (args is ["sim", "--cases", .. var words] && words is [] or ["--rewrite"])
        {
            return Cases(words.Length > 0);
        }

        if (args is ["sim", .. var rest])
        {
            return Simulate(rest);
        }

        return args.Any(a => a is "-automated" or "@@")
            ? Xunit.Runner.InProc.SystemConsole.ConsoleRunner.Run(args).GetAwaiter().GetResult()
            : Xunit.MicrosoftTestingPlatform.TestPlatformTestFramework.RunAsync(
                args, SelfRegisteredExtensions.AddSelfRegisteredExtensions).GetAwaiter().GetResult();
    }

    /// <summary>All scenario files; 0 = each gave its trace.</summary>
    private static int Cases(bool rewrite)
    {
        int failed = 0;
        foreach (string path in Directory.GetFiles(CaseTests.Folder, "*.case").Order(StringComparer.Ordinal))
        {
            var file = new CaseFile(File.ReadAllText(path));
            string trace = file.Run();
            bool same = trace == file.Expected;
            bool sound = !trace.Contains("VIOLATION", StringComparison.Ordinal);
            if (rewrite && sound && !same)
            {
                File.WriteAllText(path, file.With(trace));
            }

            failed += sound && (same || rewrite) ? 0 : 1;
            Console.WriteLine($"{(sound ? same ? "same     " : rewrite ? "rewritten" : "DIFFERS  " : "VIOLATION")} "
                + $"{Path.GetFileName(path)}");
        }

        return failed == 0 ? 0 : 1;
    }

    /// <summary>0: every invariant held; 1: a violation, printed with its seed; 2: a wrong command line.</summary>
    private static int Simulate(string[] args)
    {
        int seeds = 500;
        int from = 1;
        int jobs = 0, timing = 0;
        int? one = null;
        bool trace = false;
        bool brief = false;
        bool cluster = false;
        string? kind = null;
        bool broken = false;
        for (int i = 0; i < args.Length; i++)
        {
            if (args[i] is "--trace" or "--story" or "--brief" or "--cluster" or "--witness" or "--broken"
                or "--routed" or "--impaired" or "--changes" or "--all-active" or "--forecast")
            {
                trace |= args[i] is "--trace" or "--story";
                brief |= args[i] == "--brief";
                cluster |= args[i] == "--cluster";
                broken |= args[i] == "--broken";
                kind = args[i] is "--witness" or "--routed" or "--impaired" or "--changes" or "--all-active"
                    or "--forecast" ? args[i] : kind;
                continue;
            }

            if (i + 1 == args.Length || !int.TryParse(args[i + 1], NumberStyles.None, CultureInfo.InvariantCulture,
                out int value) || args[i] is not ("--seeds" or "--from" or "--seed" or "--jobs" or "--timing"))
            {
                Console.Error.WriteLine($"sim: '{string.Join(' ', args[i..])}' is not understood\n{Usage}");
                return 2;
            }

            i++;
            _ = args[i - 1] switch { "--seeds" => seeds = value, "--from" => from = value, "--jobs" => jobs = value,
                "--timing" => timing = value, _ => (one = value).Value };
        }

        if ((trace || timing > 0) && one is null)
        {
            Console.Error.WriteLine($"sim: --trace, --story and --timing need --seed\n{Usage}");
            return 2;
        }

        if (broken && (!cluster || kind is not null || one is not null))
        {
            Console.Error.WriteLine($"sim: --broken goes with --cluster, --seeds and --from\n{Usage}");
            return 2;
        }

        if (broken)
        {
            return ClusterCommand.Broken(from, seeds);
        }

        if (cluster)
        {
            return one is { } story ? ClusterCommand.One(story, trace, kind, timing)
                : ClusterCommand.Many(from, seeds, jobs, kind);
        }

        return one is { } seed ? One(seed, trace, brief) : Many(from, seeds, brief, jobs);
    }

    private static int One(int seed, bool trace, bool brief)
    {
        var (totals, failure) = SeedRun.Run(seed, Mutation.None, out var simulation, brief);
        if (trace)
        {
            SeedRun.Trace(simulation, Console.Out);
        }

        Console.WriteLine($"seed {seed}: {totals}; trace {TraceHash.Of(simulation):x16}");
        Console.WriteLine(failure ?? "no violation");
        return failure is null ? 0 : 1;
    }

    private static int Many(int from, int seeds, bool brief, int jobs)
    {
        var watch = Stopwatch.StartNew();
        var totals = SeedTotals.None;
        int failed = 0;
        for (int done = 0; done < seeds; done += Chunk)
        {
            var (run, failures) = SeedRun.Many(from + done, Math.Min(Chunk, seeds - done), brief, jobs);
            totals += run;
            failed += failures.Count;
            failures.ForEach(Console.WriteLine);
        }

        Console.WriteLine($"{seeds} seeds from {from}: {totals}; {failed} seeds with violations; "
            + $"{watch.Elapsed.TotalSeconds:F0} s");
        return failed == 0 ? 0 : 1;
    }
}
