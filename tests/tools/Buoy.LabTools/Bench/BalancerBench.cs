using System.CommandLine;
using System.Globalization;
using System.Runtime.InteropServices;
using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests.Bench;

/// <summary>
/// <c>./buoy bench</c>: balancers on the same configuration, each in a network namespace with a server of its own,
/// measured by turns: CPU per unit of work, rate, 99th percentile, memory per idle connection. Where HAProxy is
/// installed it runs twice, so that the difference between it and itself shows how much of a ratio is noise; without it
/// ours alone is measured. nginx is a second peer where that is installed.
/// </summary>
internal static class BalancerBench
{
    private const int IdleConnections = 2000;

    /// <summary>
    /// A workload: the generator's words, its connections (0 = as asked for), the port, what a unit is called.
    /// </summary>
    private sealed record Work(string Name, string Load, int Connections, int Port, string Unit, double Scale)
    {
        public TlsLoad? Tls { get; init; }
    }

    private static Work OverTls(string name, TlsLoad load, string unit = "req") =>
        new(name, "", 8, BenchSide.TlsPort, unit, unit == "GB" ? 1e9 : 1) { Tls = load };

    private static readonly Work[] s_works =
    [
        // First, while the balancers hold no memory of earlier work.
        new("idle", "idle", IdleConnections, BenchSide.TcpPort, "conn", 1),
        new("conn", "connect", 0, BenchSide.TcpPort, "conn", 1),
        new("echo", "echo", 0, BenchSide.TcpPort, "msg", 1),
        new("down", "down", 4, BenchSide.TcpPort, "GB", 1e9),
        new("up", "up", 4, BenchSide.TcpPort, "GB", 1e9),
        new("h100", "http 100", 0, BenchSide.HttpPort, "req", 1),
        new("h10k", "http 10000", 0, BenchSide.HttpPort, "req", 1),
        new("h1m", "http 1000000", 16, BenchSide.HttpPort, "req", 1),
        new("hclose", "httpclose 100", 0, BenchSide.HttpPort, "req", 1),
        new("rate100", "paced 100", 0, BenchSide.HttpPort, "req", 1),
        new("rate10k", "paced 10000", 0, BenchSide.HttpPort, "req", 1),
        OverTls("handshake", new(100, 0, 400, Fresh: true), "conn"),
        OverTls("tls100", new(100, 0, 20_000)),
        OverTls("tls1m", new(1_000_000, 0, 500), "GB"),
        OverTls("h2x10", new(100, 10, 20_000)),
        OverTls("h2x1", new(100, 1, 20_000)),
        OverTls("h2-10k", new(10_000, 10, 10_000)),
        OverTls("h2-1m", new(1_000_000, 4, 500), "GB"),
        OverTls("h2-h2", new(BenchSide.Http2Size, 10, 20_000) { Http2Server = true }),
    ];

    public static int Run(string[] args)
    {
        var works = new Option<string>("--workloads", "-w")
        {
            DefaultValueFactory = _ =>
                string.Join(',', s_works.Where(w => w.Tls is null || InPath("h2load")).Select(w => w.Name)),
            HelpName = "NAME,…",
            Description = "what to measure: " + string.Join(", ", s_works.Select(w => w.Name)),
        };
        var rounds = new Option<int>("--rounds", "-r") { DefaultValueFactory = _ => 5, HelpName = "N" };
        var seconds = new Option<double>("--seconds", "-s") { DefaultValueFactory = _ => 2, HelpName = "S",
            Description = "per measurement" };
        var threads = new Option<int[]>("--threads", "-t") { DefaultValueFactory = _ => [1], HelpName = "N",
            Description = "nbthread; repeat the option for several" };
        var rate = new Option<int>("--rate") { DefaultValueFactory = _ => 10_000, HelpName = "N",
            Description = "requests per second of rate100 and rate10k" };
        var newest = new Option<string>("--newest") { HelpName = "SCRIPT",
            Description = "newest.sh: its HAProxy is the peer, and all use its OpenSSL; --other overrides it" };
        var noNginx = new Option<bool>("--no-nginx") { Description = "leave nginx out" };
        var connections = new Option<int>("--connections", "-c") { DefaultValueFactory = _ => 64, HelpName = "N" };
        var other = new Option<string>("--other")
        {
            HelpName = "COMMAND", Description =
                "what to compare with; {cfg} is the configuration's path (default: the HAProxy of --newest)",
        };
        var own = new Option<string>("--ours")
        {
            HelpName = "COMMAND", Description = "how ours is run, likewise: with the other's OpenSSL, for instance",
        };
        var proxyCpus = new Option<string>("--proxy-cpus") { HelpName = "LIST",
            Description = "default: the first ones, one for each thread" };
        var loadCpus = new Option<string>(
            "--load-cpus") { DefaultValueFactory = _ =>
                $"{Math.Max(0, Environment.ProcessorCount - 1)}", HelpName = "LIST" };
        var root = new Command("bench", "Measures the balancer, beside HAProxy where that is installed. Needs root.")
        {
            works, rounds, seconds, threads, connections, rate, other, own, newest, noNginx, proxyCpus, loadCpus,
        };
        root.SetAction(p =>
        {
            var chosen = p.GetValue(works)!.Split(',').Select(n => Array.Find(s_works, w => w.Name == n)
                ?? throw new LabException(
                    $"no workload '{n}'; known: {string.Join(", ", s_works.Select(w => w.Name))}")).ToList();
            string? loader = p.GetValue(other) is null ? p.GetValue(newest) : null;
            string Loaded(string program) => loader is null ? program : $"env NEWEST_PROGRAM={program} {loader}";
            var commands = Peers(
                p.GetValue(other) ?? (loader is not null ? $"{loader} -db -f {{cfg}}" : null),
                p.GetValue(noNginx) ? null : Loaded("/usr/sbin/nginx"));
            commands.Add((
                BenchTable.Ours, p.GetValue(own) ?? $"{Loaded(LabTools.Measured)} balancer -db -f {{cfg}}"));
            var plan = new Plan(p.GetValue(rounds), p.GetValue(seconds), p.GetValue(connections), p.GetValue(rate));
            var table = new BenchTable();
            foreach (int n in p.GetValue(threads)!)
            {
                string cpus = p.GetValue(proxyCpus) ?? $"0-{Math.Min(n, Environment.ProcessorCount) - 1}";
                Compare(chosen, plan, commands, new BenchSide.Setting(n, cpus, p.GetValue(loadCpus)!), table);
            }

            table.Print();
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
                $"medians of {plan.Rounds} rounds of {plan.Seconds} s, {plan.Connections} connections, splicing on"));
        });
        return Invoke(root, args);
    }

    public static int Invoke(Command root, string[] args)
    {
        try
        {
            return BuoyWord.Parse(root,
                args).Invoke(new InvocationConfiguration { EnableDefaultExceptionHandler = false });
        }
        catch (LabException e)
        {
            Console.Error.WriteLine($"buoy bench: {e.Message}");
            return 1;
        }
    }

    private sealed record Plan(int Rounds, double Seconds, int Connections, int Rate);

    private static List<(string Name, string Command)> Peers(string? haproxy, string? nginx)
    {
        List<(string Name, string Command)> peers =
            haproxy is null ? [] : [(BenchTable.Haproxy, haproxy), (BenchTable.Again, haproxy)];
        Console.WriteLine(haproxy is null ? "haproxy is not installed: no ratios to it" : $"HAProxy: {haproxy}");
        if (nginx is not null && File.Exists(NginxConfig.StreamModule))
        {
            peers.Add((BenchTable.Nginx, $"{nginx} -e stderr -c {{cfg}}"));
        }
        else if (nginx is not null)
        {
            Console.WriteLine("nginx with libnginx-mod-stream is not installed: no ratios to it");
        }

        return peers;
    }

    private static void Compare(
        List<Work> works, Plan plan, List<(string Name, string Command)> commands, BenchSide.Setting setting,
        BenchTable table)
    {
        if (works.Find(w => w.Tls is not null) is { } secure)
        {
            setting = InPath("h2load") ? setting with { Certificate = TlsLoad.Certificate() }
                : throw new LabException($"'{secure.Name}' needs h2load, of the package nghttp2-client");
        }

        var sides = new List<BenchSide>();
        using var interrupted = OnSignal(PosixSignal.SIGINT, sides);
        using var terminated = OnSignal(PosixSignal.SIGTERM, sides);
        try
        {
            foreach (var (name, command) in commands)
            {
                sides.Add(new BenchSide(name, command, setting));
            }

            foreach (var work in works)
            {
                // nginx does not proxy to HTTP/2 servers.
                var able = sides.FindAll(s => work.Tls is not { Http2Server: true } || s.Name != BenchTable.Nginx);
                table.Add(work.Name, setting.Threads, work.Unit, Measure(work, plan, able));
            }
        }
        finally
        {
            sides.ForEach(s => s.Dispose());
        }
    }

    private static Dictionary<string, List<BenchSide.Figures>> Measure(Work work, Plan plan, List<BenchSide> sides)
    {
        int n = work.Connections > 0 ? work.Connections : plan.Connections;
        string load = work.Load.StartsWith("paced", StringComparison.Ordinal) ? $"{work.Load} {plan.Rate}" : work.Load;
        var tls = work.Tls;
        if (tls is { Fresh: false })
        {
            // All get as many requests as the slowest serves in the time. That warms them up, too.
            tls = tls with { PerSecond = (int)sides.Min(s => s.Measure(work.Tls!, n, seconds: 0.2, scale: 1).Rate) };
        }

        var found = sides.ToDictionary(s => s.Name, _ => new List<BenchSide.Figures>());
        for (int round = 0; round < (work.Name == "idle" ? 1 : plan.Rounds); round++)
        {
            // By turns, and another one first each time.
            foreach (var side in sides.Skip(round % sides.Count).Concat(sides.Take(round % sides.Count)))
            {
                found[side.Name].Add(tls is not null ? side.Measure(tls, n, plan.Seconds, work.Scale)
                    : work.Name == "idle" ? side.Idle(work.Port, n)
                    : side.Measure(load, work.Port, n, plan.Seconds, work.Scale));
            }
        }

        return found;
    }

    /// <summary>Whoever stops a benchmark wants no balancer left behind.</summary>
    public static PosixSignalRegistration OnSignal(PosixSignal signal, List<BenchSide> sides) =>
        PosixSignalRegistration.Create(signal, c =>
        {
            c.Cancel = true;
            foreach (var side in sides.ToArray())
            {
                side.Dispose();
            }

            Environment.Exit(130);
        });

    public static bool InPath(string program) =>
        (Environment.GetEnvironmentVariable("PATH")
            ?? "").Split(':').Append("/usr/sbin").Any(d => File.Exists(Path.Combine(d, program)));
}
