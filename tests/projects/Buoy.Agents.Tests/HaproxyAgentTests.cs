using Buoy.Linux.Processes;
using Buoy.Network.Floating;

namespace Buoy.Agents.Tests;

/// <summary>
/// The built-in haproxy agent with a balancer of a few shell lines, and with the real HAProxy where it is.
/// </summary>
public sealed class HaproxyAgentTests
{
    /// <summary>
    /// Checks its file with -c; else becomes ready, beats twenty times a second until the file "hang" is there.
    /// </summary>
    private const string Balancer = """
        test "$2" = -c && { grep -q bad "$4" && { echo "line 1: bad" >&2; exit 1; }; exit 0; }
        grep -q bad "$3" && { echo "cannot bind" >&2; exit 1; }
        trap 'exit 0' TERM
        ready "$3"
        while :; do sleep 0.05; done
        """;

    [Fact]
    public void StartMonitorStop_OfOurBalancer_AreIdempotent()
    {
        using var bench = new Bench(Balancer);
        var at = Configuration(bench, "good");
        Assert.Equal(7, Run(bench, "monitor", at).Rc);
        Assert.Equal((0, ""), Short(Run(bench, "start", at)));
        Assert.Equal(0, Run(bench, "start", at).Rc);
        Assert.Equal(0, Run(bench, "monitor", at).Rc);
        Assert.Equal(0, Run(bench, "validate-all", at).Rc);
        Assert.True(File.Exists(Path.Combine(bench.Options.StateDirectory, "r.pid")));
        Assert.Equal(0, Run(bench, "stop", at).Rc);
        Assert.Equal(0, Run(bench, "stop", at).Rc);
        Assert.Equal(7, Run(bench, "monitor", at).Rc);
        Assert.False(File.Exists(Path.Combine(bench.Options.StateDirectory, "r.pid")));
    }

    [Fact]
    public void Standby_ListensWhileItsNodeIsNext_AndTheStartTakesItAsItIs()
    {
        using var bench = Standby(out var node, out var at);
        string standby = Workers(bench).Single();
        Assert.Equal(7, Run(bench, "monitor", at).Rc);
        Assert.Equal(0, Run(bench, "start", at).Rc);
        Assert.Equal(standby, File.ReadAllText(Path.Combine(bench.Options.StateDirectory, "r.pid")).Trim());
        node.SetPlans(new Dictionary<string, AddressPlan>());
        Assert.Equal(0, Run(bench, "stop", at).Rc);
        Assert.Empty(Workers(bench));
    }

    [Fact]
    public void Standby_OfOtherFiles_HandsItsListenersToTheStartedOne()
    {
        using var bench = Standby(out var node, out var at);
        File.AppendAllText(at.Value, " and more");
        Assert.Equal(0, Run(bench, "start", at).Rc);
        bench.Loop.Until(() => File.Exists(at.Value + ".soft"));
        Assert.Contains(" -x ", File.ReadAllText(at.Value + ".words"), StringComparison.Ordinal);
        node.SetPlans(new Dictionary<string, AddressPlan>());
        Assert.Equal(0, Run(bench, "stop", at).Rc);
    }

    [Fact]
    public void Standby_ThatDies_IsStartedAgain_AndEndsWhenItsNodeIsNotNext()
    {
        using var bench = Standby(out var node, out var at, keptMs: 1);
        string first = Workers(bench).Single();
        using (var process = PidFd.Open(int.Parse(first, System.Globalization.CultureInfo.InvariantCulture)))
        {
            Assert.True(process!.Signal(ProcessControl.SigKill));
        }

        bench.Loop.Until(() => Workers(bench) is [var next] && next != first);
        node.SetPlans(new Dictionary<string, AddressPlan> { ["vip"] = new("r", true, null, "it runs nowhere") });
        bench.Loop.Until(() => Workers(bench) is []);
        Assert.True(File.Exists(at.Value + ".soft"));
    }

    [Fact]
    public void Standby_ThatCannotStart_IsAnObstacleWithItsWords()
    {
        var node = new AddressNode();
        using var bench = new Bench(Balancer, node);
        Assert.Equal(7, Run(bench, "monitor", Configuration(bench, "bad")).Rc);
        node.SetPlans(new Dictionary<string, AddressPlan> { ["vip"] = new("r", true, null, null) });
        bench.Loop.Until(() => node.Balancers!.Obstacle("r") == "its balancer r fails: cannot bind");
    }

    private static Bench Standby(out AddressNode node, out (string, string Value) at, int keptMs = 600_000)
    {
        var addresses = node = new AddressNode();
        var bench = new Bench(Balancer.Replace("trap 'exit 0' TERM",
            "trap 'exit 0' TERM; trap 'touch \"$3.soft\"; exit 0' USR1; echo \"$@\" > \"$3.words\""), node,
            keptMs: keptMs);
        at = Configuration(bench, "good");
        Assert.Equal(7, Run(bench, "monitor", at).Rc);
        node.SetPlans(new Dictionary<string, AddressPlan> { ["vip"] = new("r", true, null, null) });
        bench.Loop.Until(() => addresses.Balancers!.Obstacle("r") is null);
        return bench;
    }

    private static string[] Workers(Bench bench) => DetachedDrain
        .TextOf(Path.Combine(bench.Options.StateDirectory, "balancer-r.workers"))
        .Split('\n', StringSplitOptions.RemoveEmptyEntries);

    [Fact]
    public void Start_OfABalancerThatCannot_SaysItsWords()
    {
        using var bench = new Bench(Balancer);
        var at = Configuration(bench, "bad");
        Assert.Equal((1, "cannot bind"), Short(Run(bench, "start", at)));
        
        // The file is this node's: another one may be fine. 6 would forbid all of them.
        Assert.Equal((5, "line 1: bad"), Short(Run(bench, "validate-all", at)));
        Assert.Equal(7, Run(bench, "monitor", at).Rc);
    }

    [Fact]
    public void Start_OfABalancerThatIsNeverReady_TimesOutAndLeavesNothing()
    {
        using var bench = new Bench("echo $$ > \"$3.pid\"; exec sleep 100");
        var at = Configuration(bench, "good");
        var result = bench.RunOut(timeout => Bench.Request(AgentCatalog.Haproxy, "start", timeout, attributes: [at]),
            at.Value + ".pid");
        Assert.Equal((1, OperationStatus.Timeout), (result.Rc, result.Status));
        Assert.False(Directory.Exists($"/proc/{File.ReadAllText(at.Value + ".pid").Trim()}"));
    }

    [Fact]
    public void Start_WithoutItsFile_SaysNotInstalled()
    {
        using var bench = new Bench(Balancer);
        var result = Run(bench, "start", ("conffile", "/nowhere/haproxy.cfg"));
        Assert.Equal(5, result.Rc);
        Assert.Contains("/nowhere/haproxy.cfg", result.ExitReason);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Monitor_Recurring_SaysAtOnceWhenTheBalancerDies(bool isAdopted)
    {
        using var bench = new Bench(Balancer);
        var at = Configuration(bench, "good");
        bench.StartBalancer(at, isAdopted);
        var news = Watch(bench, at);
        using (var process = PidFd.Open(Pid(bench))!)
        {
            process.Signal(ProcessControl.SigKill);
        }

        bench.Loop.Until(() => news.Count == 2);
        Assert.Equal(7, news[1].Rc);
        Assert.Contains("signal 9", news[1].ExitReason);
        Assert.Equal(7, Run(bench, "monitor", at).Rc);
        Assert.Equal(0, Run(bench, "start", at).Rc);
        Assert.Equal(0, Run(bench, "stop", at).Rc);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Long(Tier.RealTime)]
    public void Monitor_Recurring_SaysWhenTheHeartbeatStopsAndWhenItIsBack(bool isAdopted)
    {
        using var bench = new Bench(Balancer, new AddressNode(), heartbeatLimitMs: 1000);
        var at = Configuration(bench, "good");
        bench.StartBalancer(at, isAdopted);
        var news = Watch(bench, at);
        File.WriteAllText(at.Value + ".hang", "");
        bench.Loop.Until(() => news.Count == 2);
        Assert.Equal(1, news[1].Rc);
        Assert.Matches(@"balancer hangs \(no heartbeat for \d+ ms\)", news[1].ExitReason);
        Assert.Matches("its balancer hangs", bench.Options.Addresses!.Balancers!.Fault);
        Assert.Equal(1, Run(bench, "monitor", at).Rc);
        File.Delete(at.Value + ".hang");
        bench.Loop.Until(() => news.Count == 3);
        Assert.Equal(0, news[2].Rc);
        Assert.Null(bench.Options.Addresses!.Balancers!.Fault);
        Assert.Equal(0, Run(bench, "stop", at).Rc);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Stop_OfAStoppedProcess_KillsIt(bool isAdopted)
    {
        using var bench = new Bench(Balancer);
        var at = Configuration(bench, "good");
        bench.StartBalancer(at, isAdopted);
        using var process = PidFd.Open(Pid(bench))!;
        process.Signal(19);
        Assert.Equal(0, bench.Run(Bench.Request(AgentCatalog.Haproxy, "stop", 1000, attributes: [at])).Rc);
        Assert.False(process.Signal(0));
    }

    [Fact]
    public void Monitor_OfANewExecutor_TakesTheBalancerOver()
    {
        using var bench = new Bench("""
            trap 'exit 0' TERM
            ready "$3"
            while :; do sleep 0.05; done
            """);
        var at = Configuration(bench, "good");
        Run(bench, "start", at);
        int pid = Pid(bench);
        bench.Executor.Dispose();
        bench.Executor = new AgentExecutor(bench.Loop, bench.Options);
        Assert.Equal(0, Run(bench, "monitor", at).Rc);
        var news = Watch(bench, at);
        using var process = PidFd.Open(pid)!;
        process.Signal(ProcessControl.SigKill);
        bench.Loop.Until(() => news.Count == 2);
        Assert.Equal(7, news[1].Rc);
    }

    [Theory]
    [InlineData("10", "no", 10_000, false, null)]
    [InlineData("", "", null, true, null)]
    [InlineData("200ms", "false", null, false, "parameter hang_timeout=\"200ms\": expected a time from 1s to 1h")]
    [InlineData("5s", "maybe", 5000, true, "parameter share_runtime_state=\"maybe\": expected true or false")]
    public void Tuning_WrongValue_HasItsDefault(string timeout, string sharing, int? ms, bool shares, string? why) =>
        Assert.Equal(new(ms, shares, why), Agents.Balancer.BalancerTuning.Read(
            new Dictionary<string, string> { ["hang_timeout"] = timeout, ["share_runtime_state"] = sharing }));

    [Fact]
    public void Adopted_ThatHangsAlready_IsReported()
    {
        using var bench = new Bench(Balancer);
        var at = Configuration(bench, "good");
        File.WriteAllText(at.Value + ".hang", "");
        Run(bench, "start", at);
        bench.Executor.Dispose();
        bench.Executor = new AgentExecutor(bench.Loop, bench.Options with { HeartbeatLimitMs = 100 });
        Run(bench, "monitor", at);
        bench.Loop.Until(() => bench.Lines.Exists(static l => l.Text.Contains("it hangs")));
        Assert.Equal(0, Run(bench, "stop", at).Rc);
    }

    [Fact]
    public void Adopted_WithoutASocket_IsReplacedOnlyWhenItIsMonitored()
    {
        using var bench = new Bench(Balancer);
        var at = Configuration(bench, "good");
        Run(bench, "start", at);
        int pid = Pid(bench);
        File.Delete(Path.Combine(bench.Options.StateDirectory, $"{pid}.balancer"));
        bench.Restart();
        Assert.Equal(0, Run(bench, "monitor", at).Rc);
        Assert.Empty(Directory.GetFiles(bench.Options.StateDirectory, "*.balancer"));
        Watch(bench, at);
        bench.Loop.Until(() => Pid(bench) != pid);
        Assert.Equal(0, Run(bench, "stop", at).Rc);
    }

    [Fact]
    public void Monitor_WithAPidfileOfAnotherProgram_IsNotTakenIn()
    {
        using var bench = new Bench(Balancer);
        Directory.CreateDirectory(bench.Options.StateDirectory);
        File.WriteAllText(Path.Combine(bench.Options.StateDirectory, "r.pid"), $"{Environment.ProcessId}\n");
        Assert.Equal(7, Run(bench, "monitor", Configuration(bench, "good")).Rc);
    }

    [Theory]
    [InlineData("statusurl", "https://127.0.0.1/")]
    [InlineData("conffile", "haproxy.cfg")]
    public void Start_WithAWrongParameter_NamesIt(string name, string value)
    {
        using var bench = new Bench(Balancer);
        var result = Run(bench, "start", (name, value));
        Assert.Equal(6, result.Rc);
        Assert.Contains($"parameter {name}=\"{value}\"", result.ExitReason);
    }

    [Fact]
    [Trait("original", "haproxy")]
    [Long(Tier.Compare)]
    public void StartMonitorStop_OfARealHaproxy_Work() => NetNamespace.Run(() =>
    {
        string program = NewestOriginal.Require();
        using var bench = new Bench(Balancer);
        const string text = """
            defaults
              mode http
              timeout client 1s
              timeout server 1s
              timeout connect 1s
            frontend f
              bind 127.0.0.1:8080
              http-request return status 200

            """;
        (string, string)[] at = [
            ("binpath", program), Configuration(bench, text), ("statusurl", "http://127.0.0.1:8080/")];
        Assert.Equal(7, Run(bench, "monitor", at).Rc);
        Assert.Equal((0, ""), Short(Run(bench, "start", at)));
        Assert.Equal((0, ""), Short(Run(bench, "monitor", at)));
        Assert.Equal(0, Run(bench, "stop", at).Rc);
        Assert.Equal(7, Run(bench, "monitor", at).Rc);
        var wrong = Run(bench, "start", ("binpath", program), Configuration(bench, "nonsense\n"));
        Assert.Equal(5, wrong.Rc);
        Assert.Contains("nonsense", wrong.ExitReason);
    });

    private static (string Name, string Value) Configuration(Bench bench, string text)
    {
        string path = Path.Combine(bench.Folder, text.Length > 20 ? "real.cfg" : text.Trim() + ".cfg");
        File.WriteAllText(path, text);
        return ("conffile", path);
    }

    private static List<AgentResult> Watch(Bench bench, (string, string) at)
    {
        var news = new List<AgentResult>();
        bench.Executor.Execute(
            Bench.Request(AgentCatalog.Haproxy, "monitor", intervalMs: 3_600_000, attributes: [at]), news.Add);
        bench.Loop.Until(() => news.Count == 1);
        Assert.Equal(0, news[0].Rc);
        return news;
    }

    private static int Pid(Bench bench) =>
        int.Parse(File.ReadAllText(Path.Combine(bench.Options.StateDirectory, "r.pid")));

    private static (int, string) Short(AgentResult result) => (result.Rc, result.ExitReason);

    private static AgentResult Run(Bench bench, string task, params (string, string)[] attributes) =>
        bench.Run(Bench.Request(AgentCatalog.Haproxy, task, attributes: attributes));
}
