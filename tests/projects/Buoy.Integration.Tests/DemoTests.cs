using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Buoy.Features.Demo;
using Buoy.Features.Demo.Lab;
using Spectre.Console;

namespace Buoy.Integration.Tests;

/// <summary>
/// The main job as a user runs it: the demo plays to its end, stays, shows its pages, and leaves nothing behind.
/// </summary>
public sealed class DemoTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(4);

    [Fact]
    [Long(Tier.RealTime)]
    public void Demo_BehindARouter_RecoversFromEveryEvent()
    {
        _ = Buoy.Tests.SharedData.RequireProgram("bird");
        using var probe = LabCluster.Bare();
        var demo = LabProcess.Run([probe.Program, "demo", "--routed"], null, (int)Patience.TotalMilliseconds);
        Assert.True(demo.Status == 0, demo.Output + demo.Errors);
        Assert.Contains("BGP.med", demo.Output);
    }

    [Fact]
    [Long(Tier.RealTime)]
    public async Task Demo_KeptAndInterrupted_RecoversFromEveryEventAndCleansUp()
    {
        using var probe = LabCluster.Bare();
        string program = probe.Program;
        using var demo = new Process
        {
            StartInfo = new ProcessStartInfo(program, ["demo", "--keep"])
            {
                RedirectStandardOutput = true, RedirectStandardError = true, RedirectStandardInput = true,
            },
        };
        var said = new StringBuilder();
        using var kept = new ManualResetEventSlim();
        void Keep(string? line)
        {
            lock (said)
            {
                said.AppendLine(line);
            }
        }

        void Hear(object? sender, DataReceivedEventArgs e)
        {
            Keep(e.Data);

            // A null line: it ended.
            if (e.Data?.StartsWith("Ctrl-C stops", StringComparison.Ordinal) ?? true)
            {
                kept.Set();
            }
        }

        demo.OutputDataReceived += Hear;
        demo.ErrorDataReceived += (_, e) => Keep(e.Data);
        demo.Start();
        demo.BeginOutputReadLine();
        demo.BeginErrorReadLine();
        try
        {
            Assert.True(kept.Wait(Patience), "it does not end:\n" + said);
            string text;
            lock (said)
            {
                text = said.ToString();
            }

            Assert.False(demo.HasExited, text);
            Assert.DoesNotContain("not recovered", text, StringComparison.Ordinal);
            Assert.All(text.Split('\n'), line => Assert.True(line.Length <= 100 || line.Contains(program), line));
            Assert.Matches("buoy status\n +OK: clients are served", text);
            Assert.Matches(@"(?m)^Failovers cost at most \d+ ms: .*\.\n(With.* root.*\n)*stats page", text);
            Assert.True(OutageMs(text, "node crash") <= LabCluster.LongestTakeoverMs, text);
            Assert.Matches(@"(?m)^node crash: .*\n.*\n +\d+ delayed but served, the slowest after 1\d{3} ms", text);
            Assert.All((string[])["quiet", "node returns", "standby", "online"],
                step => Assert.True(OutageMs(text, step) == 0, $"{step}\n{text}"));
            string page = text[text.IndexOf("http://", StringComparison.Ordinal)..];
            using var http = new HttpClient { Timeout = Patience };
            http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("admin:admin"u8));
            var address = new Uri(page[..page.IndexOf(' ', StringComparison.Ordinal)]);
            string html = await http.GetStringAsync(address, TestContext.Current.CancellationToken);
            Assert.Contains("kube-mast01", html);
            LabProcess.Run(["sh", "-c", $"kill -INT {demo.Id}"], null, 10_000).Require("interrupt");
            Assert.True(demo.WaitForExit(Patience), "it does not end");
            demo.WaitForExit();
            Assert.True(demo.ExitCode is 0 or 130, $"{demo.ExitCode}\n{said}");
            Assert.DoesNotContain("exception", said.ToString(), StringComparison.OrdinalIgnoreCase);
        }
        finally
        {
            if (!demo.HasExited)
            {
                demo.Kill(entireProcessTree: true);
            }
        }
    }

    /// <summary>In a real user namespace, where the kernel refuses more than BPF.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Long(Tier.RealTime)]
    public void Demo_WithoutRoot_LosesNothingInAPlannedMove(bool isRouted)
    {
        _ = isRouted ? SharedData.RequireProgram("bird") : null;
        LabCluster.Bare(nodes: 0).Dispose();
        string text = LabProcess.Run(
            ["unshare", "--map-user=1000", "--map-group=1000", LabCluster.Binary(), "demo", $"--routed={isRouted}"],
            null, (int)Patience.TotalMilliseconds).Require("demo").Output;
        Assert.All((string[])["standby", "online"], step => Assert.True(Regex.IsMatch(text,
            $@"(?m)^{step}: .*\n +recovered, outage 0 ms, 0 of \d+ requests failed, 0 of 5 streams ended"), text));
        Assert.StartsWith("With root, connection protection", text.TrimEnd().Split('\n')[^1]);
    }

    [Theory]
    [InlineData(0, 0, 0, "Failovers cost no outage: 0 of 200 requests failed, and no stream ended.")]
    [InlineData(305, 0, 0, "Failovers cost at most 305 ms: 0 of 200 requests failed, and no stream ended.")]
    [InlineData(305, 29, 1, "Failovers cost at most 305 ms: 29 of 200 requests failed, and 1 stream ended.")]
    public void Sentences_OfARun_TellFailoversFromDeadServers(int outage, int failed, int ended, string expected)
    {
        var server = new LabInterval("server", 100, 1, 900, new Dictionary<string, int>(), 1, 2, [], [], 5, 4);
        var crash = server with { Requests = 200, Failed = failed, OutageMs = outage, LongEnded = ended };
        Assert.Equal(
            "When API servers died, 1 of 100 requests failed, and 4 streams ended with those servers.\n" + expected,
            DemoSummary.Sentences([new("server", true, server, EndsServer: true), new("crash", true, crash)]));
        Assert.Equal($"The service did not recover from \"crash\": {failed + 1} of 300 requests failed.",
            DemoSummary.Sentences([new("server", true, server, EndsServer: true), new("crash", false, crash)]));
    }

    [Fact]
    public void Table_OfABadRun_HasOneLineForEachEventIn80Columns()
    {
        var errors = new Dictionary<string, int> { ["refused"] = 1000, ["timeout"] = 234 };
        var seen = new LabInterval("crash", 12345, 1234, 12345, errors, 1, 2345.6, [], [], 5, 4);
        var text = new StringWriter();
        var console = AnsiConsole.Create(new() { Out = new AnsiConsoleOutput(text), Ansi = AnsiSupport.No });
        console.Profile.Width = 80;
        console.Write(DemoSummary.Table([new("API server vanishes", true, seen)]));
        Assert.Matches(@"^event .* delayed *\nAPI server vanishes .*\n""ended.*\n.*refused 1000", text.ToString());
    }

    /// <summary>
    /// Only a daemon that was found and run can name the wrong line. Nodes cover these directories with their own.
    /// </summary>
    [Theory]
    [InlineData("/var/tmp", 1000)]
    [InlineData("/run", 1000)]
    [InlineData("/run", 0)]
    [InlineData("/etc/default", 1000)]
    public void Demo_AnywhereWithAWrongCorosyncConf_SaysWhyTheDaemonExited(string directory, int user)
    {
        Assert.SkipWhen(user == 0 && !Environment.IsPrivilegedProcess, "the demo as root needs root");
        LabCluster.Bare(nodes: 0).Dispose();
        string[] become = user == 0 ? [] : ["unshare", $"--map-user={user}", $"--map-group={user}"];
        const string Script = """
            sed -i 's/token: 3000/token: fast/' "$0/seed/corosync.conf"
            exec "$0/buoy" demo --json --files "$0/seed"
            """;
        var r = LabProcess.Run([.. MovedCheckout.To(directory), .. become, "sh", "-c", Script, directory]);
        Assert.True(r.Status == 1, $"{r.Status}\n{r.Output}{r.Errors}");
        Assert.Matches("the cluster daemon of hapx-node0[12] has exited:\n(?s:.*)token", r.Errors);
    }

    private static int OutageMs(string text, string step)
    {
        var line = Regex.Match(text, $@"(?m)^{step}: .*\n +recovered, outage (\d+) ms");
        Assert.True(line.Success, $"no outage is given for '{step}'\n{text}");
        return int.Parse(line.Groups[1].Value, CultureInfo.InvariantCulture);
    }
}
