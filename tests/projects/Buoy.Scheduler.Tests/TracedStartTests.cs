using System.Xml.Linq;

namespace Buoy.Scheduler.Tests;

/// <summary><c>crm resource trace</c> gives an operation a parameter. The plans are those of Pacemaker 2.1.5.</summary>
public sealed class TracedStartTests
{
    private const string Plain = "f2317cad3d54cec5d7d7aa7d0bf35cf8", Traced = "7cedc4369167ad76d01d11e5e0c19dd7";

    [Theory]
    [InlineData(Plain, "start stop")]
    [InlineData(Traced, "")]
    public void Resource_ThatCanReload_IsRestartedOnce(string recorded, string tasks)
    {
        var cib = XElement.Parse($"""
            <cib have-quorum="1" dc-uuid="1"><configuration>
              <crm_config><cluster_property_set id="o">
                <nvpair id="o1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
              <nodes><node id="1" uname="one"/></nodes>
              <resources><primitive id="d" class="ocf" provider="pacemaker" type="Dummy"><operations>
                <op id="s" name="start" interval="0s"><instance_attributes id="i">
                  <nvpair id="i1" name="trace_ra" value="1"/></instance_attributes></op>
              </operations></primitive></resources><constraints/></configuration>
              <status><node_state id="1" uname="one" in_ccm="true" crmd="online" join="member" expected="member">
                <lrm id="1"><lrm_resources><lrm_resource id="d" class="ocf" provider="pacemaker" type="Dummy">
                  <lrm_rsc_op id="d_last_0" operation_key="d_start_0" operation="start" rc-code="0" op-status="0"
                    interval="0" call-id="1" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x"
                    op-digest="{recorded}" op-force-restart=" state " op-restart-digest="{Plain}"/>
                </lrm_resource></lrm_resources></lrm></node_state></status></cib>
            """);
        Transition plan = Scheduler.Compute(cib, DateTimeOffset.UnixEpoch, PosixRegex.Match);
        Assert.Equal(tasks, string.Join(' ', plan.Synapses.Select(s => s.Action.Task).Order()));
    }
}
