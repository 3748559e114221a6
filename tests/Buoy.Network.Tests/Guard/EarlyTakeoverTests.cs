using Buoy.Network.Guard;

namespace Buoy.Network.Tests.Guard;

/// <summary>What an early takeover may cost and must bring, played with the real guards on virtual time.</summary>
public sealed class EarlyTakeoverTests
{
    private const int Stories = 300;

    /// <summary>From a sleeper's waking to the word that the other is silent.</summary>
    private const int SleeperMs = 70;

    [Fact]
    public void HolderCrashes_OtherAnswersLongBeforeTheToken() => Each((world, random) =>
    {
        int at = 2000 + random.Next(1000);
        world.At(at, world.Hosts[0].Node.Crash);
        world.Run(9000);
        Assert.InRange(world.Silent(at), 250, 350);
        Assert.True(world.Hosts[1].Started);
        Assert.Empty(world.Hosts[1].Failures);
        Assert.Equal(0, world.Dual());
    });

    [Fact]
    public void HolderSleeps_ItsClockGoesOn_TwoNeverAnswer_AndItIsHolderAgain() => Each((world, random) =>
    {
        int at = 2000 + random.Next(1000), ms = 400 + random.Next(2400);
        world.At(at, () => world.Hosts[0].Node.Sleep(ms, clockGoesOn: true));
        world.Run(12_000);
        HoldsAlone(world);
        Assert.InRange(world.Dual(), 0, ms < 1100 ? SleeperMs : 0);
        Assert.InRange(world.Silent(at), 0, 350);
    });

    [Fact]
    public void HolderSleeps_ItsClockStandsStill_TwoAnswerForAMoment() => Each((world, random) =>
    {
        int at = 2000 + random.Next(1000), ms = 400 + random.Next(2400);
        world.At(at, () => world.Hosts[0].Node.Sleep(ms, clockGoesOn: false));
        world.Run(12_000);
        HoldsAlone(world);
        Assert.InRange(world.Dual(), 0, SleeperMs);
        Assert.InRange(world.Silent(at), 0, 350);
    });

    [Fact]
    public void DaemonStandsStill_ItsKernelAnswers_NobodyTakes() => Each((world, random) =>
    {
        int at = 2000 + random.Next(1000), ms = 100 + random.Next(600);
        world.At(at, () => world.Hosts[0].Node.Freeze(ms));
        world.Run(9000);
        HoldsAlone(world);
        Assert.Equal(0, world.Hosts[1].Takes);
        Assert.Equal(0, world.Silent(at));
    });

    [Fact]
    public void StandbyIsCutOff_ItNeverTakes() => Each((world, random) =>
    {
        int at = 2000 + random.Next(1000), ms = 100 + random.Next(2700);
        world.At(at, () =>
        {
            foreach (int other in (int[])[-1, 0])
            {
                world.Cut(1, other, ms);
                world.Cut(other, 1, ms);
            }
        });
        world.Run(9000);
        HoldsAlone(world);
        Assert.Equal(0, world.Hosts[1].Takes);
    });

    [Fact]
    public void HolderIsCutOff_AndBack_NeighboursSendToItAgain() => Each((world, random) =>
    {
        int at = 2000 + random.Next(1000), ms = 100 + random.Next(2700);
        world.At(at, () =>
        {
            foreach (int other in (int[])[-1, 1])
            {
                world.Cut(0, other, ms);
                world.Cut(other, 0, ms);
            }
        });
        world.Run(12_000);
        HoldsAlone(world);
    });

    [Fact]
    public void HolderIsHeardByNobody_ButHears_ItFallsSilentAndFailsNoMonitor() => Each((world, random) =>
    {
        int at = 2000 + random.Next(1000), ms = 800 + random.Next(1900);
        world.At(at, () => world.Cut(0, 1, ms));
        world.Run(12_000);
        HoldsAlone(world);
        Assert.InRange(world.Dual(), 1, 170);
    });

    [Fact]
    public void BusySegment_NobodyTakes() => Each((world, random) =>
    {
        world.Run(60_000);
        HoldsAlone(world);
        Assert.Equal(0, world.Hosts[1].Takes);
        Assert.Equal(0, world.Dual());
    }, beatLoss: 60, stories: 40);

    [Fact]
    public void MachineSleepsAgainAndAgain_MovesBecomeRare() => Each((world, random) =>
    {
        for (int at = 5000; at < 3_600_000; at += 20_000)
        {
            int ms = 350 + random.Next(1500);
            world.At(at, () => world.Hosts[0].Node.Sleep(ms, clockGoesOn: false));
        }

        world.Run(3_620_000);
        Assert.Empty(world.Hosts[0].Failures);
        Assert.InRange(world.Hosts[1].Takes, 1, 30);
    }, stories: 1);

    /// <summary>
    /// Machines whose clocks go on sleep, stand still and crash in any order. A lease of a sleeper that is
    /// not over yet is all that two can answer by: its kernel may be awake before its daemon is.
    /// </summary>
    [Fact]
    public void AnyStory_TwoAnswerOnlyWhereASleeperHasALeaseLeft_AndOneHoldsInTheEnd() => AnyFaults(Stories);

    [Fact]
    [Long(Tier.Soak)]
    public void AnyFaults_OfManySeeds_OneHoldsInTheEnd() => AnyFaults(20_000);

    private static void AnyFaults(int seeds) => Each((world, random) =>
    {
        int sleeps = 0;
        for (int i = random.Next(1, 6); i > 0; i--)
        {
            int number = random.Next(2), at = 1500 + random.Next(12_000), ms = 50 + random.Next(5000);
            int what = random.Next(3);
            world.Trace.Add($"deed {what} at {at}, node{number}, {ms} ms");
            switch (what)
            {
                case 0:
                    sleeps++;
                    world.At(at, () => world.Hosts[number].Node.Sleep(ms, clockGoesOn: true));
                    break;
                case 1:
                    world.At(at, () => world.Hosts[number].Node.Freeze(ms));
                    break;
                case 2 when random.Next(4) == 0:
                    world.At(at, () =>
                    {
                        if (world.Hosts.All(static h => !h.Node.Dead))
                        {
                            world.Hosts[number].Node.Crash();
                        }
                    });
                    break;
            }
        }

        world.Run(30_000);
        Assert.InRange(world.Dual(), 0, sleeps * world.Parameters.LeaseMs);
        Assert.True(world.Hosts.Count(static h => h.Node.Speaks) == 1, "one node answers in the end");
    }, beatLoss: 10, stories: seeds);

    private static void HoldsAlone(EarlySimulation world)
    {
        Assert.Empty(world.Hosts.SelectMany(static h => h.Failures));
        Assert.True(world.Hosts[0].Started && world.Hosts[0].Node.Speaks, "its holder is silent");
        Assert.False(world.Hosts[1].Node.Speaks, "another answers too");
        Assert.True(world.Learnt == world.Hosts[0].Node.Number, "neighbours send to another");
    }

    /// <summary>The same stories on every run.</summary>
    private static void Each(Action<EarlySimulation, Random> play, int beatLoss = 0, int stories = Stories)
    {
        for (int seed = 1; seed <= stories; seed++)
        {
            var random = new Random(seed);
            var world = new EarlySimulation(random.Next(8), random.Next) { BeatLoss = beatLoss };
            _ = world.AddHost();
            _ = world.AddHost();
            world.Begin();
            try
            {
                play(world, random);
            }
            catch (Exception e) when (e is Xunit.Sdk.XunitException)
            {
                throw new InvalidOperationException($"story {seed}:\n{string.Join('\n', world.Trace)}\n{e.Message}");
            }
        }
    }
}
