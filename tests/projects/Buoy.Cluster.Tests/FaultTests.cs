using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Cluster.Tests;

/// <summary>
/// Faults of agents, daemons and nodes at every step of a transition. Each ends in a state in which Pacemaker's
/// crm_simulate finds nothing to do in our live CIB either, and nothing ever runs twice.
/// </summary>
public sealed class FaultTests
{
    private const string Two = FencedWorld.Device + """
        <group id="g">
          <primitive id="vip" class="ocf" provider="heartbeat" type="Dummy">
            <operations><op name="monitor" interval="20s" timeout="20s" id="vip-monitor"/></operations></primitive>
          <primitive id="app" class="ocf" provider="heartbeat" type="Dummy">
            <meta_attributes id="app-m"><nvpair id="app-m-t" name="migration-threshold" value="2"/></meta_attributes>
            <operations><op name="monitor" interval="10s" timeout="20s" id="app-monitor"/></operations></primitive>
        </group>
        """;

    private static void Standby(FencedWorld w, uint node, string value) => w.Cluster.Apply(w.Cluster.Nodes.Keys.First(),
        new CibOperation(CibOperationKind.Modify, "nodes", AllowCreate: true, Xml: $"""
            <node id="{node}" uname="node{node}"><instance_attributes id="nodes-{node}">
            <nvpair id="nodes-{node}-standby" name="standby" value="{value}"/></instance_attributes></node>
            """));

    private static void Watch(FencedWorld w, long ms) => w.Cluster.Watch(() =>
    {
        w.OneAtMost();
        Assert.True(w.Holders("app").Count <= 1, "app runs twice\n" + string.Join('\n', w.Cluster.Log));
    }, ms);

    /// <summary>One holder of both, replicas equal, and Pacemaker agrees where it is asked.</summary>
    private static void Settled(FencedWorld w, long limitMs = 5_000, bool ask = true)
    {
        w.Rest(limitMs);
        uint holder = w.Holder();
        Assert.Equal([$"node{holder}"], w.Holders("app"));
        w.Cluster.AssertReplicasEqual();
        if (ask)
        {
            PacemakerAgreesTests.NothingLeft(w.Cluster.Nodes.Values.First(n => !n.Left).Controller.Cib, w.Cluster.Log);
        }
    }

    [Theory]
    [InlineData("stop")]
    [InlineData("start")]
    [InlineData("monitor")]
    public void AgentHangs_AnotherNodeServesInTheEnd(string task)
    {
        var w = new FencedWorld(Two);
        uint first = w.Holder();
        string bad = task == "start" ? $"node{(first % 3) + 1}" : $"node{first}";
        bool hung = false;
        w.Cluster.Hangs = (n, r) => n.Name == bad && r.ResourceId == "app" && r.Task == task && (hung = true);
        if (task == "monitor")
        {
            // The recurring monitor hangs from now on; a stop mends it.
            w.Cluster.Nodes[first].Kill("app");
        }
        else
        {
            Standby(w, first, "on");
        }

        Watch(w, 60_000);
        w.Cluster.Hangs = static (_, _) => false;
        Settled(w, 90_000);
        Assert.True(hung || task == "start");
        if (task == "stop")
        {
            // What does not stop is stopped with its node.
            Assert.Equal([$"{bad} by power"], w.Fenced);
        }
    }

    [Fact]
    public void DcItself_CannotStopAResource_IsFencedOnceByAnother()
    {
        for (int fence = 5; fence < 90; fence += 12)
        {
            var w = new FencedWorld(Two) { FenceMs = fence };
            uint dc = w.Cluster.Nodes[1].Controller.Dc;
            for (uint n = 1; n <= 3; n++)
            {
                Standby(w, n, n == dc ? "off" : "on");
            }

            w.Rest();
            Assert.Equal(dc, w.Holder());
            for (uint n = 1; n <= 3; n++)
            {
                Standby(w, n, "off");
            }

            w.Rest();
            w.Cluster.Hangs = (n, r) => n.Id == dc && r.Task == "stop";
            Standby(w, dc, "on");
            Watch(w, 60_000);
            Settled(w);
            Assert.Equal([$"node{dc} by power"], w.Fenced);
        }
    }

    [Fact]
    public void DegradedResource_RunsOnWhereItIs()
    {
        var w = new FencedWorld(Two);
        uint holder = w.Holder();
        w.Fault = static (_, r) => r is { ResourceId: "app", Task: "monitor", IntervalMs: > 0 } ? 190 : null;
        w.Cluster.Ask(1, ControlCommand.Cleanup, null, ("resource", "app"));
        Watch(w, 1_000);
        Settled(w);
        Assert.Equal(holder, w.Holder());
        Assert.Equal(1, w.Cluster.Nodes[holder].Done.Count(d => d == "app start 0"));
        Assert.DoesNotContain(w.Cluster.Nodes[1].Controller.Cib.Descendants("nvpair"),
            p => ((string)p.Attribute("name")!).StartsWith("fail-count", StringComparison.Ordinal));
    }

    [Fact]
    public void AgentLies_ThatItStarted_IsFoundOutByItsMonitor()
    {
        var w = new FencedWorld(Two);
        uint first = w.Holder();
        string liar = "";
        w.Fault = (n, r) =>
        {
            if (r is not { ResourceId: "app", Task: "start" } || (liar.Length > 0 && liar != n.Name))
            {
                return null;
            }

            liar = n.Name;
            return 0;
        };
        Standby(w, first, "on");
        Watch(w, 30_000);
        Settled(w);
        Assert.NotEqual(liar, $"node{w.Holder()}");
    }

    [Fact]
    public void DaemonIsKilled_AtEveryStepOfAMove_TheNextOneFindsWhatRuns()
    {
        for (int at = 0; at < 70; at += 5)
        {
            for (int who = 0; who < 3; who++)
            {
                var w = new FencedWorld(Two);
                w.Cluster.AgentMs = r => r.Task is "start" or "stop" ? 12 : 4;
                uint holder = w.Holder();
                Standby(w, holder, "on");
                Watch(w, at);
                // Before the others notice, a new daemon is there: one view, in which that member is a new one.
                w.RestartDaemon((uint)who + 1);
                w.Cluster.View(1, 2, 3);
                Watch(w, 500);
                Settled(w, ask: who == 0);
                Assert.NotEqual(holder, w.Holder());
                Assert.Empty(w.Fenced);
            }
        }
    }

    [Fact]
    public void DcDies_AtEveryStepOfAMove_TheNextOneEndsIt()
    {
        for (int at = 0; at < 70; at += 4)
        {
            var w = new FencedWorld(Two);
            w.Cluster.AgentMs = r => r.Task is "start" or "stop" ? 12 : 4;
            uint dc = w.Cluster.Nodes[1].Controller.Dc;
            Standby(w, w.Holder(), "on");
            Watch(w, at);
            w.PowerOff($"node{dc}");
            Watch(w, 1000);
            Settled(w);
            Assert.DoesNotContain(w.Fenced, f => !f.StartsWith($"node{dc} ", StringComparison.Ordinal));
        }
    }

    [Fact]
    public void FaultsByChance_NothingRunsTwice_AndAllIsWellInTheEnd() => PlayAll(25);

    [Fact]
    [Long(Tier.Soak)]
    public void FaultsByChance_OfManySeeds_NothingRunsTwice() => PlayAll(2000);

    private static void PlayAll(int seeds)
    {
        for (int seed = 0; seed < seeds; seed++)
        {
            try
            {
                Play(seed);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                throw new InvalidOperationException($"seed {seed}: {e.Message}", e);
            }
        }
    }

    private static void Play(int seed)
    {
        var random = new Random(seed);
        var w = new FencedWorld(Two);
        uint[] all = [1, 2, 3];

        // FNV-1, for the hash codes of .NET differ from process to process, and a seed must be played again.
        w.Cluster.AgentMs = r => r.Task is "reboot" or "off"
            ? 80 : 2 + ($"{r.ResourceId} {r.Task} {seed}".Aggregate(0u, static (h, c) => (h * 16777619) ^ c) % 20);
        int troubled = 0;
        w.Fault = (_, r) => troubled > 0 && random.Next(6) == 0 && r.Task is "start" or "stop" or "monitor"
            && troubled-- > 0 ? 1 : null;
        for (int i = 0; i < 8; i++)
        {
            uint one = all[random.Next(3)];
            switch (random.Next(7))
            {
                case 0:
                    w.PowerOff($"node{one}");
                    break;
                case 1 when w.Cluster.Nodes.ContainsKey(one) && !w.Cluster.Nodes[one].Left:
                    uint[] view = w.Cluster.Nodes[one].Members;
                    w.RestartDaemon(one);
                    w.Cluster.View([.. view.Where(w.Cluster.Nodes.ContainsKey)]);
                    break;
                case 2 when w.Cluster.Nodes.Count == 3:
                    w.Split([one], [.. all.Where(n => n != one)]);
                    break;
                case 3 when w.Cluster.Nodes.Values.FirstOrDefault(n => n.Running.Contains("app")) is { } runs:
                    runs.Kill("app");
                    break;
                case 4 when w.Cluster.Nodes.Count > 0:
                    Standby(w, one, random.Next(2) == 0 ? "on" : "off");
                    break;
                case 5:
                    troubled = 2;
                    break;
                default:
                    Heal(w, all);
                    break;
            }

            Watch(w, random.Next(300));
        }

        troubled = 0;
        w.Fault = static (_, _) => null;
        Watch(w, 2_000);
        Heal(w, all);
        Watch(w, 2_000);
        Heal(w, all);
        foreach (uint n in all)
        {
            Standby(w, n, "off");
        }

        w.Cluster.Ask(1, ControlCommand.Cleanup);
        Watch(w, 2_000);
        Settled(w, 100_000, ask: seed % 4 == 0);
    }

    /// <summary>All nodes have power and a daemon, and see each other.</summary>
    private static void Heal(FencedWorld w, uint[] all)
    {
        foreach (uint n in all)
        {
            if (w.Cluster.Nodes.TryGetValue(n, out var node) && node.Left)
            {
                // It was told that it was fenced: its machine is started anew.
                w.Cluster.Crash(n);
            }

            if (!w.Cluster.Nodes.ContainsKey(n))
            {
                w.Boot(n);
            }
        }

        w.Cluster.View(all);
    }
}
