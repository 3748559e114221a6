using System.Xml.Linq;

namespace Buoy.Scheduler.Tests;

/// <summary>Rules that pass the grammar. If one made the scheduler throw, nothing would fail over.</summary>
public sealed class ExtremeRuleTests
{
    private const string Since = "<date_expression id='e' operation='in_range' start='2020-01-01'";

    [Theory]
    [InlineData(Since + " end='9999-12-31T23:59:59Z'/>", true)]
    [InlineData(Since + "><duration id='t' years='99999'/></date_expression>", true)]
    [InlineData(Since + "><duration id='t' weeks='99999999999'/></date_expression>", true)]
    [InlineData(Since + "><duration id='t' years='-99999'/></date_expression>", false)]
    [InlineData("<date_expression id='e' operation='gt' start='9999-12-31T23:59:59Z'/>", false)]
    [InlineData("<date_expression id='e' operation='gt' start='9999-W52-7'/>", false)]
    [InlineData("<rule id-ref='r'/>", false)]
    [InlineData("<rule id='inner' score='0'><rule id-ref='r'/></rule>", false)]
    [InlineData("<rule id='inner' score='0'>" + Since + "/></rule><rule id-ref='inner'/>", true)]
    public void Ban_WithAnExtremeCondition_IsDecided(string condition, bool holds)
    {
        var cib = XElement.Parse($"""
            <cib have-quorum="1"><configuration><crm_config>
              <cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="false"/></cluster_property_set>
              </crm_config><nodes><node id="1" uname="n1"/></nodes>
              <resources><primitive id="d" class="ocf" provider="pacemaker" type="Dummy"/></resources>
              <constraints><rsc_location id="l" rsc="d"><rule id="r" score="-INFINITY">{condition}</rule></rsc_location>
              </constraints></configuration><status>
              <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/></status></cib>
            """);
        var plan = Scheduler.Compute(cib, new DateTimeOffset(2026, 12, 22, 12, 0, 0, TimeSpan.Zero), PosixRegex.Match);
        Assert.Equal(!holds, plan.Synapses.Any(static s => s.Action.Task == "start"));
    }
}
