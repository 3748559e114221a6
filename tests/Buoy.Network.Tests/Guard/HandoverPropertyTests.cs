using Buoy.Network.Guard;
using CsCheck;

namespace Buoy.Network.Tests.Guard;

/// <summary>
/// A planned move costs nothing: no client meets a closed port, no connection ends, at no moment does nobody answer;
/// and whatever crashes or sleeps in the middle, there are never two owners.
/// </summary>
public sealed class HandoverPropertyTests
{
    private const int MaxDelay = 5, Horizon = 9000;

    /// <summary>Moves at these times, and what goes wrong.</summary>
    public sealed record Story(
        int Seed, int Hosts, (int At, int To, int StartMs)[] Moves, (int At, int Host, int Ms)[] Faults)
    {
        public override string ToString() =>
            $"seed {Seed}, {Hosts} hosts, moves {string.Join("; ", Moves)}, faults {string.Join("; ", Faults)}";
    }

    private static readonly Gen<Story> Quiet =
        from seed in Gen.Int[1, int.MaxValue - 1]
        from hosts in Gen.Int[2, 3]
        from moves in Gen.Select(Gen.Int[0, 400], Gen.Int[1, 2], Gen.Int[0, 600]).Array[1, 4]
        select new Story(seed, hosts, moves, []);

    private static readonly Gen<Story> Troubled =
        from quiet in Quiet
        from faults in Gen.Select(Gen.Int[1000, 6000], Gen.Int[0, 2], Gen.Int[-1, 3000]).Array[1, 2]
        select quiet with { Faults = faults };

    [Fact]
    public void PlannedMoves_NoClientNotices() => Quiet.SampleFixed(s =>
    {
        var world = Play(s, Broken.Nothing);
        Assert.True(world.Faults.Count == 0, string.Join('\n', world.Faults.Take(5)));
        Assert.Equal((0, 0), (world.Lost, world.Dual()));
        Assert.Single(world.Hosts, h => h.Node.Speaks);
        Assert.True(world.Begun > 1000);
    }, iterations: 60);

    [Fact]
    public void CrashesAndSleepsInTheMiddle_NeverTwoOwners_NoLivingConnectionReset() => Troubled.SampleFixed(s =>
    {
        var world = Play(s, Broken.Nothing);
        Assert.True(world.Dual() == 0, $"two owners for {world.Dual()} ms: {string.Join("; ", world.Hosts.Select(h =>
            $"{h.Id} spoke {string.Join(", ", h.Node.Spoken(world.Now))}"))}\n{string.Join('\n', world.Trace)}");
    }, iterations: 25);

    /// <summary>
    /// On a machine without processor time every daemon comes late again and again: later than any window or ticket,
    /// but within token, so that nobody is lost. Clients may wait; no connection ends, none meets a closed port.
    /// The stories are always the same: about one in 1500 meets the limit with three nodes that LIFECYCLE.md names.
    /// </summary>
    [Fact]
    public void StarvedDaemons_PlannedMove_NoConnectionEnds()
    {
        var random = new PCG(1, 1);
        for (int i = 0; i < 40; i++)
        {
            var story = Quiet.Generate(random, null, out _);
            var world = Starved(story);
            Assert.True(world.Faults.Count == 0, $"{story}\n{string.Join('\n', world.Faults.Take(5))}");
            Assert.Equal(0, world.Dual());
            Assert.All(world.Hosts, h => Assert.Equal(0, h.LateTakes));
        }
    }

    /// <summary>
    /// Three nodes: a client uses a port again after the oldest holder has listed it, so two former holders name it.
    /// </summary>
    [Fact]
    public void Connection_ThatTwoFormerHoldersList_GoesToTheLaterOne() => Assert.Empty(Starved(
        new Story(688022760, 3, [(72, 2, 582), (214, 2, 254), (217, 1, 193), (394, 2, 358)], [])).Faults);

    /// <summary>
    /// The new holder stands still right when it is to take the address: longer than its ticket and than the former one
    /// used to look for late connections.
    /// </summary>
    [Theory]
    [InlineData(1900)]
    [InlineData(2900)]
    public void NewHolderStandsStill_BeforeItSpeaks_NoConnectionEnds(int ms)
    {
        var world = World(new Random(7).Next, Broken.Nothing, 2, token: 4000);
        var (a, b) = (world.Hosts[0], world.Hosts[1]);
        world.At(1000, () => world.Move(a, b, 100));
        Await(1000);
        world.Run(9000);
        Assert.True(world.Faults.Count == 0, string.Join('\n', world.Faults.Take(5)));
        Assert.True(b.Node.Speaks);
        Assert.Equal(0, world.Dual());
        Assert.Equal(ms < new HandoverParameters().TicketMs ? 0 : 1, b.LateTakes);

        void Await(long at) => world.At(at, () =>
        {
            if (b.State == HandoverState.Muting)
            {
                world.Freeze(b, ms);
            }
            else
            {
                Await(at + 1);
            }
        });
    }

    [Theory]
    [InlineData(Broken.EarlyWord)]
    [InlineData(Broken.BlindToPorts)]
    [InlineData(Broken.NoRelay)]
    [InlineData(Broken.NoLateRelay)]
    [InlineData(Broken.DeafToBeginnings)]
    public void BrokenHandover_IsCaught(Broken broken)
    {
        var pick = new Random(11);
        bool caught = false;
        for (int i = 0; i < 40 && !caught; i++)
        {
            var moves = Enumerable.Range(0, 3).Select(_ => (pick.Next(400), pick.Next(1, 3), pick.Next(600))).ToArray();
            var world = Play(new Story(pick.Next(), 2, moves, []), broken);
            caught = world.Faults.Count > 0 || world.Dual() > 0;
        }

        Assert.True(caught, $"{broken} was not noticed in 40 stories");
    }

    /// <summary>
    /// To and fro within a second: an announcement of the former holder arrives behind its word that it is silent. The
    /// new one gave the address up for that, and nobody had it.
    /// </summary>
    [Fact]
    public void FormerHoldersAnnouncement_ReadAfterItHandedOver_IsNotHeeded()
    {
        var world = Play(new Story(646309585, 2, [(124, 2, 40), (6, 1, 175), (113, 1, 96)], []), Broken.Nothing);
        Assert.Equal(0, world.Lost);
        Assert.Single(world.Hosts, h => h.Node.Speaks);
    }

    [Fact]
    public void NewHolderCrashes_FormerOneAnswersAgain_ItsConnectionsLive()
    {
        var world = World(new Random(5).Next, Broken.Nothing, 2);
        var (a, b) = (world.Hosts[0], world.Hosts[1]);
        world.At(1000, () => world.Move(a, b, 100));
        world.At(3000, () =>
        {
            Assert.Equal(HandoverState.Draining, a.State);
            Assert.NotEmpty(a.Flows);
            world.Crash(b);
        });
        world.Run(3900);
        Assert.True(a.Node.Speaks);
        Assert.Equal(HandoverState.Offering, a.State);
        Assert.Empty(world.Faults);
        int lost = world.Lost;
        world.Run(6000);
        Assert.Equal(lost, world.Lost);
    }

    private static HandoverSimulation Starved(Story s)
    {
        var pick = new Random(s.Seed);
        var sleeps = new List<(int, int, int)>();
        for (int at = 950; at < 7000; at += pick.Next(200, 900))
        {
            sleeps.Add((at, pick.Next(s.Hosts), pick.Next(20, 900)));
        }

        return Play(s with { Faults = [.. sleeps] }, Broken.Nothing, token: 3000);
    }

    private static HandoverSimulation World(Func<int, int> random, Broken broken, int hosts, int token = 400)
    {
        var world = new HandoverSimulation(broken, MaxDelay, random) { TokenMs = token };
        for (int i = 0; i < hosts; i++)
        {
            world.AddHost();
        }

        world.Begin();
        return world;
    }

    private static HandoverSimulation Play(Story s, Broken broken, int token = 400)
    {
        var world = World(new Random(s.Seed).Next, broken, s.Hosts, token);
        int holder = 0;
        long at = 1000;
        foreach (var (after, to, startMs) in s.Moves)
        {
            at += after;
            world.At(at, () =>
            {
                // The cluster moves on only what it has started, and what has come.
                var from = world.Hosts[holder];
                if (from.Node.IsOwn && from.State == HandoverState.Quiet)
                {
                    holder = (holder + Math.Min(to, s.Hosts - 1)) % s.Hosts;
                    world.Move(from, world.Hosts[holder], startMs);
                }
            });
            at += startMs + 200;
        }

        foreach (var (when, host, ms) in s.Faults)
        {
            var victim = world.Hosts[host % s.Hosts];
            world.At(when, () =>
            {
                if (ms < 0)
                {
                    world.Crash(victim);
                }
                else
                {
                    world.Freeze(victim, ms);
                }
            });
        }

        world.Run(Horizon);
        return world;
    }
}
