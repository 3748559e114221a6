using Buoy.Linux.Processes;

namespace Buoy.Agents.Tests;

/// <summary>
/// A changed haproxy.cfg: loaded without a lost connection, or known to be wrong before a failover needs it.
/// </summary>
public sealed class HaproxyReloadTests
{
    /// <summary>
    /// Checks its file with -c; else notes how it was started, serves until TERM or USR1, and passes USR2 on.
    /// </summary>
    private const string Balancer = """
        test "$2" = -c && { grep -q bad "$4" && { echo "[ALERT]    ($$) : line 1: bad" >&2; exit 1; }; exit 0; }
        grep -q bad "$3" && { echo "[ALERT]    ($$) : line 1: bad" >&2; exit 1; }
        echo "$$ $*" >> "$3.started"
        # A replaced process can outlive its test, and must create no file while the directory is removed.
        trap 'echo "$$ USR1" | dd of="$3.started" oflag=append conv=notrunc,nocreat status=none; exit 0' USR1
        trap 'exit 0' TERM
        trap 'touch "$3.usr2.$$"' USR2
        ready "$3"
        while :; do sleep 0.05; done
        """;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Reload_OfAChangedFile_HandsTheListenersToTheNext(bool isAdopted)
    {
        using var bench = new Bench(Balancer);
        var at = Configuration(bench, "good");
        bench.StartBalancer(at, isAdopted);
        int first = Pid(bench);
        Assert.Equal([new ReloadResult("r", 0, "")], Reload(bench));
        Assert.NotEqual(first, Pid(bench));
        bench.Loop.Until(() => File.ReadAllLines(at.Value + ".started").Contains($"{first} USR1"));
        string next = File.ReadAllLines(at.Value + ".started").Single(l => l.StartsWith($"{Pid(bench)} "));
        Assert.EndsWith($" -db -x {bench.Options.StateDirectory}/balancer-r.sock", next);
        Assert.Equal(0, Run(bench, "monitor", at).Rc);
        Assert.Equal(0, Run(bench, "stop", at).Rc);
        Assert.Equal([new ReloadResult("r", 7, "")], Reload(bench));
    }

    [Theory]
    [InlineData(true, false, 0)]
    [InlineData(false, false, 1)]
    [InlineData(true, true, 1)]
    public void Reload_InAnApply_RepeatsNoCheckThatThatHasMade(bool isChecked, bool isOperators, int checks)
    {
        var shared = new BalancerContext();
        using var bench = new Bench("test \"$2\" = -c && echo >>\"$4.checks\"\n" + Balancer, balancers: shared);
        var at = Configuration(bench, "good");
        File.WriteAllText(at.Value + ".checks", "");
        shared.Installations.Begin("r", 120_000);
        Assert.Equal(0, Run(bench, "start", at).Rc);
        if (isChecked)
        {
            shared.Installations.NoteChecked("r");
        }

        int first = Pid(bench);
        Assert.Equal(0, Reload(bench, refusesDamagedPem: isOperators)[0].Rc);
        Assert.NotEqual(first, Pid(bench));
        Assert.Equal(checks, File.ReadAllLines(at.Value + ".checks").Length);
        Assert.Equal(0, Run(bench, "stop", at).Rc);
    }

    [Fact]
    public void Edit_WhileAnApplyChecksIt_IsJudgedOnlyIfNoInstallationFollows()
    {
        var shared = new BalancerContext();
        using var bench = new Bench(Balancer, balancers: shared);
        var (told, at) = (Told(bench), Configuration(bench, "good"));
        Assert.Equal(7, Run(bench, "monitor", at).Rc);
        shared.Installations.Begin("r", limitMs: 800);
        File.WriteAllText(at.Value, "bad");
        bench.Loop.Until(() => told.Count == 1);
        Assert.Equal((("r", "line 1: bad"), false), (told[0], shared.Installations.IsUnderWay("r")));
    }

    [Fact]
    public void Reload_OfAWrongFile_KeepsTheFormerBalancerAndSaysWhy()
    {
        using var bench = new Bench(Balancer);
        var told = Told(bench);
        var at = Configuration(bench, "good");
        Run(bench, "start", at);
        int first = Pid(bench);
        File.WriteAllText(at.Value, "bad");
        Assert.Equal([new ReloadResult("r", 5, "line 1: bad")], Reload(bench));
        Assert.Equal(first, Pid(bench));
        Assert.Equal(0, Run(bench, "monitor", at).Rc);
        Assert.Equal([("r", "line 1: bad")], told);
        File.WriteAllText(at.Value, "good");
        bench.Loop.Until(() => told.Count == 2);
        Assert.Equal(("r", null), told[1]);
        Run(bench, "stop", at);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Usr2_ToTheProcessOfThePidfile_Reloads(bool isAdopted)
    {
        using var bench = new Bench(Balancer);
        var at = Configuration(bench, "good");
        bench.StartBalancer(at, isAdopted);
        for (int i = 0; i < 2; i++)
        {
            int former = Pid(bench);
            using var process = PidFd.Open(former)!;
            process.Signal(12);
            bench.Loop.Until(() => Pid(bench) != former);
        }

        Assert.Equal(3, File.ReadAllLines(at.Value + ".started").Count(l => !l.EndsWith("USR1")));
        Run(bench, "stop", at);
    }

    [Fact]
    public void Usr2_WhileNoDaemonIsThere_IsDoneByTheNext()
    {
        using var bench = new Bench(Balancer);
        var at = Configuration(bench, "good");
        Run(bench, "start", at);
        int former = Pid(bench);
        bench.Executor.Dispose();
        using (var process = PidFd.Open(former)!)
        {
            process.Signal(12);
        }

        bench.Loop.Until(() => File.Exists($"{at.Value}.usr2.{former}"), outside: true);
        bench.Executor = new AgentExecutor(bench.Loop, bench.Options);
        Assert.Equal(0, Run(bench, "monitor", at).Rc);
        bench.Loop.Until(() => Pid(bench) != former);
        Run(bench, "stop", at);
    }

    [Fact]
    public void Probe_OfANodeWithAWrongFile_TellsThatItCannotRunIt()
    {
        using var bench = new Bench(Balancer);
        var told = Told(bench);
        var at = Configuration(bench, "bad");
        Assert.Equal(7, Run(bench, "monitor", at).Rc);
        bench.Loop.Until(() => told.Count == 1);
        Assert.Equal(("r", "line 1: bad"), told[0]);

        // Editors write beside the file and rename.
        File.WriteAllText(at.Value + ".new", "good");
        File.Move(at.Value + ".new", at.Value, overwrite: true);
        bench.Loop.Until(() => told.Count == 2);
        Assert.Equal(("r", null), told[1]);
    }

    [Fact]
    public void Start_ThatFailedForTheFile_MayBeTriedAgainWhenItIsMended()
    {
        using var bench = new Bench(Balancer);
        var gone = new List<string>();
        bench.Executor.ReasonGone += (resource, _) => gone.Add(resource);
        var at = Configuration(bench, "bad");
        var result = Run(bench, "start", at);
        Assert.Equal((1, "line 1: bad"), (result.Rc, result.ExitReason));
        var told = Told(bench);
        File.WriteAllText(at.Value, "good");
        bench.Loop.Until(() => gone.Count == 1);
        Assert.Equal(["r"], gone);
        Assert.Equal([("r", null)], told);
    }

    [Fact]
    public void Start_WhoseMissingFolderIsMade_MayBeTriedAgain()
    {
        using var bench = new Bench("""
            grep -q . "${4:-$3}" && test -d "$(sed -n 's/chroot //p' "${4:-$3}")" || { echo "[ALERT] (1) : Cannot chroot" >&2; exit 1; }
            """);
        var gone = new List<string>();
        bench.Executor.ReasonGone += (resource, _) => gone.Add(resource);
        string root = Path.Combine(bench.Folder, "new", "root");
        var at = Configuration(bench, "chroot " + root);
        Assert.Equal("Cannot chroot", Run(bench, "start", at).ExitReason);
        Directory.CreateDirectory(root);
        bench.Loop.Until(() => gone.Count == 1);
    }

    [Fact]
    public void Start_FailedThoughTheCheckPasses_IsOnlyAGuessUntilTheFileChanges()
    {
        using var bench = new Bench("""test "$2" = -c && exit 0; echo "[ALERT] (1) : port 443 is in use" >&2; exit 1""");
        var gone = new List<bool>();
        bench.Executor.ReasonGone += (_, known) => gone.Add(known);
        var at = Configuration(bench, "good");
        Assert.Equal("port 443 is in use", Run(bench, "start", at).ExitReason);
        var told = Told(bench);
        bench.Loop.Until(() => gone.Count == 1);
        Assert.Equal([false], gone);
        Assert.Empty(told);
        File.WriteAllText(at.Value, "better");
        bench.Loop.Until(() => gone.Contains(true));
        Assert.Equal([("r", null)], told);
    }

    private static (string Name, string Value) Configuration(Bench bench, string text)
    {
        string path = Path.Combine(bench.Folder, "haproxy.cfg");
        File.WriteAllText(path, text);
        return ("conffile", path);
    }

    private static List<(string Resource, string? Problem)> Told(Bench bench)
    {
        var told = new List<(string, string?)>();
        bench.Executor.ReadinessChanged += (resource, problem) => told.Add((resource, problem));
        return told;
    }

    private static IReadOnlyList<ReloadResult> Reload(Bench bench, bool refusesDamagedPem = true)
    {
        IReadOnlyList<ReloadResult>? results = null;
        bench.Executor.Reload("r", refusesDamagedPem, r => results = r);
        bench.Loop.Until(() => results is not null);
        return results!;
    }

    private static int Pid(Bench bench) =>
        int.Parse(File.ReadAllText(Path.Combine(bench.Options.StateDirectory, "r.pid")));

    private static AgentResult Run(Bench bench, string task, params (string, string)[] attributes) =>
        bench.Run(Bench.Request(AgentCatalog.Haproxy, task, attributes: attributes));
}
