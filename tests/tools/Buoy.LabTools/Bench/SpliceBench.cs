using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Buoy.Features.Demo;
using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests.Bench;

/// <summary>
/// <c>./buoy bench splice-cost</c>: processor time of connections that the kernel passes on, beside HAProxy's, which
/// splices too. Client, balancer and server are hosts of one segment, and the kernel's work for a packet counts for
/// whoever runs at that moment: so all of them are measured, and what the straight way to the server takes is
/// subtracted.
/// </summary>
internal static class SpliceBench
{
    /// <summary>Until a stream that never rests is handed over and has its full speed, s.</summary>
    private const double WarmSeconds = 1.5;

    private const int ServerPort = 9000;

    private static readonly (string Name, string Unit, int Connections, double Scale)[] s_works =
    [
        ("down", "ms/GB", 4, 1e9 / 1e3), ("up", "ms/GB", 4, 1e9 / 1e3), ("echo", "us/round trip", 32, 1),
        ("connect", "us/connection", 32, 1),
    ];

    public static int Run(string[] args)
    {
        var rounds = new Option<int>("--rounds", "-r") { DefaultValueFactory = _ => 5, HelpName = "N" };
        var seconds = new Option<double>("--seconds", "-s") { DefaultValueFactory = _ => 2, HelpName = "S",
            Description = "per measurement" };
        var other = new Option<string>("--other")
        {
            HelpName = "COMMAND", DefaultValueFactory = _ => "haproxy -db -f {cfg}",
            Description = "what to compare with; {cfg} is the configuration's path",
        };
        var root = new Command("splice-cost", "Processor time of connections that the kernel passes on. Needs root.")
        {
            rounds, seconds, other,
        };
        int status = 0;
        root.SetAction(p => status = Compare(p.GetValue(rounds), p.GetValue(seconds), p.GetValue(other)!));
        int usage = BuoyWord.Parse(root, args).Invoke();
        return usage != 0 ? usage : status;
    }

    private static int Compare(int rounds, double seconds, string other)
    {
        string program = LabTools.Measured, folder = Directory.CreateTempSubdirectory("buoy-bench-").FullName;
        try
        {
            var files = ExampleFiles.Load();
            using var world = LabWorld.Create(
                program, files with { HaproxyCfg = Config("*:6443") + Unspliced }, shared: LabTools.Home);
            _ = world.InHost("client", ["sh", "-c", "echo 1 >/proc/sys/net/ipv4/tcp_tw_reuse"]);
            string backend = $"{world.Network.Server(1)}:{ServerPort}";
            var server = world.StartInHost(LabNetwork.Servers[0], [LabTools.Self, "benchbackend", backend]);
            _ = server.StandardOutput.ReadLine();
            Process Rival(int number)
            {
                string file = Path.Combine(folder, $"{number}.cfg");
                File.WriteAllText(file, Config($"{world.Network.Server(number)}:6443"));
                return world.StartInHost(LabNetwork.Servers[number - 1],
                    [LabTools.Deployed, .. other.Replace("{cfg}", file, StringComparison.Ordinal).Split(' ')]);
            }

            (string Name, string To, Func<int> Pid)[] ways =
            [
                ("straight", backend, () => 0),
                ("haproxy", $"{world.Network.Server(2)}:6443", Of(Rival(2))),
                ("again", $"{world.Network.Server(3)}:6443", Of(Rival(3))),
                ("buoy", $"{world.Network.Vip}:6443", () => world.NodePid(world.OwnerNodes()[0])),
                ("sockets", $"{world.Network.Vip}:6444", () => world.NodePid(world.OwnerNodes()[0])),
            ];
            Serve(world, files.ClusterCrm.Replace(" nic=", " protection=on nic=", StringComparison.Ordinal));
            int[] softirqs = SoftirqThreads();
            Console.WriteLine($"{"workload",-10}{"unit",-16}" + string.Concat(ways.Select(w => $"{w.Name,10}"))
                + $"{"buoy/haproxy",14}{"noise",8}{"p99",8}{"errors",8}");
            foreach (var (name, unit, connections, scale) in s_works)
            {
                var found = ways.Select(static _ => new List<double>()).ToArray();
                var slow = ways.Select(static _ => new List<double>()).ToArray();
                long errors = 0;
                for (int round = 0; round < rounds; round++)
                {
                    for (int i = 0; i < ways.Length; i++)
                    {
                        int way = (i + round) % ways.Length;
                        var (_, to, pid) = ways[way];
                        var (cost, p99, failed) = Measure(world, name, to, connections, seconds, () =>
                            Used(server.Id) + (pid() is > 0 and var p ? Used(p) : 0) + softirqs.Sum(Used));
                        found[way].Add(cost * scale);
                        slow[way].Add(p99);
                        errors += failed;
                    }
                }

                double[] medians = [.. found.Select(Median)];
                double Part(int way) => medians[way] - medians[0];
                foreach (var (way, column) in ((int, string)[])[(3, "added CPU time"), (2, "noise")])
                {
                    FigureLog.Record("splice-cost", $"`{name}`", column,
                        errors > 0 ? [] : FigureLog.Ratios(found[way], found[1], cost => cost - medians[0]));
                }

                Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{name,-10}{unit,-16}{medians[0],10:F1}")
                    + string.Concat(Enumerable.Range(1, ways.Length - 1).Select(w =>
                        string.Create(CultureInfo.InvariantCulture, $"{Part(w),10:F1}")))
                    + string.Create(CultureInfo.InvariantCulture,
                        $"{Part(3) / Part(1),14:F2}{Part(2) / Part(1),8:F2}")
                    + (Median(slow[4]) > 0
                        ? string.Create(CultureInfo.InvariantCulture, $"{Median(slow[3]) / Median(slow[4]),8:F2}")
                        : $"{"-",8}") + $"{errors,8}");
            }

            Console.WriteLine("medians; straight: the whole path without a balancer; the others: what each adds to it");
            Console.WriteLine("sockets: Buoy without splicing; p99: latency with splicing, divided by that without");
            return 0;
        }
        catch (LabException e)
        {
            Console.Error.WriteLine($"buoy bench: {e.Message}");
            return 1;
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>Client, server and balancer together, µs for a unit; its p99; units that failed.</summary>
    private static (double Cost, double P99, long Errors) Measure(
        LabWorld world, string load, string to, int connections, double seconds, Func<double> others)
    {
        var c = CultureInfo.InvariantCulture;
        double warm = load == "connect" ? seconds / 10 : WarmSeconds;
        // The world ends it, and disposes of it.
        var p = world.StartInHost("client", [LabTools.Self, "benchload", load, to, connections.ToString(c),
            (seconds + warm).ToString(c), warm.ToString(c)]);
        if (p.StandardOutput.ReadLine() != "begin")
        {
            throw new LabException($"the load generator failed: {p.StandardError.ReadToEnd()}");
        }

        double before = others();
        string[] said = p.StandardOutput.ReadLine()?.Split(' ') ?? [];
        double used = others() - before;
        p.WaitForExit();
        return said is ["load", var units, _, _, var p99, var errors, var own]
            && double.Parse(units, c) is > 0 and var n
            ? ((used + double.Parse(own, c)) / n, double.Parse(p99, c), long.Parse(errors, c))
            : throw new LabException($"nothing came through {to}: {p.StandardError.ReadToEnd()}");
    }

    private static Func<int> Of(Process p) => () => p.Id;

    /// <summary>What the kernel puts off is done by threads of its own: it must not be free.</summary>
    private static int[] SoftirqThreads() => [.. Directory.GetDirectories("/proc")
        .Where(static d => char.IsAsciiDigit(d[^1]) && File.Exists(d + "/comm")
            && File.ReadAllText(d + "/comm").StartsWith("ksoftirqd/", StringComparison.Ordinal))
        .Select(static d => int.Parse(Path.GetFileName(d), CultureInfo.InvariantCulture))];

    /// <summary>Processor time of a process and all below it, µs (schedstat, in ns).</summary>
    private static double Used(int pid)
    {
        double all = 0;
        string tasks = $"/proc/{pid}/task";
        foreach (string task in Directory.Exists(tasks) ? Directory.GetDirectories(tasks) : [])
        {
            try
            {
                string ran = File.ReadAllText(task + "/schedstat").Split(' ')[0];
                all += double.Parse(ran, CultureInfo.InvariantCulture) / 1e3;
                all += File.ReadAllText(task + "/children").Split(' ', StringSplitOptions.RemoveEmptyEntries)
                    .Sum(static child => Used(int.Parse(child, CultureInfo.InvariantCulture)));
            }
            catch (IOException)
            {
                // It ended meanwhile: a check's process, a moment's thread.
            }
        }

        return all;
    }

    private static double Median(List<double> all)
    {
        double[] sorted = [.. all.Order()];
        return (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }

    private static void Serve(LabWorld world, string crm)
    {
        foreach (string node in world.Nodes)
        {
            world.StartDaemon(node);
        }

        string first = world.Nodes[0];
        for (var clock = Stopwatch.StartNew(); world.Buoy(first, null, "crm_mon", "-1").Status != 0;)
        {
            if (clock.Elapsed > TimeSpan.FromSeconds(60))
            {
                throw new LabException("the cluster daemon does not answer");
            }

            Thread.Sleep(100);
        }

        world.Buoy(first, crm, "crm", "configure").Require("crm configure");
        world.Buoy(first, null, "crm_resource", "--wait").Require("crm_resource --wait");
        if (world.OwnerNodes().Count != 1)
        {
            throw new LabException("the cluster does not serve the address");
        }
    }

    /// <summary>A backend with a source keeps its sockets.</summary>
    private static string Unspliced => $"""
        listen sockets
          bind *:6444
          source 0.0.0.0
          server s {LabNetwork.Seed.Server(1)}:{ServerPort}

        """;

    private static string Config(string bind) => $"""
        global
          nbthread 1
          maxconn 7000
        defaults
          mode tcp
          timeout connect 5s
          timeout client 60s
          timeout server 60s
          option splice-request
          option splice-response
        frontend f
          bind {bind}
          default_backend b
        backend b
          server s {LabNetwork.Seed.Server(1)}:{ServerPort} check inter 2s

        """;
}
