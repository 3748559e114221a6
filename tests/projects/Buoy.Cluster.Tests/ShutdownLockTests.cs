using Buoy.Control;

namespace Buoy.Cluster.Tests;

/// <summary>Cluster option shutdown-lock: what a node ran waits for it when it was shut down in order.</summary>
public sealed class ShutdownLockTests
{
    private const string Lock = """<nvpair id="sl" name="shutdown-lock" value="true"/>""";

    [Fact]
    public void NodeIsShutDown_ItsResourceWaitsForIt()
    {
        var (w, holder) = Down(Lock);
        w.Cluster.Run(600_000);
        Assert.Empty(w.Holders());
        NothingLeft(w);
        Back(w, holder);
        Assert.Equal(holder, w.Holder());
        NothingLeft(w);

        // The lock ended with the start: now it may go elsewhere.
        w.PowerOff($"node{holder}");
        w.Cluster.Run(1_000);
        w.Rest();
        Assert.NotEqual(holder, w.Holder());
    }

    [Fact]
    public void NodeStaysAwayForTooLong_ItRunsElsewhere()
    {
        var (w, holder) = Down(Lock + """<nvpair id="sll" name="shutdown-lock-limit" value="60s"/>""");
        w.Cluster.Run(50_000);
        Assert.Empty(w.Holders());
        w.Cluster.Run(20_000);
        uint now = w.Holder();
        Assert.NotEqual(holder, now);
        Back(w, holder);
        Assert.Equal(now, w.Holder());
        NothingLeft(w);
    }

    [Fact]
    public void NodeCrashes_NothingWaitsForIt()
    {
        var w = new FencedWorld(FencedWorld.Thing, options: Lock, fencing: false);
        uint holder = w.Holder();
        w.PowerOff($"node{holder}");
        w.Cluster.Run(1_000);
        w.Rest();
        Assert.NotEqual(holder, w.Holder());
        NothingLeft(w);
    }

    private static (FencedWorld World, uint Holder) Down(string options)
    {
        var w = new FencedWorld(FencedWorld.Thing, options: options, fencing: false);
        uint holder = w.Holder();
        w.Cluster.Ask(holder, ControlCommand.Shutdown);
        w.Cluster.RunUntil(() => w.Cluster.Nodes[holder].Left);
        w.Cluster.Crash(holder);
        w.Cluster.View([.. w.Cluster.Nodes.Keys]);
        w.Rest();
        return (w, holder);
    }

    private static void Back(FencedWorld w, uint node)
    {
        w.Boot(node);
        w.Cluster.View(node);
        w.Cluster.View(1, 2, 3);
        w.Cluster.Watch(w.OneAtMost, 500);
        w.Rest();
        w.Cluster.AssertReplicasEqual();
    }

    private static void NothingLeft(FencedWorld w) =>
        PacemakerAgreesTests.NothingLeft(w.Cluster.Nodes.Values.First().Controller.Cib, w.Cluster.Log);
}
