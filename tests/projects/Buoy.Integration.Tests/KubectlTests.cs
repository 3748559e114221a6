using System.Diagnostics;
using System.Globalization;
using Buoy.Features.Demo;
using Buoy.Features.Demo.Lab;
using Buoy.Tests;

namespace Buoy.Integration.Tests;

/// <summary>
/// The real kubectl watches, and follows a log, while the node that carries its connections dies: it must print every
/// event, and nothing else. <c>BUOY_ROUNDS</c> says how many nodes die.
/// <c>tests/cluster/kubernetes/api_server.py</c> is its server.
/// </summary>
[Long(Tier.RealTime)]
public sealed class KubectlTests
{
    private const string Python = "/usr/bin/python3";

    /// <summary>Five a second: events that come after the failover.</summary>
    private const int EventsAfter = 25;

    private static int Rounds => int.TryParse(
        Environment.GetEnvironmentVariable("BUOY_ROUNDS"), CultureInfo.InvariantCulture, out int rounds) ? rounds : 1;

    /// <summary>A kubectl whose lines are the numbers of what happened.</summary>
    private sealed class Watcher
    {
        private readonly Process _process;
        private readonly Task _reading;
        private readonly Task<string> _errors;
        private readonly List<string> _lines = [];

        public Watcher(LabCluster c, params string[] arguments)
        {
            Arguments = arguments;
            _process = Kubectl(c, arguments);
            _errors = _process.StandardError.ReadToEndAsync();
            _reading = Task.Run(async () =>
            {
                while (await _process.StandardOutput.ReadLineAsync() is { } line)
                {
                    lock (_lines)
                    {
                        _lines.Add(line);
                    }
                }
            });
        }

        public string[] Arguments { get; }

        /// <summary>Numbers so far; a list begins with what is there before the first event.</summary>
        public int[] Numbers
        {
            get
            {
                lock (_lines)
                {
                    return [.. _lines.Where(static l => l is not ("0" or "V"))
                        .Select(static l => int.TryParse(l, CultureInfo.InvariantCulture, out int n) ? n : -1)];
                }
            }
        }

        /// <summary>What it says beside the events; null: it runs, and says nothing.</summary>
        public string? Complaint => _process.HasExited ? $"ended with {_process.ExitCode}: {_errors.Result}"
            : _reading.IsCompleted ? "prints no more" : null;
    }

    [Fact]
    public void Kubectl_ThatWatchesWhileNodesDie_PrintsEveryEvent()
    {
        _ = SharedData.RequireProgram("kubectl");
        Assert.SkipUnless(File.Exists(Python) && Process.Start(new ProcessStartInfo(Python, ["-c", "import h2"])
        {
            RedirectStandardError = true,
        }) is { } probe && Ended(probe), "Debian's python3-h2 is not installed");
        var files = ExampleFiles.Load();
        using var c = LabCluster.Bare(files);
        StartServers(c);
        c.StartDaemons();
        c.Configure(files.ClusterCrm.Replace(" nic=", " protection=on nic=", StringComparison.Ordinal));
        c.WaitFor(() => Ended(Kubectl(c, "get", "pods")), "kubectl lists pods");
        c.WaitIdle();

        string[] watch = ["get", "pods", "-w", "-o", "custom-columns=V:.metadata.resourceVersion"];
        Watcher[] all = [new(c, watch), new(c, watch), new(c, "logs", "-f", "p"), new(c, "logs", "-f", "p")];
        var pauses = new List<string>();
        for (int round = 0; round < Rounds; round++)
        {
            c.WaitFor(() => Array.TrueForAll(all, static w => w.Numbers.Length > EventsAfter), "all of them print");
            string active = c.Holder();
            c.WaitFor(() => Protected(c) >= all.Length, "their connections are protected");
            int[] before = [.. all.Select(static w => w.Numbers.Length)];
            var clock = Stopwatch.StartNew();
            c.World.Crash(active);
            c.WaitFor(() => !all.Where((w, i) => w.Numbers.Length < before[i] + EventsAfter).Any(),
                () => "they go on: " + string.Join("; ", all.Select(static w => w.Complaint ?? "silent")));
            pauses.Add(clock.ElapsedMilliseconds.ToString(CultureInfo.InvariantCulture));
            c.World.Boot(active);
            c.World.StartDaemon(active);
            c.AwaitAllOnline("the crashed node is online again");
            c.WaitIdle();
        }

        TestContext.Current.TestOutputHelper?.WriteLine($"{Rounds} nodes died; {all.Sum(static w => w.Numbers.Length)} "
            + $"events; until {EventsAfter} more after each death, ms: {string.Join(' ', pauses)}");
        Assert.All(all, static w =>
        {
            Assert.Null(w.Complaint);
            int[] numbers = w.Numbers;
            Assert.Equal(Enumerable.Range(1, numbers.Length), numbers);
        });
    }

    private static Process Kubectl(LabCluster c, params string[] arguments) => c.World.StartInHost("client",
    [
        "env", "HOME=/tmp", "KUBECONFIG=/dev/null", "kubectl", "--server",
        $"https://{c.World.Network.Vip}:{c.World.Network.Port}", "--insecure-skip-tls-verify", "--token", "x",
        "--cache-dir", "/tmp/buoy-kubectl", .. arguments,
    ]);

    private static bool Ended(Process p) => p.WaitForExit(10_000) && p.ExitCode == 0;

    private static int Protected(LabCluster c) => c.World.Buoy(c.World.Nodes.First(c.World.IsUp), null, "metrics")
        .Output.Split('\n').Where(static l => l.StartsWith("buoy_protected_connections{", StringComparison.Ordinal))
        .Sum(static l => int.Parse(l.AsSpan(l.LastIndexOf(' ') + 1), CultureInfo.InvariantCulture));

    private static void StartServers(LabCluster c)
    {
        string folder = Directory.CreateTempSubdirectory("buoy-api-").FullName;
        string certificate = Path.Combine(folder, "cert.pem"), key = Path.Combine(folder, "key.pem");
        using (var made = Process.Start(new ProcessStartInfo("openssl",
        [
            "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=api",
            "-keyout", key, "-out", certificate,
        ])
        {
            RedirectStandardError = true,
        })!)
        {
            _ = made.StandardError.ReadToEnd();
            Assert.True(Ended(made), "openssl makes no certificate");
        }

        for (int i = 1; i <= LabNetwork.Servers.Count; i++)
        {
            var server = c.World.StartInHost(LabNetwork.Servers[i - 1],
            [
                Python, Path.Combine(SharedData.Repository, "tests/cluster/kubernetes/api_server.py"),
                c.World.Network.Server(i),
                c.World.Network.Port.ToString(CultureInfo.InvariantCulture), certificate, key,
            ]);
            Assert.Equal("ready", server.StandardOutput.ReadLine());
        }

        Directory.Delete(folder, recursive: true);
    }
}
