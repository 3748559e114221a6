using Buoy.Cib;
using Buoy.Control;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;
using Buoy.Shell.Metrics;
using static Buoy.Tests.Memberships;

namespace Buoy.Service.Tests;

/// <summary>Node a runs an address and its balancer. The console may call b ready only where it is.</summary>
public sealed class OverviewTests
{
    private const string No = "No node can take over";
    private const string Together = """<rsc_colocation id="c" rsc="ip" with-rsc="lb" score="INFINITY"/>""";

    [Fact]
    public void Overview_OfAHealthyPair_NamesHolderAndHeir()
    {
        var overview = Of(Cluster());
        Assert.Equal([new(Health.Good, "a", "holds 192.0.2.9")], overview.Addresses);
        Assert.Empty(new Verdict(overview, []).Problems);
        Says(overview, "b is ready", "if a fails");
    }

    [Theory]
    [InlineData("scheduler", true, 9999, ServiceState.Critical)]
    [InlineData("scheduler", false, 1, ServiceState.Ok)]
    [InlineData("acme", true, 9999, ServiceState.Warning)]
    [InlineData("balancer", false, 599, ServiceState.Warning)]
    [InlineData("balancer", false, 600, ServiceState.Ok)]
    [InlineData("daemon-exit", false, 1, ServiceState.Ok)]
    public void Fault_OfAnotherNode_ShowsInStatusAndMetrics(string part, bool isOff, int age, ServiceState state)
    {
        var ring = Pair with { Faults = [new("b", part, 7, 0, "why") { IsOff = isOff }] };
        var (facts, now) = (Of(Cluster(), ring).Facts, DateTimeOffset.FromUnixTimeSeconds(age));
        var (summary, text) = (FaultFindings.Summarize(facts, now, []), new Buoy.Metrics.MetricText());
        new ClusterMetrics(facts, now).Write(text);
        Assert.Equal(state, summary.State);
        Assert.StartsWith($"{part} on b: 7,", Assert.Single(summary.Faults));
        Assert.Contains($"buoy_faults_total{{node=\"b\",part=\"{part}\"}} 7\n", $"{text}");
        Assert.Contains($"buoy_scheduler_fails {(state == ServiceState.Critical ? 1 : 0)}\n", $"{text}");
    }

    [Theory]
    [InlineData("""<rsc_location id="l" rsc="ip" node="a" score="INFINITY"/>""", "b is ready", "if a fails")]
    [InlineData("""<rsc_location id="cli-ban" rsc="ip" node="b" score="-INFINITY"/>""", No, "cli-ban")]
    [InlineData("""<rsc_location id="l" rsc="lb" node="b" score="-INFINITY"/>""", "Partly ready", "lb would not")]
    [InlineData(Together + """<rsc_location id="cli-ban" rsc="lb" node="b" score="-INFINITY"/>""", No, "cli-ban")]
    public void Takeover_ByConstraints_IsForecast(string constraints, string title, string why) =>
        Says(Of(Cluster(constraints)), title, why);

    [Fact]
    public void Takeover_ThatLeavesAResourceBehind_NamesTheBan()
    {
        var verdict = Judge(Cluster("""<rsc_location id="l" rsc="lb" node="b" score="-INFINITY"/>"""));
        Assert.EndsWith("crm configure delete l",
            verdict.Problems.Single(static p => p.Title == "Partly ready").Advice);
    }

    [Theory]
    [InlineData("standby", "on", "b is in standby")]
    [InlineData("fail-count-ip#start_0", "INFINITY", "fail")]
    [InlineData("cannot-run-lb", "a typo", "b cannot run lb")]
    public void Takeover_ByAnUnfitNode_IsDenied(string attribute, string value, string why)
    {
        var cib = Cluster();
        cib.SetTransientAttribute("2", "b", attribute, value);
        Says(Of(cib), No, why);
    }

    [Theory]
    [InlineData("stop", No, "quorum")]
    [InlineData("ignore", "b is ready", "if a fails")]
    public void Takeover_WhereQuorumNeedsBoth_FollowsThePolicy(string policy, string title, string why) =>
        Says(Of(Cluster(option: "no-quorum-policy", value: policy), Pair with { Quorum = 2 }), title, why);

    [Fact]
    public void Takeover_WithFencingButNoDevice_IsDenied() => Says(Of(Cluster(fencing: true)), No, "fenc");

    [Theory]
    [InlineData("stonith-watchdog-timeout", "10s", false)]
    [InlineData("fencing-watchdog-timeout", "10s", false)]
    [InlineData("fencing-watchdog-timeout", "0", true)]
    public void Takeover_WithAWatchdogByEitherName_MissesNoDevice(string option, string value, bool missed) =>
        Assert.Equal(missed, Of(Cluster(option: option, value: value, fencing: true)).Takeover
            .Any(f => f.Text.Contains("but no fence device", StringComparison.Ordinal)));

    [Theory]
    [InlineData("together", true, "stop", "b is ready")]
    [InlineData("together", false, "continue", No)]
    [InlineData("absent", false, "continue", "b is ready")]
    [InlineData("absent", false, "stop", No)]
    public void Takeover_WithAWitness_NeedsItsWord(string state, bool reaches, string lost, string title) =>
        Says(Of(Cluster(option: "quorum-witness-lost", value: lost),
            Pair with { Witness = new("w", state, [new("a", state == "together"), new("b", reaches)]) }), title, "");

    [Theory]
    [InlineData("2", "site", ServiceState.Ok, true, true, "")]
    [InlineData("2", "standby", ServiceState.Warning, true, false, "buoy node online b")]
    [InlineData("2", "cannot-run-lb", ServiceState.Warning, true, false, "Correct that on b")]
    [InlineData("1", "#foreign-listener-lb", ServiceState.Warning, true, true, "Stop that process")]
    [InlineData("1", "cannot-serve-servers-lb", ServiceState.Critical, false, true, "Check the servers")]
    public void Summary_SaysWhatWorksAndWhatToDo(
        string node, string attribute, ServiceState state, bool isServed, bool isReady, string advice)
    {
        var cib = Cluster();
        cib.SetTransientAttribute(node, node == "1" ? "a" : "b", attribute, "on");
        var summary = ServiceSummary.Of(Of(cib), []);
        Assert.Equal((state, isServed, isReady), (summary.State, summary.Served, summary.FailoverReady));
        Assert.Equal(advice == "" ? [] : [true], summary.Problems.Select(p => p.Advice!.Contains(advice)));
    }

    [Fact]
    public void Takeover_ByANodeWhoseCheckFails_SaysSo() =>
        Says(Of(WithFailedCheck(Cluster(), "b")), "b is ready", "if a fails, but the check well fails on b");

    /// <param name="mark">Empty: as 0.5.0 has stored it.</param>
    [Theory]
    [InlineData("ip", "b", ServiceState.Warning, "clients are served by a, but a failover would not work now")]
    [InlineData("", "b", ServiceState.Warning, "clients are served by a, but a failover would not work now")]
    [InlineData("ip", "a b", ServiceState.Critical, "some or all clients are not served")]
    [InlineData("", "a b", ServiceState.Critical, "some or all clients are not served")]
    [InlineData("", "a", ServiceState.Critical, "some or all clients are not served")]
    [InlineData("none", "b", ServiceState.Ok, "clients are served by a, and a failover would work")]
    [InlineData("none", "a", ServiceState.Warning, "clients are served by a, and a failover would work")]
    public void DeadService_ShowsInStatusAndMetrics_WhateverTheWeight(
        string mark, string nodes, ServiceState state, string text)
    {
        var cib = WithOwnService(mark, nodes.Split(' '));
        var (summary, metrics) = (ServiceSummary.Of(Of(cib), []), new Buoy.Metrics.MetricText());
        new ClusterMetrics(Of(cib).Facts, DateTimeOffset.UnixEpoch).Write(metrics);
        Assert.Equal(state, summary.State);
        Assert.StartsWith(text, summary.Summary);
        Assert.All(nodes.Split(' '), node => Assert.Equal((mark != "none", mark != "none"), (
            $"{metrics}".Contains($$"""buoy_node_can_take_over{node="{{node}}"} 0"""),
            $"{metrics}".Contains($$"""buoy_node_lacks{node="{{node}}",resource="ip",kind="service"} 1"""))));
    }

    [Theory]
    [InlineData("a", true)]
    [InlineData("b", false)]
    public void DeadService_ThatAMoveByHandKeeps_NamesTheWayOut(string target, bool isKept)
    {
        var cib = WithOwnService("", "a");
        cib.Root.Descendants("constraints").Single().Add(System.Xml.Linq.XElement.Parse(
            $"""<rsc_location id="cli-prefer-ip" rsc="ip" node="{target}" score="INFINITY"/>"""));
        Assert.Equal(isKept, ServiceSummary.Of(Of(cib), []).Problems.Any(
            static p => $"{p}".Contains("crm resource clear ip")));
    }

    [Theory]
    [InlineData("Stopped", true)]
    [InlineData("Started", false)]
    public void StoppedCheck_WatchesNoService(string role, bool isUnwatched)
    {
        var cib = WithOwnService("ip");
        cib.Root.Descendants("clone").Single().Element("meta_attributes")!.Add(System.Xml.Linq.XElement.Parse(
            $"""<nvpair id="t" name="target-role" value="{role}"/>"""));
        Assert.Equal(isUnwatched ? [Reason.CheckMissing] : [], Judge(cib).Problems.Select(static p => p.Reason));
        Assert.Equal(isUnwatched ? null : true, Judge(cib).Served);
    }

    [Fact]
    public void SecondAddress_ThatFollowsNoCheck_IsNamed()
    {
        var cib = WithOwnService("ip");
        cib.Root.Descendants("resources").Single().Add(System.Xml.Linq.XElement.Parse(
            """<primitive id="ip2" class="ocf" provider="heartbeat" type="IPaddr2"/>"""));
        cib.Root.Descendants("lrm_resources").Single().Add(System.Xml.Linq.XElement.Parse(Started("ip2", "IPaddr2")));
        Assert.EndsWith("colocation ip2-with-ip inf: ip2 ip", Assert.Single(Judge(cib).Problems).Advice);
    }

    [Fact]
    public void Node_ThatWasCutOffWhileItHadClients_DoesNotKnowWhoServes()
    {
        var facts = Troubled("quorum");
        facts.Cib.Root.Descendants("lrm").Single().Remove();
        TrafficReport stale = new("ip", "192.0.2.9", "a", [new(80, PortState.Served, 1, 1, 1)],
            new Dictionary<string, bool>(), null);
        Assert.EndsWith("unknown here: whether they reach b; cause: No quorum",
            ServiceSummary.Of(Of(facts.Cib, facts.Membership with { Traffic = [stale] }), []).Summary);
    }

    [Fact]
    public void Summary_WithoutAHolder_NamesTheFailedChecks()
    {
        var cib = WithFailedCheck(Cluster(), "a", "b");
        cib.Root.Descendants("lrm").Single().Remove();
        Assert.StartsWith("The check well fails on a and b.", ServiceSummary.Of(Of(cib), []).Problems[0].Advice);
    }

    [Theory]
    [InlineData("site", true)]
    [InlineData("standby", false)]
    public void Failover_ThatIsImpossible_IsNotCalledSlow(string attribute, bool isSlow)
    {
        var cib = Cluster();
        cib.SetTransientAttribute("2", "b", attribute, "on");
        var ring = Pair with { Takeovers = [new("ip", "b", 3000, TakeoverReport.NoTarget, false)] };
        Assert.Equal(isSlow, Judge(cib, ring).Problems.Any(static p => p.Title.EndsWith("would be slow")));
    }

    [Theory]
    [InlineData("no heartbeats are exchanged with the active node", "Open UDP port 5415")]
    [InlineData("no other host on the segment responds", "Give the nodes a gateway")]
    public void Failover_ThatWouldBeSlow_SaysWhatToDo(string obstacle, string advice)
    {
        var ring = Pair with { Takeovers = [new("ip", "b", 3000, obstacle, false)] };
        Assert.StartsWith(advice, Judge(Cluster(), ring).Problems.Single(static p => p.Title.EndsWith("slow")).Advice);
    }

    [Theory]
    [InlineData("offline", "On b: systemctl start buoy.", "and then: buoy crm node delete b")]
    [InlineData("deleted", "vote back: buoy node remove b", "take it out of the manifest on all nodes.")]
    [InlineData("offline", "for good: buoy node remove b --force", "see that Buoy's pod runs")]
    [InlineData("alone", "buoy invite", "Add one to the manifest")]
    [InlineData("unfenced", "off: crm node clearstate b", "off: buoy crm node clearstate b")]
    [InlineData("quorum", "off: corosync-quorumtool -e 1", "off: buoy corosync-quorumtool -e 1")]
    [InlineData("witness", "good: crm cluster witness remove", "good: buoy crm cluster witness remove")]
    [InlineData("key", "there: systemctl restart buoy", "restart their pods one at a time")]
    [InlineData("link", "; corosync-cfgtool -s", "; buoy corosync-cfgtool -s")]
    [InlineData("check", "crm configure show well", "buoy crm configure show well")]
    [InlineData("conflict", "; crm cluster conflicts dismiss", "; buoy crm cluster conflicts dismiss")]
    [InlineData("acme", "buoy report, then systemctl restart buoy", "then restart Buoy's container")]
    [InlineData("scheduler", "with cibadmin", "with buoy cibadmin")]
    [InlineData("file", "On the node with the right files: buoy apply", "the same manifest")]
    [InlineData("unloaded", "buoy apply", "On b: buoy reload")]
    [InlineData("runtime", ": crm resource reload lb", ": buoy crm resource reload lb")]
    public void Advice_OnAMachineAndInAPod_NamesWhatIsThere(string trouble, string onMachine, string inPod)
    {
        Assert.Contains(onMachine, Printed(Troubled(trouble)));
        string printed = Printed(Troubled(trouble) with { IsPod = true });
        Assert.Contains(inPod, printed);
        Assert.DoesNotMatch(
            "systemctl|journalctl|buoy (invite|apply|report|node remove)|cluster remove|"
                + "(?<!buoy )(crm |cibadmin|corosync-)",
            printed);
    }

    [Theory]
    [InlineData("192.0.2.2", "192.0.2.2", true, "192.0.2.2 has another authkey")]
    [InlineData("192.0.2.2", "192.0.2.2", false, "192.0.2.2 has another cluster_name")]
    [InlineData("192.0.2.2", "192.0.2.77", true, "a firewall may")]
    [InlineData("b.example", "192.0.2.77", true, "192.0.2.77 has another authkey")]
    [InlineData("b.example", "192.0.2.77", false, "a firewall may")]
    public void Advice_ForAnOfflineNode_BlamesOnlyItsDatagrams(string address, string sender, bool isKey, string text)
    {
        var facts = Troubled("offline");
        var ring = facts.Membership with
        {
            Members = [Pair.Members[0], new(2, "b", 1, false, false, [address])], Refused = [new(sender, isKey)],
        };
        Assert.Contains(text, Printed(facts with { Membership = ring }));
    }

    [Theory]
    [InlineData("", true)]
    [InlineData(Together, false)]
    [InlineData("""<rsc_location id="l" rsc="ip" node="a" score="1"/>""", false)]
    public void FloatingIp_ApartFromTheBalancer_IsAWarningUnlessConstrained(string constraints, bool warns)
    {
        var cib = Cluster(constraints);
        Assert.Empty(Judge(cib).Problems);
        cib.Root.Descendants("lrm_resource").Last().Remove();
        cib.Root.Descendants("node_state").Last().Add(System.Xml.Linq.XElement.Parse(
            $"""<lrm id="2"><lrm_resources>{Started("lb", "haproxy")}</lrm_resources></lrm>"""));
        Assert.Equal(warns ? ["192.0.2.9 is on a, where no balancer runs"] : [],
            Judge(cib).Problems.Select(p => p.Title));
    }

    [Fact]
    public void Servers_OfSeveralBackends_CountOnce()
    {
        var summary = ServiceSummary.Of(Of(Cluster()), Shell.Top.BalancerState.Rows(
            "# pxname,svname,status,addr\np,a,UP,h:1\nq,a2,UP,h:1\np,b,UP,h:2\nq,b,DOWN,h:2\np,c,UP,\nq,c,UP,\n"));
        Assert.Equal((4, 4), (summary.ServersUp, summary.Servers));
    }

    private static string Printed(ClusterFacts facts) => string.Join('\n',
        FaultFindings.Summarize(facts, DateTimeOffset.UnixEpoch, []).Problems.Select(p => $"{p.Text} {p.Advice}"));

    private static ClusterFacts Troubled(string trouble)
    {
        var cib = trouble == "check" ? WithFailedCheck(Cluster(), "a") : Cluster(fencing: trouble == "unfenced");
        var lone = Pair with { TotalVotes = 1, Members = [Pair.Members[0], Pair.Members[1] with { Present = false }] };
        FileDifference file = new("lb", "/f", new Dictionary<string, string> { ["a"] = "1", ["b"] = "2" });
        var ring = trouble switch
        {
            "offline" or "deleted" or "unfenced" => lone,
            "alone" => lone with { Members = [Pair.Members[0]] },
            "quorum" => lone with { Quorate = false },
            "witness" => lone with { Quorate = false, Witness = new("w", "unreached", []) },
            "key" => lone with { Refused = [new("192.0.2.2", IsKey: true)] },
            "link" => Pair with { Links = [new(1, "udp", "", [new(2, "disconnected")])] },
            "conflict" => Pair with { Conflicts = [new("1", "ip", false, "b", "root", 0)] },
            "acme" or "scheduler" => Pair with { Faults = [new("b", trouble, 1, 0, "why") { IsOff = true }] },
            "file" => Pair with { Sharing = new([], 1, [file], []) },
            "unloaded" or "runtime" => Pair with { Sharing = new([], 1, [], [new("lb", "b", trouble, "")]) },
            _ => Pair,
        };
        if (ring.TotalVotes == 1)
        {
            cib.Root.Descendants("node_state").Last().Remove();
        }

        if (trouble is "deleted" or "alone")
        {
            cib.Root.Descendants("node").Last().Remove();
        }

        return new(ring, cib, [], [], [], LocalFacts.Readers) { IsPod = false };
    }

    [Theory]
    [InlineData("ip", true)]
    [InlineData("", false)]
    public void FurtherAddress_WithoutAConstraint_IsAWarning_OnlyBesideAMarkedCheck(string mark, bool warns)
    {
        var cib = WithOwnService(mark);
        cib.Root.Descendants("resources").Single().Add(System.Xml.Linq.XElement.Parse("""
            <primitive id="ip2" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="i2">
            <nvpair id="p2" name="ip" value="192.0.2.10"/></instance_attributes></primitive>
            """));
        cib.Root.Descendants("lrm_resources").Single().Add(System.Xml.Linq.XElement.Parse(Started("ip2", "IPaddr2")));
        Assert.Equal(warns, Judge(cib).Problems.Any(static p => p.Title.StartsWith("No check watches")));
    }

    private static CibDocument WithFailedCheck(CibDocument cib, params string[] nodes)
    {
        cib.Root.Descendants("resources").Single().Add(System.Xml.Linq.XElement.Parse(
            """<clone id="all"><primitive id="well" class="ocf" provider="buoy" type="Check"/></clone>"""));
        Array.ForEach(nodes, node => cib.SetTransientAttribute(node == "a" ? "1" : "2", node, "well", "0"));
        return cib;
    }

    internal static CibDocument WithOwnService(string mark, params string[] dead)
    {
        var cib = WithFailedCheck(Cluster("""
            <rsc_location id="w" rsc="ip"><rule id="r" score="200">
            <expression id="e" attribute="well" operation="eq" value="1"/></rule></rsc_location>
            """), dead);
        if (!dead.Contains("a"))
        {
            cib.SetTransientAttribute("1", "a", "well", "1");
        }

        cib.Root.Descendants().Where(static e => (string?)e.Attribute("id") == "lb").ToList()
            .ForEach(static e => e.Remove());
        cib.Root.Descendants("clone").Single().Add(System.Xml.Linq.XElement.Parse(
            $"""<meta_attributes id="m"><nvpair id="s" name="service-of" value="{mark}"/></meta_attributes>"""));
        return cib;
    }

    private static void Says(ClusterOverview overview, string title, string why)
    {
        var finding = Assert.Single(overview.Takeover);
        Assert.True(finding.Title == title && finding.Text.Contains(why, StringComparison.Ordinal), $"{finding}");
    }

    internal static Verdict Judge(CibDocument cib, MembershipReport? ring = null) => new(Of(cib, ring), []);

    internal static ClusterOverview Of(CibDocument cib, MembershipReport? ring = null) =>
        new(new ClusterFacts(ring ?? Pair, cib, [], [], [], LocalFacts.Readers), DateTimeOffset.UnixEpoch);

    internal static CibDocument Cluster(
        string constraints = Together, string option = "cluster-name", string value = "c", bool fencing = false) =>
        CibDocument.Parse($"""
            <cib have-quorum="1" dc-uuid="1" validate-with="pacemaker-3.9"><configuration>
            <crm_config><cluster_property_set id="cib-bootstrap-options">
            <nvpair id="f" name="stonith-enabled" value="{fencing}"/><nvpair id="o" name="{option}" value="{value}"/>
            </cluster_property_set></crm_config><nodes><node id="1" uname="a"/><node id="2" uname="b"/></nodes>
            <resources><primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2">
            <instance_attributes id="i"><nvpair id="p" name="ip" value="192.0.2.9"/></instance_attributes></primitive>
            <primitive id="lb" class="ocf" provider="heartbeat" type="haproxy"/></resources>
            <constraints>{constraints}</constraints></configuration><status>
            <node_state id="1" uname="a" in_ccm="true" crmd="online" join="member" expected="member">
            <lrm id="1"><lrm_resources>{Started("ip", "IPaddr2")}{Started("lb", "haproxy")}</lrm_resources></lrm></node_state>
            <node_state id="2" uname="b" in_ccm="true" crmd="online" join="member" expected="member"/></status></cib>
            """);

    private static string Started(string id, string type) => $"""
        <lrm_resource id="{id}" class="ocf" provider="heartbeat" type="{type}"><lrm_rsc_op id="{id}_last_0"
        operation_key="{id}_start_0" operation="start" call-id="1" rc-code="0" op-status="0" interval="0"
        transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x"/></lrm_resource>
        """;
}
