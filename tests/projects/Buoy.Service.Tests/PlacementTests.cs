using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Scheduler.Explaining;
using Buoy.Service.Placing;
using Buoy.Service.Verdicts;
using static Buoy.Service.Tests.OverviewTests;
using static Buoy.Tests.Memberships;

namespace Buoy.Service.Tests;

/// <summary>What the tools get from the daemon's placement. Node a is active; b and c stand by.</summary>
public sealed class PlacementTests
{
    private const string Together = """<rsc_colocation id="c" rsc="ip" with-rsc="lb" score="INFINITY"/>""";

    private static readonly MembershipReport Three = Pair with
    {
        ExpectedVotes = 3, TotalVotes = 3, Quorum = 2, Members = [.. Pair.Members, new(3, "c", 1, true, false, [])],
    };

    private static readonly MembershipReport OneAbsent = Three with
    {
        TotalVotes = 2, Members = [.. Pair.Members, new(3, "c", 1, false, false, [])],
    };

    [Theory]
    [InlineData("-INFINITY", "No node can take over", "b", NodeReason.Constraints)]
    [InlineData("1", "c is ready to take over if a fails", "c", NodeReason.Serves)]
    public void ImpairedStandby_IsPassedOver_OnlyForANodeThatMayRun(
        string score, string forecast, string successor, NodeReason third)
    {
        var cib = Impair(Trio(Location("b", "100") + Location("c", score)), "b");
        var after = Placement.Of(Of(cib, Three).PlacementFacts, new() { Lost = "a" });
        Assert.Equal([forecast], ServiceSummary.Of(Of(cib, Three), []).Failover);
        Assert.Equal([successor], after.NodesOf("ip"));
        Assert.Equal([NodeReason.Offline, NodeReason.Impaired, third],
            ((string[])["a", "b", "c"]).Select(node => after.ReasonFor("ip", node)));
    }

    [Fact]
    public void EarlySuccessor_KeepsTheAddress_IfItOnlyWaitsForAFailback()
    {
        var cib = Trio(Location("b", "100"));
        cib.SetTransientAttribute("2", "b", NodeImpairment.HealthierName("lb"), NodeImpairment.Nobody);
        string Forecast(string? obstacle) => ServiceSummary.Of(
            Of(cib, Three with { Takeovers = [new("ip", "b", 300, obstacle, true)] }), []).Failover[0];
        Assert.StartsWith("b is ready", Forecast(null));
        Assert.StartsWith("c is ready", Forecast("the token time-out is no longer than that wait"));
    }

    [Fact]
    public void VoteOfAnUnfinishedJoin_EndsServingAlone_AndIsNamed()
    {
        var cib = Cluster(option: "serve-alone", value: "true");
        Assert.True(Judge(cib, Pair with { Quorum = 2 }).FailoverReady);
        var problem = ServiceSummary.Of(Of(cib, OneAbsent), []).Problems[0];
        Assert.EndsWith("no quorum, because the vote of c is missing.", problem.Text);
        Assert.Matches("enable --now buoy.*buoy invite.*buoy node remove c$", problem.Advice);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void Quorum_IsWhatTheRingReports(uint dispensable, bool isReady) =>
        Assert.Equal(isReady, Judge(Cluster(), Pair with { Quorum = 2, Dispensable = [dispensable] }).FailoverReady);

    [Fact]
    public void NodeThatServesAlone_IsNotAdvisedToLowerTheVotes()
    {
        var cib = Cluster(option: "serve-alone", value: "true");
        cib.Root.Descendants("node_state").Last().Remove();
        var lone = Pair with
        {
            Quorate = false, TotalVotes = 1, Members = [Pair.Members[0], Pair.Members[1] with { Present = false }],
        };
        Assert.StartsWith("On b: systemctl start buoy",
            Judge(cib, lone).Problems.Single(static p => p.Reason == Reason.NoQuorum).Advice);
    }

    [Theory]
    [InlineData(false, "c")]
    [InlineData(true, "b")]
    public void Move_ComesBack_OnlyToAHealthyNode(bool isImpaired, string final)
    {
        var cib = isImpaired ? Impair(Trio(Location("c", "100")), "c") : Trio(Location("c", "100"));
        var pinned = cib.Clone();
        pinned.Root.Descendants("constraints").Single().Add(XElement.Parse(Location("b", "INFINITY")));
        cib.Root.Element("configuration")!.Add(XElement.Parse("""
            <rsc_defaults><meta_attributes id="d"><nvpair id="s" name="resource-stickiness" value="1"/>
            </meta_attributes></rsc_defaults>
            """));
        var moved = Placement.Of(Of(pinned, Three).PlacementFacts);
        Assert.Equal(["b"], moved.NodesOf("ip"));
        Assert.Equal([final], moved.Then(cib.Root.Element("configuration")!).NodesOf("ip"));
    }

    [Fact]
    public void Explanation_BesideAnImpairedPreferredNode_SaysThatTheAddressStays()
    {
        var e = Explain(Impair(Cluster(Together + Location("b", "100")), "b"), Pair);
        Assert.Equal(("a", "a"), (e.Current, e.Next));
        Assert.Contains("b cannot serve lb (no server)", e.Why);
        Assert.Contains("if a fails or goes to standby, it goes to b, but b cannot serve lb (no server)", e.WouldMove);
        Assert.DoesNotMatch("constraint [A-Z]|#fitter|crm resource move", e.ToText());
    }

    [Fact]
    public void WaitingFailback_IsNamedByExplanationAndStatus()
    {
        var cib = Cluster(Together + Location("b", "100"));
        cib.SetTransientAttribute("2", "b", NodeImpairment.HealthierName("lb"), NodeImpairment.Nobody);
        Assert.Contains(Explain(cib, Pair).Why, static why => why.Contains("a failback to it waits"));
        Assert.StartsWith("b gets 192.0.2.9", Assert.Single(ServiceSummary.Of(Of(cib), []).Failback));
    }

    [Fact]
    public void Explanation_WithAMissingVote_TellsAFailureFromAStandby() => Assert.Equal(
        [
            "if a fails, the others have no quorum, and it stops", "if a goes to standby, it goes to b",
            "to move it: buoy move b",
        ],
        Explain(Cluster(), OneAbsent).WouldMove);

    [Theory]
    [InlineData("PT1M", 60_000L)]
    [InlineData("10S", 10_000L)]
    [InlineData("0.5h", null)]
    [InlineData("-5s", null)]
    public void Time_IsWholeAndNotNegative(string text, long? ms) => Assert.Equal(ms, CibTime.Milliseconds(text));

    [Theory]
    [InlineData("#fitter-lb", "1", "b cannot serve lb (no server)")]
    [InlineData("#fitter-lb", null, "b is ready again, and takes its clients back")]
    [InlineData("site", "east", null)]
    public void History_NamesWhatAnAttributeMeans(string attribute, string? value, string? cause) =>
        Assert.Equal(cause, ImpairmentText.Change(Impair(Cluster(), "b").Root, "b", attribute, value));

    [Theory]
    [InlineData("4s,b:never", "a")]
    [InlineData("4s,a:never", "b")]
    public void Never_HoldsFromTheChangeOn_ButNotInAFailover(string delay, string owner)
    {
        var cib = Cluster(Together + Location("b", "100"));
        cib.Root.Descendants("primitive").First().Add(XElement.Parse(
            $"""<meta_attributes id="m"><nvpair id="d" name="preempt-delay" value="{delay}"/></meta_attributes>"""));
        Assert.Equal([owner], Placement.Of(Of(cib).PlacementFacts).NodesOf("ip"));
        Assert.Equal(["b"], Placement.Of(Of(cib).PlacementFacts, new() { Lost = "a" }).NodesOf("ip"));
    }

    [Theory]
    [InlineData("#still-failing-ip=c c=0", false)]
    [InlineData("#still-failing-ip=c c=1", true)]
    [InlineData("#fitter-ip=none #still-failing-ip=c c=0", false)]
    [InlineData("#fitter-ip=none #still-failing-ip=c c=1", true)]
    [InlineData("#fitter-ip=none c=0", true)]
    public void Node_Waits_OnceItsFailingCheckPasses(string attributes, bool waits) => Assert.Equal(waits,
        NodeImpairment.Waits(attributes.Split(' ').Select(static a => a.Split('=')).ToDictionary(a => a[0], a => a[1]))
            .Contains("ip"));

    [Fact]
    public void LackOfAnotherService_DoesNotCount()
    {
        var cib = Cluster();
        cib.Root.Descendants("resources").Single().Add(XElement.Parse(
            """<primitive id="other" class="ocf" provider="heartbeat" type="haproxy"/>"""));
        cib.Root.Descendants("constraints").Single().Add(XElement.Parse(
            """<rsc_location id="elsewhere" rsc="other" node="b" score="-INFINITY"/>"""));
        cib.SetTransientAttribute("2", "b", NodeImpairment.NameOf("other", "port"), "closed");
        cib.SetTransientAttribute("2", "b", NodeImpairment.HealthierName("other"), "1");
        Assert.Equal(["b is ready to take over if a fails"], ServiceSummary.Of(Of(cib), []).Failover);
    }

    [Fact]
    public void Explanation_AdvisesOnlyAMoveThatWorks()
    {
        Assert.EndsWith("buoy node standby a", Explain(Cluster(Together + Location("a", "100")), Pair).WouldMove[^1]);
        Assert.Single(Explain(Impair(Cluster(), "b"), Pair).WouldMove);
    }

    /// <summary>Through the command, because the way in which that loads the CIB matters.</summary>
    private static Explanation Explain(CibDocument cib, MembershipReport ring)
    {
        IReadOnlyList<Explanation>? all = null;
        Assert.Equal(0, ExplainCommand.Run(new("ip"),
            (loaded, id) => all = new PlacementExplainer(
                Of(cib, ring).PlacementFacts with { Cib = loaded }, PosixRegex.Match).Of(id),
            _ => new StringReader($"{cib.Root}"), static _ => { }));
        return Assert.Single(all!);
    }

    private static string Location(string node, string score) =>
        $"""<rsc_location id="on-{node}-{score}" rsc="ip" node="{node}" score="{score}"/>""";

    private static CibDocument Trio(string constraints)
    {
        var cib = Cluster(Together + constraints);
        cib.Root.Descendants("nodes").Single().Add(XElement.Parse("""<node id="3" uname="c"/>"""));
        cib.Root.Element("status")!.Add(XElement.Parse(
            """<node_state id="3" uname="c" in_ccm="true" crmd="online" join="member" expected="member"/>"""));
        return cib;
    }

    /// <summary>Node a has proved that it reaches the servers.</summary>
    private static CibDocument Impair(CibDocument cib, string node)
    {
        string id = node == "b" ? "2" : "3";
        cib.SetTransientAttribute(id, node, NodeImpairment.NameOf("lb", "servers"), "no server");
        cib.SetTransientAttribute(id, node, NodeImpairment.HealthierName("lb"), "1");
        return cib;
    }
}
