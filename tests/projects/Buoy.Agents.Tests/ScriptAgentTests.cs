using System.Diagnostics;
using System.Globalization;
using Buoy.Agents.Systemd;

namespace Buoy.Agents.Tests;

/// <summary>Operations of script agents, run for real.</summary>
public sealed class ScriptAgentTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(9)]
    public void Execute_AScript_GivesItsExitStatusAndReason(int rc)
    {
        using var bench = new Bench();
        var agent = bench.Agent("Thing", $"echo chat >&2; echo 'ocf-exit-reason:because of {rc}' >&2; exit {rc}");
        var result = bench.Run(Bench.Request(agent, "start"));
        Assert.Equal((rc, OperationStatus.Done, $"because of {rc}", ""),
            (result.Rc, result.Status, result.ExitReason, result.Output));
        Assert.Contains(bench.Lines, static l => l is { IsError: true, Text: "chat" });
    }

    [Fact]
    public void Execute_AScript_GivesItTheContractsEnvironment()
    {
        using var bench = new Bench();

        // It is asked for its meta-data beside the operation, which is not what is looked at.
        var agent = bench.Agent("Thing",
            "[ $1 = meta-data ] || { env > \"$HA_RSCTMP/env\"; echo \"args=$*\" >> \"$HA_RSCTMP/env\"; }");
        bench.Run(Bench.Request(
            agent, "monitor", 30_000, 0, "thing:2", ("ip", "192.0.2.1"), ("with space", "a b"),
            ("CRM_meta_clone_max", "3"),
            ("OCF_CHECK_LEVEL", "10")));
        string[] env = File.ReadAllLines(Path.Combine(bench.Options.AgentStateDirectory, "env"));
        foreach (string line in (string[])[
            $"OCF_ROOT={bench.Folder}", "OCF_RA_VERSION_MAJOR=1", "OCF_RESOURCE_INSTANCE=thing:2",
            "OCF_RESOURCE_TYPE=Thing",
            "OCF_RESOURCE_PROVIDER=test", "OCF_RESKEY_ip=192.0.2.1", "OCF_RESKEY_CRM_meta_clone_max=3",
            "OCF_CHECK_LEVEL=10",
            "OCF_RESKEY_CRM_meta_timeout=30000", "OCF_RESKEY_CRM_meta_interval=0", "HA_SBIN_DIR=/usr/sbin",
            "HA_VARRUN=/var/run/", "HA_LOGFACILITY=daemon", "args=monitor"])
        {
            Assert.Contains(line, env);
        }

        Assert.Contains(env, static l => l.StartsWith("PATH=", StringComparison.Ordinal) && l.Contains("/usr/sbin"));
        Assert.DoesNotContain(env, static l => l.StartsWith("OCF_RESKEY_OCF_CHECK_LEVEL", StringComparison.Ordinal));
    }

    [Fact]
    public void Execute_BeyondItsTimeout_KillsTheWholeGroupAndSaysSo()
    {
        using var bench = new Bench();
        var agent = bench.Agent("Thing",
            "[ $1 = meta-data ] && exit; trap '' TERM; sleep 100 & echo $! > \"$HA_RSCTMP/pid\"; wait; wait");
        string written = Path.Combine(bench.Options.AgentStateDirectory, "pid");
        int given = 0;
        var result = bench.RunOut(timeout => Bench.Request(agent, "start", given = timeout), written);
        Assert.Equal(
            (1, OperationStatus.Timeout, $"Resource agent did not complete within {given}ms"),
            (result.Rc, result.Status, result.ExitReason));
        int pid = int.Parse(File.ReadAllText(written));
        bench.Loop.Until(HasEnded, outside: true);

        bool HasEnded()
        {
            try
            {
                return File.ReadAllText($"/proc/{pid}/stat").Contains(") Z ");
            }
            catch (IOException)
            {
                // It is reaped, perhaps while its file was read.
                return true;
            }
        }
    }

    [Fact]
    public void Execute_AnAgentThatIsNotThere_SaysNotInstalled()
    {
        using var bench = new Bench();
        var result = bench.Run(Bench.Request(new AgentName("ocf", "test", "None"), "start"));
        Assert.Equal((5, OperationStatus.NotInstalled), (result.Rc, result.Status));
        Assert.Contains("resource.d/test/None", result.ExitReason);
    }

    [Fact]
    public void Execute_AnAgentThatIsInstalledLater_MayBeTriedAgain()
    {
        using var bench = new Bench();
        var gone = new List<string>();
        bench.Executor.ReasonGone += (resource, _) => gone.Add(resource);
        Assert.Equal(5, bench.Run(Bench.Request(new AgentName("ocf", "test", "Late"), "monitor")).Rc);
        var agent = bench.Agent("Late", "exit 7");
        bench.Loop.Until(() => gone.Count > 0);
        Assert.Equal(["r"], gone);
        Assert.Equal(7, bench.Run(Bench.Request(agent, "monitor")).Rc);
    }

    [Theory]
    [InlineData("nginx", "nginx.service")]
    [InlineData("php8.2-fpm", "php8.2-fpm.service")]
    [InlineData("fstrim.timer", "fstrim.timer")]
    [InlineData("srv-data.mount", "srv-data.mount")]
    [InlineData("openvpn@", "openvpn@pacemaker.service")]
    [InlineData("openvpn@10.0.0.1", "openvpn@10.0.0.1.service")]
    [InlineData("backup@.timer", "backup@pacemaker.timer")]
    public void UnitName_OfAType_IsPacemakers(string type, string unit) =>
        Assert.Equal(unit, SystemdAgent.UnitName(type));

    [Fact]
    public void Execute_AScriptEndedBySignal_IsAnError()
    {
        using var bench = new Bench();
        var result = bench.Run(Bench.Request(bench.Agent("Thing", "kill -9 $$"), "start"));
        Assert.Equal((1, OperationStatus.Error), (result.Rc, result.Status));
        Assert.Contains("signal 9", result.ExitReason);
    }

    [Fact]
    public void Execute_ADaemonThatKeepsItsOutputOpen_IsNotWaitedFor()
    {
        using var bench = new Bench();
        var agent = bench.Agent("Thing", "sleep 100 & echo $! > \"$HA_RSCTMP/pid\"");
        Assert.Equal(0, bench.Run(Bench.Request(agent, "start")).Rc);
        string pid = File.ReadAllText(Path.Combine(bench.Options.AgentStateDirectory, "pid")).Trim();

        // Throws where it is gone, that is, where the executor had waited for it or had ended it.
        using var daemon = Process.GetProcessById(int.Parse(pid, CultureInfo.InvariantCulture));
        daemon.Kill();
    }

    [Fact]
    public void Execute_OfOneResource_RunsInOrderOneByOne()
    {
        using var bench = new Bench();
        var agent = bench.Agent(
            "Thing", """
                [ $1 = meta-data ] && exit
                mkdir "$HA_RSCTMP/busy" || exit 1; echo $1 >> "$HA_RSCTMP/order"; rmdir "$HA_RSCTMP/busy"
                """);
        var results = new List<int>();
        foreach (string task in (string[])["start", "monitor", "stop", "monitor"])
        {
            bench.Executor.Execute(Bench.Request(agent, task), r => results.Add(r.Rc));
        }

        bench.Loop.Until(() => results.Count == 4);
        Assert.All(results, static rc => Assert.Equal(0, rc));
        string[] order = File.ReadAllLines(Path.Combine(bench.Options.AgentStateDirectory, "order"));
        Assert.Equal(["start", "monitor", "stop", "monitor"], order);
    }

    [Fact]
    public void Execute_OfTwoResources_RunsSideBySide()
    {
        using var bench = new Bench();
        const string meet =
            "touch \"$HA_RSCTMP/$OCF_RESOURCE_INSTANCE\"; while ! test -e \"$HA_RSCTMP/$OCF_RESKEY_other\"; do :; done";
        var agent = bench.Agent("Thing", meet);
        int ended = 0;
        bench.Executor.Execute(Bench.Request(agent, "start", id: "a", attributes: ("other", "b")), r =>
            ended += r.Rc == 0 ? 1 : 100);
        bench.Executor.Execute(Bench.Request(agent, "start", id: "b", attributes: ("other", "a")), r =>
            ended += r.Rc == 0 ? 1 : 100);
        bench.Loop.Until(() => ended >= 2);
        Assert.Equal(2, ended);
    }

    [Fact]
    public void Execute_Recurring_ReportsTheFirstResultAndEachChange()
    {
        using var bench = new Bench();
        var agent = bench.Agent(
            "Thing",
            "[ $1 = meta-data ] && exit; " // It is asked beside the first monitor, and must not touch the count.
            + "cd $HA_RSCTMP; n=$(cat n 2>/dev/null || echo 0); echo $((n+1)) > n; test $n -lt 3 || exit 7");
        var results = new List<int>();
        bench.Executor.Execute(Bench.Request(agent, "monitor", intervalMs: 10), r => results.Add(r.Rc));
        bench.Loop.Until(() => results.Count == 2);
        Assert.Equal([0, 7], results);
        Assert.True(bench.Executor.Cancel("r", "monitor", 10));
        Assert.False(bench.Executor.Cancel("r", "monitor", 10));
    }

    [Fact]
    public void Cancel_WhileItRuns_EndsItSilentlyAndLetsTheNextRun()
    {
        using var bench = new Bench();
        var agent = bench.Agent("Thing", "test $1 = stop || { touch \"$HA_RSCTMP/on\"; exec sleep 100; }");
        bench.Executor.Execute(Bench.Request(agent, "monitor", intervalMs: 1000), _ =>
            Assert.Fail("a cancelled operation spoke"));
        bench.Loop.Until(() => File.Exists(Path.Combine(bench.Options.AgentStateDirectory, "on")), outside: true);
        bench.Executor.CancelAll("r");
        Assert.Equal(0, bench.Run(Bench.Request(agent, "stop")).Rc);
    }

    [Fact]
    public void Execute_WithMuchOutput_KeepsItBounded()
    {
        using var bench = new Bench();
        var agent = bench.Agent(
            "Thing", "i=0; while test $i -lt 5000; do echo line $i >&2; i=$((i+1)); done; head -c 3000000 /dev/zero");
        Assert.Equal(0, bench.Run(Bench.Request(agent, "start")).Rc);
        Assert.InRange(bench.Lines.Count(static l => l.IsError), 900, 1000);
    }

    [Fact]
    public void Execute_AnInitScript_TranslatesItsStatus()
    {
        using var bench = new Bench();
        bench.Script("daemon", "test $1 = status && exit 3; exit 0");
        bench.Executor = new AgentExecutor(bench.Loop, bench.Options with { LsbRoot = bench.Folder });
        var agent = new AgentName("lsb", null, "daemon");
        Assert.Equal(7, bench.Run(Bench.Request(agent, "monitor")).Rc);
        Assert.Equal(0, bench.Run(Bench.Request(agent, "start")).Rc);
        Assert.Equal(3, bench.Run(Bench.Request(agent, "promote")).Rc);
    }

    [Theory]
    [InlineData("loaded", "active", 0, OperationStatus.Done)]
    [InlineData("loaded", "inactive", 7, OperationStatus.Done)]
    [InlineData("loaded", "failed", 7, OperationStatus.Done)]
    [InlineData("loaded", "refreshing", 0, OperationStatus.Done)]
    [InlineData("not-found", "inactive", 5, OperationStatus.NotInstalled)]
    public void Execute_AUnit_TranslatesItsState(string load, string active, int rc, OperationStatus status)
    {
        using var bench = new Bench();
        string program = bench.Script("systemctl", $$"""
            echo "$*" >> {{bench.Folder}}/asked
            test "$1" = show && { echo LoadState={{load}}; echo ActiveState={{active}}; }
            test "$1 {{load}}" = "start not-found" && exit 5
            exit 0
            """);
        bench.Executor = new AgentExecutor(bench.Loop, bench.Options with { Systemctl = program, SystemBus = null });
        var agent = new AgentName("systemd", null, "nginx");
        var result = bench.Run(Bench.Request(agent, "monitor"));
        Assert.Equal((rc, status), (result.Rc, result.Status));
        Assert.Equal(load == "loaded" ? 0 : 5, bench.Run(Bench.Request(agent, "start")).Rc);
        Assert.Equal(0, bench.Run(Bench.Request(agent, "stop")).Rc);
        string[] asked = File.ReadAllLines(Path.Combine(bench.Folder, "asked"));
        Assert.Equal(
            ["show --property=LoadState,ActiveState nginx.service", "start nginx.service", "stop nginx.service"],
            asked);
    }

    [Theory]
    [InlineData("echo 'Failed to connect to bus' >&2; exit 1")]
    [InlineData("echo LoadState=loaded; echo ActiveState=activating; exit")]
    public void Monitor_OfAUnitWithoutAClearState_AsksAgainUntilItsTimeout(string unclear)
    {
        using var bench = new Bench();
        string program = bench.Script("systemctl", $$"""
            if rmdir {{bench.Folder}}/once 2>/dev/null || test -e {{bench.Folder}}/always; then {{unclear}}; fi
            echo LoadState=loaded; echo ActiveState=active
            """);
        bench.Executor = new AgentExecutor(bench.Loop, bench.Options with { Systemctl = program, SystemBus = null });
        var agent = new AgentName("systemd", null, "nginx");
        Directory.CreateDirectory(Path.Combine(bench.Folder, "once"));
        Assert.Equal(0, bench.Run(Bench.Request(agent, "monitor")).Rc);
        Directory.CreateDirectory(Path.Combine(bench.Folder, "always"));
        Assert.Equal(1, bench.Run(Bench.Request(agent, "monitor", timeoutMs: 700)).Rc);
    }

    [Fact]
    [Trait("original", "pacemaker")]
    [Long(Tier.Compare)]
    public void Execute_PacemakersDummy_StartsAndStops()
    {
        bool installed = File.Exists("/usr/lib/ocf/resource.d/pacemaker/Dummy");
        Assert.SkipUnless(installed, "pacemaker's agents are not installed");
        using var bench = new Bench();
        bench.Executor = new AgentExecutor(bench.Loop, bench.Options with { OcfRoot = "/usr/lib/ocf" });
        var dummy = new AgentName("ocf", "pacemaker", "Dummy");
        (string, string)[] at = [("state", Path.Combine(bench.Folder, "dummy.state"))];
        int[] found = [.. ((string[])["monitor", "start", "monitor", "stop", "monitor", "promote"])
            .Select(task => bench.Run(Bench.Request(dummy, task, attributes: at)).Rc)];
        Assert.Equal([7, 0, 0, 0, 7, 3], found);
        string? xml = bench.Run(Bench.Request(dummy, "meta-data")).Output;
        Assert.Equal("Dummy", (string?)System.Xml.Linq.XDocument.Parse(xml!).Root!.Attribute("name"));
    }

    [Fact]
    public void Execute_WithAStartDelay_RunsAfterIt()
    {
        using var bench = new Bench();
        var agent = bench.Agent(
            "Thing", "[ $1 = meta-data ] && exit; echo $OCF_RESOURCE_INSTANCE >> \"$HA_RSCTMP/order\"");
        AgentRequest After(string id, int ms) =>
            Bench.Request(agent, "monitor", id: id, attributes: ("CRM_meta_start_delay", $"{ms}"));
        bench.Executor.Execute(After("never", 3_600_000), _ => Assert.Fail("an hour is not over"));
        Assert.Equal(0, bench.Run(Bench.Request(agent, "monitor", id: "now")).Rc);
        Assert.Equal(0, bench.Run(After("soon", 50)).Rc);
        string[] order = File.ReadAllLines(Path.Combine(bench.Options.AgentStateDirectory, "order"));
        Assert.Equal(["now", "soon"], order);
    }

    [Fact]
    public void Agents_OfTheCatalogue_HoldInstalledAndBuiltInOnes()
    {
        using var bench = new Bench();
        bench.Agent("Thing", "exit 0");
        Assert.Equal(["buoy", "heartbeat", "test"], AgentCatalog.Providers(bench.Options));
        Assert.Equal(["Thing"], AgentCatalog.Agents("ocf", "test", bench.Options));
        Assert.Equal(["IPaddr2", "haproxy"], AgentCatalog.Agents("ocf", "heartbeat", bench.Options));
        Assert.True(AgentCatalog.IsInstalled(AgentCatalog.Haproxy, bench.Options));
        foreach (var agent in (AgentName[])[AgentCatalog.IpAddress, AgentCatalog.Haproxy])
        {
            var xml = System.Xml.Linq.XDocument.Parse(AgentCatalog.BuiltInMetaData(agent)!);
            Assert.Equal(agent.Type, (string?)xml.Root!.Attribute("name"));
        }
    }

    [Theory]
    [InlineData(0, "0s")]
    [InlineData(20, "20ms")]
    [InlineData(20_000, "20s")]
    [InlineData(1500, "1.500s")]
    [InlineData(90_000, "1m30s")]
    [InlineData(3_600_000, "1h")]
    public void Text_OfAnInterval_IsReadable(long ms, string expected) => Assert.Equal(expected, Interval.Text(ms));

    [Fact]
    public void Restart_WhileAnAgentRuns_WaitsForItBeforeAnythingElse()
    {
        using var bench = new Bench();
        string folder = bench.Options.AgentStateDirectory;
        var agent = bench.Agent("Slow", $"""
            [ $1 = start ] || exit 7
            echo begin >> {folder}/log; echo "under way" >&2
            while [ ! -e {folder}/go ]; do sleep 0.02; done
            echo end >> {folder}/log
            """);
        bench.Executor.Execute(Bench.Request(agent, "start", id: "r:1"), _ => { });
        // Its word wakes the loop; a new file would not.
        bench.Loop.Until(() => bench.Lines.Any(l => l.Text.Contains("under way", StringComparison.Ordinal)));
        // The daemon is killed: nobody ends what it began.
        using var next = new AgentExecutor(bench.Loop, bench.Options);
        string? seen = null;
        next.Execute(Bench.Request(agent, "monitor", id: "r:1"), _ => seen = File.ReadAllText($"{folder}/log"));
        bench.Loop.Until(() => bench.Lines.Any(l => l.Text.Contains("previous daemon", StringComparison.Ordinal)));
        Assert.Null(seen);
        File.WriteAllText($"{folder}/go", "");
        bench.Loop.Until(() => seen is not null);
        Assert.Equal("begin\nend\n", seen);
    }

    [Fact]
    public void Restart_WhileAnotherNodesAgentRunsOnTheSameKernel_DoesNotWaitForIt()
    {
        using var bench = new Bench();
        string folder = bench.Options.AgentStateDirectory;
        var agent = bench.Agent("Slow", $"""
            [ $1 = start ] || exit 7
            echo "under way" >&2
            while [ ! -e {folder}/go ]; do sleep 0.02; done
            """);
        bench.Executor.Execute(Bench.Request(agent, "start", id: "r:1"), _ => { });
        bench.Loop.Until(() => bench.Lines.Any(l => l.Text.Contains("under way", StringComparison.Ordinal)));
        NetNamespace.Run(() =>
        {
            using var other = new Bench();
            using var next = new AgentExecutor(other.Loop, bench.Options with { Log = other.Lines.Add });
            AgentResult? seen = null;
            next.Execute(Bench.Request(agent, "monitor", id: "r:1"), r => seen = r);
            other.Loop.Until(() => seen is not null);
            Assert.Empty(other.Lines);
        });
        File.WriteAllText($"{folder}/go", "");
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void Start_OfAnAgentThatReloads_TellsWhichParametersNeedARestart()
    {
        using var bench = new Bench();
        var agent = bench.Agent("Reloads", """
            [ $1 = meta-data ] && cat <<X
            <resource-agent name="x"><parameters><parameter name="state"/><parameter name="port" reloadable="1"/>
            <parameter name="passwd" reloadable="1"/></parameters><actions><action name="reload-agent"/></actions></resource-agent>
            X
            exit 0
            """);
        var result = bench.Run(Bench.Request(agent, "start"));
        Assert.Equal(["state"], result.Definition!.NotReloadable);
        Assert.Equal(["passwd"], result.Definition.Secret);
        Assert.Null(bench.Run(Bench.Request(bench.Agent("Old", "exit 0"), "start")).Definition!.NotReloadable);
    }

    [Fact]
    public void Alert_IsToldByItsEnvironment_AndAHangingOneHoldsUpNothing()
    {
        using var bench = new Bench();
        string path = bench.Script("alert",
            $"[ \"$CRM_alert_kind\" = hang ] && sleep 100; echo \"$CRM_notify_kind $x\" > {bench.Folder}/seen");
        // It may run as the user hacluster.
        const UnixFileMode All = (UnixFileMode)0x1ff;
        File.SetUnixFileMode(bench.Folder, All);
        File.SetUnixFileMode(path, All);
        AgentRequest Alert(string kind, int timeout) => Bench.Request(
            new AgentName("alert", null, path), "alert", timeout, 0, $"alert {kind}", ("CRM_alert_kind", kind), ("x",
                "1"));
        bench.Executor.Execute(Alert("hang", 3_600_000), _ => Assert.Fail("it hangs for an hour"));
        Assert.Equal(0, bench.Run(Alert("node", 60_000)).Rc);
        Assert.Equal("node 1", File.ReadAllText($"{bench.Folder}/seen").Trim());
        Assert.Equal(OperationStatus.Timeout, bench.Run(Alert("hang", 100) with { ResourceId = "another" }).Status);
    }
}
