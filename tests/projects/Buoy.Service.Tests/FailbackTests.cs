using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Service.Placing;
using static Buoy.Service.Tests.OverviewTests;

namespace Buoy.Service.Tests;

/// <summary>Node a is active. Node b has the higher priority, also with the weight of its failed check "db".</summary>
public sealed class FailbackTests
{
    [Theory]
    [InlineData("service", "a")]
    [InlineData("role", "b")]
    [InlineData("preference", "b")]
    [InlineData("", "b")]
    public void FailedCheck_PreventsAFailback_OnlyIfItsKindIsService(string kind, string owner) =>
        Assert.Equal(owner, OwnerIn(Site(kind)));

    [Theory]
    [InlineData("db")]
    [InlineData("uplink")]
    public void Weights_Decide_OnceTheActiveNodeFailsACheck(string check)
    {
        var cib = Site("service");
        cib.SetTransientAttribute("1", "a", check, ServiceChecks.Failed);
        Assert.Equal("b", OwnerIn(cib));
    }

    [Fact]
    public void Failback_Follows_OnceTheCheckPasses()
    {
        var cib = Site("service");
        cib.SetTransientAttribute("2", "b", "db", ServiceChecks.Passed);
        Assert.Equal("b", OwnerIn(cib));
    }

    [Fact]
    public void CheckOfAnotherFloatingIp_DoesNotCount()
    {
        var cib = Site("service");
        cib.Root.Descendants("resources").Single().Add(XElement.Parse(
            """<primitive id="other" class="ocf" provider="heartbeat" type="IPaddr2"/>"""));
        Location(cib, "uplink-weight").SetAttributeValue("rsc", "other");
        cib.SetTransientAttribute("1", "a", "uplink", ServiceChecks.Failed);
        Assert.Equal("a", OwnerIn(cib));

        Location(cib, "db-weight").SetAttributeValue("rsc", "other");
        Assert.Equal("b", OwnerIn(cib));
    }

    [Fact]
    public void StandbyFailoverAndMoveByHand_StillGoThere()
    {
        var cib = Site("service");
        Assert.Equal("b", OwnerIn(cib, new() { Standby = "a" }));
        Assert.Equal("b", OwnerIn(cib, new() { Lost = "a" }));
        Location(cib, "priority").SetAttributeValue("score", "INFINITY");
        Assert.Equal("b", OwnerIn(cib));
    }

    private static XElement Location(CibDocument cib, string id) =>
        cib.Root.Descendants("rsc_location").Single(location => (string?)location.Attribute("id") == id);

    private static string OwnerIn(CibDocument cib, AssumedEvent? assumed = null) =>
        Assert.Single(Placement.Of(Of(cib).PlacementFacts, assumed).NodesOf("ip"));

    private static CibDocument Site(string kind)
    {
        var cib = Cluster("""<rsc_location id="priority" rsc="ip" node="b" score="50"/>""");
        AddCheck(cib, "db", kind);
        AddCheck(cib, "uplink", "preference");
        cib.SetTransientAttribute("2", "b", "db", ServiceChecks.Failed);
        return cib;
    }

    private static void AddCheck(CibDocument cib, string id, string kind)
    {
        cib.Root.Descendants("resources").Single().Add(XElement.Parse($"""
            <clone id="{id}-clone"><primitive id="{id}" class="ocf" provider="buoy" type="Check">
            <meta_attributes id="{id}-meta"><nvpair id="{id}-kind" name="check-kind" value="{kind}"/></meta_attributes>
            </primitive></clone>
            """));
        cib.Root.Descendants("constraints").Single().Add(XElement.Parse($"""
            <rsc_location id="{id}-weight" rsc="ip"><rule id="{id}-rule" score="-20">
            <expression id="{id}-test" attribute="{id}" operation="eq" value="0"/></rule></rsc_location>
            """));
        cib.SetTransientAttribute("1", "a", id, ServiceChecks.Passed);
        cib.SetTransientAttribute("2", "b", id, ServiceChecks.Passed);
    }
}
