using Buoy.Agents;
using Buoy.Cluster.Controller;
using Buoy.Control;

namespace Buoy.Cluster.Tests;

/// <summary>
/// The notifications of a promotable clone when its transition is disturbed. A replica that misses "post promote" never
/// learns its primary. tests/cluster/e2e/switch/test_agent_calls.py compares the same with Pacemaker.
/// </summary>
public sealed class NotificationTests
{
    private const string Clone = """
        <clone id="c"><meta_attributes id="cm"><nvpair id="cm1" name="promotable" value="true"/>
          <nvpair id="cm2" name="notify" value="true"/><nvpair id="cm3" name="clone-max" value="2"/></meta_attributes>
          <primitive id="db" class="ocf" provider="test" type="Db"/></clone>
        """;

    private readonly List<string> _calls = [];
    private readonly SimulatedCluster _cluster = new()
    {
        Scheduler = static () => new ClusterScheduler(), Editor = CibEditing.Apply, AgentMs = static _ => 100,
    };

    private string? _failing;

    public NotificationTests()
    {
        _cluster.Agent = (node, request) =>
        {
            string call = $"{NameOf(request)} {node.Name}";
            _calls.Add(call);
            return call == _failing ? 1 : request.Task is "notify" or "promote" or "demote" ? 0 : node.Run(request);
        };
        _cluster.Disk[1] = _cluster.Disk[2] = DangerTests.Disk(Clone, 1);
        _cluster.Boot(1);
        _cluster.Boot(2);
        _cluster.View(1, 2);
        _cluster.Run(30_000);
        _calls.Clear();
        _cluster.Ask(1, AttributeCommand.Update, null, ("name", "master-db"), ("value", "5"));
    }

    [Theory]
    [InlineData(150, "pre-promote promote post-promote")]
    [InlineData(50, "pre-promote pre-promote promote post-promote")]
    public void Abort_DropsWhatHasNotBegun_ButNoPostNotification(int afterMs, string calls)
    {
        _cluster.Run(afterMs);
        _cluster.Ask(2, AttributeCommand.Update, null, ("name", "other"), ("value", "1"));
        _cluster.Run(5000);
        Assert.Contains(_cluster.Log, l => l.Contains("aborted: attribute other", StringComparison.Ordinal));
        Assert.Equal(calls, CallsOn(1));
        Assert.Equal(calls.Replace(" promote", "", StringComparison.Ordinal), CallsOn(2));
    }

    /// <summary>The view comes during the promotion, or with its result or the next orders on their way.</summary>
    [Fact]
    public void NewView_AtAnyMomentOfAPromotion_LosesAndRepeatsNoPostNotification()
    {
        foreach (int afterMs in Enumerable.Range(198, 14).Prepend(150))
        {
            var test = new NotificationTests();
            test._cluster.RecoveredInOld = static _ => 0;
            test._cluster.Run(afterMs);
            test._cluster.View(1, 2);
            test._cluster.Run(5000);
            Assert.Equal((afterMs, "pre-promote post-promote"), (afterMs, test.CallsOn(2)));
            Assert.True(test._cluster.Nodes[1].Controller.Idle);
        }
    }

    [Fact]
    public void LostNode_DuringAPromotion_DoesNotKeepTheOthersNotificationBack()
    {
        _cluster.Run(150);
        _cluster.Crash(2);
        _cluster.View(1);
        _cluster.Run(5000);
        Assert.Equal("pre-promote promote post-promote", CallsOn(1));
        Assert.True(_cluster.Nodes[1].Controller.Idle);
    }

    [Fact]
    public void FailedNotification_ChangesNothing()
    {
        _failing = "pre-promote node2";
        _cluster.Run(5000);
        Assert.Equal("pre-promote promote post-promote", CallsOn(1));
    }

    [Fact]
    public void FailedPromotion_IsNotifiedBeforeItsRecovery()
    {
        _failing = "promote node1";
        _cluster.Run(500);
        Assert.StartsWith("pre-promote post-promote pre-demote", CallsOn(2));
    }

    private static string NameOf(AgentRequest r) => r.Task != "notify" ? r.Task
        : $"{r.Attributes["CRM_meta_notify_type"]}-{r.Attributes["CRM_meta_notify_operation"]}";

    private string CallsOn(int node) =>
        string.Join(' ', _calls.Select(c => c.Split(' ')).Where(c => c[1] == $"node{node}").Select(c => c[0]));
}
