using Buoy.Agents;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Control;

namespace Buoy.Cluster.Tests;

/// <summary>What tests/cluster/e2e/switch/test_agent_calls.py has found beside Pacemaker, on virtual time.</summary>
public sealed class AgentCallTests
{
    private const string Db = """
        <primitive id="db" class="ocf" provider="test" type="Db"><instance_attributes id="p">
          <nvpair id="soft" name="soft" value="0"/><nvpair id="hard" name="hard" value="0"/></instance_attributes>
        </primitive>
        """;

    private readonly List<(string Call, AgentRequest Request)> _calls = [];
    private readonly SimulatedCluster _cluster = new()
    {
        Scheduler = static () => new ClusterScheduler(), Editor = CibEditing.Apply, Definition = new(["hard"], []),
    };

    private string? _failing;

    [Fact]
    public void PromotedInstance_WithANewReloadableValue_IsReloadedAndStaysPromoted()
    {
        Start(Clone("promotable"));
        Promote(1, "5");
        Assert.Equal("reload-agent1 reload-agent2", Change("soft"));
        Assert.Equal("demote1 promote2", Promote(2, "9"));
    }

    [Fact]
    public void Reload_ThatHangs_IsFollowedByARestartOnTheSameNode()
    {
        Start(Db);
        _cluster.Hangs = static (_, request) => request.Task == "reload-agent";
        Assert.Equal("stop1 stop1 start1", Change("soft"));
        Assert.Equal(["1", "0", "1"], _calls.Select(c => c.Request.Attributes["soft"]));
    }

    [Fact]
    public void FailedStop_InAGroup_LeavesTheClusterIdle()
    {
        Start($"""<group id="g">{Db}<primitive id="b" class="ocf" provider="test" type="Db"/></group>""");
        _failing = "stop1 db";
        Assert.Equal("stop1 stop1", Change("hard"));
        Assert.True(_cluster.Nodes[1].Controller.Idle);
        Assert.DoesNotContain(_cluster.Log, l => l.Contains("the same transition", StringComparison.Ordinal));
    }

    /// <summary>Else the worse node is promoted first, and demoted a moment later.</summary>
    [Fact]
    public void ForgottenFailure_EndsThePlanThatStillCountedIt()
    {
        _failing = "start2 db";
        Start(Clone("promotable"));
        Promote(1, "5");
        Promote(2, "9");
        _failing = null;
        Assert.DoesNotContain("promote1", Change("hard"));
        Assert.Equal("promote2", _calls[^1].Call);
    }

    [Theory]
    [InlineData("notify", "node1 node2")]
    [InlineData("interleave", null)]
    public void Stop_OnANodeInStandby_NamesTheAllowedNodesOnlyWithNotifications(string option, string? nodes)
    {
        Start(Clone(option));
        CallsAfter(() => _cluster.Ask(2, AttributeCommand.Update, null, ("name", "standby"), ("value", "on")));
        var stop = _calls.Single(c => c.Call == "stop2").Request;
        Assert.Equal(nodes, stop.Attributes.GetValueOrDefault("CRM_meta_notify_available_uname"));
    }

    [Fact]
    public void Restart_ThatIsAbortedAfterTheDemotion_GoesOn()
    {
        Start(Clone("promotable"));
        Promote(1, "5");
        _cluster.Hangs = static (node, request) => (node.Id, request.Task) == (1, "reload-agent");
        Change("soft");
        Assert.Matches("^demote1 .*stop1 .*start1 .*promote1$", Change("hard"));
    }

    [Fact]
    public void FailedStart_OfAnInstanceThatWasOncePromoted_IsNotDemoted()
    {
        StartPromotedWithMonitor();
        CallsAfter(() => _cluster.Ask(1, AttributeCommand.Update, null, ("name", "standby"), ("value", "on")));
        Change("hard");
        _failing = "start1 db";
        Assert.Equal("start1 stop1",
            CallsAfter(() => _cluster.Ask(1, AttributeCommand.Update, null, ("name", "standby"), ("value", "off"))));
    }

    [Theory]
    [InlineData("stop1 db", true)]
    [InlineData("demote1 db,stop1 db", false)]
    public void FailedStop_AllowsAnotherPromotion_OnlyAfterADemotion(string failing, bool promotes)
    {
        StartPromotedWithMonitor();
        Promote(2, "1");
        _failing = failing;
        Assert.Equal(promotes, $"{Change("hard")} {Change("soft")}".Contains("promote2", StringComparison.Ordinal));
    }

    [Fact]
    public void Reload_EndsTheMonitorWithThePreviousParameters()
    {
        StartPromotedWithMonitor();
        _cluster.Hangs = static (_, request) => request.Task == "reload-agent";
        _cluster.Apply(1, new CibOperation(
            CibOperationKind.Modify, "resources", Xml: """<nvpair id="soft" name="soft" value="1"/>"""));
        _cluster.Run(1000);
        _cluster.Nodes[1].Kill("db");
        _cluster.Run(1000);
        Assert.DoesNotContain("fail-count", _cluster.Nodes[1].Controller.Cib.ToString());
    }

    private void StartPromotedWithMonitor()
    {
        Start(Clone("promotable").Replace("</primitive>", """
            <operations><op id="o" name="monitor" interval="1h" role="Promoted"/></operations></primitive>
            """, StringComparison.Ordinal));
        Assert.Equal("promote1 monitor1", Promote(1, "5"));
    }

    private static string Clone(string option) => $"""
        <clone id="c"><meta_attributes id="m"><nvpair id="m1" name="{option}" value="true"/></meta_attributes>{Db}
        </clone>
        """;

    private void Start(string resources)
    {
        _cluster.Agent = (node, request) =>
        {
            _calls.Add(($"{request.Task}{node.Id}", request));
            return _failing?.Split(',').Contains($"{request.Task}{node.Id} {request.ResourceId}") == true ? 1
                : request.IntervalMs > 0 ? 8
                : request.Task is "start" or "stop" or "monitor" ? node.Run(request) : 0;
        };
        _cluster.Disk[1] = _cluster.Disk[2] = DangerTests.Disk(resources, 1, 2);
        _cluster.Boot(1);
        _cluster.Boot(2);
        CallsAfter(() => _cluster.View(1, 2));
    }

    private string Promote(uint node, string score) =>
        CallsAfter(() => _cluster.Ask(node, AttributeCommand.Update, null, ("name", "master-db"), ("value", score)));

    private string Change(string name) => CallsAfter(() => _cluster.Apply(1, new CibOperation(
        CibOperationKind.Modify, "resources", Xml: $"""<nvpair id="{name}" name="{name}" value="1"/>""")));

    private string CallsAfter(Action change)
    {
        _calls.Clear();
        change();
        _cluster.Run(60_000);
        return string.Join(' ', _calls.Select(c => c.Call));
    }
}
