namespace Buoy.Shell.Tests;

/// <summary>Failures are counted by operation; an operator sets and reads the count of the whole resource.</summary>
public sealed class FailCountTests
{
    private const string Cib = """
        <cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0">
          <configuration><crm_config/><nodes><node id="1" uname="lb1"/></nodes>
            <resources><primitive id="d" class="ocf" provider="heartbeat" type="Dummy"/></resources><constraints/></configuration>
          <status><node_state id="1" uname="lb1" in_ccm="true" crmd="online" join="member" expected="member">
            <transient_attributes id="1"><instance_attributes id="status-1">
              <nvpair id="status-1-a" name="fail-count-d#monitor_1000" value="1"/>
              <nvpair id="status-1-b" name="fail-count-d#start_0" value="3"/>
            </instance_attributes></transient_attributes></node_state></status>
        </cib>
        """;

    [Theory]
    [InlineData("0")]
    [InlineData("2")]
    public void Set_OfAResource_IsWhatItShowsAfterwards(string value)
    {
        using var shell = new OfflineShell(Cib);
        Assert.Equal("scope=status  name=fail-count-d value=4\n",
            shell.Crm(["resource", "failcount", "d", "show", "lb1"]).Output);
        Assert.Equal(0, shell.Crm(["resource", "failcount", "d", "set", "lb1", value]).Status);
        Assert.Equal($"scope=status  name=fail-count-d value={value}\n",
            shell.Crm(["resource", "failcount", "d", "show", "lb1"]).Output);
        Assert.DoesNotContain("\"fail-count-d\"", shell.CibText);
    }
}
