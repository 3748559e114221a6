using Buoy.Cib;
using static Buoy.Cluster.Tests.FencedWorld;

namespace Buoy.Cluster.Tests;

/// <summary>What happens while an operation or a fencing takes its time.</summary>
public sealed class SlowTransitionTests
{
    private const string Delayed = """
        <clone id="c"><primitive id="late" class="ocf" provider="heartbeat" type="Dummy"><operations>
          <op id="l" name="monitor" interval="7s" timeout="20s" start-delay="90s"/></operations></primitive></clone>
        """;

    [Fact]
    public void StartDelay_BeyondTheTimeout_IsNoFailure()
    {
        var w = WithDelayedMonitor();
        w.Rest(100_000);
        Assert.DoesNotContain(w.Cluster.Log, static l => l.Contains("no result in time"));
    }

    [Fact]
    public void StartDelay_HoldsUpNoFailover_AndTheMonitorStillRuns()
    {
        var w = WithDelayedMonitor();
        uint lost = w.Holder(), other = 3 - lost;
        w.PowerOff($"node{lost}");
        w.Cluster.View(other);
        w.Cluster.Run(1000);
        Assert.Equal(other, w.Holder());
        w.Rest(200_000);
        Assert.Contains(w.Cluster.Nodes[other].Controller.Cib.Descendants("lrm_rsc_op"),
            static op => op.Attribute("id")!.Value == "late_monitor_7000" && op.Attribute("rc-code")!.Value == "0");
    }

    [Fact]
    public void StatusChange_ByATool_EndsThePlan()
    {
        var w = new FencedWorld(Thing, nodes: 1, fencing: false);
        List<string> tasks = [];
        w.Cluster.AgentMs = r =>
        {
            tasks.Add(r.Task);
            return 1000;
        };
        w.Cluster.Apply(1, new CibOperation(CibOperationKind.Create, "resources", Xml: Delayed));
        w.Cluster.Run(100);
        w.Cluster.Apply(1, new CibOperation(CibOperationKind.Modify, "status", Xml: """
            <node_state id="1"><transient_attributes id="1"><instance_attributes id="status-1">
              <nvpair id="s" name="standby" value="on"/></instance_attributes></transient_attributes></node_state>
            """));
        w.Rest(10_000);
        Assert.Equal(["monitor", "stop"], tasks);
    }

    [Fact]
    public void Fencing_WithInfiniteAttempts_IsNeverGivenUp()
    {
        var w = new FencedWorld(
            Device + Thing, options: """<nvpair id="a" name="stonith-max-attempts" value="INFINITY"/>""")
        {
            Fence = static (_, _) => 1,
        };
        uint lost = w.Holder();
        w.Split([lost], [.. w.Cluster.Nodes.Keys.Where(n => n != lost)]);
        w.Cluster.Run(120_000);
        w.Fence = static (_, _) => 0;
        w.Cluster.Run(70_000);
        Assert.NotEqual(lost, w.Holder());
    }

    private static FencedWorld WithDelayedMonitor()
    {
        var w = new FencedWorld(Thing, nodes: 2, fencing: false);
        w.Cluster.Apply(1, new CibOperation(CibOperationKind.Create, "resources", Xml: Delayed));
        w.Cluster.Run(1000);
        return w;
    }
}
