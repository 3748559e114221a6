using Buoy.Membership.Totem;

namespace Buoy.Simulation;

/// <summary>
/// Daemons that stand still at a token of 300 ms while their heartbeat process vouches for them, or cannot any more.
/// </summary>
public sealed class HeartbeatTests
{
    private static Simulation Started(int nodes, bool heartbeats = true)
    {
        var s = new Simulation(1, nodes) { HasHeartbeats = heartbeats };
        s.StartAll();
        Assert.True(s.RunUntil(s.IsOneRing, 3000), "no first ring");
        s.Run(500);
        return s;
    }

    private static void Pause(Simulation s, uint id, long ms) => s.Node(id).PausedUntil = s.Now + ms;

    private static bool Changed(Simulation s, long since) =>
        s.Nodes.Any(n => n.Log.OfType<Configured>().Any(c => c.At >= since));

    /// <summary>When the others first had a ring without a node, after a moment.</summary>
    private static long Without(Simulation s, uint id, long since)
    {
        Assert.True(s.RunUntil(() => s.Nodes.All(n => n.Id == id || n.Core!.Members.Contains(id) is false), 5000));
        return s.Nodes.Where(n => n.Id != id).Max(n => n.Log.OfType<Configured>()
            .First(c => c.At >= since && !c.Change.Members.Contains(id)).At) - since;
    }

    [Theory]
    [InlineData(2, 1)]
    [InlineData(2, 2)]
    [InlineData(3, 2)]
    [InlineData(5, 1)]
    public void DaemonStandsStill_TwiceToken_NoRingChanges(int nodes, uint id)
    {
        var s = Started(nodes);
        long since = s.Now;
        for (int i = 0; i < 10; i++)
        {
            Pause(s, id, 600);
            s.SendFrom(s.Node(1 + (id % (uint)nodes)), safe: true);
            s.Run(900 + (i * 7));
        }

        Assert.False(Changed(s, since));
        Assert.True(s.Nodes.Sum(n => n.Core!.Counters.GetValueOrDefault("waited-for-vouched")) > 0);
        Assert.All(s.Nodes, n => Assert.Equal(10, n.Log.OfType<Delivered>().Count(d => d.At >= since)));
    }

    [Fact]
    public void DaemonStandsStill_WithoutHeartbeats_IsLeftOutAfterToken()
    {
        var s = Started(3, heartbeats: false);
        long since = s.Now;
        Pause(s, 2, 600);
        Assert.InRange(Without(s, 2, since), 200, 450);
    }

    [Fact]
    public void AllDaemonsStandStillInTurn_AndDatagramsAreLost_NoRingChanges()
    {
        var s = Started(3);
        s.Quality(0.05, 0.05, 3);
        long since = s.Now;
        for (int i = 0; i < 60; i++)
        {
            Pause(s, 1 + ((uint)i % 3), 350);
            s.Run(500);
        }

        Assert.False(Changed(s, since));
    }

    [Fact]
    public void DaemonHangs_IsLeftOutAfterASecond_AndComesBack()
    {
        var s = Started(3);
        long since = s.Now;
        Pause(s, 1, 4000);
        Assert.InRange(Without(s, 1, since), 850, 1100);
        Assert.True(s.RunUntil(s.IsOneRing, 8000));
    }

    [Fact]
    public void NodeCrashes_IsLeftOutAfterToken()
    {
        var s = Started(3);
        long since = s.Now;
        s.Node(3).Crash(s.Now);
        Assert.InRange(Without(s, 3, since), 200, s.Parameters.Token + 50);
    }

    [Fact]
    public void DaemonIsKilled_IsLeftOutAtOnce_AndIsNotTakenForOneThatLeft()
    {
        var s = Started(3);
        long since = s.Now;
        s.Node(3).Kill(s.Now);
        s.Run(1);
        Assert.InRange(Without(s, 3, since), 1, 50);
        Assert.False(s.Node(1).Core!.HasSentLeave(3));
        s.Node(3).Start(s.Now);
        Assert.True(s.RunUntil(s.IsOneRing, 3000));
    }

    /// <summary>A peer that may be silent for longer than token is given that time.</summary>
    [Fact]
    public void NodeThatAsksForPatience_GetsIt()
    {
        var s = Started(2);
        s.Loses = (from, _, m) => from == 2;
        long since = s.Now;
        s.Node(1).Injected.Add((2, s.Node(2).Incarnation, new HeartbeatMessage(2, 600, IsLast: false)));
        s.Node(1).Turn(s.Now);
        Assert.InRange(Without(s, 2, since), 600, 700);
    }

    /// <summary>Somebody comes while another stands still: the newcomer waits, nobody is left out.</summary>
    [Fact]
    public void NodeJoins_WhileAnotherStandsStill_NobodyIsLeftOut()
    {
        var s = new Simulation(1, 3) { HasHeartbeats = true };
        s.Node(1).Start(s.Now);
        s.Node(2).Start(s.Now);
        s.Run(1000);
        Assert.Equal([1u, 2u], s.Node(1).Core!.Members);
        long since = s.Now;
        Pause(s, 2, 600);
        s.Run(50);
        s.Node(3).Start(s.Now);
        Assert.True(s.RunUntil(s.IsOneRing, 2000));
        Assert.All(s.Node(1).Log.OfType<Configured>().Where(c => c.At >= since && !c.Change.Transitional),
            c => Assert.Contains(2u, c.Change.Members));
    }
}
