using System.Xml.Linq;
using Buoy.Scheduler.Output;
using Buoy.Scheduler.Tests.Generated;
using Buoy.Scheduler.Tests.Rules;

namespace Buoy.Scheduler.Tests;

/// <summary>Clusters on which the original's transition waits for itself (scheduler.md, "Circles").</summary>
public sealed class CircleTests
{
    private const string Machine = "primitive vm allow-migrate=true; ";

    [Theory]
    [InlineData(Machine + "primitive a; group g a; colocation vm g -INFINITY; order g vm; location g n1 INFINITY; "
        + "on n1 vm start")]
    [InlineData("primitive a; primitive b; group g a b; clone c g; " + Machine + "order c vm; on n1 a start=1; "
        + "failed a n1 start INFINITY; on n2 vm start; location vm n3 100; nodes n1 n2 n3")]
    public void Migration_InACircle_BecomesAStopAndAStart(string lines)
    {
        XElement cib = SmallCluster.Read(lines.Split("; "));
        Assert.Equal(["start", "stop"], Scheduler.Compute(cib, WideCib.Now, PosixRegex.Match).Synapses
            .Select(s => s.Action)
            .Where(a => a.Resource?.Id == "vm").Select(a => a.Task).Order(StringComparer.Ordinal));
        Assert.True(FinishedWork.ComesToRest(cib));
    }

    [Theory]
    [InlineData("primitive a; primitive r remote; order a r; location a r -INFINITY")]
    [InlineData("primitive a; primitive r remote; colocation a r -INFINITY; location a r 9; location r n1 INFINITY; "
        + "on n1 a start")]
    public void RemoteNode_ThatComesAfterWhatWaitsForIt_IsNotWaitedFor(string lines) =>
        Assert.True(FinishedWork.ComesToRest(SmallCluster.Read(lines.Split("; "))));

    [Theory]
    [InlineData("primitive a; primitive r remote; location a r INFINITY; order a r")]
    [InlineData("primitive a; clone c a; primitive vm remote-node=r; order c vm")]
    [InlineData("primitive a op monitor/10s; primitive r remote; location a n2 9; order a r; on n1 r running; "
        + "on r a running")]
    public void Resource_ThatARemoteNodeIsOrderedAfter_RunsElsewhere(string lines)
    {
        XElement cib = SmallCluster.Read(lines.Split("; "));
        GraphAction[] actions = Actions(cib);
        Assert.DoesNotContain(actions, a => a is { Resource.Id: "a", Node: "r" } and not { Task: "stop" }
            and not { Task: "monitor", IntervalMs: 0 });
        Assert.Contains(actions, a => a is { Resource.Id: "a", Task: "start" });
        Assert.Contains(actions, a => a is { Resource.Id: "r", Task: "start" });
        Assert.True(FinishedWork.ComesToRest(cib));
    }

    [Fact]
    public void RemoteNode_ThatIsOrderedToStopFirst_IsEmptiedFirst() => Assert.Equal(
        ["a_stop_0", "r_stop_0"],
        Executed("primitive a target-role=Stopped; primitive r remote; order a r; on n1 r running; on r a running"));

    [Fact]
    public void Machine_OfAFencedGuest_StopsBeforeWhatWasOnItStartsAgain()
    {
        string[] keys = Executed("primitive a; clone c a; primitive vm remote-node=g; order vm c; "
            + "on n1 vm start monitor/10s=7; on n1 g start; on g a running");
        Assert.InRange(Array.IndexOf(keys, "vm_stop_0"), 0, Array.IndexOf(keys, "a_start_0"));
    }

    [Fact]
    public void Orders_ThatContradictEachOther_BlockWhatTheyAreAboutAndNoMore()
    {
        XElement cib = SmallCluster.Read(
            ["primitive a", "primitive b", "primitive c", "primitive d", "order a b", "order b a", "order b c"]);
        Transition transition = Scheduler.Compute(cib, WideCib.Now, PosixRegex.Match);
        Synapse only = Assert.Single(transition.Synapses);
        Assert.Equal((0, "d_start_0"), (only.Id, only.Action.Key));
        Assert.Contains("a start, b start;", Assert.Single(transition.Problems));
        Assert.Equal(3, transition.Summary.Count(l => l.EndsWith("due to a circle of orders (blocked)")));
        Assert.True(FinishedWork.ComesToRest(cib));
    }

    private static GraphAction[] Actions(XElement cib) =>
        [.. Scheduler.Compute(cib, WideCib.Now, PosixRegex.Match).Synapses.Select(s => s.Action)];

    /// <summary>The starts and stops that agents do, in their order.</summary>
    private static string[] Executed(string lines)
    {
        XElement cib = SmallCluster.Read(lines.Split("; "));
        IReadOnlyList<string> done = Simulation.Execute(cib, Scheduler.Compute(
            cib, WideCib.Now, PosixRegex.Match), WideCib.Now).Lines;
        Assert.DoesNotContain(done, l => l.Contains("terminated"));
        return [.. done.Select(l => l.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(w => w is [_, "Resource", _, _, "start" or "stop", ..]).Select(w => $"{w[3]}_{w[4]}_0")];
    }
}
