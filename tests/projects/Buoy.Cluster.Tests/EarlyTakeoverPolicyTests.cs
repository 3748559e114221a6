using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Service.Placing;

namespace Buoy.Cluster.Tests;

/// <summary>Which addresses may be answered for before the cluster has decided, and on which node.</summary>
public sealed class EarlyTakeoverPolicyTests
{
    private const string Colocation = "<rsc_colocation id='c' score='INFINITY' rsc='vip' with-rsc='lb'/>";

    [Theory]
    [InlineData(Colocation, "", "false", null)]
    [InlineData(Colocation, "", "true", "fencing is on: a failover waits until the lost node is fenced")]
    [InlineData(Colocation + "<rsc_order id='o' first='vip' then='db'/>", "", "false",
        "db is tied to it, and may write")]
    [InlineData(Colocation + "<rsc_colocation id='d' score='INFINITY' rsc='db' with-rsc='lb'/>", "", "false",
        "db is tied to it, and may write")]
    [InlineData(Colocation, "<nvpair id='b' name='binpath' value='/usr/sbin/haproxy'/>", "false",
        "lb is tied to it, and may write")]
    public void Refusal_SaysWhatIsTiedToTheAddress(string constraints, string lb, string fencing, string? expected)
    {
        var cib = Cib(constraints, lb, fencing);
        Assert.Equal(expected, EarlyTakeoverRules.Refusal(cib, "vip", out string balancer));
        Assert.Equal(expected is null ? "lb" : "", balancer);
    }

    [Theory]
    [InlineData("true", "cib-bootstrap-options", "", "fencing-enabled", "false", false)]
    [InlineData("false", "cib-bootstrap-options", "", "fencing-enabled", "true", true)]
    [InlineData("false", "cib-bootstrap-options", "", "stonith-enabled", "true", true)]
    [InlineData("false", "later", "score='5'", "stonith-enabled", "true", true)]
    [InlineData("false", "later", "", "stonith-enabled", "true", true)]
    [InlineData("false", "later", "score='-5'", "stonith-enabled", "true", false)]
    [InlineData("n", "later", "", "cluster-name", "c", false)]
    [InlineData(" false", "later", "", "cluster-name", "c", true)]
    public void Refusal_ReadsFencingAsTheSchedulerDoes(
        string old, string set, string score, string name, string value, bool fences)
    {
        var cib = Cib(Colocation, "", old);
        cib.Descendants("crm_config").Single().Add(XElement.Parse($"""
            <cluster_property_set id="{set}" {score}><nvpair id="n" name="{name}" value="{value}"/>
            </cluster_property_set>
            """));
        Assert.Equal(fences, Scheduler.ClusterStatus.Unpack(cib, DateTimeOffset.UnixEpoch).FencingEnabled);
        Assert.Equal(fences, EarlyTakeoverRules.Refusal(cib, "vip", out _) is not null);
    }

    [Fact]
    public void FencingThatARuleTurnsOff_MayBeOn_AndIsRefused()
    {
        var cib = Cib(Colocation, "", "false");
        cib.Descendants("cluster_property_set").Single().AddFirst(XElement.Parse(
            "<rule id='r' score='0'><date_expression id='d' operation='lt' end='2001-01-01'/></rule>"));
        Assert.StartsWith("fencing", EarlyTakeoverRules.Refusal(cib, "vip", out _), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", null)]
    [InlineData("promotable", "lb is part of a clone")]
    public void ClonedBalancer_IsAStandby_UnlessItHasRoles(string option, string? expected)
    {
        var cib = Cib("<rsc_colocation id='c' score='INFINITY' rsc='vip' with-rsc='lbs'/>", "", "false");
        var lb = cib.Descendants("primitive").Single(static p => (string?)p.Attribute("id") == "lb");
        lb.ReplaceWith(new XElement("clone", new XAttribute("id", "lbs"), lb,
            XElement.Parse($"<meta_attributes><nvpair name='{option}' value='true'/></meta_attributes>")));
        Assert.Equal(
            new("lb", true, expected, null) { MovesToHealthiest = expected is null, IsShared = false,
                Ip = "192.0.2.1" },
            EarlyTakeoverPolicy.Plans(cib, 3000, hasWitness: false)["vip"]);
    }

    /// <summary>Else a shorter token would add the balancer's start to the outage.</summary>
    [Theory]
    [InlineData(300, false, "false", true)]
    [InlineData(700, true, "false", true)]
    [InlineData(300, false, "true", false)]
    public void ShortToken_LeavesOutTheEarlyTakeover_ButNotTheStandby(
        int token, bool hasWitness, string fencing, bool expected)
    {
        var plan = EarlyTakeoverPolicy.Plans(Cib(Colocation, "", fencing), token, hasWitness)["vip"];
        Assert.NotNull(plan.NoEarly);
        Assert.Equal(expected, plan.HasStandby);
    }

    /// <summary>The agents get their group's parameters, so the policy must see them too.</summary>
    [Theory]
    [InlineData("vip", "early_takeover", "false", "its parameter early_takeover is false")]
    [InlineData("lb", "binpath", "/usr/sbin/haproxy", "lb is tied to it, and may write")]
    public void Parameters_OfAGroup_CountForItsMembers(string id, string name, string value, string expected)
    {
        var cib = Cib(Colocation, "", "false");
        var member = cib.Descendants("primitive").Single(p => (string?)p.Attribute("id") == id);
        member.Descendants("nvpair").Where(p => (string?)p.Attribute("name") == name).Remove();
        member.ReplaceWith(new XElement("group", new XAttribute("id", "g"), member,
            XElement.Parse($"<instance_attributes><nvpair name='{name}' value='{value}'/></instance_attributes>")));
        Assert.Equal(expected, EarlyTakeoverPolicy.Plans(cib, 3000, hasWitness: false)["vip"].NoEarly);
    }

    /// <summary>Clients of a demoted database must connect again.</summary>
    [Theory]
    [InlineData(Colocation, true)]
    [InlineData("", true)]
    [InlineData("<rsc_colocation id='d' score='INFINITY' rsc='vip' with-rsc='db'/>", false)]
    public void Connections_OutliveAMove_OnlyBehindABalancer(string constraints, bool drains) =>
        Assert.Equal(
            drains, EarlyTakeoverPolicy.Plans(Cib(constraints, "", "true"), 3000, hasWitness: false)["vip"].Drains);

    [Fact]
    public void GroupWithAnythingElse_IsRefused()
    {
        var cib = Cib(Colocation, "", "false");
        var resources = cib.Descendants("resources").Single();
        var members = resources.Elements().Where(e => (string?)e.Attribute("id") is "vip" or "db").ToList();
        members.ForEach(static m => m.Remove());
        resources.Add(new XElement("group", new XAttribute("id", "g"), members));
        Assert.Equal("db is tied to it, and may write", EarlyTakeoverRules.Refusal(cib, "vip", out _));
    }

    [Theory]
    [InlineData("one", "it runs here")]
    [InlineData("two", null)]
    [InlineData("three", "it is not the failover target (standby, a ban, or another node is preferred)")]
    public void Node_MayOnlyWhereTheSchedulerWouldStartBoth(string node, string? expected)
    {
        var choice = EarlyTakeoverPolicy.Of(Cib(Colocation, "", "false"), node, new ClusterScheduler(),
            DateTimeOffset.UnixEpoch.AddDays(20_000), static _ => true).Single();
        Assert.Equal(new EarlyTakeoverChoice("vip", "lb", expected), choice);
    }

    [Fact]
    public void WithoutQuorumAfterwards_NobodyMay()
    {
        var choice = EarlyTakeoverPolicy.Of(Cib(Colocation, "", "false"), "two", new ClusterScheduler(),
            DateTimeOffset.UnixEpoch.AddDays(20_000), static _ => false).Single();
        Assert.Equal("it is not the failover target (standby, a ban, or another node is preferred)", choice.Denied);
    }

    [Theory]
    [InlineData(true, false, "one one")]
    [InlineData(true, true, "two two")]
    [InlineData(false, true, "one one")] // A history without digests: restarted in place.
    public void Holder_IsBack_BothStartWhereTheAddressAnswers_UnlessItOnlySlept(bool booted, bool answers, string at)
    {
        var cib = Cib(Colocation, "", "false");
        cib.Descendants("rsc_location").Remove();
        cib.Descendants("node_state").First().ReplaceWith(XElement.Parse(State(1, "one", booted ? 7 : 0)));
        var starts = new PlacingScheduler(new ClusterScheduler(), _ => answers ? 2 : null)
            .Compute(cib, DateTimeOffset.UnixEpoch.AddDays(20_000)).Synapses.Select(static s => s.Action)
            .Where(static a => a is { Task: "start", Resource.Id: "vip" or "lb" });
        Assert.Equal(at, string.Join(' ', starts.Select(static a => a.Node)));
    }

    /// <summary>The loser's guard has given the address up, and that failure is cleared before the next plan.</summary>
    [Theory]
    [InlineData(1u, "one", "two")]
    [InlineData(2u, "two", "one")]
    public void SplitBrain_ThatLeavesTwoBalancers_MovesNoAddress(uint server, string active, string loser)
    {
        var cib = Cib(Colocation, "", "false");
        cib.Descendants("rsc_location").Remove();
        cib.Element("status")!.ReplaceNodes(
            XElement.Parse(State(1, "one", 0)), XElement.Parse(State(2, "two", 0)));
        StatusWriter.FindResource(StatusWriter.FindNodeByName(cib.Element("status")!, loser)!, "vip")!.Remove();
        var starts = new PlacingScheduler(new ClusterScheduler(), _ => server, static _ => "lb")
            .Compute(cib, DateTimeOffset.UnixEpoch.AddDays(20_000)).Synapses.Select(static s => s.Action)
            .Where(static a => a is { Task: "start", Resource.Id: "vip" or "lb" });
        Assert.Equal([active], starts.Select(static a => a.Node).Distinct());
    }

    [Theory]
    [InlineData("one", "two two")]
    [InlineData("one two", "three three")]
    [InlineData("two", "one one")]
    [InlineData("one two three", "one one")]
    public void Address_LeavesANodeThatCannotAnnounceIt_IfAnotherCan(string unable, string to)
    {
        var cib = Cib(Colocation + "<rsc_location id='p1' rsc='lb' node='one' score='200'/>", "", "false");
        foreach (var node in cib.Descendants("node_state").Where(n => unable.Contains((string)n.Attribute("uname")!)))
        {
            node.Add(XElement.Parse("<transient_attributes><instance_attributes>"
                + "<nvpair name='cannot-run-vip' value='no session'/></instance_attributes></transient_attributes>"));
        }

        Assert.Equal(to, string.Join(' ', new PlacingScheduler(new ClusterScheduler(), _ => null)
            .Compute(cib, DateTimeOffset.UnixEpoch.AddDays(20_000)).Synapses.Select(static s => s.Action)
            .Where(static a => a is { Task: "start", Resource.Id: "vip" or "lb" }).Select(static a => a.Node)));
    }

    /// <summary>An address that wrongly counted as disabled would lose its connections in each move.</summary>
    [Theory]
    [InlineData("", false)]
    [InlineData("stopped", true)]
    [InlineData("Started", false)]
    [InlineData("Stopped Started", false)]
    [InlineData("Stopped", false, "<rule id='r' score='0'/>")]
    public void Address_IsDisabled_OnlyBeyondDoubt(string roles, bool expected, string rule = "")
    {
        var cib = Cib(Colocation, "", "false");
        cib.Descendants("primitive").First().Add(roles.Split(' ').Select(role => XElement.Parse(
            $"<meta_attributes>{rule}<nvpair name='target-role' value='{role}'/></meta_attributes>")));
        Assert.Equal(expected, EarlyTakeoverPolicy.Plans(cib, 3000, hasWitness: false)["vip"].IsDisabled);
    }

    [Fact]
    public void Address_WithNothingTiedToIt_IsTakenEarlyByOneNode() => Assert.Single((string[])["two", "three"], node =>
        EarlyTakeoverPolicy.Of(
            Cib("", "", "false"), node, new ClusterScheduler(), DateTimeOffset.UnixEpoch.AddDays(20_000),
            static _ => true) is [{ Balancer: "", Denied: null }]);

    /// <param name="lacks">NODE/ATTRIBUTE/VALUE, with ! for cannot-serve-. Node one is active.</param>
    /// <param name="preferred">The operator's score for node one.</param>
    [Theory]
    [InlineData("one/!gateway-vip/x,one/#fitter-vip/2 3", "125000", "two")]
    [InlineData("one/!gateway-vip/x,one/#fitter-vip/3", "200", "three")]
    [InlineData("one/!gateway-vip/x", "200", "one")]
    [InlineData("one/!gateway-vip/x,one/#fitter-vip/2 3", "INFINITY", "two")]
    [InlineData("one/!gateway-vip/x,one/#fitter-vip/2,two/standby/on,three/standby/on", "INFINITY", "one")]
    [InlineData("one/!gateway-vip/x,one/#fitter-vip/2,two/!servers-lb/x,two/#partial-servers-lb/none", "200", "two")]
    [InlineData("one/!gateway-vip/x,one/#fitter-vip/2,two/cannot-run-lb/x,two/#partial-start-lb/none", "200", "two")]
    [InlineData("one/!port-vip/x,one/#fitter-vip/2,one/#partial-port-vip/none", "200", "one")]
    [InlineData("one/!port-vip/x,one/#fitter-vip/2,one/#partial-port-vip/2", "200", "two")]
    [InlineData("one/!port-vip/x,one/#fitter-vip/2,one/#partial-port-vip/2", "INFINITY", "one")]
    [InlineData("one/!clients-vip/x,one/#partial-clients-vip/3,three/!gateway-vip/x", "200", "three")]
    [InlineData("one/!gateway-vip/x,one/#fitter-vip/2,two/!clients-vip/x,two/#partial-clients-vip/1", "200", "one")]
    [InlineData("one/!restarts-lb/x", "200", "two")]
    [InlineData("one/!restarts-lb/x,two/!restarts-lb/x,three/!restarts-lb/x", "200", "one")]
    [InlineData("one/!gateway-vip/x,one/#fitter-vip/2,two/!servers-lb/x", "200", "one")]
    [InlineData("one/!gateway-vip/x,one/!servers-lb/x,one/#fitter-vip/2,two/!servers-lb/x", "200", "two")]
    [InlineData("one/!gateway-vip/x,one/#fitter-vip/2,two/!disk/x", "200", "two")]
    [InlineData("one/!gateway-vip/x,one/#fitter-vip/2,two/cannot-run-lb/x", "200", "one")]
    [InlineData("one/!disk/x,one/#fitter-/2", "200", "one")]
    [InlineData("one/cannot-run-lb/x", "200", "one")]
    [InlineData("two/!servers-lb/x", "-INFINITY", "three")]
    [InlineData("two/!servers-lb/x,three/!servers-lb/x", "-INFINITY", "two")]
    [InlineData("two/#fitter-vip/none", "15", "one")]
    [InlineData("one/!gateway-vip/x,one/#fitter-vip/2 3", "200", "one", "move_to_fittest")]
    [InlineData("one/!gateway-vip/x,one/#fitter-vip/2 3", "200", "one", "early_takeover")]
    public void Address_Moves_ToANodeThatProvablyServesMore(string lacks, string preferred, string to, string off = "")
    {
        var cib = Cib(Colocation + $"<rsc_location id='p1' rsc='lb' node='one' score='{preferred}'/>", "", "false");
        cib.Descendants("nvpair").Single(static p => (string?)p.Attribute("id") == "i2")
            .ReplaceWith(off == "" ? null : XElement.Parse($"<nvpair id='i2' name='{off}' value='false'/>"));
        foreach (string[] lack in lacks.Replace("!", "cannot-serve-").Split(',').Select(static l => l.Split('/')))
        {
            _ = NodeState.Set(StatusWriter.FindNodeByName(cib.Element("status")!, lack[0])!, lack[1], lack[2]);
        }

        Assert.Equal([to, to], new PlacingScheduler(new ClusterScheduler(), _ => null)
            .Compute(cib, DateTimeOffset.UnixEpoch.AddDays(20_000)).Synapses.Select(static s => s.Action)
            .Where(static a => a is { Task: "start", Resource.Id: "vip" or "lb" }).Select(static a => a.Node));
    }

    private static XElement Cib(string constraints, string lb, string fencing) => XElement.Parse($"""
        <cib have-quorum="1" dc-uuid="1">
          <configuration>
            <crm_config><cluster_property_set id="o">
              <nvpair id="o1" name="stonith-enabled" value="{fencing}"/>
            </cluster_property_set></crm_config>
            <nodes><node id="1" uname="one"/><node id="2" uname="two"/><node id="3" uname="three"/></nodes>
            <resources>
              <primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="i">
                <nvpair id="i1" name="ip" value="192.0.2.1"/><nvpair id="i2" name="early_takeover" value="true"/>
              </instance_attributes></primitive>
              <primitive id="lb" class="ocf" provider="heartbeat" type="haproxy">
                <instance_attributes id="l">{lb}</instance_attributes></primitive>
              <primitive id="db" class="ocf" provider="heartbeat" type="Dummy"/>
            </resources>
            <constraints>{constraints}
              <rsc_location id="p2" rsc="lb" node="two" score="20"/>
              <rsc_location id="p3" rsc="lb" node="three" score="10"/></constraints>
          </configuration>
          <status>{State(1, "one", 0)}{State(2, "two", 7)}{State(3, "three", 7)}</status>
        </cib>
        """);

    private static string State(int id, string name, int rc) => $"""
        <node_state id="{id}" uname="{name}" in_ccm="true" crmd="online" join="member" expected="member">
          <lrm id="{id}"><lrm_resources>
            {Ran("vip", "IPaddr2", rc)}{Ran("lb", "haproxy", rc)}{Ran("db", "Dummy", 7)}
          </lrm_resources></lrm>
        </node_state>
        """;

    private static string Ran(string id, string type, int rc) => $"""
        <lrm_resource id="{id}" class="ocf" provider="heartbeat" type="{type}">
          <lrm_rsc_op id="{id}_last_0" operation_key="{id}_{(rc == 0 ? "start" : "monitor")}_0"
            operation="{(rc == 0 ? "start" : "monitor")}" rc-code="{rc}" op-status="0" interval="0" call-id="1"
            transition-key="1:1:{(rc == 0 ? 0 : 7)}:x" transition-magic="0:{rc};1:1:{(rc == 0 ? 0 : 7)}:x"/>
        </lrm_resource>
        """;
}
