using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Check;
using Buoy.Features.Scale;
using Buoy.Features.Setup;
using Buoy.Features.Web;
using Buoy.Service;
using Buoy.Service.Verdicts;
using Buoy.Shell;
using Buoy.Shell.Cluster;
using Buoy.Shell.Metrics;
using static Buoy.Tests.Memberships;

namespace Buoy.Features.Tests;

/// <summary>What <c>buoy scale</c> writes, and what the tools say of such a cluster.</summary>
public sealed class ScaleTests : IDisposable
{
    private static readonly string Segment = StarterFiles.ClusterCrm("192.0.2.9/24", false, more: " protection=on"),
        Routed = StarterFiles.ClusterCrm("192.0.2.9", false, isRouted: true);

    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Fact]
    public void Out_OnASegment_GivesEachNodeAnAddressLikeTheFirst_AndCanBeRepeated()
    {
        var cib = Out(Cib(Segment), "192.0.2.10", "192.0.2.11");
        var second = new CibResources(cib.Root).Find("address-2")!;
        Assert.Equal(("24", "on"), (second.Value("cidr_netmask"), second.Value("protection")));
        Assert.Equal(["address a", "address-2 b"], Homes(cib));
        Assert.Equal(cib.ToXml(), Out(cib.Clone(), "192.0.2.10").ToXml());
    }

    [Fact]
    public void NewNode_GetsTheAddressOfARemovedOne()
    {
        var cib = Change(Out(Cib(Routed), "192.0.2.10", "192.0.2.11"), static plan => plan.Spread(["b", "c"]));
        Assert.Equal(["return-1 c", "return-2 b"], Homes(cib));
    }

    [Fact]
    public void In_KeepsAllAddressesTogether_AndOutAgainSharesNoReturnAddress()
    {
        var byHand = CibDocument.Parse(Out(Cib(Routed), "192.0.2.10").ToXml().Replace("return-1", "back1"));
        var cib = Change(byHand, static plan => plan.In());
        Assert.Null(AllActive.Of(cib.Root));
        Assert.Empty(Homes(cib));
        Assert.Equal(["address", "back1", "haproxy"], new ResourceDependencies(cib.Root, true).Of("address").Order());
        Assert.Equal("address", Assert.Single(AllActive.Of(Out(cib).Root)!.Shared).Id);
    }

    [Theory]
    [InlineData("", "", "name the further ones")]
    [InlineData("", "2001:db8::1", "expected an address of the family")]
    [InlineData("primitive other IPaddr2 params ip=192.0.2.10", "192.0.2.10", "belongs to the resource other")]
    [InlineData("location cli-prefer-address address inf: a", "192.0.2.10", "crm resource clear address")]
    [InlineData("primitive gate IPaddr2 params ip=10.0.0.1\ncolocation c inf: gate address", "", "gate follows")]
    [InlineData("primitive six IPaddr2 params ip=2001:db8::1\ncolocation c inf: six haproxy", "", "name the further")]
    [InlineData("group both address haproxy", "192.0.2.10", "is part of both")]
    [InlineData("primitive up ocf:buoy:Check params script=true\ncolocation c inf: up address", "", "up is tied")]
    public void Out_OfWhatItCannotChange_IsRefused(string more, string further, string why) => Assert.Contains(why,
        Assert.Throws<CibException>(() => Out(Cib($"{Segment}{more}\n"), further == "" ? [] : [further])).Message);

    [Fact]
    public void Check_OfTwoServicesWithAnAddressEach_MissesNoBind()
    {
        var layout = AllActive.Of(Out(Cib(Segment), "192.0.2.10").Root)!;
        File.WriteAllText(_file, "frontend web\n bind 192.0.2.9:443\nfrontend database\n bind 192.0.2.10:5432\n");
        Assert.Empty(NodeLimits.Load([_file])!.Warnings(layout));
    }

    [Fact]
    public void Check_OfAnAddressWithAFurtherPort_NamesThePortThatItLacks()
    {
        var layout = AllActive.Of(Out(Cib(Segment), "192.0.2.10").Root)!;
        File.WriteAllText(_file, "frontend web\n bind 192.0.2.9:80,192.0.2.10:80\n bind 192.0.2.9:443\n"
            + "frontend stats\n bind 192.0.2.10:8404\n");
        Assert.Contains(
            NodeLimits.Load([_file])!.Warnings(layout), static t => t.Text.Contains("'bind 192.0.2.9:443'"));
    }

    [Fact]
    public void Status_NamesSharesAndLosses_AndTheCommandForReturnAddresses()
    {
        var ring = Pair with
        {
            Traffic = [Report("a", 30), Report("b", 10)], Protection = [new("192.0.2.9", "a", 0, 12)],
            ProtectionDetails = new("auto", [], [new("192.0.2.9", "a", "no_return_address", 12, "")], false),
        };
        var facts = Running(ring, "a", "b");
        var summary = ServiceSummary.Of(new(facts, DateTimeOffset.UnixEpoch), []);
        Assert.Equal(ServiceState.Ok, summary.State);
        Assert.Equal(["b is ready to take over if a fails", "a is ready to take over if b fails"], summary.Failover);
        Assert.Equal(
        [
            "a serves 75 % of the new clients; a crash would end 12 of its 12 connections",
            "b serves 25 % of the new clients; it has no open connection",
            "a protects no connection until it has a return address: buoy scale out IP",
        ], ActiveNodes.Lines(summary.ActiveNodes));
        var metrics = new Buoy.Metrics.MetricText();
        new ClusterMetrics(facts, DateTimeOffset.UnixEpoch).Write(metrics);
        Assert.Contains("buoy_node_client_ratio{node=\"b\"} 0.25\n", $"{metrics}");
    }

    [Fact]
    public void Status_WithTheOtherNodeWithdrawn_IsAWarning_AndNoOutage()
    {
        var facts = Running(Pair, "a");
        facts.Cib.SetTransientAttribute("2", "b", "cannot-serve-servers-haproxy", "no server");
        facts.Cib.SetTransientAttribute("2", "b", "#fitter-haproxy", "1");
        var overview = new ClusterOverview(facts, DateTimeOffset.UnixEpoch);
        var summary = ServiceSummary.Of(overview, []);
        Assert.Equal((ServiceState.Warning, true, false), (summary.State, summary.Served, summary.FailoverReady));
        Assert.Equal([new(Health.Good, "a", "holds 192.0.2.9")], overview.Addresses);
        Assert.Contains("gets no new clients while", $"{new OverviewPanel(true).Cards(overview, [])}");
    }

    [Fact]
    public void Status_WhereTheOthersWouldLoseQuorum_SaysThatNoneTakesOver() => Assert.False(ServiceSummary.Of(
        new(Running(Pair with { Quorum = 2 }, "a", "b"), DateTimeOffset.UnixEpoch), []).FailoverReady);

    [Theory]
    [InlineData("", 2)]
    [InlineData(NodeLimits.SumLine, 1)]
    public void Check_NamesWhatCountsOnEachNode(string global, int warnings)
    {
        var layout = AllActive.Of(Out(Cib(Segment), "192.0.2.10").Root)!;
        File.WriteAllText(_file, $"""
            global
              maxconnrate 50
              {global}
            listen web
              bind 192.0.2.9:80,192.0.2.9:81,192.0.2.10:81
              stick-table type ip size 9 store conn_cur,conn_rate(9s)
              server a 192.0.2.21:80 maxconn 7
              server b 192.0.2.22:80 maxconn 7 source 192.0.2.9

            """);
        var (limits, output) = (NodeLimits.Load([_file])!, new StringWriter());
        limits.Print(output);
        Assert.Matches("global: maxconnrate 50\n.*web: server maxconn 7, conn_cur\n$", $"{output}");
        Assert.Equal(warnings, limits.Warnings(layout).Count());
        Assert.EndsWith("no line has that port for 192.0.2.10", limits.Warnings(layout).Last().Text);
        Assert.Equal("web", limits.ConnectingFrom(layout.Single)?.Name);
    }

    [Theory]
    [InlineData("", "peers keep", "the stick table web is not shared")]
    [InlineData("peer b 192.0.2.2:1024", "peers keep", null)]
    [InlineData("", "\nstick on src", "'stick on'")]
    [InlineData("", "", null)]
    public void Check_NamesTablesThatDifferBetweenActiveNodes(string peer, string more, string? warning)
    {
        File.WriteAllText(_file, $"global\nlocalpeer a\npeers keep\npeer a 127.0.0.1:1024\n{peer}\n"
            + $"listen web\nbind :80\nstick-table type ip size 9 {more}\n");
        var traps = NodeLimits.Load([_file])!.Warnings(AllActive.Of(Out(Cib(Segment), "192.0.2.10").Root)!);
        Assert.Equal(warning, traps.SingleOrDefault()?.Text[..(warning?.Length ?? 0)]);
    }

    private static TrafficReport Report(string node, double rate) =>
        new("address", "192.0.2.9", node, [], new Dictionary<string, bool>()) { ClientRate = rate };

    private static IEnumerable<string> Homes(CibDocument cib) => cib.Root.Descendants("rsc_location")
        .Select(static l => $"{l.Attribute("rsc")!.Value} {l.Attribute("node")!.Value}").Order();

    private static CibDocument Out(CibDocument cib, params string[] further) => Change(cib, plan =>
    {
        plan.Out(further);
        plan.Spread(["a", "b"]);
    });

    private static CibDocument Change(CibDocument cib, Action<ScalePlan> change)
    {
        var plan = new ScalePlan(cib.Root);
        change(plan);
        cib.Apply(plan.Operations);
        Assert.Empty(cib.Problems());
        return cib;
    }

    /// <summary>Both nodes run the balancer, and these have the routed address.</summary>
    private ClusterFacts Running(MembershipReport ring, params string[] announcing)
    {
        static string Started(string id, string type) => $"""
            <lrm_resource id="{id}" class="ocf" provider="heartbeat" type="{type}"><lrm_rsc_op id="{id}_last_0"
            operation_key="{id}_start_0" operation="start" call-id="1" rc-code="0" op-status="0" interval="0"
            transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x"/></lrm_resource>
            """;
        var root = new XElement(Out(Cib(Routed)).Root);
        root.SetAttributeValue("have-quorum", 1);
        root.Element("status")!.Add(ring.Members.Select(m => XElement.Parse($"""
            <node_state id="{m.NodeId}" uname="{m.Name}" in_ccm="true" crmd="online" join="member" expected="member">
            <lrm id="{m.NodeId}"><lrm_resources>{Started("haproxy", "haproxy")}
            {(announcing.Contains(m.Name) ? Started("address", "IPaddr2") : "")}</lrm_resources></lrm></node_state>
            """)));
        return new(ring, CibDocument.Parse($"{root}"), [], [], [], LocalFacts.Readers);
    }

    private CibDocument Cib(string lines)
    {
        File.WriteAllText(_file, CibDocument.Empty().ToXml());
        using var said = new StringWriter();
        int status = Crm.Run(["configure"], new StringReader($"node 1: a\nnode 2: b\n{lines}"), said, said,
            new ShellServices { CibFile = _file, IsTerminal = static () => false });
        Assert.True(status == 0, $"{said}");
        return CibDocument.Parse(File.ReadAllText(_file));
    }
}
