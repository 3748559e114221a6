using System.Text.Json;
using System.Xml.Linq;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Controller.Alerts;
using Buoy.Control;

namespace Buoy.Cluster.Tests;

/// <summary>The attribute manager and alerts, in a cluster of controllers on virtual time.</summary>
public sealed class AttributeTests
{
    private static SimulatedCluster Start(string alerts = "")
    {
        var c = new SimulatedCluster { ExpectedVotes = 3, Scheduler = static () =>
            new ClusterScheduler(), Editor = CibEditing.Apply };
        foreach (uint n in (uint[])[1, 2, 3])
        {
            c.Disk[n] = DangerTests.Disk(FencedWorld.Thing, 1, 2, 3).Replace("<constraints/>", "<constraints/>"
                + alerts);
            c.Boot(n);
        }

        c.View(1, 2, 3);
        Rest(c);
        return c;
    }

    private static void Rest(SimulatedCluster c)
    {
        c.Run(2 * SimulatedCluster.MessageMs);
        c.RunUntil(() => c.Nodes.Values.All(n => n.Controller.Idle), 5_000);
        c.AssertReplicasEqual();
    }

    private static void Set(SimulatedCluster c, uint by, params (string, string)[] arguments)
    {
        long id = c.Ask(by, AttributeCommand.Update, null, arguments);
        c.Run(2);
        Assert.Equal(ControlStatus.Ok, c.Answers[id].Status);
    }

    private static string InCib(SimulatedCluster c, string name) =>
        string.Join(' ', c.Nodes.Values.First().Controller.Cib
        .Descendants("transient_attributes").Descendants("nvpair").Where(p => (string?)p.Attribute("name") == name)
        .Select(p => (string?)p.Attribute("value")));

    private static string Query(SimulatedCluster c, uint by, string name)
    {
        var answer = c.Answers[c.Ask(by, AttributeCommand.Query, null, ("name", name))];
        return answer.Status != 0 ? $"status {answer.Status}"
            : string.Join(' ', JsonSerializer.Deserialize(answer.Output, AttributeJson.Default.ListAttributeValue)!
                .Select(v => $"{v.Host}={v.Value}"));
    }

    [Fact]
    public void Dampening_ThatIsRepeated_Holds()
    {
        var c = Start();
        Set(c, 1, ("name", "cpu"), ("value", "red"), ("first-delay", "2000"));
        Set(c, 1, ("name", "cpu"), ("value", "red"), ("delay", "2000"), ("node", "NODE1"));
        Assert.Equal(("", "node1=red"), (InCib(c, "cpu"), Query(c, 2, "cpu")));
        c.Run(2100);
        Assert.Equal("red", InCib(c, "cpu"));
    }

    [Fact]
    public void Node_ThatStartsInStandby_RunsNothing_AndHasThePermanentAttribute()
    {
        var c = new SimulatedCluster
        {
            Scheduler = static () => new ClusterScheduler(), Editor = CibEditing.Apply, StartsInStandby = true,
        };
        var node = c.Boot(1, DangerTests.Disk(FencedWorld.Thing, 1, 2));
        c.View(1);
        c.Run(30_000);
        Assert.Equal(["vip monitor 0"], node.Done);
        Assert.Equal("", InCib(c, "standby"));
        Assert.Contains("nodes-1-standby", $"{node.Controller.Cib}");
    }

    [Fact]
    public void Update_ByAPattern_ChangesWhatMatchesAndKeepsItPrivate()
    {
        var c = Start();
        Set(c, 1, ("name", "a1"), ("value", "old"));
        Set(c, 1, ("name", "a2"), ("value", "old"), ("private", "1"));
        Set(c, 1, ("name", "ab"), ("value", "old"));
        Set(c, 1, ("pattern", "^a[[:digit:]]$"), ("value", "new"));
        Set(c, 1, ("pattern", "nothing"));
        Assert.Equal(["new", "", "node1=new", "old"],
            [InCib(c, "a1"), InCib(c, "a2"), Query(c, 2, "a2"), InCib(c, "ab")]);
    }

    [Fact]
    public void Update_ReachesTheCibAndAllNodes()
    {
        var c = Start();
        Set(c, 1, ("name", "ping"), ("value", "100"));
        Set(c, 3, ("name", "ping"), ("value", "7"), ("node", "node2"));
        Assert.Equal("100 7", InCib(c, "ping"));
        Assert.Equal("node1=100 node2=7", Query(c, 3, "ping"));
        Set(c, 1, ("name", "ping"), ("value", "value+=5"));
        Set(c, 1, ("name", "new"), ("value", "value++"));
        Assert.Equal(("105 7", "1"), (InCib(c, "ping"), InCib(c, "new")));
        Set(c, 2, ("name", "ping"));
        Assert.Equal("105", InCib(c, "ping"));
        Assert.Equal("status 105", Query(c, 1, "nobody"));
        Rest(c);
    }

    [Fact]
    public void Private_StaysOutOfTheCib_AndEndsWithItsNode()
    {
        var c = Start();
        Set(c, 2, ("name", "secret"), ("value", "5"), ("private", "1"));
        Set(c, 2, ("name", "secret"), ("value", "6"));
        Assert.Equal("", InCib(c, "secret"));
        Assert.Equal("node2=6", Query(c, 1, "secret"));
        c.Crash(3);
        c.View(1, 2);
        Rest(c);
        Assert.Equal("node2=6", Query(c, 1, "secret"));
        c.Boot(3);
        c.View(1, 2, 3);
        Rest(c);
        Assert.Equal("node2=6", Query(c, 3, "secret"));
        c.Crash(2);
        c.View(1, 3);
        Rest(c);
        Assert.Equal("", Query(c, 3, "secret"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Dampening_WaitsForTheLastChange(bool dcDies)
    {
        // Measured of Pacemaker 2.1.5: set 1 with 2 s, 2 after 1.2 s, 3 after 2.4 s; the CIB got 3 after 4.5 s.
        var c = Start();
        Set(c, 2, ("name", "damp"), ("value", "1"), ("delay", "2000"));
        c.Run(1200);
        Set(c, 2, ("name", "damp"), ("value", "2"));
        c.Run(1200);
        Set(c, 2, ("name", "damp"), ("value", "3"));
        Assert.Equal(("", "node2=3"), (InCib(c, "damp"), Query(c, 3, "damp")));
        if (dcDies)
        {
            Assert.Equal(1u, c.Nodes[2].Controller.Dc);
            c.Crash(1);
            c.View(2, 3);
        }

        c.Run(1900);
        Assert.Equal("", InCib(c, "damp"));
        c.Run(200);
        Assert.Equal("3", InCib(c, "damp"));
        Set(c, 2, ("name", "damp"), ("value", "4"));
        c.Ask(3, AttributeCommand.Refresh);
        c.Run(3);
        Assert.Equal("4", InCib(c, "damp"));
        Rest(c);
    }

    private const string Alerts = """
        <alerts>
          <alert id="a" path="/a"><meta_attributes id="am"><nvpair id="am1" name="timeout" value="15s"/></meta_attributes>
            <instance_attributes id="ai"><nvpair id="ai1" name="debug" value="false"/></instance_attributes>
            <recipient id="r1" value="one"/>
            <recipient id="r2" value="two"><meta_attributes id="rm"><nvpair id="rm1" name="timestamp-format" value="%D %H:%M"/>
              </meta_attributes></recipient></alert>
          <alert id="b" path="/b"><select><select_attributes><attribute id="x" name="ping"/></select_attributes></select></alert>
        </alerts>
        """;

    private static string[] Told(SimulatedNode n, string path) => [.. n.Alerts.Where(a =>
        a.Call.Path == path).Select(a =>
        string.Join(' ', new[] { "kind", "node", "rsc", "task", "desc", "rc", "attribute_name", "attribute_value",
            "recipient" }
            .Select(k => a.Call.Environment.GetValueOrDefault("CRM_alert_" + k)).OfType<string>()))];

    [Fact]
    public void Alerts_GoToWhomTheyAreConfiguredFor()
    {
        var c = Start(Alerts);
        var runs = c.Nodes.Values.Single(n => n.Running.Contains("vip"));
        Assert.Contains("resource " + runs.Name + " vip start ok 0 one", Told(runs, "/a"));
        Assert.Contains("resource " + runs.Name + " vip start ok 0 two", Told(runs, "/a"));
        Assert.All(c.Nodes.Values.Where(n => n != runs), n => Assert.DoesNotContain(Told(n, "/a"), t =>
            t.Contains("start")));
        var first = runs.Alerts.First(a => a.Call.Id == "r1").Call;
        Assert.Equal((15_000, "%H:%M:%S.%06N", "false"), (first.TimeoutMs, first.TimestampFormat,
            first.Environment["debug"]));
        Assert.Equal("%D %H:%M", runs.Alerts.First(a => a.Call.Id == "r2").Call.TimestampFormat);
        Set(c, 2, ("name", "ping"), ("value", "1"));
        Set(c, 2, ("name", "pong"), ("value", "1"));
        Assert.Equal(["attribute node2 ping 1"], Told(c.Nodes[1], "/b"));
        c.Crash(3);
        c.View(1, 2);
        c.Run(5);
        Assert.Contains("node node3 lost one", Told(c.Nodes[1], "/a"));
        Assert.Contains("node node3 lost one", Told(c.Nodes[2], "/a"));
    }

    [Theory]
    [InlineData("%H:%M:%S.%06N", "09:05:03.123456")]
    [InlineData("%Y-%m-%d,%H:%M:%S.%01N", "2026-02-03,09:05:03.1")]
    [InlineData("%D %R %a %b %e %j %u %I %p %% %s", "02/03/26 09:05 Tue Feb  3 034 2 09 AM % 1770109503")]
    [InlineData("%c|%V|%Q|%", "Tue Feb  3 09:05:03 2026|06|%Q|%")]
    public void TimestampFormats_AreThoseOfDate(string format, string expected) => Assert.Equal(expected,
        DateFormat.Format(format, new DateTimeOffset(2026, 2, 3, 9, 5, 3, TimeSpan.Zero).AddTicks(1_234_567)));
}
