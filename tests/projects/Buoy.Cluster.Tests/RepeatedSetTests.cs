using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cluster.Controller.Alerts;
using Buoy.Service.Placing;

namespace Buoy.Cluster.Tests;

/// <summary>Code outside the scheduler takes several sets of one owner in the scheduler's order.</summary>
public sealed class RepeatedSetTests
{
    private const string Expired = "<rule><date_expression operation='lt' end='2001-01-01'/></rule>";

    [Theory]
    [InlineData(2, 1, "", "first")]
    [InlineData(1, 2, "", "second")]
    [InlineData(1, 1, "", "second")]
    [InlineData(1, 2, Expired, "first")]
    public void Alert_GetsTheValueThatCounts(int first, int second, string rule, string expected)
    {
        var cib = CibWith($"<alerts><alert id='a' path='/a'>{Set(first, "to", "first")}"
            + $"{Set(second, "to", "second", rule)}</alert></alerts>");
        var call = Assert.Single(AlertPlan.Calls(cib, DateTimeOffset.UnixEpoch.AddYears(50), AlertKind.Node));
        Assert.Equal(expected, call.Environment["to"]);
    }

    [Theory]
    [InlineData(2, 1, "on")]
    [InlineData(1, 2, "off")]
    public void Standby_IsReadAndEditedInTheSetThatCounts(int on, int off, string expected)
    {
        var cib = CibWith(
            $"<nodes><node id='1' uname='lb1'>{Set(on, "standby", "on")}{Set(off, "standby", "off")}</node></nodes>");
        Assert.Equal(expected == "on", new BannedNodes(cib).IsInStandby("lb1"));
        Assert.Equal(expected, cib.Descendants("instance_attributes").OwnPair("standby")!.ValueAttribute);
    }

    private static XElement CibWith(string sections) =>
        XElement.Parse($"<cib><configuration>{sections}</configuration><status/></cib>");

    private static string Set(int score, string name, string value, string rule = "") =>
        $"<instance_attributes score='{score}'>{rule}<nvpair name='{name}' value='{value}'/></instance_attributes>";
}
