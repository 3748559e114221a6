using System.CommandLine;
using System.Runtime.InteropServices;
using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests.Bench;

/// <summary>
/// <c>./buoy bench site</c>: each <see cref="SiteRow"/> on Buoy and on two HAProxy processes, loaded by turns.
/// </summary>
internal static class SiteBench
{
    public static int Run(string[] args)
    {
        var all = SiteRow.All();
        var rows = new Option<string>("--workloads", "-w")
        {
            DefaultValueFactory = _ => string.Join(',', all.Select(static r => r.Name)), HelpName = "NAME,…",
        };
        var rounds = new Option<int>("--rounds", "-r") { DefaultValueFactory = _ => 7 };
        var seconds = new Option<double>("--seconds", "-s") { DefaultValueFactory = _ => 0.7 };
        var threads = new Option<int>("--threads", "-t") { DefaultValueFactory = _ => 1 };
        var connections = new Option<int>("--connections", "-c") { DefaultValueFactory = _ => 20 };
        var rate = new Option<int>("--rate")
        {
            DefaultValueFactory = _ => 3000, Description = "requests per second; 0 = as many as are served",
        };
        var newest = new Option<string>("--newest") { Description = "newest.sh: its HAProxy and its OpenSSL" };
        var own = new Option<string>("--ours") { Description = "how Buoy is run; {cfg} is the configuration's path" };
        var before = new Option<string>("--before")
        {
            Description = "another build of Buoy, measured in the same run", HelpName = "PROGRAM",
        };
        var table = new Option<string>("--table")
        {
            DefaultValueFactory = _ => "site", Description = "the table that ./buoy bench figures writes",
        };
        var root = new Command("site", "Measures the balancer with logs and rules, beside HAProxy. Needs root.")
        {
            rows, rounds, seconds, threads, connections, rate, newest, own, before, table,
        };
        root.SetAction(p =>
        {
            var chosen = p.GetValue(rows)!.Split(',').Select(name => Array.Find(all, r => r.Name == name)
                ?? throw new LabException($"no workload '{name}'; --help lists them")).ToList();
            string? loader = p.GetValue(newest);
            string CommandOf(string program) =>
                (loader is null ? "" : "env NEWEST_PROGRAM=") + $"{program} {loader} balancer -db -f {{cfg}}";
            string ours = p.GetValue(own) ?? CommandOf(LabTools.Measured);
            string[] commands = [ours, .. Enumerable.Repeat($"{loader} -db -f {{cfg}}", loader is null ? 0 : 2)];
            if (p.GetValue(before) is { } earlier)
            {
                commands = loader is not null ? [.. commands, CommandOf(Path.GetFullPath(earlier))]
                    : throw new LabException("--before needs HAProxy, which tests/originals.sh installs");
            }

            int cpus = Environment.ProcessorCount, n = p.GetValue(threads);
            Console.WriteLine($"HAProxy: {loader ?? "not installed"}. Pairs are Buoy / HAProxy.\n\n"
                + "| workload | CPU ratio | (noise) | CPU µs | p99.9 µs | memory MB | requests/s |\n"
                + "| --- | --- | --- | --- | --- | --- | --- |");
            foreach (var row in chosen)
            {
                var setting = new BenchSide.Setting(n, $"0-{Math.Min(n, cpus) - 1}", $"{cpus - 1}")
                {
                    Site = (row, p.GetValue(rate), p.GetValue(connections)),
                };
                Compare(p.GetValue(table)!, row.Name, commands, setting, p.GetValue(rounds), p.GetValue(seconds));
            }
        });
        return BalancerBench.Invoke(root, args);
    }

    private static void Compare(
        string table, string row, string[] commands, BenchSide.Setting setting, int rounds, double seconds)
    {
        const int Before = 3;
        string[] names = [BenchTable.Ours, BenchTable.Haproxy, BenchTable.Again, "before"];
        var sides = new List<BenchSide>();
        using var interrupted = BalancerBench.OnSignal(PosixSignal.SIGINT, sides);
        using var terminated = BalancerBench.OnSignal(PosixSignal.SIGTERM, sides);
        try
        {
            foreach (var (name, command) in names.Zip(commands))
            {
                sides.Add(new BenchSide(name, command, setting));
                _ = sides[^1].MeasureSite(seconds); // fills pools and caches
            }

            var found = sides.ConvertAll(static _ => new List<(double Cpu, long[] Times)>());
            for (int turn = 0; turn < rounds * sides.Count; turn++)
            {
                // Another one is first in each round.
                int i = (turn + (turn / sides.Count)) % sides.Count;
                found[i].Add(sides[i].MeasureSite(seconds));
            }

            if (sides.Count > 1)
            {
                void Record(string column, IEnumerable<double> of) => FigureLog.Record(table, $"`{row}`", column, of);
                Record("CPU time", FigureLog.Ratios(found[0], found[1], static f => f.Cpu));
                Record("noise", FigureLog.Ratios(found[2], found[1], static f => f.Cpu));
                Record("p99.9", FigureLog.Ratios(found[0], found[1], static f => At(0.999, f.Times)));
                Record("memory", [(double)sides[0].Memory("Rss:") / sides[1].Memory("Rss:")]);
            }

            string Ratio(int i) =>
                sides.Count == 1 ? "" : $"{At(0.5, found[i].Zip(found[1], static (a, b) => a.Cpu / b.Cpu)):F2}";
            void Print(string title, int side)
            {
                string Pair(Func<int, string> of) => sides.Count == 1 ? of(side) : $"{of(side)} / {of(1)}";
                Console.WriteLine($"| {title} | " + string.Join(
                    " | ", Ratio(side), Ratio(2), Pair(i => $"{At(0.5, found[i].Select(static f => f.Cpu)):F1}"),
                    Pair(i => $"{At(0.999, found[i].SelectMany(static f => f.Times))}"),
                    Pair(i => $"{sides[i].Memory("Rss:") / 1e6:F0}"),
                    Pair(i => $"{found[i].Average(static f => f.Times.Length) / seconds:F0}")) + " |");
            }

            Print(row, 0);
            if (sides.Count > Before)
            {
                Print($"{row}, before", Before);
            }
        }
        finally
        {
            sides.ForEach(static s => s.Dispose());
        }
    }

    private static T At<T>(double share, IEnumerable<T> values)
    {
        T[] sorted = [.. values.Order()];
        return sorted[(int)(sorted.Length * share)];
    }
}
