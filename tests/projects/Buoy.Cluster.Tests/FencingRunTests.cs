using System.Xml.Linq;
using Buoy.Agents.Fencing;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Controller.Fencing;
using Buoy.Control;

namespace Buoy.Cluster.Tests;

/// <summary>Which device fences a node, in which order, and what is tried when one fails: the pure decision
/// alone.</summary>
public sealed class FencingRunTests
{
    private static readonly DateTimeOffset Now = DateTimeOffset.FromUnixTimeSeconds(1_795_355_989);

    private static XElement Cib(string resources, string topology = "", string constraints = "") => XElement.Parse($"""
        <cib validate-with="pacemaker-3.9" have-quorum="1"><configuration><crm_config/>
        <nodes><node id="1" uname="a"/><node id="2" uname="b"/><node id="3" uname="c">
          <instance_attributes id="c-a"><nvpair id="c-a-r" name="rack" value="2"/></instance_attributes></node></nodes>
        <resources>{resources}</resources><constraints>{constraints}</constraints>
        <fencing-topology>{topology}</fencing-topology></configuration>
        <status>{string.Concat("abc".Select((n, i) => $"""
            <node_state id="{i + 1}" uname="{n}" in_ccm="true" crmd="online" join="member" expected="member"/>
            """))}</status></cib>
        """);

    private static string Device(string id, string parameters = "pcmk_host_list=c", int priority = 0) => $"""
        <primitive id="{id}" class="stonith" type="fence_x"><instance_attributes id="{id}-i">{string.Concat(
            parameters.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(p => p.Split('=', 2)).Select(p =>
            $"<nvpair id=\"{id}-{p[0]}\" name=\"{p[0]}\" value=\"{p[1]}\"/>"))}</instance_attributes>
        <meta_attributes id="{id}-m"><nvpair id="{id}-p" name="priority" value="{priority}"/></meta_attributes></primitive>
        """;

    /// <summary>Runs to the end; the script answers "device task node" with a status, null = no answer.</summary>
    private static string Play(
        XElement cib, Func<string, int?> answer, string target = "c", string action = "reboot", string members = "ab",
        long? watchdog = null, long delay = 0)
    {
        var plan = FencingPlan.For(cib, Now, target, [.. members.Select(m => m.ToString())], watchdog);
        var run = new FencingRun(plan, target, action, 60_000, delay);
        var said = new List<string>();
        long now = 1000;
        run.Start(now);
        for (int i = 0; run.Verdict is null; i++)
        {
            Assert.True(i < 50, string.Join('\n', said));
            if (run.Current is { } o && answer($"{o.Device} {o.Task} {o.Node}") is { } rc)
            {
                said.Add($"{o.Device} {o.Task} {o.Node}={rc}");
                run.OnResult(o.Step, rc, "", now);
                continue;
            }

            said.Add(run.Current is { } silent ? $"{silent.Device} {silent.Task} {silent.Node}=silence" : "wait");
            said.Add($"+{run.DueMs - now}");
            now = run.DueMs!.Value;
            run.OnDeadline(now);
        }

        said.Add(run.Verdict.Ok ? $"ok {run.Verdict.Delegate} {run.Verdict.Device}" : "failed");
        return string.Join("; ", said);
    }

    [Fact]
    public void Devices_WithoutTopology_AreTriedByPriorityAndOnEachNodeThatMayUseThem()
    {
        var cib = Cib(Device("low") + Device("high", priority: 5) + Device("other", "pcmk_host_list=a"));
        Assert.Equal("high reboot a=0; ok a high", Play(cib, _ => 0));
        Assert.Equal("high reboot a=1; high reboot b=0; ok b high", Play(cib, o => o.EndsWith('a') ? 1 : 0));
        Assert.Equal("high reboot a=1; high reboot b=1; low reboot a=0; ok a low", Play(cib, o => o[0] == 'h' ? 1 : 0));
        Assert.Equal("failed", Play(Cib(Device("other", "pcmk_host_list=a")), _ => 0));
    }

    [Fact]
    public void Device_ThatNamesNoHosts_IsAskedFirst()
    {
        var cib = Cib(Device("one", "x=1") + Device("two", "x=1"));
        Assert.Equal("one can-fence a=7; two can-fence a=0; two off a=0; ok a two",
            Play(cib, o => o.StartsWith("one", StringComparison.Ordinal) ? 7 : 0, action: "off"));
    }

    [Theory]
    [InlineData("pcmk_host_list=C pcmk_reboot_action=off")]
    [InlineData("pcmk_host_map=C:1 action=off")]
    public void Reboot_OfALevel_LeavesOffADeviceWhoseRebootIsOff(string parameters)
    {
        var cib = Cib(Device("fabric", parameters) + Device("power"),
            """<fencing-level id="l" target="C" index="1" devices="fabric,power"/>""");
        Assert.Equal("fabric off a=0; power off a=0; power on a=0; ok a power", Play(cib, _ => 0));
    }

    [Theory]
    [InlineData("on", "d on a=1; d on c=0; ok c d")]
    [InlineData("off", "d off a=1; failed")]
    public void Target_WhereOthersFail_OnlyUnfencesItself(string action, string calls) =>
        Assert.Equal(calls, Play(Cib(Device("d")), o => o.EndsWith('c') ? 0 : 1, action: action, members: "ac"));

    [Fact]
    public void Locations_AndTheTarget_DecideWhoFences()
    {
        var cib = Cib(Device("d", "pcmk_host_check=none"), constraints:
            """<rsc_location id="l" rsc="d" node="a" score="-INFINITY"/>""");
        Assert.Equal("d off b=0; ok b d", Play(cib, _ => 0, action: "off"));
        Assert.Equal("d off c=0; ok c d", Play(cib, _ => 0, target: "b", action: "off", members: "abc"));
        // Nobody else is there: it must do it itself.
        Assert.Equal("d off b=0; ok b d", Play(cib, _ => 0, target: "b", action: "off", members: "b"));
    }

    [Fact]
    public void Topology_FirstLevelFails_SecondWorks()
    {
        var cib = Cib(Device("ipmi") + Device("power"), """
            <fencing-level id="f1" target="c" index="1" devices="ipmi"/>
            <fencing-level id="f2" target="c" index="2" devices="power"/>
            """);
        Assert.Equal("ipmi reboot a=1; ipmi reboot b=1; power reboot a=0; ok a power",
            Play(cib, o => o[0] == 'i' ? 1 : 0));
        Assert.Equal("ipmi reboot a=silence; +65000; ipmi reboot b=0; ok b ipmi", Play(cib, o =>
            o.EndsWith('a') ? null : 0));
    }

    [Fact]
    public void Topology_RebootWithTwoSupplies_TurnsAllOffAndThenOn()
    {
        var cib = Cib(Device("p1") + Device("p2"), """
            <fencing-level id="f1" target-attribute="rack" target-value="2" index="1" devices="p1,p2"/>
            """);
        Assert.Equal("p1 off a=0; p2 off a=0; p1 on a=0; p2 on a=0; ok a p2", Play(cib, _ => 0));
        // That it does not come up again is no failure of the fencing.
        Assert.Equal("p1 off a=0; p2 off a=0; p1 on a=1; p1 on b=1; p2 on a=1; p2 on b=1; ok a p2",
            Play(cib, o => o.Contains(" on ") ? 1 : 0));
        Assert.Equal("p1 off a=0; p2 off a=1; p2 off b=1; failed", Play(cib, o =>
            o.StartsWith("p2 off", StringComparison.Ordinal) ? 1 : 0));
    }

    [Fact]
    public void Watchdog_WhenNoDeviceIsLeft_IsOrdered()
    {
        Assert.Equal("watchdog reboot =0; ok c watchdog", Play(Cib(""), _ => 0, watchdog: 10_000));
        Assert.Equal("d reboot a=1; d reboot b=1; watchdog reboot =0; ok c watchdog", Play(Cib(Device("d")), o =>
            o[0] == 'd' ? 1 : 0, watchdog: 10_000));
        Assert.Equal("failed", Play(Cib(""), _ => 0, action: "on", watchdog: 10_000));
    }

    [Theory]
    [InlineData("c", true, FenceFailure.Timeout)]
    [InlineData("c", false, FenceFailure.Other)]
    [InlineData("b", false, FenceFailure.NoDevice)]
    public void Failure_HasItsCode_WhateverTheAgentSays(string target, bool timesOutFirst, FenceFailure code)
    {
        var plan = FencingPlan.For(Cib(Device("d") + Device("e")), Now, target, ["a"], null);
        var run = new FencingRun(plan, target, "off", 1000, 0);
        run.Start(0);
        while (run.Current is { } order)
        {
            run.OnResult(order.Step, 1, "no response in time", 0, timesOutFirst && order.Device == "d");
        }

        Assert.Equal(code, run.Verdict!.Failure);
    }

    [Fact]
    public void Step_OnTheRing_HasItsCodeInAFieldThatMayBeMissing()
    {
        var released = new FenceStepMessage("1", 1, 1, "slow");
        var step = released with { Failure = FenceFailure.Timeout };
        Assert.Equal(step, ClusterJson.Decode(ClusterJson.Encode(step), out _));
        Assert.Equal([.. ClusterJson.Encode(released)[..^1], .. ",\"Failure\":1}"u8], ClusterJson.Encode(step));
        Assert.Equal(released, ClusterJson.Decode(ClusterJson.Encode(released), out _));
    }

    [Fact]
    public void Delay_IsOfTheFirstDeviceOnly()
    {
        var plan = FencingPlan.For(Cib(Device("d") + Device("e")), Now, "c", ["a"], null);
        var run = new FencingRun(plan, "c", "off", 1000, 7000);
        run.Start(0);
        Assert.Equal((7000, 13_000), (run.Current!.DelayMs, run.DueMs));
        run.OnResult(run.Current.Step, 1, "", 8000);
        Assert.Equal(("e", 0), (run.Current!.Device, run.Current.DelayMs));
        // An answer of the one before counts for nothing.
        run.OnResult(1, 0, "", 8000);
        Assert.Null(run.Verdict);
        run.OnNodeLost("a", 9000);
        Assert.False(run.Verdict!.Ok);
        Assert.Contains("e on a: the node was lost", run.Verdict.Reason);
    }

    [Theory]
    [InlineData("pcmk_host_list=c", "", "", "d")]
    [InlineData("ip=1", "", "", "d is asked")]
    [InlineData("pcmk_host_list=c.example.com", "", "", "d does not list c")]
    [InlineData("pcmk_host_list=c", "", "a", "d may run on no other online node")]
    [InlineData("pcmk_host_list=a", "", "a", "d does not list c")]
    [InlineData("pcmk_host_list=b", "d", "", "d does not list c, level 1 (d) cannot be used for c")]
    [InlineData("pcmk_host_list=c", "gone", "", "level 1 (gone) cannot be used for c")]
    public void Outlook_NamesTheDevicesOrWhyTheyAreLeftOut(string parameters, string level, string ban, string text)
    {
        var cib = Cib(Device("d", parameters),
            level == "" ? "" : $"<fencing-level id='l' target='c' index='1' devices='{level}'/>",
            ban == "" ? "" : $"<rsc_location id='ban' rsc='d' node='{ban}' score='-INFINITY'/>");
        var outlook = FencingForecasts.Describe("c", FencingPlan.For(cib, Now, "c", ["a"], null));
        var devices = outlook.Levels.SelectMany(static l => l)
            .Select(static d => d.HasDynamicList ? $"{d.Id} is asked" : d.Id);
        Assert.Equal(text, string.Join(", ", devices.Concat(outlook.Unusable)));
    }

    [Theory]
    [InlineData("pcmk_host_map=c:1;d:2,3", "d", true, "2,3")]
    [InlineData("pcmk_host_map=c:1;d:2,3", "e", false, "e")]
    [InlineData("pcmk_host_list=c,d", "d", true, "d")]
    [InlineData("pcmk_host_list=c|pcmk_host_check=none", "x", true, "x")]
    [InlineData("pcmk_host_check=dynamic-list|pcmk_host_map=c:one", "c", null, "one")]
    [InlineData("ip=1", "c", null, "c")]
    public void HostParameters_SayWhomADeviceFencesAndByWhichName(string parameters, string target, bool? can,
        string plug)
    {
        var o = Options(parameters);
        Assert.Equal((can, plug), (o.CanFence(target), o.PlugOf(target)));
    }

    [Theory]
    [InlineData("pcmk_delay_base=5s", 5000, 5000)]
    [InlineData("pcmk_delay_base=a:1;c:3s", 3000, 3000)]
    [InlineData("pcmk_delay_base=5|pcmk_delay_max=15s", 5000, 10_000)]
    [InlineData("pcmk_delay_max=10", 0, 5000)]
    [InlineData("x=1", 0, 0)]
    public void Delays_AreBaseAndARandomPart(string parameters, long least, long half)
    {
        var o = Options(parameters);
        Assert.Equal((least, half), (o.DelayMs("c", 0), o.DelayMs("c", 0.5)));
    }

    private static FenceOptions Options(string parameters) => FenceOptions.Read(
        parameters.Split('|').Select(p => p.Split('=', 2)).ToDictionary(p => p[0], p => p[1]));
}
