using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Control;

namespace Buoy.Cluster.Tests;

/// <summary>What becomes of a change that the daemon has acknowledged.</summary>
public sealed class StoredChangeTests
{
    private readonly SimulatedCluster _c = new() { Editor = CibEditing.Apply };

    [Theory]
    [InlineData(2, "the change is applied, but not yet stored on node2", "the change is applied, but not yet")]
    [InlineData(3, null, "the change is applied without quorum, but not yet stored on node1, node2")]
    [InlineData(5, null, "the change is applied without quorum")]
    public void BothSidesChange_AllIsKept(uint nodes, string? warning, string warningAlone)
    {
        uint[] all = Start(nodes);
        Views(all[..^1], [nodes]);
        Assert.Equal(new ControlResponse(0, "", warning), Set(1, "a", "1"));
        Assert.StartsWith(warningAlone, Set(nodes, "b", "1").Error);
        Assert.Equal(0, Set(nodes, "b", "2").Status);
        Reboot(all);
        AssertEverywhere("a=1 b=2");
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 0)]
    public void EachSideBansANode_TheMergeLeavesOneForTheResource(int bannedBySecond, int conflicts)
    {
        uint[] all = Start(2);
        Set(1, "stonith-enabled", "false");
        Create(1, "resources", "<primitive id='r' class='ocf' provider='heartbeat' type='Dummy'/>");
        Views([1], [2]);
        Create(1, "constraints", "<rsc_location id='a' rsc='r' node='node2' score='-INFINITY'/>");
        Create(2, "constraints", $"<rsc_location id='b' rsc='r' node='node{bannedBySecond}' score='-INFINITY'/>");
        Views(all);
        _c.AssertReplicasEqual();
        Assert.Equal((conflicts, 2 - conflicts),
            (_c.Nodes[1].Controller.Conflicts.Count, _c.Nodes[1].Controller.Cib.Descendants("rsc_location").Count()));

        void Create(uint node, string section, string xml) => Assert.Equal(0,
            Response(_c.Apply(node, new CibOperation(CibOperationKind.Create, section, Xml: xml))).Status);
    }

    /// <summary>It still believes in its quorum, and reaches a higher epoch than the majority.</summary>
    [Fact]
    public void NodeInARingThatTheOthersLeft_WarnsAndDisplacesNothing()
    {
        uint[] all = Start(3);
        Views([1, 2]);
        Assert.All((string[])["a", "b", "c"], name => Assert.EndsWith("on node1, node2", Set(3, name, "old").Error));
        Assert.Null(Set(1, "a", "new").Error);
        Views(all);
        AssertEverywhere("a=new b=old c=old", "node3");
    }

    [Fact]
    public void ChangeAppliedAfterAGap_DoesNotHideTheMissedOne()
    {
        uint[] all = Start(3);
        _c.Nodes[1].Ignores = "\"k\":";
        Assert.Null(Set(2, "a", "1").Error);
        Views([2, 3]);
        _c.Nodes[1].Ignores = null;
        Set(1, "b", "1");
        Views(all);
        AssertEverywhere("a=1 b=1");
    }

    [Fact]
    public void Conflict_OutlivesRebootsUntilItIsDismissed()
    {
        uint[] all = Start(2);
        Views([1], [2]);
        Set(1, "a", "earlier");
        Set(2, "a", "later");
        Views(all);
        Reboot(all);
        AssertEverywhere("a=later", "node1");
        string id = _c.Nodes[2].Controller.Conflicts[0].Id;
        Assert.Contains("earlier", Response(_c.Ask(2, ControlCommand.ShowConflict, null, ("id", id))).Output);
        Assert.Equal(105, Response(_c.Ask(2, ControlCommand.DismissConflict, null, ("id", "0"))).Status);
        Assert.Equal(new(0), Response(_c.Ask(2, ControlCommand.DismissConflict, null, ("id", id))));
        Reboot(all);
        AssertEverywhere("a=later");
    }

    [Fact]
    public void LaterCommandThatChangesNothingOnItsSide_StillWins()
    {
        uint[] all = Start(2);
        Set(1, "standby", "off");
        Views([1], [2]);
        Set(1, "standby", "on");
        Set(2, "standby", "off");
        var version = _c.Nodes[2].Controller.Version;
        Set(2, "standby", "off");
        Assert.Equal(version, _c.Nodes[2].Controller.Version);
        Views(all);
        AssertEverywhere("standby=off", "node1");
    }

    [Theory]
    [InlineData(2, "No space left on device")]
    [InlineData(2, null)]
    [InlineData(1, null)]
    public void DiskIsFullOrHangs_TheResponseNamesIt(uint node, string? error)
    {
        Start(2);
        (_c.Nodes[node].DiskError, _c.Nodes[node].HoldDisk) = (error, error is null);
        Assert.Equal(new(0, "", $"the change is applied, but not yet stored on node{node}"), Set(1, "a", "1"));
    }

    [Fact]
    public void CommandIsRepeatedAfterAFailedWrite_SucceedsOnlyOnceItIsStored()
    {
        uint[] all = Start(1);
        _c.Nodes[1].DiskError = "No space left on device";
        Assert.Equal((1, 1), (Set(1, "a", "1").Status, Set(1, "a", "1").Status));
        _c.Nodes[1].DiskError = null;
        Assert.Equal(new(0), Set(1, "a", "1"));
        Reboot(all);
        AssertEverywhere("a=1");
    }

    [Fact]
    public void NodeFromAnotherCluster_IsNotMergedButReported()
    {
        Start(1);
        Set(1, "a", "1");
        Set(1, "a", "2");
        _c.Boot(2);
        Views([2]);
        Set(2, "foreign", "1");
        Views([1, 2]);
        AssertEverywhere("a=2", "node2");
    }

    [Fact]
    public void NodeWithANewDisk_DoesNotWinByItsManyChanges()
    {
        uint[] all = Start(2);
        Set(1, "a", "1");
        _c.Crash(2);
        _c.Boot(2, SimulatedCluster.EmptyCib);
        Views([1], [2]);
        Assert.All(Enumerable.Range(0, 9), n => Assert.Equal(0, Set(2, "b", $"{n}").Status));
        Views(all);
        AssertEverywhere("a=1", "node2");
    }

    [Theory]
    [InlineData("<instance_attributes id='i#'><nvpair id='p#' name='x' value='#'/></instance_attributes>")]
    [InlineData("<operations><op id='p#' name='monitor' interval='10' timeout='#0'/></operations>")]
    public void SameThingUnderTwoIds_IsAConflict(string part)
    {
        const string primitive = "<primitive id='r' class='ocf' provider='p' type='t'>";
        uint[] all = Start(2);
        Response(_c.Apply(1, new(CibOperationKind.Create, "resources", Xml: primitive + "</primitive>")));
        Views([1], [2]);
        Assert.All(all, n => Assert.Equal(0, Response(_c.Apply(n, new(CibOperationKind.Replace, "resources",
            Xml: $"{primitive}{part.Replace("#", $"{n}")}</primitive>"))).Status));
        Views(all);
        Assert.Single(_c.Nodes[1].Controller.Cib.Descendants("primitive").Elements().Elements());
        Assert.Single(_c.Nodes[1].Controller.Conflicts);
    }

    private uint[] Start(uint nodes)
    {
        uint[] all = [.. Enumerable.Range(1, (int)nodes).Select(n => (uint)n)];
        _c.ExpectedVotes = all.Length;
        Reboot(all);
        return all;
    }

    private void Reboot(uint[] all)
    {
        foreach (uint id in all)
        {
            _c.Crash(id, missingIsFine: true);
            _c.Boot(id);
        }

        Views(all);
    }

    private void Views(params uint[][] views)
    {
        Array.ForEach(views, _c.View);
        _c.Run();
    }

    private ControlResponse Set(uint node, string name, string value) => Response(_c.Apply(node,
        new CibOperation(CibOperationKind.Modify, "crm_config", AllowCreate: true, Xml:
            $"<cluster_property_set id='s'><nvpair id='{name}' name='{name}' value='{value}'/>"
            + "</cluster_property_set>")));

    private ControlResponse Response(long request)
    {
        _c.Run(6000);
        return _c.Answers[request];
    }

    private void AssertEverywhere(string options, params string[] losers)
    {
        _c.AssertReplicasEqual();
        foreach (var (id, node) in _c.Nodes)
        {
            Assert.Equal(losers, node.Controller.Conflicts.Select(c => c.Change.Node));
            Assert.All([node.Controller.Cib, XElement.Parse(_c.Disk[id])], cib => Assert.Equal(options,
                string.Join(' ', cib.Descendants("nvpair").Where(p => p.Parent!.Attribute("id")!.Value == "s")
                    .Select(p => $"{p.Attribute("name")!.Value}={p.Attribute("value")!.Value}").Order())));
        }
    }
}
