namespace Buoy.Agents.Tests;

/// <summary>ocf:buoy:Check and ocf:buoy:Notify. test_from_keepalived.py runs them in a cluster.</summary>
public sealed class CheckAndNotifyTests : IDisposable
{
    private static readonly AgentName Check = new("ocf", "buoy", "Check"), Notify = new("ocf", "buoy", "Notify");
    private static readonly (string, string) Me = ("user", Environment.UserName);
    private readonly Bench _bench = new(hasTools: true);

    public CheckAndNotifyTests()
    {
        File.WriteAllText(In("told"), "");
        _bench.Script("attrd_updater", $"[ ! -e {In("deaf")} ] && printf '%s ' \"$2=$4\" >>{In("told")}");
    }

    private string Told => File.ReadAllText(In("told")).TrimEnd();

    public void Dispose() => _bench.Dispose();

    [Theory]
    [InlineData("1", "1", false, "+-+", "101")]
    [InlineData("2", "3", false, "+--+---+-++", "11111100001")]
    [InlineData("2", "3", false, "-++", "001")]
    [InlineData("2", "1", true, "++", "01")]
    public void Check_ChangesItsAttributeAfterSoManyResultsInARow(
        string rise, string fall, bool beginsFailed, string results, string attribute)
    {
        string seen = "";
        foreach (char result in results)
        {
            Assert.Equal(0, Run(Check, seen == "" ? "start" : "monitor", ("script", $"test {result} = +"),
                ("rise", rise), ("fall", fall), ("init_fail", $"{beginsFailed}")));
            seen += Told[^1];
        }

        Assert.Equal(attribute, seen);
    }

    [Fact]
    public void Check_SetsItsAttributeInAProbe_AndKeepsItAtAStop()
    {
        var script = ("script", "true");
        Assert.Equal(7, Run(Check, "monitor", script));
        Assert.Equal("Check=1", Told);
        Assert.Equal([0, 0, 0, 7],
            ((string[])["start", "monitor", "stop", "monitor"]).Select(task => Run(Check, task, script)));
        Assert.DoesNotContain("=0", Told);
    }

    [Fact]
    public void Check_WhoseAttributeCouldNotBeSet_TriesAgain()
    {
        File.WriteAllText(In("deaf"), "");
        Run(Check, "start", ("script", "false"));
        _bench.Executor.Execute(Bench.Request(Check, "monitor", intervalMs: 20, id: "Check",
            attributes: [("script", "false"), Me]), _ => File.Delete(In("deaf")));
        _bench.Loop.Until(() => Told == "Check=0");
    }

    [Theory]
    [InlineData("script", "sleep 100", "timeout", "50ms")]
    [InlineData("script", "true", "user", "nobody-has-this-name")]
    [InlineData("script", "pgrep -f only-in-this-check", "fall", "1")]
    [InlineData("process", "no-such-process", "fall", "1")]
    public void Check_ThatCannotSucceed_Fails(string name, string value, string other, string otherValue)
    {
        Assert.Equal(0, _bench.Run(Bench.Request(Check, "start", attributes: [(name, value), (other, otherValue)])).Rc);
        Assert.Equal("r=0", Told);
    }

    [Theory]
    [InlineData("systemctl is-active --quiet nginx", 1, "Check=1 Check=1")]
    [InlineData("systemctl -q is-active a && systemctl status b.service >/dev/null 2>&1", 1, "Check=1 Check=1")]
    [InlineData("systemctl is-active --quiet nginx", 3, "Check=1 Check=0")]
    [InlineData("systemctl is-active nginx || exit 1", 3, "Check=1 Check=0")]
    public void Check_ThatSystemdDoesNotAnswer_KeepsItsResult(string command, int status, string told)
    {
        var script = ("script", command.Replace("systemctl", In("systemctl"), StringComparison.Ordinal));
        _bench.Script("systemctl", $"[ ! -e {In("changed")} ] || exit {status}");
        Run(Check, "start", script);
        File.WriteAllText(In("changed"), "");
        Run(Check, "monitor", script);
        Assert.Equal(told, Told);
    }

    [Fact]
    public void Check_ThatCannotBeStarted_HasNoResult()
    {
        // The kernel starts no program with so long a variable.
        Assert.Equal(0, Run(Check, "start", ("script", $"true {new string('x', 200_000)}")));
        Assert.Equal("", Told);
    }

    [Fact]
    public void LastResult_StandsOnlyForABoundedTime()
    {
        var results = new NodeHealth.CheckResults();
        Assert.True(results.Excuse(began: 0, now: 100));
        Assert.True(results.Excuse(began: 14_000, now: 14_999));
        Assert.False(results.Excuse(began: 15_000, now: 15_000));
        results.OnResponse();
        Assert.True(results.Excuse(began: 16_000, now: 16_100));
    }

    [Fact]
    public void Check_FindsAProcessByALongName()
    {
        Run(Check, "start", ("process", "Buoy.Agents.Tests"));
        Assert.Equal("Check=1", Told);
    }

    [Fact]
    public void Check_WithoutOrWithBothKinds_IsNotConfigured()
    {
        Assert.Equal([6, 7, 0], ((string[])["start", "monitor", "stop"]).Select(task => Run(Check, task)));
        Assert.Equal(6, Run(Check, "validate-all", ("script", "true"), ("process", "sh")));
    }

    [Fact]
    public void Notify_RunsOneCommandForEachChangeOfRole_WhateverItReturns()
    {
        (string, string)[] commands = [("checks", "other Check"), .. ((string[])["active", "passive", "fault", "stop"])
            .Select(role => ($"on_{role}", $"printf '{role} ' >>{In("told")}; false"))];
        int[] Do(params string[] tasks) => [.. tasks.Select(task => Run(Notify, task, commands))];
        Assert.Equal([7, 0, 0, 0, 0, 8, 0], Do("monitor", "stop", "start", "monitor", "promote", "monitor", "promote"));
        Run(Check, "start", ("script", "false"));
        Assert.Equal([0], Do("demote"));
        Run(Check, "monitor", ("script", "true"));
        _bench.Run(Bench.Request(Notify, "monitor", intervalMs: 60_000, id: "Notify", attributes: [.. commands, Me]));
        Assert.Equal([0, 7], Do("stop", "monitor"));
        Assert.Equal("passive active Check=0 fault Check=1 passive stop", Told);
    }

    [Theory]
    [InlineData("true", "passive")]
    [InlineData("false", "fault")]
    public void Notify_ThatStartsBeforeACheckHasAResult_WaitsForIt(string result, string role)
    {
        (string, string)[] commands = [("checks", "Check"), .. ((string[])["passive", "fault"])
            .Select(name => ($"on_{name}", $"echo {name} >>{In("ran")}"))];
        string script = $"until [ -e {In("go")} ] || [ ! -e {In("told")} ]; do sleep .02; done; {result}";
        _bench.Executor.Execute(
            Bench.Request(Check, "monitor", id: "Check", attributes: [("script", script), Me]), static _ => { });
        Assert.Equal(0, Run(Notify, "start", commands));
        Assert.False(File.Exists(In("ran")));
        File.WriteAllText(In("go"), "");
        _bench.Loop.Until(() => File.Exists(In("ran")) && File.ReadAllText(In("ran")) != "");
        Assert.Equal([role], File.ReadAllLines(In("ran")));
    }

    [Fact]
    public void Notify_PromotedAfterAFault_IsPassiveFirst()
    {
        (string, string)[] commands = [("checks", "Check"), .. ((string[])["active", "passive", "fault"])
            .Select(role => ($"on_{role}", $"printf '{role} ' >>{In("told")}"))];
        Run(Check, "start", ("script", "false"));
        Run(Notify, "start", commands);
        Run(Check, "monitor", ("script", "true"));
        Assert.Equal(0, Run(Notify, "promote", commands));
        Assert.Equal("Check=0 fault Check=1 passive active", Told);
    }

    [Fact]
    public void Notify_InTheBackground_OutlastsItsOperation()
    {
        string command =
            $"until [ -e {In("go")} ] || [ ! -e {In("told")} ]; do sleep .05; done; echo end >{In("told")}";
        _bench.Run(Bench.Request(Notify, "promote", attributes: [("on_active", command), ("background", "true"), Me])
            with { TimeoutMs = 1 });
        File.WriteAllText(In("go"), "");
        _bench.Loop.Until(() => Told == "end");
    }

    [Theory]
    [InlineData("127.0.0.1", 8)]
    [InlineData("192.0.2.99", 7)]
    public void Notify_InAProbe_IsActiveWhereItsAddressIs(string address, int result) =>
        Assert.Equal(result, Run(Notify, "monitor", ("address", address)));

    [Fact]
    public void Notify_WithChangedParameters_RunsNothing()
    {
        Run(Notify, "promote", ("on_active", $"printf 'old ' >>{In("told")}"));
        (string, string)[] changed = [.. ((string[])["active", "passive", "stop"])
            .Select(role => ($"on_{role}", $"printf '{role} ' >>{In("told")}"))];
        Assert.Equal([0, 8], ((string[])["reload-agent", "monitor"]).Select(task => Run(Notify, task, changed)));
        Assert.Equal("old", Told);
        Assert.Equal(["revision"], AgentDefinition.Read(Catalog.BuiltInAgents.Notify.MetaData()).NotReloadable);
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void Notify_InTheBackground_LetsASlowPassiveCommandEndFirst()
    {
        (string, string)[] commands = [("background", "true"), ("on_active", $"printf 'active ' >>{In("told")}"),
            ("on_passive", $"sleep 2; printf 'passive ' >>{In("told")}")];
        Assert.Equal([0, 0], ((string[])["start", "promote"]).Select(task => Run(Notify, task, commands)));
        _bench.Loop.Until(() => Told.Contains(' '));
        Assert.Equal("passive active", Told);
    }

    private string In(string name) => Path.Combine(_bench.Folder, name);

    private int Run(AgentName agent, string task, params (string, string)[] parameters) =>
        _bench.Run(Bench.Request(agent, task, id: agent.Type, attributes: [.. parameters, Me])).Rc;
}
