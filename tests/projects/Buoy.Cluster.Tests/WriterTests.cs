using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Control;

namespace Buoy.Cluster.Tests;

/// <summary>Writers on all nodes at once, and daemons that are killed: what was acknowledged is there, on all
/// nodes.</summary>
public sealed class WriterTests
{
    private const int Writers = 200;

    private static SimulatedCluster Start(string noQuorumPolicy = "ignore")
    {
        var c = new SimulatedCluster { ExpectedVotes = 3, Editor = CibEditing.Apply };
        foreach (uint n in (uint[])[1, 2, 3])
        {
            c.Disk[n] = DangerTests.Disk("", 1, 2, 3).Replace("value=\"ignore\"", $"value=\"{noQuorumPolicy}\"");
            c.Boot(n);
        }

        c.View(1, 2, 3);
        c.Run(50);
        return c;
    }

    private static SimulatedCluster RestartedAlone(string noQuorumPolicy)
    {
        var c = Start(noQuorumPolicy);
        c.RestartDaemon(1);
        c.View(2, 3);
        c.View(1);
        return c;
    }

    private static string Mark(int writer) => $"""
        <cluster_property_set id="w{writer}"><nvpair id="w{writer}-x" name="x{writer}" value="1"/></cluster_property_set>
        """;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void ConcurrentWriters_DaemonsKilled_EveryAcknowledgedChangeIsThere(int seed)
    {
        var random = new Random(seed);
        var c = Start();
        var asked = new Dictionary<int, (uint Node, long Request)>();
        var acknowledged = new HashSet<int>();
        var waiting = new Queue<int>(Enumerable.Range(1, Writers));
        void Look()
        {
            foreach (var (writer, (node, request)) in asked.ToList())
            {
                if (c.Answers.TryGetValue(request, out var answer))
                {
                    asked.Remove(writer);
                    // Who asked before the node died asks again, and may learn that it was done.
                    Assert.True(answer.Status is ControlStatus.Ok or ControlStatus.Exists, answer.Error);
                    acknowledged.Add(writer);
                }
                else if (!c.Nodes.ContainsKey(node))
                {
                    asked.Remove(writer);
                    waiting.Enqueue(writer);
                }
            }
        }

        for (int turn = 0; acknowledged.Count < Writers; turn++)
        {
            Assert.True(turn < 4000,
                $"{acknowledged.Count} of {Writers} were answered\n{string.Join('\n', c.Log.TakeLast(20))}");
            Look();
            uint[] here = [.. c.Nodes.Keys];
            for (int i = random.Next(20); i > 0 && waiting.TryDequeue(out int writer); i--)
            {
                uint node = here[random.Next(here.Length)];
                asked[writer] = (node, c.Apply(node, new CibOperation(CibOperationKind.Create, "crm_config",
                    Xml: Mark(writer))));
            }

            c.Run(random.Next(4));
            if (random.Next(6) == 0 && here.Length == 3)
            {
                uint victim = here[random.Next(3)];
                // Its last answers were given before.
                Look();
                c.Crash(victim);
                c.RecoveredInOld = n => random.Next(n + 1);
                c.View([.. here.Where(n => n != victim)]);
            }
            else if (here.Length < 3 && random.Next(3) == 0)
            {
                c.Boot(new uint[] { 1, 2, 3 }.Single(n => !here.Contains(n)));
                c.View(1, 2, 3);
            }
        }

        foreach (uint n in new uint[] { 1, 2, 3 }.Where(n => !c.Nodes.ContainsKey(n)))
        {
            c.Boot(n);
        }

        c.View(1, 2, 3);
        c.Run(3_000);
        c.AssertReplicasEqual();
        Assert.Single(c.Nodes.Values.Select(n => n.Controller.Digest()).Distinct());
        var there = c.Nodes[1].Controller.Cib.Descendants("cluster_property_set").Select(t =>
            (string)t.Attribute("id")!)
            .Where(t => t[0] == 'w').ToHashSet();
        Assert.Equal(Writers, there.Count);
        Assert.All(acknowledged, w => Assert.Contains($"w{w}", there));
    }

    [Theory]
    [InlineData("ignore", 100)]
    [InlineData("stop", 9000)]
    public void Change_AtADaemonThatHasJustRestarted_WaitsForTheOthersAndIsKept(string policy, int aloneMs)
    {
        var c = RestartedAlone(policy);
        c.Apply(2, new CibOperation(CibOperationKind.Create, "crm_config", Xml: Mark(2)));
        long id = c.Apply(1, new CibOperation(CibOperationKind.Create, "crm_config", Xml: Mark(1)));
        c.Run(aloneMs);
        c.View(1, 2, 3);
        c.Run(100);
        Assert.Equal(ControlStatus.Ok, c.Answers[id].Status);
        c.AssertReplicasEqual();
        Assert.Equal(["w2", "w1"], c.Nodes[3].Controller.Cib.Descendants("cluster_property_set")
            .Select(static s => (string)s.Attribute("id")!).Where(static s => s[0] == 'w'));
    }

    [Theory]
    [InlineData("ignore", 2100)]
    [InlineData("stop", 10_100)]
    public void Change_AtADaemonThatStaysAlone_IsMadeAfterAWhile(string policy, int ms)
    {
        var c = RestartedAlone(policy);
        long id = c.Apply(1, new CibOperation(CibOperationKind.Create, "crm_config", Xml: Mark(1)));
        c.Run(ms);
        Assert.Equal(ControlStatus.Ok, c.Answers[id].Status);
    }

    [Fact]
    public void Change_OfTheStatusOnceAgentsRun_DoesNotWait()
    {
        var c = RestartedAlone("stop");
        c.Run(2100);
        long id = c.Apply(1, new CibOperation(CibOperationKind.Modify, "status", Xml: "<node_state id='1'/>"));
        c.Run(100);
        Assert.Equal(ControlStatus.Ok, c.Answers[id].Status);
    }

    [Fact]
    public void Change_ThatWaitsWhileItsClientGivesUp_IsNotMade()
    {
        var c = RestartedAlone("stop");
        long id = c.Apply(1, new CibOperation(CibOperationKind.Create, "crm_config", Xml: Mark(1)));
        c.Run(100);
        c.Nodes[1].Feed(new ControlClientGone(id));
        c.Run(10_100);
        Assert.DoesNotContain("w1-x", c.Nodes[1].Controller.Cib.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void Change_IsAcknowledgedOnceMostHaveItOnDisk()
    {
        var c = Start();
        c.Nodes[2].HoldDisk = c.Nodes[3].HoldDisk = true;
        long id = c.Apply(1, new CibOperation(CibOperationKind.Create, "crm_config", Xml: Mark(1)));
        c.Run(100);
        Assert.DoesNotContain(id, c.Answers.Keys);
        // Alone with one that has it not there are two of two to be asked for; alone at all it is enough.
        c.Crash(2);
        c.View(1, 3);
        c.Run(100);
        Assert.DoesNotContain(id, c.Answers.Keys);
        c.Crash(3);
        c.View(1);
        c.Run(100);
        Assert.Equal(ControlStatus.Ok, c.Answers[id].Status);
    }
}
