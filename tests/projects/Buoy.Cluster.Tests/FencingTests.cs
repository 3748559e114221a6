using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Cluster.Tests;

/// <summary>
/// Fencing in a cluster of controllers on virtual time. A cut-off node goes on running what it ran until its power is
/// cut: no resource may ever run on two nodes.
/// </summary>
public sealed class FencingTests
{
    private const string Device = FencedWorld.Device;
    private const string Thing = FencedWorld.Thing;

    [Fact]
    public void CutOffNode_IsFencedBeforeItsResourceStartsElsewhere()
    {
        for (int fence = 1; fence < 400; fence += 57)
        {
            var w = new FencedWorld(Device + Thing) { FenceMs = fence };
            uint holder = w.Holder();
            // Without quorum it would stop the resource, but that hangs: it runs until the power is cut.
            w.Cluster.Hangs = (n, r) => n.Id == holder && r.Task == "stop";
            w.Split([holder], [.. w.Cluster.Nodes.Keys.Where(n => n != holder)]);
            w.Cluster.Watch(w.OneAtMost, 2_000);
            w.Rest();
            Assert.NotEqual(holder, w.Holder());
            Assert.Equal([$"node{holder} by power"], w.Fenced);
            w.Cluster.AssertReplicasEqual();
            PacemakerAgreesTests.NothingLeft(w.Cluster.Nodes.Values.First().Controller.Cib, w.Cluster.Log);

            // It boots again, and nothing moves.
            uint now = w.Holder();
            w.Boot(holder);
            w.Cluster.View(1, 2, 3);
            w.Cluster.Watch(w.OneAtMost, 500);
            w.Rest();
            Assert.Equal((now, 1), (w.Holder(), w.Fenced.Count));
        }
    }

    [Fact]
    public void CutOffNode_IsBackBeforeItsFencingEnds_ClusterIsIdleOnlyAfterIt()
    {
        var w = new FencedWorld(Device + Thing) { FenceMs = 2_000 };
        w.Split([3], [1, 2]);
        w.Cluster.Run(500);
        w.Cluster.View(1, 2, 3);
        w.Rest();
        Assert.Equal(["node3 by power"], w.Fenced);
    }

    [Fact]
    public void Topology_FirstLevelFails_SecondFences()
    {
        string second = Device.Replace("power", "ipmi", StringComparison.Ordinal);
        var w = new FencedWorld(Device + second + Thing) { Fence = (d, _) => d == "ipmi" ? 1 : 0 };
        w.Cluster.Apply(1, new CibOperation(CibOperationKind.Replace, "configuration", Xml: With(w, string.Concat(
            w.Cluster.Nodes.Keys.Select(n => $"""
                <fencing-level id="a{n}" target="node{n}" index="1" devices="ipmi"/>
                <fencing-level id="b{n}" target="node{n}" index="2" devices="power"/>
                """)))));
        w.Rest();
        uint holder = w.Holder();
        w.Split([holder], [.. w.Cluster.Nodes.Keys.Where(n => n != holder)]);
        w.Cluster.Watch(w.OneAtMost, 2_000);
        w.Rest();
        Assert.NotEqual(holder, w.Holder());
        Assert.Equal($"node{holder} by power", w.Fenced[^1]);
        Assert.All(w.Fenced.SkipLast(1), f => Assert.Equal($"node{holder} by ipmi failed", f));
    }

    [Fact]
    public void DcIsLost_AtAnyMomentOfAFencing_TheNewOneEndsItAndNothingRunsTwice()
    {
        for (int at = 0; at < 160; at += 13)
        {
            var w = new FencedWorld(Device + Thing, 5);
            uint holder = w.Holder();
            uint dc = w.Cluster.Nodes[1].Controller.Dc;
            if (holder == dc)
            {
                w.Cluster.Apply(1, new CibOperation(CibOperationKind.Create, "constraints", Xml:
                    $"""<rsc_location id="l" rsc="vip" node="node{dc}" score="-INFINITY"/>"""));
                w.Rest();
                holder = w.Holder();
            }

            uint[] most = [.. w.Cluster.Nodes.Keys.Where(n => n != holder)];
            w.Split([holder], most);
            w.Cluster.Watch(w.OneAtMost, at);
            // The DC's power fails: it is fenced too, which does no harm.
            w.Cluster.Crash(dc);
            w.Cluster.View([.. most.Where(n => n != dc && w.Cluster.Nodes.ContainsKey(n))]);
            w.Cluster.Watch(w.OneAtMost, 3_000);
            w.Rest();
            Assert.NotEqual(holder, w.Holder());
            w.Cluster.AssertReplicasEqual();
        }
    }

    [Fact]
    public void TwoNodes_CutApart_OnlyOneServesOn()
    {
        for (int fence = 20; fence < 200; fence += 30)
        {
            var w = new FencedWorld(Device + Thing, 2) { FenceMs = fence };
            w.Split([1], [2]);
            w.Cluster.Watch(w.OneAtMost, 2_000);
            Assert.Single(w.Cluster.Nodes);
            w.Rest();
            Assert.Single(w.Holders());
        }
    }

    [Fact]
    public void FencedNode_ThatStillRuns_EndsAsSoonAsItLearnsOfIt()
    {
        var w = new FencedWorld(Device + Thing) { Lies = true };
        uint holder = w.Holder();
        uint[] most = [.. w.Cluster.Nodes.Keys.Where(n => n != holder)];
        w.Split([holder], most);
        w.Cluster.Run(1_000);
        w.Cluster.View(1, 2, 3);
        w.Cluster.Run(100);
        Assert.True(w.Cluster.Nodes[holder].Left, string.Join('\n', w.Cluster.Log));
        Assert.All(most, n => Assert.False(w.Cluster.Nodes[n].Left));
        // Whoever starts it anew is welcome.
        w.Cluster.Crash(holder);
        w.Cluster.View(most);
        w.Boot(holder);
        w.Cluster.View(1, 2, 3);
        w.Rest();
        Assert.False(w.Cluster.Nodes[holder].Left);
    }

    [Fact]
    public void FencingThatNeverWorks_IsGivenUpUntilThereIsNews_AndNothingStarts()
    {
        var w = new FencedWorld(Device + Thing, options: """<nvpair id="sma" name="stonith-max-attempts" value="3"/>""")
        {
            Fence = static (_, _) => 1,
        };
        uint holder = w.Holder();
        uint[] most = [.. w.Cluster.Nodes.Keys.Where(n => n != holder)];
        w.Split([holder], most);
        w.Cluster.Watch(w.OneAtMost, 60_000);
        int tries = w.Fenced.Count;
        Assert.InRange(tries, 3, 3 * most.Length);
        w.Cluster.Watch(w.OneAtMost, 60_000);
        Assert.Equal(tries, w.Fenced.Count);
        // Without quorum it stopped what it ran, but who could know?
        Assert.Empty(w.Holders());
        // A person made sure that it is off, and says so.
        w.PowerOff($"node{holder}");
        long id = w.Cluster.Ask(most[0], FencingCommand.Confirm, null, ("node", $"node{holder}"), ("client",
            "stonith_admin.7"));
        w.Rest();
        Assert.Equal(ControlStatus.Ok, w.Cluster.Answers[id].Status);
        Assert.NotEqual(holder, w.Holder());
        long history = w.Cluster.Ask(most[1], FencingCommand.History);
        var newest = JsonSerializer.Deserialize(w.Cluster.Answers[history].Output,
            FencingJson.Default.ListFencingReport)![0];
        Assert.Equal(($"node{holder}", "success", "manual_ack"), (newest.Target, newest.State, newest.Device));
    }

    [Fact]
    public void Tool_AsksForAFencing_IsAnsweredWhenItIsDone()
    {
        var w = new FencedWorld(Device + Thing);
        uint holder = w.Holder();
        uint asker = w.Cluster.Nodes.Keys.First(n => n != holder);
        long id = w.Cluster.Ask(asker, FencingCommand.Fence, null, ("node", $"node{holder}"), ("action", "off"));
        w.Cluster.Run(50);
        Assert.DoesNotContain(id, w.Cluster.Answers.Keys);
        w.Cluster.Watch(w.OneAtMost, 500);
        Assert.Equal(ControlStatus.Ok, w.Cluster.Answers[id].Status);
        w.Rest();
        Assert.NotEqual(holder, w.Holder());
        Assert.Single(w.Fenced);
        long none = w.Cluster.Ask(asker, FencingCommand.Fence, null, ("node", $"node{holder}"), ("tolerance",
            "100000"), ("action", "off"));
        w.Cluster.Run(10);
        Assert.Equal((ControlStatus.Ok, 1), (w.Cluster.Answers[none].Status, w.Fenced.Count));
    }

    [Fact]
    public void Watchdog_EndsTheCutOffNode_BeforeTheOthersTakeOver()
    {
        const long Timeout = 5_000;
        var w = new FencedWorld(Thing, options: """<nvpair id="swt" name="stonith-watchdog-timeout" value="10s"/>""",
            watchdogMs: Timeout);
        uint holder = w.Holder();
        Assert.All(w.Cluster.Nodes.Values, n => Assert.False(n.Starves));
        w.Cluster.Hangs = (n, r) => n.Id == holder && r.Task == "stop";
        w.Split([holder], [.. w.Cluster.Nodes.Keys.Where(n => n != holder)]);
        w.Cluster.RunUntil(() => w.Cluster.Nodes[holder].Starves, 100);
        // Unfed from now on, its watchdog resets it.
        w.Cluster.At(Timeout, () => w.PowerOff($"node{holder}"));
        w.Cluster.Watch(w.OneAtMost, 9_900);
        Assert.Empty(w.Holders());
        w.Cluster.Watch(w.OneAtMost, 1_000);
        w.Rest();
        Assert.NotEqual(holder, w.Holder());
        Assert.Equal("watchdog", w.Cluster.Nodes.Values.First().Controller.FencingHistory[0].Device);
    }

    private static string With(FencedWorld w, string levels)
    {
        var configuration = new System.Xml.Linq.XElement(w.Cluster.Nodes[1].Controller.Cib.Element("configuration")!);
        configuration.Add(System.Xml.Linq.XElement.Parse($"<fencing-topology>{levels}</fencing-topology>"));
        return configuration.ToString();
    }
}
