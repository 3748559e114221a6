using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Control;

namespace Buoy.Cluster.Tests;

/// <summary>Fenced means dead: no fencing succeeds before the target's watchdog was unfed for its whole time.</summary>
public sealed class WatchdogTests
{
    private const long WatchdogMs = 5000, StepMs = 50;
    private const string Wait = """<nvpair id="w" name="stonith-watchdog-timeout" value="10s"/>""";

    private readonly Dictionary<uint, long> _fedAt = [];
    private FencedWorld _world = new(FencedWorld.Thing, options: Wait, watchdogMs: WatchdogMs);

    private SimulatedCluster Cluster => _world.Cluster;

    [Fact]
    public void Member_WhoseStopFails_IsResetBeforeTheRecovery()
    {
        _world.Fault = static (n, r) => n.Id == 1 && r.Task == "stop" ? 1 : null;
        Cluster.Ask(1, AttributeCommand.Update, null, ("name", "standby"), ("value", "on"));
        Run(11_000);
        Assert.Equal(2u, _world.Holder());
    }

    [Theory]
    [InlineData(1, WatchdogMs, "success")]
    [InlineData(2, WatchdogMs, "success")]
    [InlineData(2, 14_000, "success")]
    [InlineData(2, long.MaxValue, "failed")]
    public void Member_ThatAToolFences_CountsAsFencedOnceItIsGone(uint asker, long goneAfterMs, string state)
    {
        Fence(asker);
        Run(21_000, goneAfterMs);
        Assert.Equal(state, Cluster.Nodes[2].Controller.FencingHistory[^1].State);
    }

    [Theory]
    [InlineData(false, "failed")]
    [InlineData(true, "success")]
    public void Member_ThatDoesNotConfirm_IsFencedOnlyByLosingQuorum(bool isCutOff, string state)
    {
        Cluster.Nodes[1].Ignores = "fence-order";
        Fence(2);
        Run(9000);
        _world.Split(isCutOff ? [[1], [2, 3]] : []);
        Run(11_000);
        Assert.Equal(state, Cluster.Nodes[2].Controller.FencingHistory[^1].State);
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public void CutOffNode_ThatRestartsItsDaemonOrReturnsForAWhile_IsResetFirst(bool restarts, bool returns)
    {
        Cluster.Hangs = static (n, r) => n.Id == 1 && r.Task == "stop";
        _world.Split([1], [2, 3]);
        Run(1000);
        if (restarts)
        {
            _world.RestartDaemon(1);
            Cluster.View(1);
        }

        Run(3000);
        if (returns)
        {
            Cluster.View(1, 2, 3);
            Run(4000);
            _world.Split(Cluster.Nodes.ContainsKey(1) ? [[1], [2, 3]] : []);
        }

        Run(30_000);
        Assert.Equal(2u, _world.Holder());
    }

    [Fact]
    public void Node_WithoutQuorum_FencesNobodyByWaiting()
    {
        Cluster.Crash(3);
        _world.Boot(3);
        Cluster.View(3);
        long id = Fence(3);
        Run(11_000);
        Assert.Contains("no quorum", Cluster.Answers[id].Error);
    }

    [Fact]
    public void Node_ThatLeftBeforeTheWaitWasSet_IsNotTakenForReset()
    {
        _world = new(FencedWorld.Thing, watchdogMs: WatchdogMs);
        _world.Split([1], [2, 3]);
        Run(1000);
        Cluster.Apply(2, new(CibOperationKind.Create, "crm_config",
            Xml: $"""<cluster_property_set id="more">{Wait}</cluster_property_set>"""));
        long id = Fence(2);
        Run(30_000);
        Assert.Contains("no device can fence", Cluster.Answers[id].Error);
    }

    [Theory]
    [InlineData("fence_sbd", "shared disk")]
    [InlineData("external/sbd", "shared disk")]
    [InlineData("fence_watchdog", "no device can fence")]
    public void StoredDevice_ThatResetsNothing_FencesNobody(string agent, string reason)
    {
        _world = new(FencedWorld.Thing + FencedWorld.Device.Replace("fence_x", agent)) { Lies = true };
        long id = Fence(2);
        Run(1000);
        Assert.Contains(reason, Cluster.Answers[id].Error);
        long[] changes = [.. ((string[])["fence_y", "fence_sbd"]).Select(type => Cluster.Apply(2, new(
            CibOperationKind.Create, "resources",
            Xml: $"""<primitive id="{type}" class="stonith" type="{type}"/>""")))];
        Run(1000);
        Assert.Equal([ControlStatus.Ok, ControlStatus.NotSupported], changes.Select(c => Cluster.Answers[c].Status));
    }

    [Fact]
    public void Device_ThatIsNamedWatchdog_IsCalled()
    {
        _world = new(FencedWorld.Thing + FencedWorld.Device.Replace("power", "watchdog"));
        Fence(2);
        Run(1000);
        Assert.Equal(["node1 by watchdog"], _world.Fenced);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void CutOffNode_ThatExits_DisarmsOnlyIfItsResourcesHaveStopped(bool stops)
    {
        Cluster.Hangs = (_, r) => r.Task == "stop" && !stops;
        _world.Split([1], [2, 3]);
        Cluster.Nodes[1].Feed(new ShutdownRequested());
        Run(1000);
        Assert.Equal(stops, Cluster.Nodes[1].Controller.MayDisarm);
    }

    private long Fence(uint asker) => Cluster.Ask(asker, FencingCommand.Fence, null, ("node", "node1"));

    /// <summary>Plays each node's watchdog, and checks the rule after every event.</summary>
    private void Run(long ms, long goneAfterMs = WatchdogMs)
    {
        for (; ms > 0; ms -= StepMs)
        {
            foreach (var node in Cluster.Nodes.Values.ToList())
            {
                _fedAt[node.Id] = node.Starves ? _fedAt.GetValueOrDefault(node.Id, Cluster.Now) : Cluster.Now;
                if (Cluster.Now - _fedAt[node.Id] >= goneAfterMs)
                {
                    _world.PowerOff(node.Name);
                }
            }

            Cluster.Watch(() =>
            {
                _world.OneAtMost();
                Assert.DoesNotContain(Cluster.Nodes.Values.SelectMany(n => n.Controller.FencingHistory),
                    f => f.State == "success" && Cluster.Nodes.Values.Any(n => n.Name == f.Target));
            }, StepMs);
        }
    }
}
