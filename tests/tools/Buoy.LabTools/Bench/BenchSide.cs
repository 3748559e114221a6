using System.Diagnostics;
using System.Globalization;
using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests.Bench;

/// <summary>One balancer in a network namespace of its own with a server of its own; ends all it started.</summary>
internal sealed class BenchSide : IDisposable
{
    public const int TcpPort = 8001;
    public const int HttpPort = 8002;
    public const int TlsPort = 8003;

    /// <summary>Like <see cref="TlsPort"/>, but to an HTTP/2 server, whose bodies have so many bytes.</summary>
    public const int Http2Port = 8004, Http2Size = 100;
    public const int ServerPort = 9000, Http2ServerPort = 9001;
    private readonly List<Process> _processes = [];
    private readonly string _folder = Directory.CreateTempSubdirectory("buoy-bench-").FullName;
    private readonly Setting _setting;
    private int _disposed;
    private readonly string _name;
    private readonly string[] _enter;
    private readonly Process _proxy;
    private readonly Process? _browsers;

    public BenchSide(string name, string command, Setting setting)
    {
        (_name, _setting) = (name, setting);
        try
        {
            // A process that waits for the end of its input keeps the namespace.
            var keeper = Start(["unshare", "-n", "sh", "-c", "ip link set lo up && echo up && exec cat"], "up",
                $"{name}: a network namespace");
            _enter = ["nsenter", "-t", keeper.Id.ToString(CultureInfo.InvariantCulture), "-n", "--"];
            Start(
                [.. _enter, "taskset", "-c", setting.LoadCpus, LabTools.Self, "benchbackend",
                    $"{ServerPort}", .. setting.Site is null ? [] : (string[])["site"]], "up",
                $"{name}: the server");
            string config = Path.Combine(_folder, "bench.cfg");
            File.WriteAllText(config, setting.Site?.Row.Prepare(_folder, setting.Threads) ?? Config(setting.Threads));
            if (setting.Certificate is { } pem)
            {
                File.WriteAllText(config + ".pem", pem);
                File.AppendAllText(config, TlsConfig(config + ".pem"));
                StartHttp2Server();
            }

            if (name == BenchTable.Nginx)
            {
                File.WriteAllText(config, NginxConfig.Text(
                    _folder, setting.Threads, ServerPort, setting.Certificate is null ? null : config + ".pem"));
            }

            string[] words = command.Replace("{cfg}", config, StringComparison.Ordinal).Split(' ',
                StringSplitOptions.RemoveEmptyEntries);
            _proxy = Start([.. _enter, "taskset", "-c", setting.ProxyCpus, LabTools.Deployed, .. words], null, name);
            _proxy.BeginOutputReadLine();
            _proxy.BeginErrorReadLine();
            if (setting.Site is var (row, rate, connections))
            {
                _browsers = Start(
                    [.. _enter, "taskset", "-c", setting.LoadCpus, LabTools.Self, "siteload", row.Name, $"{rate}",
                        $"{connections}"], "up", name);
                return;
            }

            AwaitService(
                name, _proxy, [LabTools.Self, "benchload", "http", "100", $"{HttpPort}", "1", "0.5"],
                static output => output.Split('\n')
                    .FirstOrDefault(l => l.StartsWith("load ", StringComparison.Ordinal))?.Split(' ') is { } f
                    && f[1] != "0" && f[5] == "0");
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public string Name => _name;

    /// <summary>nbthread, and the processors of the balancer and of load and server, as taskset takes them.</summary>
    public sealed record Setting(int Threads, string ProxyCpus, string LoadCpus)
    {
        /// <summary>In PEM; null = no workload has TLS.</summary>
        public string? Certificate { get; init; }

        /// <summary>Configuration and load of <see cref="MeasureSite"/>, instead of the usual ones.</summary>
        public (SiteRow Row, int Rate, int Connections)? Site { get; init; }
    }

    /// <summary>Units per second; CPU µs per unit (idle: bytes per connection); times in µs.</summary>
    public sealed record Figures(double Rate, double Cpu, double P50, double P99, long Errors);

    /// <summary>Loads it once.</summary>
    /// <param name="load">The generator's kind with its size.</param>
    /// <param name="port">Where to.</param>
    /// <param name="connections">How many at once.</param>
    /// <param name="seconds">How long, the warm-up in it.</param>
    /// <param name="scale">Generator's units in one of ours (bytes in a GB).</param>
    public Figures Measure(string load, int port, int connections, double seconds, double scale)
    {
        var c = CultureInfo.InvariantCulture;
        using var p = LabProcess.Start(
            [
                .. _enter, "taskset", "-c", _setting.LoadCpus, LabTools.Self, "benchload",
                .. load.Split(' '),
                port.ToString(c), connections.ToString(c), seconds.ToString(c),
            ],
            redirectInput: true);
        if (p.StandardOutput.ReadLine() != "begin")
        {
            throw new LabException($"the load generator failed: {p.StandardError.ReadToEnd()}");
        }

        double before = CpuSeconds();
        string[] said = p.StandardOutput.ReadLine()?.Split(' ') ?? [];
        double used = CpuSeconds() - before;
        p.WaitForExit();
        if (p.StandardError.ReadToEnd() is { Length: > 0 } complaint)
        {
            Console.Error.Write($"{_name}: {complaint}");
        }

        if (said is not ["load", var units, var took, var p50, var p99, var errors, _])
        {
            throw new LabException("the load generator failed");
        }

        double n = double.Parse(units, c) / scale;
        return new(
            n / double.Parse(took, c), n > 0 ? used * 1e6 / n : 0, scale > 1 ? 0 : double.Parse(p50, c),
            scale > 1 ? 0 : double.Parse(p99, c),
            long.Parse(errors, c));
    }

    /// <summary>Loads it once over TLS. A handshake is no part of a request's time, so it has none.</summary>
    public Figures Measure(TlsLoad load, int connections, double seconds, double scale)
    {
        string log = Path.Combine(_folder, "requests");
        File.Delete(log);
        int requests = Math.Max(connections, (int)(load.PerSecond * seconds));
        var (before, clock) = (CpuSeconds(), Stopwatch.StartNew());
        LabProcess.Run([.. _enter, "taskset", "-c", _setting.LoadCpus, .. load.Command(requests, connections, log)])
            .Require("h2load");
        double used = CpuSeconds() - before, took = clock.Elapsed.TotalSeconds;
        double[] times = TlsLoad.Times(log) is [_, ..] some ? some
            : throw new LabException($"{_name} answers nothing over TLS");
        double n = times.Length * (scale > 1 ? load.Size / scale : 1);
        double At(double share) => load.Fresh ? 0 : times[(int)(times.Length * share)];
        return new(n / took, used * 1e6 / n, At(0.5), At(0.99), requests - times.Length);
    }

    /// <summary>Loads its site once: CPU time per request, and the time of each, in µs.</summary>
    public (double Cpu, long[] Times) MeasureSite(double seconds)
    {
        double before = CpuSeconds();
        _browsers!.StandardInput.WriteLine(seconds.ToString(CultureInfo.InvariantCulture));
        string line = _browsers.StandardOutput.ReadLine()
            ?? throw new LabException($"{_name}: the load failed: {_browsers.StandardError.ReadLine()}");
        double used = CpuSeconds() - before;
        long[] times = Array.ConvertAll(line.Split(' ', StringSplitOptions.RemoveEmptyEntries), long.Parse);
        return (used * 1e6 / times.Length, times);
    }

    /// <summary>Memory (proportional set size) that connections take which do nothing.</summary>
    public Figures Idle(int port, int connections)
    {
        var c = CultureInfo.InvariantCulture;
        long before = Memory("Pss:");
        using var p = LabProcess.Start(
            [.. _enter, LabTools.Self, "benchload", "idle", port.ToString(c), connections.ToString(c),
                "0"], redirectInput: true);
        string said = p.StandardOutput.ReadLine() ?? "";
        long after = Memory("Pss:");
        p.StandardInput.Close();
        p.WaitForExit();
        long held = said.StartsWith("held ", StringComparison.Ordinal) ? long.Parse(said[5..], c) : 0;
        return new(0, held > 0 ? (double)(after - before) / held : 0, 0, 0, connections - held);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        foreach (var p in Enumerable.Reverse(_processes))
        {
            if (!p.HasExited)
            {
                p.Kill(entireProcessTree: true);
                p.WaitForExit();
            }

            p.Dispose();
        }

        Directory.Delete(_folder, recursive: true);
    }

    private static string Config(int threads) => $"""
        global
          nbthread {threads}
          maxconn 7000
        defaults
          timeout connect 5s
          timeout client 60s
          timeout server 60s
          option splice-request
          option splice-response
          retries 1
        frontend t
          mode tcp
          bind 127.0.0.1:{TcpPort}
          default_backend ts
        backend ts
          mode tcp
          server s 127.0.0.1:{ServerPort} check inter 2s
        frontend h
          mode http
          bind 127.0.0.1:{HttpPort}
          default_backend hs
        backend hs
          mode http
          server s 127.0.0.1:{ServerPort} check inter 2s

        """;

    private static string TlsConfig(string certificate)
    {
        string tls = $"ssl crt {certificate} alpn h2,http/1.1 curves X25519 ciphersuites TLS_AES_128_GCM_SHA256";
        return $"""
            frontend s
              mode http
              bind 127.0.0.1:{TlsPort} {tls}
              default_backend hs
            listen h2
              mode http
              bind 127.0.0.1:{Http2Port} {tls}
              server s 127.0.0.1:{Http2ServerPort} proto h2

            """;
    }

    /// <summary>A balancer that responds by itself: fast enough, and it needs no other package.</summary>
    private void StartHttp2Server()
    {
        string config = Path.Combine(_folder, "server.cfg");
        File.WriteAllText(config, $"""
            global
              nbthread 1
            frontend server
              mode http
              timeout client 60s
              bind 127.0.0.1:{Http2ServerPort} proto h2
              http-request return status 200 content-type text/plain string {new string('x', Http2Size)}

            """);
        var server = Start(
            [.. _enter, "taskset", "-c", _setting.LoadCpus, LabTools.Measured, "balancer", "-db", "-f", config],
            null, $"{_name}: the HTTP/2 server");
        server.BeginOutputReadLine();
        server.BeginErrorReadLine();
        AwaitService($"{_name}: the HTTP/2 server", server, ["h2load", "-n1", $"http://127.0.0.1:{Http2ServerPort}/"],
            static output => output.Contains("1 succeeded", StringComparison.Ordinal));
    }

    /// <summary>Starts it and, where a word is given, reads that as its first line.</summary>
    private Process Start(string[] command, string? word, string what)
    {
        var p = LabProcess.Start(command, redirectInput: true);
        _processes.Add(p);
        if (word is not null && p.StandardOutput.ReadLine() != word)
        {
            throw new LabException($"{what} does not start: {p.StandardError.ReadToEnd()}");
        }

        return p;
    }

    private void AwaitService(string name, Process process, string[] client, Func<string, bool> isServed)
    {
        for (var clock = Stopwatch.StartNew(); ;)
        {
            var r = LabProcess.Run([.. _enter, .. client]);
            if (r.Status == 0 && isServed(r.Output))
            {
                return;
            }

            if (process.HasExited || clock.Elapsed > TimeSpan.FromSeconds(60))
            {
                throw new LabException($"{name} does not serve"
                    + (process.HasExited ? $" (it ended with status {process.ExitCode})" : ""));
            }
        }
    }

    /// <summary>Processor time of all its threads so far, seconds (schedstat, in ns).</summary>
    private double CpuSeconds() => Processes().SelectMany(static p => Directory.GetDirectories($"{p}/task"))
        .Sum(static t => double.Parse(File.ReadAllText(t + "/schedstat").Split(' ')[0], CultureInfo.InvariantCulture))
        / 1e9;

    /// <summary>Folders in /proc. nginx has a process for each worker.</summary>
    private IEnumerable<string> Processes() => File.ReadAllText($"/proc/{_proxy.Id}/task/{_proxy.Id}/children")
        .Split(' ', StringSplitOptions.RemoveEmptyEntries).Append($"{_proxy.Id}").Select(static id => $"/proc/{id}");

    /// <summary>A line of smaps_rollup, in bytes.</summary>
    public long Memory(string kind) => Processes().SelectMany(static p => File.ReadLines($"{p}/smaps_rollup"))
        .Where(l => l.StartsWith(kind, StringComparison.Ordinal))
        .Sum(static l =>
            long.Parse(l.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture)) * 1024;
}
