using System.Xml.Linq;
using Buoy.Scheduler.Tests.Generated;
using Buoy.Scheduler.Tests.Rules;

namespace Buoy.Scheduler.Tests;

/// <summary>Clusters on which the original's transition waits for itself (scheduler.md, "The graph").</summary>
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
        Assert.Equal(["start", "stop"], Scheduler.Compute(cib, WideCib.Now).Synapses.Select(s => s.Action)
            .Where(a => a.Resource?.Id == "vm").Select(a => a.Task).Order(StringComparer.Ordinal));
        Assert.True(FinishedWork.ComesToRest(cib));
    }

    [Theory]
    [InlineData("primitive a; primitive r remote; order a r; location a r -INFINITY")]
    [InlineData("primitive a; primitive r remote; colocation a r -INFINITY; location a r 9; location r n1 INFINITY; "
        + "on n1 a start")]
    public void RemoteNode_ThatComesAfterWhatWaitsForIt_IsNotWaitedFor(string lines) =>
        Assert.True(FinishedWork.ComesToRest(SmallCluster.Read(lines.Split("; "))));

    [Fact]
    public void Orders_ThatContradictEachOther_AreBothKept() => Assert.False(FinishedWork.ComesToRest(SmallCluster.Read(
        ["primitive a", "primitive b", "primitive r remote", "order a b", "order b a"])));
}
