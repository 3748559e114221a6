using Buoy.Network.Floating;

namespace Buoy.Simulation.Cluster;

/// <summary>The promise matrix on virtual time: the example's token, clients, and one fault.</summary>
public sealed class FailoverScenarioTests(ITestOutputHelper output)
{
    private static readonly Dictionary<string, ClusterSetup> Setups = new()
    {
        ["two"] = ClusterSetup.TwoNodes,
        ["three"] = ClusterSetup.ThreeNodes,
        ["witness"] = ClusterSetup.Witnessed,
        ["lease"] = ClusterSetup.Witnessed with { IsWitnessALease = true },
    };

    public static TheoryData<string> All() => [.. Setups.Keys];

    [Theory]
    [MemberData(nameof(All))]
    public void Crash_TheStandbyServesBeforeTheToken_AndNoClientIsLeftWaiting(string setup) => Play(setup, s =>
    {
        s.Active.Crash();
        Assert.InRange(s.Outage(10_000), 1, Limit(setup));
        Assert.DoesNotContain(s.World.Story, static line => line.Text.Contains("guard:", StringComparison.Ordinal));
        Assert.Single(s.World.Story, static line => line.Text.Contains(
            " [event=early-takeover resource=vip address=192.0.2.20 epoch=", StringComparison.Ordinal));
    });

    [Theory]
    [MemberData(nameof(All))]
    public void History_HasTheOutageOfACrash_AndNoneOfAPlannedMove(string setup) => Play(setup, s =>
    {
        var first = s.Active;
        s.World.Operator.SetAside(first, first, aside: true);
        s.World.Run(2000);
        s.World.Operator.SetAside(first, first, aside: false);

        // Between two heartbeats: one that is under way would arrive after the crash, and shorten the outage by that.
        s.World.Run(5000 - (int)(s.World.Now % AddressTimes.HeartbeatMs) + (AddressTimes.HeartbeatMs / 2));
        s.Active.Crash();
        long outage = s.Outage(15_000);
        foreach (var machine in s.World.Machines.Where(static m => m.IsOn))
        {
            var records = s.World.Operator.History(machine);
            var step = Assert.Single(records.SelectMany(static r => r.Steps), static step => step.OutageMs > 0);
            Assert.Contains(step, records[^1].Steps);
            Assert.Equal($"vip answered on {s.Active.Name}", step.What);

            // It counts from the last heartbeat. With a witness those are frequent, and read only with the node's own.
            var (least, most) = setup is "witness" or "lease" ? (-AddressTimes.HeartbeatMs, AddressTimes.HeartbeatMs)
                : (0, AddressTimes.LateMs);
            Assert.InRange(step.OutageMs!.Value, outage + least, outage + most);
        }
    });

    [Theory]
    [MemberData(nameof(All))]
    public void Crash_WhileTheOtherNodeDrains_IsAsShort_AndItsConnectionsGoOn(string setup) => Play(setup, s =>
    {
        var first = s.Active;
        s.World.Operator.SetAside(first, first, aside: true);
        s.World.Run(2000);
        Assert.True(first.Daemon!.Context.Hosts.Single().Machine!.Drains);
        s.Active.Crash();
        Assert.InRange(s.Outage(10_000), 1, Limit(setup));
        Assert.DoesNotContain(s.World.Segment.Faults, f => f.Contains($" on {first.Name} ", StringComparison.Ordinal));
    });

    [Theory]
    [MemberData(nameof(All))]
    public void ActiveNode_LosesItsPacketsOneWay_TheOtherServesAndKeepsTheAddress(string setup)
    {
        foreach (bool isDeaf in (bool[])[true, false])
        {
            Play(setup, s =>
            {
                var first = s.Active;
                s.Cut(first, isDeaf);
                Assert.InRange(s.Outage(5000), 1, Limit(setup));
                var second = s.Active;
                int faults = s.World.Segment.Faults.Count;
                s.Heal();
                Assert.Equal(0, s.Outage(15_000));
                Assert.Same(second, s.Active);
                Assert.DoesNotContain(s.World.Segment.Faults.Skip(faults),
                    f => f.Contains($" on {second.Name} ", StringComparison.Ordinal));
            });
        }
    }

    [Theory]
    [MemberData(nameof(All))]
    public void PassiveNode_LosesItsPacketsOneWay_NobodyNotices(string setup)
    {
        foreach (bool isDeaf in (bool[])[true, false])
        {
            Play(setup, s =>
            {
                var passive = s.World.Machines.First(m => m != s.Active);
                s.Cut(passive, isDeaf);
                s.World.Run(5000);
                s.Heal();
                s.World.Run(15_000);

                // One of two that hears nobody may be the last one alive, so it would answer if it were asked.
                Assert.Equal(isDeaf && setup == "two", passive.Kernel.Spoken.Count > 0);
                Assert.NotSame(passive, s.Active);
                s.AssertUnnoticed();
            });
        }
    }

    [Fact]
    public void PassiveNode_BootsBehindABlockedPort_YieldsWhenThatOpens() => Play("two", s =>
    {
        var (active, passive) = (s.Active, s.World.Machines.First(m => m != s.Active));
        passive.Crash();
        s.Cut(passive, isDeaf: true);
        s.Cut(passive, isDeaf: false);
        s.World.Run(4000);
        passive.Start();
        s.World.Run(30_000);
        Assert.True(passive.Kernel.Speaks);
        s.Heal();
        s.World.Run(15_000);
        Assert.Same(active, s.Active);
        s.AssertUnnoticed();
    });

    [Fact]
    public void ActiveNode_DiesWithAllNeighbours_TheOtherAnswersFromTheToken_AndEarnsItsEpoch() => Play("two", s =>
    {
        var passive = s.World.Machines.First(m => m != s.Active);
        var host = passive.Daemon!.Context.Hosts.Single();
        s.Active.Crash();
        passive.IsPlugged = false;
        s.World.Run(4000);
        Assert.Equal((true, 0UL), (passive.Kernel.Speaks, host.Status.Epoch));
        passive.IsPlugged = true;
        s.World.Run(1500);
        Assert.True(host.Status.Epoch > host.Peers.Single().Status.Epoch);
    });

    [Theory]
    [MemberData(nameof(All))]
    public void PassiveNode_StopsInOrderOrCrashes_NobodyNotices(string setup)
    {
        foreach (bool isOrderly in (bool[])[true, false])
        {
            Play(setup, s =>
            {
                var passive = s.World.Machines.First(m => m != s.Active);
                (isOrderly ? () => s.World.Operator.Stop(passive) : (Action)passive.Crash)();
                s.World.Run(10_000);
                Assert.Null(passive.Daemon);
                s.AssertUnnoticed();
            });
        }
    }

    /// <summary>The witness has granted it the right a moment before.</summary>
    [Theory]
    [InlineData("witness")]
    [InlineData("lease")]
    public void ActiveNode_StopsInOrderJustAfterAShortFault_TheOtherKeepsItsQuorum(string setup) => Play(setup, s =>
    {
        var (active, passive) = (s.Active, s.World.Machines.First(m => m != s.Active));
        passive.Sleep(500);
        s.World.Run(1000);
        s.World.Operator.Stop(active);
        Assert.InRange(s.Outage(10_000), 0, 10);
        Assert.Null(active.Daemon);
        Assert.DoesNotContain(s.World.Story, static line => line.Text == "has lost quorum");
    });

    /// <summary>The active node was only paused: the address goes back as in a planned move.</summary>
    [Theory]
    [MemberData(nameof(All))]
    public void NeedlessTakeover_IsGivenBackWithoutLoss_AndTheNextWaitsLonger(string setup) => Play(setup, s =>
    {
        var first = s.Active;
        first.Sleep(1500);
        s.World.Run(1400);
        var second = s.Active;
        Assert.NotSame(first, second);
        s.World.Run(5000);
        Assert.Same(first, s.Active);
        Assert.DoesNotContain(s.World.Segment.Faults, f => f.Contains($" on {second.Name} ", StringComparison.Ordinal));
        Assert.True(s.World.Segment.Forwarded > 0);
        Assert.Contains(first.Daemon!.Context.Outlooks(),
            o => o.Node == second.Id && o.Outlook is { Ms: >= 600, Obstacle: not null });
    });

    [Fact]
    public void Outlook_NamesWhatDelaysATakeover() => Assert.Empty(ClusterStory.Run(
        ClusterSetup.TwoNodes with { TokenMs = 3000, Mutation = ClusterMutation.BlocksHeartbeats }, static world =>
            Assert.All(world.Machines, static m => Assert.Equal(
                new TakeoverEstimate(3000, "no heartbeats are exchanged with the active node (UDP port 5415)"),
                Assert.Single(m.Daemon!.Context.Outlooks()).Outlook))));

    [Theory]
    [MemberData(nameof(All))]
    public void Outlook_FollowsAFirewallThatComesAndGoes(string setup) => Play(setup, s =>
    {
        foreach (bool drops in (bool[])[true, false])
        {
            s.World.DropsHeartbeats = drops;
            s.World.Run(15_000);
            Assert.Equal(drops ? "no heartbeats are exchanged with the active node (UDP port 5415)" : null,
                s.Active.Daemon!.Context.Outlooks().First().Outlook.Obstacle);
        }

        s.AssertUnnoticed();
    });

    private static int Limit(string setup) => Setups[setup].HasWitness ? 1000 : 400;

    /// <summary>Their sockets would keep a reloaded balancer's previous process until they time out.</summary>
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public void NeedlessTakeover_TheNodeThatGetsTheAddressBack_LearnsWhoWasReset(int seed) => Play("two", s =>
    {
        var first = s.Active;
        s.Cut(first, isDeaf: false);
        s.Cut(first, isDeaf: true);
        s.World.Run(1500);

        // The router may learn of the takeover late.
        for (int ms = 0; ms < 1000 && first.Kernel.Sockets.All(s.World.Segment.IsOpen); ms += 50)
        {
            s.World.Run(50);
        }

        s.Heal();
        Assert.Contains(first.Kernel.Sockets, c => !s.World.Segment.IsOpen(c));
        s.World.Run(3000);
        Assert.Equal(first, s.Active);
        Assert.All(first.Kernel.Sockets, c => Assert.True(s.World.Segment.IsOpen(c)));
    }, seed: seed);

    /// <summary>Whichever node misses the token first.</summary>
    [Fact]
    public void ActiveNode_ReceivesNothing_IsLeftOutAfterOneToken() => Assert.All(Enumerable.Range(1, 12), seed =>
        Play("two", s =>
        {
            s.World.Run(37 * seed);
            s.Cut(s.Active, isDeaf: true);
            s.World.Run(3500);
            Assert.All(s.World.Machines, static m => Assert.Single(m.Daemon!.Context.Nodes));
            s.Heal();
        }, seed: seed));

    [Fact]
    public void ThreeNodes_OnlyTheLinkToTheStandbyFails_ItTakesNothing() => Play("three", s =>
    {
        var (active, standby) = (s.Active, s.World.Machines.Single(m => m != s.Active && m.HasStandby));
        s.World.CutRing(active.Id, standby.Id);
        s.World.CutRing(standby.Id, active.Id);
        s.World.CutSegment(active.Id, standby.Id);
        s.World.Run(2500);
        Assert.Empty(standby.Kernel.Spoken);
    });

    [Fact]
    public void Move_TheGivingDaemonIsKilledAfterItsStop_ItsSuccessorWaitsForTheLease() => Play("two", s =>
    {
        var first = s.Active;
        s.World.Operator.SetAside(first, first, aside: true);
        s.Until(static line => line == "Operation: vip stop on n1: ok (0 ms)", "n2");
        first.KillDaemon();
        first.Start();
        s.World.Run(5000);
        Assert.NotEqual(first, s.Active);
        Assert.Empty(s.World.Segment.Overlaps());
    }, tokenMs: 300, seed: 2);

    /// <summary>A successor that sees the other node leave before it has heard the release must probe.</summary>
    [Theory]
    [MemberData(nameof(All))]
    public void Shutdown_WhileTheSuccessorStalls_WaitsUntilThatServes(string setup) => Assert.All(
        Enumerable.Range(0, 3), seed => Play(setup, s =>
        {
            var first = s.Active;
            s.World.Operator.Stop(first);
            Machine? successor = null;
            for (int ms = 0; successor is null; s.World.Run(successor is null ? 1 : 0))
            {
                Assert.True(++ms < 5000, "nobody requests the address");
                successor = s.World.Machines.SingleOrDefault(
                    static m => m.Daemon?.Context.Hosts.Single().Status.Role == AddressRole.Requesting);
            }

            successor.Pause(60);
            s.World.Run(59);
            Assert.NotNull(first.Daemon);
            Assert.InRange(s.Outage(1000), 0, 10);
            Assert.Null(first.Daemon);
        }, seed: seed + 1));

    /// <summary>The invariants are left out, because they demand service.</summary>
    [Fact]
    public void Stop_AtAnyMomentOfAMove_LeavesTheAddressNowhere() => Assert.All(Enumerable.Range(0, 20), ms =>
        ClusterStory.Run(ClusterSetup.TwoNodes with { TokenMs = 3000 }, world =>
        {
            world.Segment.BeginClients();
            world.Run(4000);
            var first = new Scenario(world).Active;
            world.Operator.SetAside(first, first, aside: true);
            world.Run(ms);
            world.Operator.Disable(first);
            world.Run(5000);
            Assert.All(world.Machines, static m => Assert.False(
                m.Kernel.Speaks || m.Daemon!.Context.Hosts.Any(static h => h.Machine?.Drains == true)));
        }, 1));

    [Fact]
    public void SplitBrain_WithANodeThatKnowsNoMacAddress_EndsWithTheCut() => Play("two", s =>
    {
        var other = s.World.Machines.Single(m => m != s.Active);
        other.Crash();
        other.LoseDisk();
        s.World.CutRing(1, 2);
        s.World.CutRing(2, 1);
        s.World.CutSegment(1, 2);
        other.Start();
        s.World.Run(15_000);
        Assert.All(s.World.Machines, static m => Assert.True(m.Kernel.Speaks));
        s.World.HealSegment();
        s.World.Run(300);
        Assert.NotEqual(other, s.Active);
    });

    [Theory]
    [InlineData(0)]
    [InlineData(70)]
    [InlineData(140)]
    [InlineData(210)]
    public void SplitBrain_WithoutHeartbeats_TheNodeThatTookOverKeepsTheAddress(int later) => Play("two", s =>
    {
        var first = s.Active;
        s.World.CutRing(1, 2);
        s.World.CutRing(2, 1);
        s.World.CutSegment(1, 2);
        s.World.Run(5010 + later);
        s.Heal();
        s.World.Run(5000);
        Assert.NotEqual(first, s.Active);
    }, tokenMs: 300);

    [Fact]
    public void ThreeNodes_TheActiveOneIsIsolatedWhileItStalls_ItIsSilentALeaseLater() => Play("three", s =>
    {
        var first = s.Active;
        first.Pause(750);
        s.Cut(first, isDeaf: true);
        s.Cut(first, isDeaf: false);
        s.World.Run(1300);
        Assert.False(first.Kernel.Speaks);
    }, tokenMs: 1500);

    [Fact]
    public void ThreeNodes_TheStandbysCannotReachEachOther_ARestartedNodeServesSoon() => Play("three", s =>
    {
        s.World.CutRing(2, 3);
        s.World.CutRing(3, 2);
        s.Active.Crash();
        s.World.Run(8000);
        s.World.StartAll();
        Assert.InRange(s.Outage(20_000), 1, 6000);
    }, tokenMs: 1500);

    [Theory]
    [MemberData(nameof(All))]
    public void Move_AfterAFirewallHasBegunToDropHeartbeats_IsUnnoticed(string setup) => Play(setup, s =>
    {
        var first = s.Active;
        s.World.DropsHeartbeats = true;
        s.World.Run(2000);
        s.World.Operator.SetAside(first, first, aside: true);
        s.World.Run(15_000);
        Assert.NotEqual(first, s.Active);
        s.AssertUnnoticed();
    });

    private void Play(string setup, Action<Scenario> faults, int tokenMs = 3000, int seed = 1) =>
        Assert.Empty(ClusterStory.Run(Setups[setup] with { TokenMs = tokenMs }, world =>
        {
            world.Segment.BeginClients();
            world.Run(4000);
            try
            {
                faults(new Scenario(world));
            }
            finally
            {
                var story = new StringWriter();
                ClusterStory.Tell(world, story);
                output.WriteLine(story.ToString());
            }
        }, seed));

    private sealed record Scenario(ClusterWorld World)
    {
        public Machine Active => Assert.Single(World.Machines, Serves);

        /// <summary>Runs, and returns the longest time in which no node served the clients.</summary>
        public long Outage(int ms)
        {
            long longest = 0, since = World.Now;
            for (long end = World.Now + ms; World.Now < end; World.Run(1))
            {
                since = World.Machines.Any(Serves) ? World.Now : since;
                longest = Math.Max(longest, World.Now - since);
            }

            return longest;
        }

        /// <summary>Runs until a node has logged a line.</summary>
        public void Until(Func<string, bool> isLine, string node)
        {
            int before = World.Story.Count;
            for (int ms = 0; !World.Story.Skip(before).Any(l => l.Who == node && isLine(l.Text)); World.Run(1))
            {
                Assert.True(++ms < 10_000, $"{node} has not logged it");
            }
        }

        public void Cut(Machine machine, bool isDeaf)
        {
            machine.IsPlugged = false;
            foreach (var other in World.Machines.Where(m => m != machine))
            {
                var (from, to) = isDeaf ? (other.Id, machine.Id) : (machine.Id, other.Id);
                World.CutRing(from, to);
                World.CutSegmentOneWay(from, to);
            }

            if (World.Witness is { } witness)
            {
                (isDeaf ? witness.CutAnswers : (Action<uint>)witness.Cut)(machine.Id);
            }
        }

        public void Heal()
        {
            World.HealRing();
            World.HealSegment();
            World.Witness?.Heal();
        }

        public void AssertUnnoticed()
        {
            Assert.Empty(World.Segment.Faults);
            Assert.Equal(0, World.Segment.Lost);
        }

        private static bool Serves(Machine m) => m is { Kernel.Speaks: true, IsPlugged: true, Listens: true }
            && !m.IsAsleep;
    }
}
