using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Cluster.Tests;

/// <summary>An instance of an anonymous clone has a number in a transition, and none on its node.</summary>
public sealed class CloneMonitorTests
{
    [Fact]
    public void Maintenance_OfInstancesThatStartedWithoutAHistory_EndsTheirMonitors()
    {
        var w = new FencedWorld($"""<clone id="all">{FencedWorld.Thing}</clone>""", fencing: false);
        IEnumerable<string> Monitors() => w.Cluster.Nodes[1].Controller.Cib.Descendants("lrm_rsc_op")
            .Where(o => (string?)o.Attribute("interval") != "0").Attributes("id").Select(id => id.Value);
        Assert.Equal(3, Monitors().Count());
        w.Cluster.Apply(1, new CibOperation(CibOperationKind.Create, "crm_config", Xml: """
            <cluster_property_set id="m"><nvpair id="m1" name="maintenance-mode" value="true"/></cluster_property_set>
            """));
        w.Cluster.Run(5_000);
        Assert.Empty(Monitors());
        Assert.DoesNotContain(w.Cluster.Log, l => l.Contains("the same transition", StringComparison.Ordinal));
    }
}
