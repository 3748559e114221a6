using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Control;

namespace Buoy.Cluster.Tests;

/// <summary>Nothing stays down, and nothing moves, for a reason that is gone.</summary>
public sealed class RecoveryTests
{
    private static SimulatedCluster Start(string resources, params uint[] ids)
    {
        var c = new SimulatedCluster
        {
            ExpectedVotes = ids.Length, Scheduler = static () => new ClusterScheduler(), Editor = CibEditing.Apply,
        };
        foreach (uint id in ids)
        {
            c.Disk[id] = DangerTests.Disk(resources, ids);
            c.Boot(id);
        }

        c.View(ids);
        Rest(c);
        return c;
    }

    private static void Rest(SimulatedCluster c)
    {
        c.Run(2 * SimulatedCluster.MessageMs);
        c.RunUntil(() => c.Nodes.Values.Where(n => !n.Left).All(n => n.Controller.Idle), 60_000);
        c.AssertReplicasEqual();
    }

    private static List<string> Holders(SimulatedCluster c) =>
        [.. c.Nodes.Values.Where(n => n.Running.Contains("vip")).Select(n => n.Name)];

    [Fact]
    public void Start_FailedEverywhereForAReasonOfTheMoment_RunsWhereTheReasonIsGone()
    {
        bool carrier = false;
        var c = Start("", 1, 2);
        c.Agent = (n, r) => r.Task == "start" && !carrier ? 1 : n.Run(r);
        c.Apply(1, new CibOperation(CibOperationKind.Create, "resources", Xml: FencedWorld.Thing));
        Rest(c);
        Assert.Empty(Holders(c));

        carrier = true;
        c.Nodes[2].Feed(new FailureOver("vip"));
        Rest(c);
        Assert.Equal(["node2"], Holders(c));

        // Of what is known since the failure nothing is found out anew.
        Assert.Equal(1, c.Nodes[2].Done.Count(d => d == "vip monitor 0"));
        Assert.DoesNotContain("fail-count-vip", c.Nodes[1].Controller.Cib.Element("status")!.Elements("node_state")
            .Single(n => (string?)n.Attribute("uname") == "node2").ToString());
    }

    [Fact]
    public void FailureOver_AsAGuess_TakesNothingFromANodeWhereItRuns()
    {
        bool works = false;
        var c = Start(FencedWorld.Thing, 1, 2);
        uint holder = c.Nodes.Values.Single(n => n.Running.Contains("vip")).Id, other = 3 - holder;
        c.Apply(1, new CibOperation(CibOperationKind.Create, "constraints",
            Xml: $"<rsc_location id='l' rsc='vip' node='node{other}' score='1000'/>"));
        c.Agent = (n, r) => n.Id == other && r.Task == "start" && !works ? 1 : n.Run(r);
        Rest(c);
        Assert.Equal([$"node{holder}"], Holders(c));

        int stops = c.Nodes[holder].Done.Count(d => d == "vip stop 0");
        c.Nodes[other].Feed(new FailureOver("vip", IsKnown: false));
        Rest(c);
        Assert.Equal(stops, c.Nodes[holder].Done.Count(d => d == "vip stop 0"));

        works = true;
        c.View(other);
        Rest(c);
        c.Nodes[other].Feed(new FailureOver("vip", IsKnown: false));
        Rest(c);
        Assert.Contains("vip", c.Nodes[other].Running);
    }

    [Fact]
    public void FailureOver_AsAGuess_WhileAnotherNodeRunsIt_IsTriedWhenThatNodeIsLost()
    {
        var c = Start("", 1, 2);
        c.Agent = static (n, r) => n.Id == 1 && r.Task == "start" ? 1 : n.Run(r);
        c.Apply(1, new CibOperation(CibOperationKind.Create, "resources", Xml: FencedWorld.Thing));
        c.Apply(1, new CibOperation(
            CibOperationKind.Create, "constraints", Xml: "<rsc_location id='l' rsc='vip' node='node1' score='1000'/>"));
        Rest(c);
        c.Nodes[1].Feed(new FailureOver("vip", IsKnown: false));
        Rest(c);
        Assert.Equal(["node2"], Holders(c));
        c.Agent = static (n, r) => n.Run(r);
        c.Crash(2);
        c.View(1);
        c.RunUntil(() => c.Nodes[1].Running.Contains("vip"), 1000);
    }

    [Fact]
    public void FailureOver_AsAGuess_DoesNotMoveTheRestOfAGroup()
    {
        const string group = """
            <group id="g"><primitive id="vip" class="ocf" provider="heartbeat" type="Dummy"/>
            <primitive id="web" class="ocf" provider="heartbeat" type="Dummy"/></group>
            """;
        var c = Start("", 1, 2);
        c.Agent = static (n, r) => r is { ResourceId: "web", Task: "start" } ? 1 : n.Run(r);
        c.Apply(1, new CibOperation(CibOperationKind.Create, "resources", Xml: group));
        Rest(c);
        uint holder = c.Nodes.Values.Single(static n => n.Running.Contains("vip")).Id;
        int Count(string done) => c.Nodes.Values.Sum(n => n.Done.Count(d => d == done));
        int stops = Count("vip stop 0"), starts = Count("web start 0");
        c.Nodes[3 - holder].Feed(new FailureOver("web", IsKnown: false));
        Rest(c);
        Assert.Equal((stops, starts), (Count("vip stop 0"), Count("web start 0")));

        // Where the rest of the group is, a try costs nothing.
        c.Nodes[holder].Feed(new FailureOver("web", IsKnown: false));
        Rest(c);
        Assert.Equal((stops, starts + 1), (Count("vip stop 0"), Count("web start 0")));
    }

    [Fact]
    public void FailureOver_OfAStopThatFailed_ChangesNothing()
    {
        var c = Start(FencedWorld.Thing, 1, 2);
        uint holder = c.Nodes.Values.Single(n => n.Running.Contains("vip")).Id;
        c.Agent = (n, r) => r.Task == "stop" ? 1 : n.Run(r);
        c.Nodes[holder].Kill("vip");
        Rest(c);
        string before = c.Nodes[holder].Controller.Digest();
        c.Nodes[holder].Feed(new FailureOver("vip"));
        Rest(c);
        Assert.Equal(before, c.Nodes[holder].Controller.Digest());
    }

    [Fact]
    public void NodeThatSlept_FindsItsResourcesTakenOver_StopsItsOwnAndNothingMoves()
    {
        var c = Start(FencedWorld.Thing, 1, 2);
        uint sleeper = c.Nodes.Values.Single(n => n.Running.Contains("vip")).Id, other = 3 - sleeper;
        c.View(other);
        Rest(c);
        Assert.Equal(2, Holders(c).Count);

        c.Nodes[sleeper].SleptMs = 5000;
        c.Nodes[other].SleptMs = 600;
        c.View(1, 2);
        Rest(c);
        Assert.Equal([$"node{other}"], Holders(c));
        Assert.DoesNotContain("vip stop 0", c.Nodes[other].Done);
    }

    [Fact]
    public void NodeThatSlept_AndNobodyTookOver_GoesOn()
    {
        var c = Start(FencedWorld.Thing, 1, 2);
        uint sleeper = c.Nodes.Values.Single(n => n.Running.Contains("vip")).Id;
        c.Nodes[sleeper].SleptMs = 5000;
        c.View(1, 2);
        Rest(c);
        Assert.Equal([$"node{sleeper}"], Holders(c));
        Assert.DoesNotContain("vip stop 0", c.Nodes[sleeper].Done);
    }

    [Theory]
    [InlineData("0", "0", null)]
    [InlineData("1", "1", "0")]
    [InlineData(null, "", "")]
    public void FailCountOfAResource_Set_IsItsOperations(string? value, string first, string? second)
    {
        var c = Start(FencedWorld.Thing, 1, 2);
        var node = c.Nodes.Values.Single(n => n.Running.Contains("vip"));
        node.Kill("vip");
        Rest(c);
        if (second is not null)
        {
            Set("fail-count-vip#promote_0", "7");
        }

        Set("fail-count-vip", value);
        Rest(c);
        Assert.Equal(first, Count("fail-count-vip#monitor_20000"));
        Assert.Equal(second ?? "", Count("fail-count-vip#promote_0"));
        Assert.Equal("", Count("fail-count-vip"));

        void Set(string name, string? to)
        {
            c.Ask(1, AttributeCommand.Update, null,
                [("name", name), ("node", node.Name), .. to is null ? [] : new[] { ("value", to) }]);
            c.Run(5);
        }

        string Count(string name) => string.Join(' ', c.Nodes[1].Controller.Cib.Descendants("transient_attributes")
            .Descendants("nvpair").Where(p => (string?)p.Attribute("name") == name)
            .Select(p => (string?)p.Attribute("value")));
    }

    [Fact]
    public void WatchdogTimeout_NotAboveANodesWatchdog_IsRefusedAndKeepsANodeOut()
    {
        var c = new SimulatedCluster
        {
            ExpectedVotes = 3, Scheduler = static () => new ClusterScheduler(), Editor = CibEditing.Apply,
        };
        uint[] ids = [1, 2, 3];
        foreach (uint id in ids)
        {
            c.Disk[id] = DangerTests.Disk(FencedWorld.Thing, ids);
            c.WatchdogMs = id == 3 ? 20_000 : 5_000;
            c.Boot(id);
        }

        c.View(ids);
        Rest(c);
        Assert.Equal(ControlStatus.Invalid, Option("3s").Status);
        var refused = Option("20s");
        Assert.Contains("watchdog of node3 takes 20000 ms", refused.Error);
        Assert.Equal(0, Option("21s").Status);

        // A node with a slower watchdog than the cluster waits for does not take part.
        c.Crash(2);
        c.View(1, 3);
        Rest(c);
        c.WatchdogMs = 30_000;
        c.Disk.Remove(2);
        c.Boot(2);
        c.View(ids);
        c.Run(100);
        Assert.True(c.Nodes[2].Left);
        Assert.Contains(c.Log, l => l.Contains("this node cannot take part: stonith-watchdog-timeout is 21000 ms"));

        ControlResponse Option(string value)
        {
            long id = c.Apply(1, new CibOperation(CibOperationKind.Modify, "crm_config", Xml: $"""
                <cluster_property_set id="cib-bootstrap-options">
                  <nvpair id="swt" name="stonith-watchdog-timeout" value="{value}"/></cluster_property_set>
                """));
            c.RunUntil(() => c.Answers.ContainsKey(id));
            return c.Answers[id];
        }
    }

    /// <summary>
    /// Two parts of a cluster changed the configuration. The change that a majority has promised is kept, though the
    /// other part counted more events since, or more changes.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void ChangesOfTwoParts_BothAreKept(int changesAlone)
    {
        var c = new SimulatedCluster { ExpectedVotes = 3, RecoveredInOld = static _ => 0 };
        c.Boot(1);
        c.Boot(2);
        c.Boot(3);
        c.View(1, 2, 3);
        c.Run();
        c.View(1, 2);
        c.View(3);
        c.Run();
        _ = c.Apply(1, Option("promised"));
        _ = c.Apply(3, Option("alone"));
        for (int i = 1; i < changesAlone; i++)
        {
            _ = c.Apply(3, Option($"more-{i}"));
        }

        c.Run();
        var alone = c.Nodes[3].Controller.Version;
        for (int i = 0; i < 6; i++)
        {
            c.Nodes[3].Feed(new QuorumChanged(i % 2 == 0));
        }

        c.Run();
        c.View(1, 2, 3);
        c.Run();
        c.AssertReplicasEqual();
        Assert.Equal(["promised", "alone"], c.Nodes[3].Controller.Cib.Descendants("nvpair").Attributes("id")
            .Select(static a => a.Value).Where(static id => id is "promised" or "alone"));
        Assert.True(c.Nodes[3].Controller.Version.Epoch >= alone.Epoch);

        static CibOperation Option(string id) => new(CibOperationKind.Create, "crm_config", Xml:
            $"<cluster_property_set id='set-{id}'><nvpair id='{id}' name='{id}' value='1'/></cluster_property_set>");
    }

    [Fact]
    public void Replica_ChangedWithoutQuorum_KnowsItsLastQuorateEpochAfterARestart()
    {
        var replica = new CibReplica(CibDocument.Empty().Root);
        foreach (string quorum in (string[])["1", "0", "0", "0"])
        {
            replica.Root.SetAttributeValue("have-quorum", quorum);
            replica.Ring += 4;
            replica.BumpEpoch(0, "n1", "buoy", "root");
            Assert.Equal(4ul, new CibReplica(CibDocument.Parse(replica.Persistent()).Root).QuorateRing);
        }

        var read = new CibReplica(CibDocument.Parse(replica.Persistent()).Root);
        Assert.Equal(replica.Version.Epoch - 3, read.QuorateEpoch);
        Assert.Empty(read.Status.Elements());
    }

    /// <summary>
    /// A node that is alone loses quorum (a device's vote) just as the rings merge. Its word came on the merged ring
    /// and stopped a cluster that had all votes, for good.
    /// </summary>
    [Fact]
    public void QuorumLost_OfARingThatMerges_IsNotBelievedOnTheNextOne()
    {
        var c = new SimulatedCluster { ExpectedVotes = 3, RecoveredInOld = static _ => 0 };
        c.Boot(1);
        c.Boot(2);
        c.Boot(3);
        c.View(1, 2);
        c.View(3);
        c.Run();
        c.Nodes[3].Feed(new QuorumChanged(true));
        c.Run();
        c.Nodes[3].Feed(new QuorumChanged(false));
        c.View(1, 2, 3);
        c.Run();
        Assert.All(c.Nodes.Values, static n =>
            Assert.Equal("1", (string?)n.Controller.Cib.Attribute("have-quorum")));
        c.AssertReplicasEqual();
    }

    /// <summary>
    /// An address that a node lost to one outside its view was taken back without asking: the node's own stop counted
    /// as the holder's word that nobody has it.
    /// </summary>
    [Fact]
    public void Stop_AfterAFailedMonitor_IsNoWordThatNobodyHasIt()
    {
        var c = Start(FencedWorld.Thing, 1, 2);
        var holder = c.Nodes.Values.Single(static n => n.Running.Contains("vip"));
        bool released = false;
        void Look() => released |= c.Nodes.Values.Any(n => n.Controller.WasReleased("vip", c.Now, 1000));
        holder.Kill("vip");
        c.Watch(Look, 5000);
        Assert.Contains("vip stop 0", holder.Done);
        Assert.False(released);

        c.Apply(1, new CibOperation(CibOperationKind.Create, "constraints",
            Xml: $"<rsc_location id='l' rsc='vip' node='node{3 - holder.Id}' score='INFINITY'/>"));
        c.Watch(Look, 5000);
        Assert.True(released);
    }
}
