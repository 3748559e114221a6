using Buoy.Control;

namespace Buoy.Cluster.Tests;

/// <summary>Nodes that a fence device must let in before anything starts there.</summary>
public sealed class UnfencingTests
{
    private const string Device = """
        <primitive id="scsi" class="stonith" type="fence_x"><instance_attributes id="scsi-i">
          <nvpair id="scsi-i-c" name="pcmk_host_check" value="none"/></instance_attributes><meta_attributes id="scsi-m">
          <nvpair id="scsi-m-p" name="provides" value="unfencing"/></meta_attributes></primitive>
        """;

    [Fact]
    public void Node_LetsItselfIn_BeforeAnythingStartsThere_AndAgainAfterItWasFenced()
    {
        var w = new FencedWorld(Device + FencedWorld.Thing);
        Assert.All(w.Cluster.Nodes.Values, LetInFirst);
        NothingLeft(w);
        uint holder = w.Holder();
        w.Split([holder], [.. w.Cluster.Nodes.Keys.Where(n => n != holder)]);
        w.Cluster.Watch(w.OneAtMost, 2_000);
        w.Rest();
        Assert.NotEqual(holder, w.Holder());
        w.Boot(holder);
        w.Cluster.View(1, 2, 3);
        w.Cluster.Watch(w.OneAtMost, 500);
        w.Rest();
        LetInFirst(w.Cluster.Nodes[holder]);
        w.Cluster.AssertReplicasEqual();
        NothingLeft(w);
    }

    [Fact]
    public void NodeThatCannotBeLetIn_RunsNothing_AndCanBeFencedAllTheSame()
    {
        var w = new FencedWorld(Device + FencedWorld.Thing);
        uint holder = w.Holder();
        w.PowerOff($"node{holder}");
        w.Cluster.Run(1_000);
        w.Rest();
        w.Unfence = n => n == $"node{holder}" ? 1 : 0;
        w.Boot(holder);
        w.Cluster.View(1, 2, 3);
        w.Cluster.Run(60_000);
        int tries = w.Cluster.Nodes[holder].Done.Count(d => d == $"scsi for node{holder} on 0");
        Assert.InRange(tries, 1, 20);
        Assert.DoesNotContain(w.Cluster.Nodes[holder].Done, d => d.Contains(" start "));
        Assert.NotEqual(holder, w.Holder());
        uint asker = w.Holder();
        long id = w.Cluster.Ask(asker, FencingCommand.Fence, null, ("node", $"node{holder}"), ("action", "off"));
        w.Cluster.Run(1_000);
        Assert.Equal(ControlStatus.Ok, w.Cluster.Answers[id].Status);
    }

    private static void LetInFirst(SimulatedNode n)
    {
        int first = n.Done.IndexOf($"scsi for {n.Name} on 0");
        int start = n.Done.FindIndex(d => d.EndsWith(" start 0", StringComparison.Ordinal));
        Assert.True(first >= 0 && (start < 0 || first < start), $"{n.Name}: {string.Join(", ", n.Done)}");
    }

    private static void NothingLeft(FencedWorld w) =>
        PacemakerAgreesTests.NothingLeft(w.Cluster.Nodes.Values.First().Controller.Cib, w.Cluster.Log);
}
