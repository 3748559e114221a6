using Buoy.Cluster.Controller.Transitions;
using Buoy.Scheduler;

namespace Buoy.Cluster.Tests;

/// <summary>Which actions of a plan are sent out.</summary>
public sealed class TransitionRunTests
{
    [Theory]
    [InlineData("stop n1, start n2, monitor n2, monitor n1", "stop n1, start n2, monitor n2")]
    [InlineData("monitor n1, stop n1", "stop n1")]
    [InlineData("stop n1, start n1, monitor n1", "stop n1, start n1, monitor n1")]
    [InlineData("stop n1, migrate_from n1, monitor n1", "stop n1, migrate_from n1, monitor n1")]
    [InlineData("stop n1, monitor n1 7", "stop n1, monitor n1")]
    public void Monitor_OnANodeThatTheResourceLeaves_IsLeftOutUnlessItExpectsNothingThere(string plan, string sent)
    {
        var resource = new GraphResource("a", null, "ocf", "heartbeat", "Dummy");
        List<Synapse> synapses = [.. plan.Split(", ").Select(a => a.Split(' ')).Select((words, i) => new Synapse(i, 0,
            new GraphAction
            {
                Id = i, Kind = ActionKind.Resource, Task = words[0], Key = $"a_{words[0]}", Node = words[1],
                Resource = resource, IntervalMs = words[0] == "monitor" ? 10_000 : 0,
                TargetRc = words.Length > 2 ? 7 : 0,
            }, []))];
        var run = new TransitionRun(0, new Transition { Synapses = synapses }, new RunLimits(static _ => 0, -1));

        List<GraphAction> actions = run.Advance();
        Assert.Equal(sent, string.Join(", ", actions.Select(a => $"{a.Task} {a.Node}")));
        actions.ForEach(a => run.Confirm(a.Id));
        Assert.Equal((true, 0), (run.Over, run.Left));
    }
}
