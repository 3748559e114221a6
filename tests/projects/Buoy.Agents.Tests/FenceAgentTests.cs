using Buoy.Agents.Fencing;

namespace Buoy.Agents.Tests;

/// <summary>
/// Fence agents, run for real. What they are told was recorded of Pacemaker 2.1.5's fencer with the same agents and
/// parameters.
/// </summary>
public sealed class FenceAgentTests : IDisposable
{
    private const string Actions = """
        <action name="on"/><action name="off"/><action name="reboot"/><action name="status"/><action name="monitor"/>
        """;

    private readonly Bench _bench = new();

    /// <summary>Installs an agent that notes what it is told; BODY sees the action as $a.</summary>
    private AgentName Install(string body, string parameters = """<parameter name="port"/>""", string actions = Actions)
    {
        string folder = Path.Combine(_bench.Folder, "sbin");
        Directory.CreateDirectory(folder);
        _bench.Script("sbin/fence_test", $"""
            in=$(cat); a=$(echo "$in" | sed -n 's/^action=//p')
            if [ "$a" = metadata ]; then
              echo '<resource-agent name="fence_test"><parameters>{parameters}</parameters><actions>{actions
                .Replace('\n', ' ')}</actions></resource-agent>'
              exit 0
            fi
            echo "$in" | sort | tr '\n' ' ' >> {_bench.Folder}/told; echo >> {_bench.Folder}/told
            {body}
            """);
        return new AgentName("stonith", null, "fence_test");
    }

    private string[] Told() =>
        File.Exists(Path.Combine(_bench.Folder, "told")) ? [.. File.ReadAllLines(Path.Combine(_bench.Folder,
            "told")).Select(l => l.Trim())] : [];

    private AgentResult Fence(AgentName agent, string task, string target, params (string, string)[] parameters) =>
        _bench.Run(Bench.Request(agent, task, 60_000, 0, $"d for {target}",
            [(FenceTask.Device, "d"), (FenceTask.Target, target), .. parameters]));

    public void Dispose() => _bench.Dispose();

    [Fact]
    public void Fence_WithAHostMap_TellsActionAndPort()
    {
        var agent = Install("exit 0");
        Assert.Equal(0, Fence(agent, "reboot", "node1", ("ip", "1"), ("pcmk_host_map", "node1:one;node2:two")).Rc);
        Assert.Equal(0, Fence(agent, "off", "node1", ("port", "7"), ("pcmk_host_list", "node1"), ("pcmk_off_action",
            "cut")).Rc);
        Assert.Equal(["action=reboot ip=1 nodename=node1 port=one", "action=cut nodename=node1 port=7"], Told());
    }

    [Theory]
    [InlineData("""<parameter name="plug"/>""", "", "action=reboot nodename=n plug=n")]
    [InlineData("""<parameter name="plug"/><parameter name="port"/>""", "", "action=reboot nodename=n port=n")]
    [InlineData("", "", "action=reboot nodename=n port=n")]
    [InlineData("", "none", "action=reboot nodename=n")]
    [InlineData("", "name", "action=reboot name=n nodename=n")]
    public void Fence_NamesTheMachine_AsTheAgentWantsIt(string parameters, string argument, string expected)
    {
        var agent = Install("exit 0", parameters);
        Fence(agent, "reboot", "n", ("pcmk_host_argument", argument));
        Assert.Equal([expected], Told());
    }

    /// <summary>Devices of cluster-glue are plugins of stonith(8), which takes their parameters from the environment.
    /// </summary>
    [Theory]
    [InlineData("reboot", "node1:one", "-T reset one", 0)]
    [InlineData("off", "node1:one", "-T off one", 0)]
    [InlineData("monitor", "", "-S", 0)]
    [InlineData(FenceTask.Query, "", "-l", 7)]
    public void Fence_WithADeviceOfClusterGlue_CallsStonith(string task, string map, string arguments, int rc)
    {
        Directory.CreateDirectory(Path.Combine(_bench.Folder, "sbin"));
        _bench.Script("sbin/stonith", $"echo \"$* $hostname\" >> {_bench.Folder}/told; echo one");
        Assert.Equal(rc, Fence(new AgentName("stonith", null, "external/ipmi"), task, "node1", ("hostname", "h"),
            ("pcmk_host_map", map)).Rc);
        Assert.Equal([$"-t external/ipmi -E {arguments} h"], Told());
    }

    [Theory]
    [InlineData("reboot", "action", "off", "action=off nodename=n port=n")]
    [InlineData("off", "action", "reboot", "action=off nodename=n port=n")]
    [InlineData("on", "action", "off", "action=on nodename=n port=n")]
    [InlineData("off", "pcmk_host_map", "N:4", "action=off nodename=n port=4")]
    [InlineData("off", "plug", "4", "action=off nodename=n plug=4")]
    [InlineData("off", "nodename", "x", "action=off nodename=x port=n")]
    [InlineData("list", "priority", "1", "action=list priority=1")]
    public void Fence_WithAParameter_GetsPacemakersInput(string task, string name, string value, string expected)
    {
        Fence(Install("exit 0"), task, "n", (name, value));
        Assert.Equal([expected], Told());
    }

    [Theory]
    [InlineData("""<action name="off"/>""", "n", false)]
    [InlineData("""<action name="on" on_target="1"/>""", "other", false)]
    [InlineData("""<action name="on" on_target="1"/>""", "n", true)]
    public void On_IsCalledOnlyWhereTheMetaDataAllows(string actions, string node, bool isCalled)
    {
        var result = Fence(Install("exit 0", actions: actions), "on", "n", (FenceTask.Node, node));
        Assert.Equal((isCalled, isCalled), (result.Rc == 0, Told().Length > 0));
    }

    [Fact]
    public void Fence_AsksTheAgentToDropItsOwnTimeouts() =>
        Assert.Equal(0, Fence(Install("[ \"$PCMK_service\" = pacemaker-fenced ]"), "off", "n").Rc);

    [Fact]
    public void Reboot_OfAnAgentThatCannot_TurnsOff()
    {
        var agent = Install("exit 0", actions: """<action name="off"/><action name="on"/>""");
        Assert.Equal(0, Fence(agent, "reboot", "n", ("pcmk_reboot_action", "cycle")).Rc);
        Assert.Equal(["action=off nodename=n port=n"], Told());
    }

    [Theory]
    [InlineData("", 2)]
    [InlineData("0", 1)]
    [InlineData("4", 4)]
    public void Fence_ThatFails_IsTriedAsOftenAsItSays(string retries, int tries)
    {
        var agent = Install("echo 'no power' >&2; exit 1");
        var result = Fence(agent, "off", "n", ("pcmk_off_retries", retries));
        Assert.Equal((1, "no power", tries), (result.Rc, result.ExitReason, Told().Length));
    }

    [Fact]
    public void Fence_BeyondItsTimeout_EndsWithoutAnotherTry()
    {
        var agent = Install("sleep 100");
        int given = 0;
        var result = _bench.RunOut(timeout => Bench.Request(agent, "off", 160_000, 0, "d for n",
            [(FenceTask.Device, "d"), (FenceTask.Target, "n"), ("pcmk_off_timeout", $"{given = timeout}ms")]),
            Path.Combine(_bench.Folder, "told"));
        Assert.Equal((OperationStatus.Timeout, $"Fence agent did not complete within {given}ms", 1),
            (result.Status, result.ExitReason, Told().Length));
    }

    [Theory]
    [InlineData("""<action name="list"/><action name="status"/>""", "", "one", 0)]
    [InlineData("""<action name="list"/><action name="status"/>""", "", "node2", 0)]
    [InlineData("""<action name="list"/><action name="status"/>""", "", "other", 7)]
    [InlineData("""<action name="list"/>""", "five:other", "five", 7)]
    [InlineData("""<action name="status"/>""", "", "other", 0)]
    [InlineData("""<action name="off"/>""", "", "other", 0)]
    public void Query_FindsOutWhomItCanFence(string actions, string map, string target, int rc)
    {
        var agent = Install("[ $a = list ] && printf 'one,node1\\ntwo,node2\\n'; exit 0", actions: actions);
        Assert.Equal(rc, Fence(agent, FenceTask.Query, target, ("pcmk_host_map", map),
            ("pcmk_host_check", map.Length > 0 ? "dynamic-list" : "")).Rc);
    }

    [Fact]
    public void Device_AsAResource_IsKnownAsStartedUntilItIsStopped()
    {
        var agent = Install("exit 0");
        int Run(string task) => _bench.Run(Bench.Request(agent, task, 60_000, 0, "d")).Rc;
        Assert.Equal(7, Run("monitor"));
        Assert.Empty(Told());
        Assert.Equal((0, 0, 0, 7), (Run("start"), Run("monitor"), Run("stop"), Run("monitor")));
        Assert.Equal(["action=monitor"], Told());
        Install("exit 1");
        Assert.Equal((1, 7), (Run("start"), Run("monitor")));
    }

    [Fact]
    public void Fencing_GoesBeforeMonitorsThatWait_AndNeverTwoAtOnce()
    {
        var agent = Install($"""
            mkdir {_bench.Folder}/busy || echo twice >> {_bench.Folder}/told
            sleep 0.1; rmdir {_bench.Folder}/busy; exit 0
            """);
        // The agent's meta-data is known from now on: all three come to the device in their order.
        Assert.Equal(0, _bench.Run(Bench.Request(agent, "start", 60_000, 0, "d", ("x", "0"))).Rc);
        int done = 0;
        foreach (string task in (string[])["monitor-a", "monitor-b", "off"])
        {
            _bench.Executor.Execute(Bench.Request(agent, task.Split('-')[0], 60_000, 0, task,
                (FenceTask.Device, "d"), task == "off" ? (FenceTask.Target, "n") : ("x", "1")), _ => done++);
        }

        _bench.Loop.Until(() => done == 3);
        Assert.Equal(["action=monitor x=0", "action=monitor x=1", "action=off nodename=n port=n", "action=monitor x=1"],
            Told());
    }

    [Fact]
    public void DebiansAgent_CutsAndGivesPower()
    {
        Assert.SkipUnless(File.Exists("/usr/sbin/fence_dummy"), "fence-agents are not installed");
        using var executor = new AgentExecutor(_bench.Loop);
        string file = Path.Combine(_bench.Folder, "power");
        foreach (string state in (string[])["on", "off"])
        {
            AgentResult? result = null;
            executor.Execute(
                Bench.Request(new AgentName("stonith", null, "fence_dummy"), state, 60_000, 0, "real",
                    (FenceTask.Device, "real"), (FenceTask.Target, "n"), ("status_file", file)),
                r => result = r);
            _bench.Loop.Until(() => result is not null);
            Assert.Equal((0, state), (result!.Rc, File.ReadAllText(file).Trim()));
        }
    }
}
