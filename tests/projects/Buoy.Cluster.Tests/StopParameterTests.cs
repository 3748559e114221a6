using Buoy.Agents;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Control;

namespace Buoy.Cluster.Tests;

/// <summary>An agent mounts the directory that its parameter names. No change may leave a mount behind.</summary>
public sealed class StopParameterTests
{
    private readonly SortedSet<string> _mounts = [];
    private readonly List<string> _stops = [];
    private readonly Dictionary<string, int> _results = [];
    private readonly SimulatedCluster _cluster = new()
    {
        Scheduler = static () => new ClusterScheduler(), Editor = CibEditing.Apply, Definition = new(["dir"], []),
    };

    public StopParameterTests()
    {
        _cluster.Agent = (node, request) => Act(node, request);
        _cluster.Disk[1] = _cluster.Disk[2] = DangerTests.Disk("""
            <primitive id="fs" class="ocf" provider="test" type="Mount">
              <instance_attributes id="p">
                <nvpair id="dir" name="dir" value="old"/><nvpair id="soft" name="soft" value="0"/></instance_attributes>
              <meta_attributes id="m"><nvpair id="is-managed" name="is-managed" value="true"/></meta_attributes>
              <operations><op id="o" name="monitor" interval="5s"><instance_attributes id="oi">
                <nvpair id="deep" name="deep" value="1"/></instance_attributes></op></operations>
            </primitive>
            """, 1, 2);
        _cluster.Boot(1);
        _cluster.Boot(2);
        _cluster.View(1, 2);
        _cluster.Run();
        Assert.Equal(["node1 Mount old"], _mounts);
    }

    [Theory]
    [InlineData("unmanage dir manage move", "node2 Mount new")]
    [InlineData("unmanage dir restart manage move", "node2 Mount new")]
    [InlineData("unmanage dir cleanup move manage", "node2 Mount new")]
    [InlineData("unmanage dir mount cleanup manage move", "node2 Mount new")]
    [InlineData("unmanage dir restart manage", "node1 Mount new")]
    [InlineData("unmanage dir delete", "")]
    [InlineData("restart delete", "")]
    [InlineData("type move", "node2 Other old")]
    [InlineData("unmanage type restart manage move", "node2 Other old")]
    public void Change_OfARunningResource_LeavesNothingBehind(string steps, string left)
    {
        Do(steps);
        Assert.Equal(left, string.Join(", ", _mounts));
    }

    [Theory]
    [InlineData("move", "", 0, "old0")]
    [InlineData("soft move", "", 0, "old1")]
    [InlineData("soft", "reload-agent old1", 1, "old1 old0")]
    [InlineData("dir", "start new0", 1, "old0 new0")]
    [InlineData("unmanage dir manage", "monitor new0", 0, "new0 old0")]
    public void Stop_IsCalledOnceForEachSetThatMayRun(string steps, string call, int rc, string stops)
    {
        _results[call] = rc;
        Do(steps);
        Assert.Equal(stops, string.Join(' ', _stops));
    }

    [Theory]
    [InlineData("stop old1", 1, false)]
    [InlineData("stop old0", 1, false)]
    [InlineData("stop old0", 6, false)]
    [InlineData("stop old1", 6, true)]
    public void FailedStop_OfOneSet_BlocksUnlessTheAgentNeverTookThatSet(string call, int rc, bool moves)
    {
        (_results["reload-agent old1"], _results[call]) = (1, rc);
        Do("soft move");
        Assert.Equal(moves, _mounts.Contains("node2 Mount old"));
    }

    [Fact]
    public void FailedStop_AfterACorrectionAndACleanup_GetsTheNewParameters()
    {
        _results["stop old0"] = 1;
        Do("move soft cleanup");
        Assert.Equal(["node2 Mount old"], _mounts);
    }

    private void Do(string steps)
    {
        foreach (string step in steps.Split(' '))
        {
            Action act = step switch
            {
                "unmanage" => () => Set("is-managed", "false"),
                "manage" => () => Set("is-managed", "true"),
                "dir" => () => Set("dir", "new"),
                "soft" => () => Set("soft", "1"),
                "type" => () => Edit(CibOperationKind.Modify, """<primitive id="fs" type="Other"/>"""),
                "delete" => () => Edit(CibOperationKind.Delete, """<primitive id="fs"/>"""),
                "mount" => () => _mounts.Add("node1 Mount new"),
                "move" => () => _cluster.Ask(1, AttributeCommand.Update, null, ("name", "standby"), ("value", "on")),
                "cleanup" => () => _cluster.Ask(1, ControlCommand.Cleanup),
                "restart" => () => _cluster.View(_cluster.RestartDaemon(1).Id, 2),
                _ => throw new ArgumentException(step),
            };
            act();
            _cluster.Run();
            Assert.All(_cluster.Answers.Values, a => Assert.Equal(0, a.Status));
        }
    }

    private void Set(string name, string value) =>
        Edit(CibOperationKind.Modify, $"""<nvpair id="{name}" name="{name}" value="{value}"/>""");

    private void Edit(CibOperationKind kind, string xml) => _cluster.Apply(1, new(kind, "resources", Xml: xml));

    private int Act(SimulatedNode node, AgentRequest r)
    {
        string? dir = r.Attributes.GetValueOrDefault("dir");
        string mount = $"{node.Name} {r.Agent.Type} {dir}", set = dir + r.Attributes.GetValueOrDefault("soft");
        int? forced = node.Id == 1 && _results.TryGetValue($"{r.Task} {set}", out int rc) ? rc : null;
        if (r.Task == "start")
        {
            _mounts.Add(mount);
        }
        else if (r.Task == "stop")
        {
            _stops.Add(set);
            _mounts.RemoveWhere(m => m == mount && forced is null);
        }

        return forced ?? (r.Task == "monitor" && !_mounts.Contains(mount) ? 7 : 0);
    }
}
