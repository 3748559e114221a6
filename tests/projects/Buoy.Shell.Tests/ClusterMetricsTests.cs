using Buoy.Cib;
using Buoy.Control;
using Buoy.Metrics;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;
using Buoy.Shell.Metrics;

namespace Buoy.Shell.Tests;

/// <summary>What an operator's alerts are made of.</summary>
public sealed class ClusterMetricsTests
{
    private const string Cib = """
        <cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
          <configuration><crm_config><cluster_property_set id="o"><nvpair id="o-s" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
            <nodes><node id="1" uname="lb1"/><node id="2" uname="lb2"/><node id="3" uname="lb3"/></nodes>
            <resources><primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
              <instance_attributes id="vip-i"><nvpair id="vip-ip" name="ip" value="192.0.2.9"/></instance_attributes></primitive>
              <primitive id="web" class="ocf" provider="heartbeat" type="haproxy"/></resources><constraints/></configuration>
          <status>
            <node_state id="1" uname="lb1" in_ccm="true" crmd="online" join="member" expected="member">
              <lrm id="1"><lrm_resources><lrm_resource id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
                <lrm_rsc_op id="vip_last_0" operation_key="vip_start_0" operation="start" transition-key="1:1:0:u" transition-magic="0:0;1:1:0:u"
                  on_node="lb1" call-id="3" rc-code="0" op-status="0" interval="0"/></lrm_resource></lrm_resources></lrm></node_state>
            <node_state id="2" uname="lb2" in_ccm="true" crmd="online" join="member" expected="member">
              <transient_attributes id="2"><instance_attributes id="status-2">
                <nvpair id="a" name="cannot-run-web" value="line 3: unknown keyword"/><nvpair id="b" name="fail-count-web#start_0" value="INFINITY"/>
              </instance_attributes></transient_attributes></node_state>
          </status>
        </cib>
        """;

    private static readonly MembershipReport Ring = new()
    {
        NodeId = 1, NodeName = "lb1", ClusterName = "lb", Transport = "knet", RingSeq = 8, RingRep = 1,
        State = "operational", Quorate = true,
        QuorumProvider = "corosync_votequorum", ExpectedVotes = 3, HighestExpected = 3, TotalVotes = 2, Quorum = 2,
        Flags = [], Takeovers = [new("vip", "lb2", 300, null, false)],
        Members =
            [new(1, "lb1", 1, true, true, []), new(2, "lb2", 1, true, false, []), new(3, "lb3", 1, false, false, [])],
        Links = [new(0, "udp", "10.0.0.1", [new(1, "localhost"), new(2, "connected"), new(3, "disconnected")])],
        Counters = new Dictionary<string, long>
        {
            ["stats.knet.node2.link0.latency_samples"] = 4, ["stats.knet.node2.link0.latency_ave"] = 250,
            ["cluster.views"] = 7, ["cluster.failovers"] = 2, ["cluster.failover-ms"] = 1500,
        },
    };

    /// <summary>The alert of a split brain leaves such an address out.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Write_MarksOnlyAClonedAddress(bool isCloned)
    {
        var cib = CibDocument.Parse(Cib);
        var address = cib.Root.Descendants("primitive").First();
        if (isCloned)
        {
            address.ReplaceWith(System.Xml.Linq.XElement.Parse($"<clone id='all'>{address}</clone>"));
        }

        var text = new MetricText();
        new ClusterMetrics(new ClusterFacts(Ring, cib, [], [], [], LocalFacts.Readers), DateTimeOffset.UnixEpoch)
            .Write(text);
        Assert.Equal(isCloned, text.ToString().Split('\n').Contains("""buoy_address_cloned{resource="vip"} 1"""));
    }

    [Fact]
    public void Write_TellsAddressesNodesFailoversAndLinks()
    {
        var facts = new ClusterFacts(Ring, CibDocument.Parse(Cib),
            [new FailoverRecord { At = DateTimeOffset.UnixEpoch.AddSeconds(100), Cause = "lb3 was lost",
                Steps = [new("idle", 640)] }],
            [new DrainReport("vip", "lb2", 12, 1000, false)],
            [new FencingReport("1", "lb3", "reboot", "lb1", "crmd", "lb1", "success", 90)], LocalFacts.Readers);
        var text = new MetricText();
        new ClusterMetrics(facts, DateTimeOffset.UnixEpoch).Write(text);
        string[] lines = text.ToString().Split('\n');
        foreach (string expected in (string[])
            [
                "buoy_up 1", "buoy_quorate 1", "buoy_votes 2", "buoy_votes_expected 3", "buoy_votes_needed 2",
                "buoy_view_changes_total 7",
                """buoy_node_online{node="lb1"} 1""", """buoy_node_online{node="lb3"} 0""", """buoy_node_is_dc{node="lb1"} 1""",
                """buoy_node_can_take_over{node="lb1"} 1""", """buoy_node_can_take_over{node="lb2"} 0""",
                """buoy_node_can_take_over{node="lb3"} 0""",
                """buoy_address_held{resource="vip",address="192.0.2.9",node="lb1"} 1""",
                """buoy_address_held{resource="vip",address="192.0.2.9",node="lb2"} 0""",
                """buoy_resource_running{resource="web",agent="ocf:heartbeat:haproxy",node="lb1"} 0""",
                """buoy_resource_failures{resource="web",node="lb2"} +Inf""",
                "buoy_failovers_total 2", "buoy_failover_seconds_total 1.5", "buoy_last_failover_seconds 0.64",
                "buoy_last_failover_timestamp_seconds 100", """buoy_draining_connections{resource="vip",node="lb2"} 12""",
                """buoy_takeover_wait_seconds{resource="vip",node="lb2"} 0.3""",
                """buoy_fencing_timestamp_seconds{node="lb3",action="reboot",state="success"} 90""",
                """buoy_link_up{link="0",node="lb2"} 1""", """buoy_link_up{link="0",node="lb3"} 0""",
                """buoy_link_latency_seconds{link="0",node="lb2"} 0.00025""",
            ])
        {
            Assert.Contains(expected, lines);
        }
    }
}
