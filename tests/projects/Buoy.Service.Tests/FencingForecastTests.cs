using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service.Verdicts;
using static Buoy.Service.Tests.OverviewTests;
using static Buoy.Tests.Memberships;

namespace Buoy.Service.Tests;

/// <summary>Node a is active, and the device "power" should fence it from b.</summary>
public sealed class FencingForecastTests
{
    private static readonly FencingDevice Power = new("power", false, ["b"]);
    private static readonly FencingPreview Usable = new("a", [[Power]], false, []), Empty = new("a", [], false, []);

    [Fact]
    public void DeviceThatRuns_AllowsAFailover()
    {
        var summary = Summary(Site(), Usable);
        Assert.Equal((ServiceState.Ok, true), (summary.State, summary.FailoverReady));
        Assert.DoesNotContain(summary.NotChecked, static line => line.Contains("power"));
    }

    [Fact]
    public void DeviceThatDoesNotListTheNode_IsNamed() => AssertDenied(
        Summary(Site(), Empty with { Unusable = ["power does not list a"] }),
        "power does not list a", "pcmk_host_list");

    [Fact]
    public void StoppedDevice_IsNamed()
    {
        var cib = Site();
        cib.Root.Descendants("primitive").Last().Add(XElement.Parse(
            """<meta_attributes id="m"><nvpair id="t" name="target-role" value="Stopped"/></meta_attributes>"""));
        AssertDenied(Summary(cib, Empty), "power has target-role=Stopped", "crm resource start power");
    }

    [Fact]
    public void FailedDevice_IsNamed() =>
        AssertDenied(Summary(Site(startCode: 1), Usable), "power has failed", "crm resource cleanup power");

    [Fact]
    public void DeviceThatRunsNowhere_IsNoOutage()
    {
        var cib = Site();
        cib.Root.Descendants("lrm").Last().Remove();
        Assert.Equal(ServiceState.Warning, Summary(cib, Usable).State);
    }

    [Fact]
    public void FailedDevice_MattersOnlyWithoutAnotherWay()
    {
        var (cib, spare) = (Site(startCode: 1), Power with { Id = "spare" });
        Assert.True(Summary(cib, Usable with { Levels = [[Power], [spare]] }).FailoverReady);
        Assert.True(Summary(cib, Usable with { Levels = [[Power with { Nodes = ["b", "c"] }]] }).FailoverReady);
        Assert.True(Summary(cib, Usable with { HasWatchdog = true }).FailoverReady);
        Assert.False(Summary(cib, Usable with { Levels = [[Power, spare]] }).FailoverReady);
    }

    [Fact]
    public void DynamicList_IsNotChecked()
    {
        var summary = Summary(Site(), Usable with { Levels = [[Power with { HasDynamicList = true }]] });
        Assert.Equal(ServiceState.Ok, summary.State);
        Assert.Contains("whether power can fence a: its list of nodes is dynamic", summary.NotChecked);
    }

    [Fact]
    public void WatchdogThatTheDaemonDoesNotTrust_AllowsNoFailover() => Assert.False(
        Summary(Cluster(option: "stonith-watchdog-timeout", value: "10s", fencing: true), Empty).FailoverReady);

    private static void AssertDenied(ServiceSummary summary, string cause, string advice)
    {
        Assert.False(summary.FailoverReady);
        var problem = Assert.Single(summary.Problems, static p => p.Reason == "no_failover");
        Assert.EndsWith($"No device can fence a: {cause}.", problem.Text);
        Assert.Contains(advice, problem.Advice);
    }

    private static ServiceSummary Summary(CibDocument cib, FencingPreview outlook) =>
        ServiceSummary.Of(Of(cib, Pair with { Fencing = [outlook] }), []);

    private static CibDocument Site(int startCode = 0)
    {
        var cib = Cluster(fencing: true);
        cib.Root.Descendants("resources").Single().Add(XElement.Parse(
            """<primitive id="power" class="stonith" type="fence_x"/>"""));
        cib.Root.Descendants("node_state").Last().Add(XElement.Parse($"""
            <lrm id="2"><lrm_resources><lrm_resource id="power" class="stonith" type="fence_x">
            <lrm_rsc_op id="power_last_0" operation_key="power_start_0" operation="start" call-id="1"
            rc-code="{startCode}" op-status="0" interval="0" transition-key="1:1:0:x"
            transition-magic="0:{startCode};1:1:0:x"/></lrm_resource></lrm_resources></lrm>
            """));
        return cib;
    }
}
