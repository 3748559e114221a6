using Buoy.Cluster.Controller;

namespace Buoy.Cluster.Tests;

/// <summary>A CIB in which nodes are called by their addresses, opened by nodes that go by their host names.</summary>
public sealed class FormerNameTests
{
    private const string Stored = """
        <cib epoch="5" num_updates="0" admin_epoch="0"><configuration><crm_config/><nodes>
        <node id="1" uname="192.0.2.11"><instance_attributes id="nodes-1"><nvpair id="a" name="rack" value="x"/></instance_attributes></node>
        <node id="2" uname="192.0.2.12"/></nodes><resources>
        <primitive id="f" class="stonith" type="fence_x"><instance_attributes id="f-i">
        <nvpair id="f-map" name="pcmk_host_map" value="192.0.2.11:3;192.0.2.12:4"/><nvpair id="f-list" name="pcmk_host_list" value="192.0.2.11"/>
        </instance_attributes></primitive></resources>
        <constraints><rsc_location id="l" rsc="f" node="192.0.2.11" score="-INFINITY"/>
        <rsc_location id="r" rsc="f"><rule id="r-r" score="1"><expression id="r-e" attribute="#uname" operation="eq" value="192.0.2.12"/></rule></rsc_location>
        <rsc_location id="o" rsc="f" node="192.0.2.13" score="1"/></constraints>
        <fencing-topology><fencing-level id="fl" target="192.0.2.12" index="1" devices="f"/></fencing-topology>
        </configuration><status/></cib>
        """;

    [Fact]
    public void Open_OfACibWithAddressNames_ConstraintsRulesAndFencingFollowTheHostNames()
    {
        var c = new SimulatedCluster { FormerNames = static id => [$"192.0.2.1{id}"], Editor = CibEditing.Apply };
        c.Disk[1] = c.Disk[2] = Stored;
        c.Boot(1);
        c.Boot(2);
        c.View(1, 2);
        c.Run(100);
        foreach (var node in c.Nodes.Values)
        {
            var cib = node.Controller.Cib;
            string Of(string id, string attribute) =>
                cib.Descendants().Single(e => (string?)e.Attribute("id") == id && e.Name != "node_state")
                .Attribute(attribute)!.Value;
            Assert.Equal(["node1", "node2"], cib.Descendants("node").Select(n => n.Attribute("uname")!.Value));
            Assert.Equal("x", Of("a", "value"));
            Assert.Equal("node1", Of("l", "node"));
            Assert.Equal("node2", Of("r-e", "value"));
            Assert.Equal("node2", Of("fl", "target"));
            Assert.Equal("node1:3;node2:4", Of("f-map", "value"));
            Assert.Equal("192.0.2.13", Of("o", "node"));
            Assert.Equal(0, node.Controller.Divergences);
            Assert.True(node.IsRenamed);
        }

        // Whether a fence device knows a node as its address, only a person can say.
        Assert.Contains(
            c.Log, l => l.Contains("f-list: names node 192.0.2.11, which is called node1", StringComparison.Ordinal));
    }

    [Fact]
    public void Open_WhereAnotherNodeHasTheName_NothingFollows()
    {
        var c = new SimulatedCluster { FormerNames = static id => id == 1 ? ["node2"] : [] };
        c.Disk[1] = c.Disk[2] = Stored.Replace("192.0.2.12", "node2", StringComparison.Ordinal);
        c.Boot(1);
        c.Boot(2);
        c.View(1, 2);
        c.Run(100);
        Assert.Equal(
            "node2", c.Nodes[1].Controller.Cib.Descendants("fencing-level").Single().Attribute("target")!.Value);
    }
}
