using Buoy.Control;

namespace Buoy.Shell.Tests;

/// <summary>Commands must disturb no more than they name. The results are those of crmsh and Pacemaker 3.0.</summary>
public sealed class RunningResourceTests : IDisposable
{
    private readonly FakeDaemon _daemon = new($"""
        <cib validate-with="pacemaker-3.9" epoch="4" num_updates="0" admin_epoch="0" have-quorum="1"><configuration>
          <crm_config/><nodes><node id="1" uname="lb1"/><node id="2" uname="lb2"/><node id="3" uname="lb3"/></nodes>
          <resources><clone id="all">
            <meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes>
            <primitive id="db" class="ocf" provider="pacemaker" type="Stateful">
              <operations><op id="o" name="monitor" interval="9"/></operations></primitive></clone></resources>
          <constraints/><tags><tag id="t"><obj_ref id="all"/></tag></tags>
        </configuration><status>{Node(1, "start")}{Node(2, "promote")}</status></cib>
        """);

    public void Dispose() => _daemon.Dispose();

    [Theory]
    [InlineData("resource move all force", "//rsc_location[@node='lb2']", "//rsc_location[@node='lb1']")]
    [InlineData("resource stop db;resource start t", "//nvpair[@value='Started']", "//nvpair[@value='Stopped']")]
    [InlineData("resource manage db;resource unmanage all", "//nvpair[@value='false']", "//primitive//nvpair")]
    [InlineData("resource unmanage db;configure erase", "//resources", "//primitive")]
    [InlineData("resource trace db monitor", "//op//nvpair[@name='trace_ra']", "//primitive/instance_attributes")]
    [InlineData("resource trace db;resource untrace db", "//op[@id='o']", "//nvpair[@name='trace_ra']")]
    public void Command_ChangesWhatIsMeant(string lines, string present, string absent)
    {
        Assert.All(lines.Split(';'), line => Assert.Equal(0, Run($"crm {line}")));
        Assert.Single(_daemon.Cib.Select(present));
        Assert.Empty(_daemon.Cib.Select(absent));
    }

    [Fact]
    public void Attribute_OfAClonesMember_IsSetAndDeletedWhereItCounts()
    {
        Assert.Equal(0, Run("crm resource start db") + Run("crm_resource -r all -m -p target-role -v Stopped"));
        Assert.Empty(_daemon.Cib.Select("//nvpair[@value='Started']"));
        Assert.Equal(0, Run("crm_resource -r db -m -d target-role"));
        Assert.Empty(_daemon.Cib.Select("//nvpair[@name='target-role']"));
    }

    [Fact]
    public void Constraints_KeepTheirMeaning()
    {
        Assert.Equal(0, _daemon.RunWith(string.Concat("abc".Select(static r => $"primitive {r} ocf:pacemaker:Dummy\n"))
            + "colocation set inf: a b c\ncolocation apart -inf: all a\n", "crm", "-F", "configure").Status);
        Assert.Equal(0, Run("crm -F configure delete c") + Run("crm_resource -r a -m -p x -v 1 --recursive"));
        Assert.Equal(2, _daemon.Cib.Select("//resource_ref").Count);
        Assert.Single(_daemon.Cib.Select("//nvpair[@name='x']"));
    }

    [Theory]
    [InlineData("crm_attribute -N LB1 -l reboot -n x -v 1")]
    [InlineData("attrd_updater -d -d 0 -n x -B 1")]
    public void Call_OfADistributionsAgent_Works(string line)
    {
        _daemon.Answers = static r => r.Command == AttributeCommand.Update ? new(0) : null;
        Assert.Equal(0, Run(line));
    }

    [Fact]
    public void Dc_InATransition_IsNotIdle()
    {
        _daemon.Cib.Root.SetAttributeValue("dc-uuid", 1);
        _daemon.Answers = static r => r.Command == ControlCommand.WaitIdle ? new(ControlStatus.Timeout) : null;
        Assert.Contains("S_TRANSITION_ENGINE", _daemon.Run("crmadmin", "-S", "lb1").Output);
    }

    [Theory]
    [InlineData("erase")]
    [InlineData("load replace -")]
    public void Removal_NeedsForce(string command)
    {
        Assert.Equal(1, Run($"crm configure {command}"));
        Assert.Single(_daemon.Cib.Select("//primitive"));
        Assert.Equal(0, Run($"crm -F configure {command}"));
        Assert.Empty(_daemon.Cib.Select("//primitive"));
    }

    [Fact]
    public void ClearState_ConfirmsTheFencing()
    {
        _daemon.Answers = static r => r.Command == FencingCommand.Confirm ? new(0) : null;
        var keys = new Queue<ConsoleKeyInfo>(
            [new('n', ConsoleKey.N, false, false, false), new('\r', ConsoleKey.Enter, false, false, false)]);
        var terminal = new ShellServices
        {
            CibFile = null, ControlSocket = _daemon.Socket, IsTerminal = static () => true, ReadKey = keys.Dequeue,
        };
        Crm.Run(["node", "clearstate", "lb3"], TextReader.Null, TextWriter.Null, TextWriter.Null, terminal);
        Assert.Empty(keys);
        Assert.DoesNotContain(FencingCommand.Confirm, _daemon.Commands);
        Assert.Equal(0, Run("crm node clearstate lb3"));
        Assert.Contains(FencingCommand.Confirm, _daemon.Commands);
    }

    [Theory]
    [InlineData("", "m-target-role")]
    [InlineData(" --node lb1", "cli-ban-all-on-lb1")]
    public void Restart_ThatTimesOut_UndoesItsStop(string node, string stop)
    {
        string Stops() => string.Join(' ', _daemon.Cib.Select("//rsc_location|//nvpair[@name='target-role']")
            .Select(static e => e.Attribute("id")!.Value));
        string during = "";
        _daemon.Answers = r =>
        {
            during = r.Command == ControlCommand.WaitIdle ? Stops() : during;
            return r.Command == ControlCommand.WaitIdle ? new(124, "", "timed out") : null;
        };
        Assert.Equal(124, Run($"crm_resource --restart -r all{node}"));
        Assert.Equal((stop, ""), (during, Stops()));
    }

    private int Run(string line) => _daemon.Run(line.Split(' ')[0], line.Split(' ')[1..]).Status;

    private static string Node(int id, string task) => $"""
        <node_state id="{id}" uname="lb{id}" in_ccm="true" crmd="online" join="member" expected="member">
          <lrm id="{id}"><lrm_resources><lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="db_last_0" operation_key="db_{task}_0" operation="{task}" call-id="2" rc-code="0"
              op-status="0" interval="0" transition-key="1:1:0:x"/></lrm_resource></lrm_resources></lrm></node_state>
        """;
}
