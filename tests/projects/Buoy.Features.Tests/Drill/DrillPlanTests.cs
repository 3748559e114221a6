using Buoy.Cib;
using Buoy.Features.Drill;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;
using static Buoy.Tests.Memberships;

namespace Buoy.Features.Tests;

/// <summary>What <c>buoy drill</c> announces before it asks.</summary>
public sealed class DrillPlanTests
{
    /// <summary>Without a matching digest the scheduler would restart the clone.</summary>
    private const string NoParameters = "f2317cad3d54cec5d7d7aa7d0bf35cf8";

    [Fact]
    public void Resource_ThatOnlyChangesItsRole_IsNamedToo()
    {
        var plan = DrillPlan.Make(new ClusterFacts(Pair, CibDocument.Parse($"""
            <cib have-quorum="1" dc-uuid="1" validate-with="pacemaker-3.9"><configuration>
            <crm_config><cluster_property_set id="cib-bootstrap-options">
            <nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
            <nodes><node id="1" uname="a"/><node id="2" uname="b"/></nodes>
            <resources><primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2">
            <instance_attributes id="i"><nvpair id="p" name="ip" value="192.0.2.9"/></instance_attributes></primitive>
            <clone id="hooks"><meta_attributes id="m"><nvpair id="n" name="promotable" value="true"/></meta_attributes>
            <primitive id="hook" class="ocf" provider="buoy" type="Notify"/></clone></resources><constraints>
            <rsc_location id="l" rsc="hooks"><rule id="r" role="Promoted" score="10">
            <expression id="e" attribute="#uname" operation="defined"/></rule></rsc_location>
            <rsc_colocation id="c" rsc="hooks" rsc-role="Promoted" with-rsc="ip" score="INFINITY"/>
            </constraints></configuration><status>
            {Node(1, "a", Done("ip", "heartbeat", "IPaddr2", "start") + Done("hook", "buoy", "Notify", "promote"))}
            {Node(2, "b", Done("hook", "buoy", "Notify", "start"))}</status></cib>
            """), [], [], [], LocalFacts.Readers), null);
        Assert.Equal(["ip"], plan.Stopped);
        Assert.Equal(["hook"], plan.Promoted);
    }

    private static string Node(int id, string name, string resources) => $"""
        <node_state id="{id}" uname="{name}" in_ccm="true" crmd="online" join="member" expected="member">
        <lrm id="{id}"><lrm_resources>{resources}</lrm_resources></lrm></node_state>
        """;

    private static string Done(string id, string provider, string type, string task) => $"""
        <lrm_resource id="{id}" class="ocf" provider="{provider}" type="{type}"><lrm_rsc_op id="{id}_last_0"
        operation_key="{id}_{task}_0" operation="{task}" call-id="1" rc-code="0" op-status="0" interval="0"
        transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" op-digest="{NoParameters}"/></lrm_resource>
        """;
}
