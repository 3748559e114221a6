using System.Xml.Linq;

namespace Buoy.Scheduler.Tests;

/// <summary>Histories that no healthy cluster writes, and that must not end the scheduler.</summary>
public sealed class StrangeHistoryTests
{
    [Theory]
    [InlineData("on n2 vm start", "guest_stop_0 n1", "vm_stop_0 n2")]
    [InlineData("unprobed", "guest_stop_0 n1")]
    public void Compute_GuestOfARemovedMachine_IsStopped(string machine, params string[] expected)
    {
        XElement cib = Rules.SmallCluster.Read(["on n1 guest start agent=remote", "on guest a start", machine]);
        cib.Descendants("lrm_resource").Single(h => (string?)h.Attribute("id") == "guest")
            .SetAttributeValue("container", "vm");

        Transition transition = Scheduler.Compute(cib, SmallCib.Now, PosixRegex.Match);

        Assert.Empty(expected.Except(transition.Synapses.Select(s => $"{s.Action.Key} {s.Action.Node}")));
    }

    [Fact]
    public void Compute_MachineRecordedOnItsOwnGuest_Decides()
    {
        XElement cib = XElement.Parse("""
            <cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1">
              <configuration>
                <crm_config/>
                <nodes><node id="1" uname="n1"/></nodes>
                <resources>
                  <primitive id="fencing" class="stonith" type="fence_xvm"/>
                  <primitive id="vm" class="ocf" provider="heartbeat" type="VirtualDomain">
                    <meta_attributes id="m"><nvpair id="m1" name="remote-node" value="guest"/></meta_attributes>
                  </primitive>
                </resources>
                <constraints/>
              </configuration>
              <status>
                <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/>
                <node_state id="guest" uname="guest" remote_node="true" in_ccm="true">
                  <lrm id="guest"><lrm_resources>
                    <lrm_resource id="vm" class="ocf" provider="heartbeat" type="VirtualDomain">
                      <lrm_rsc_op id="vm_last_0" operation_key="vm_start_0" operation="start" interval="0" call-id="1"
                        rc-code="0" op-status="0" transition-key="1:1:0:00000000-0000-0000-0000-000000000000"/>
                    </lrm_resource>
                  </lrm_resources></lrm>
                </node_state>
              </status>
            </cib>
            """);

        Transition transition = Scheduler.Compute(cib, SmallCib.Now, PosixRegex.Match);

        Assert.Contains(transition.Synapses, s => s.Action.Key == "fencing_start_0");
    }

    [Fact]
    public void Compute_StartWhoseErrorWasExpected_HasFailed()
    {
        XElement cib = Rules.SmallCluster.Read(["primitive a", "on n1 a start=1*"]);
        XElement start = cib.Descendants("lrm_rsc_op").Single(o => (string?)o.Attribute("operation") == "start");
        start.SetAttributeValue("transition-key", "1:1:1:11111111-1111-1111-1111-111111111111");
        start.SetAttributeValue("op-status", 0);

        Assert.Contains("a_stop_0", Scheduler.Compute(cib, SmallCib.Now, PosixRegex.Match).Synapses
            .Select(s => s.Action.Key));
    }

    [Fact]
    public void Compute_PendingMonitorFromBeforeAStop_IsIgnored()
    {
        static string Plan(string history) => string.Join('\n', Scheduler.Compute(Rules.SmallCluster.Read(
            ["primitive a op monitor/10s", "clone c a", "on n1 a stop @10" + history, "on n2 a running"]),
            SmallCib.Now, PosixRegex.Match).Summary);

        Assert.Equal(Plan(""), Plan(" monitor/10s?@50"));
    }
}
