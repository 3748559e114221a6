using Buoy.Network.Guard;
using CsCheck;

namespace Buoy.Network.Tests.Guard;

/// <summary>
/// What must hold on every segment that loses no more than two of three probes and delivers within half the window's
/// wait: never two owners, and a takeover that comes in time.
/// </summary>
public sealed class GuardPropertyTests
{
    private const int MaxDelay = 30, HorizonMs = 12_000, Slack = 60;

    private static readonly Gen<Story> Stories =
        from seed in Gen.Int[1, int.MaxValue - 1]
        from nodes in Gen.Int[2, 3]
        from loss in OneOf(0, 30, 70)
        from delay in Gen.Int[0, MaxDelay]
        from deeds in Gen.Select(Gen.Int[0, 8000], Gen.Int[0, 2], Gen.Int[0, 8], Gen.Int[1, 4000]).Array[2, 14]
        select new Story(seed, nodes, loss, delay, deeds);

    private static Gen<int> OneOf(params int[] values) => Gen.Int[0, values.Length - 1].Select(i => values[i]);

    /// <summary>A run: who does what when.</summary>
    public sealed record Story(int Seed, int Nodes, int Loss, int Delay, (int At, int Node, int What, int Ms)[] Deeds)
    {
        public override string ToString() =>
            $"seed {Seed}, {Nodes} nodes, loss {Loss} %, delay {Delay} ms: {string.Join("; ", Deeds)}";
    }

    [Fact]
    public void AnyStory_NeverTwoOwners() =>
        Stories.SampleFixed(s => Assert.Equal(0, Play(s, Broken.Nothing)), iterations: 3000);

    [Theory]
    [InlineData(Broken.BlindRenewal)]
    [InlineData(Broken.NoTicket)]
    [InlineData(Broken.DeafToRivals)]
    [InlineData(Broken.OneProbe)]
    [InlineData(Broken.NoProbe)]
    public void BrokenGuard_IsCaught(Broken broken)
    {
        // The same seeds on every run: a fixed generator, not the library's.
        var pick = new Random(7);
        int caught = 0;
        for (int i = 0; i < 4000 && caught == 0; i++)
        {
            var deeds = Enumerable.Range(0, pick.Next(4, 15))
                .Select(_ => (pick.Next(8000), pick.Next(3), pick.Next(9), pick.Next(1, 4000))).ToArray();
            int[] losses = [0, 30, 70];
            var story = new Story(pick.Next(), pick.Next(2, 4), losses[pick.Next(3)], pick.Next(MaxDelay + 1), deeds);
            caught += Play(story, broken) > 0 ? 1 : 0;
        }

        Assert.True(caught > 0, $"{broken} was not noticed in 4000 stories");
    }

    [Fact]
    public void HolderStandsStill_OtherTakesOverInTime() =>
        Gen.Select(Gen.Int[1, int.MaxValue - 1], Gen.Int[0, MaxDelay], Gen.Int[1000, 2000], Gen.Int[0, 1500], Gen.Bool)
            .SampleFixed((seed, delay, stillAt, askedAfter, suspected) =>
            {
                var random = new Random(seed);
                var world = new GuardSimulation(Broken.Nothing, delay, random.Next);
                var (a, b) = (world.Add(), world.Add());
                a.Take();
                world.At(stillAt, () => a.Freeze(HorizonMs));
                if (suspected)
                {
                    world.At(stillAt, () => b.Feed(new SuspicionChanged(true)));
                }

                world.At(stillAt + askedAfter, () => b.Take());
                world.Run(HorizonMs);
                var p = world.Parameters;
                long silent = stillAt + p.LeaseMs;

                // The lease may end during the pause, or while the holder is asked by unicast.
                long confirming = ((p.UnicastTries - 1) * p.ProbeIntervalMs) + p.ProbeWaitMs + MaxDelay;
                long window = p.WindowMs + Math.Max(p.FrozenRetryMs, confirming) + Slack;
                long latest = Math.Max(silent, stillAt + askedAfter) + window;
                Assert.Equal(0, world.Dual());
                Assert.True(b.Answers is [null], $"answers: {string.Join(", ", b.Answers)}");
                Assert.True(b.HeldSince <= latest, $"held since {b.HeldSince}, expected by {latest}");
            }, iterations: 2000);

    [Fact]
    public void HolderStandsStill_ItsLeaseDoesNotEnd_TakeIsRefusedAfterTwoLeases()
    {
        var world = new GuardSimulation(Broken.EndlessLease, 5, new Random(3).Next);
        var (a, b) = (world.Add(), world.Add());
        a.Take();
        world.At(1000, () => a.Freeze(HorizonMs));
        world.At(2000, () => b.Take());
        world.Run(HorizonMs);
        Assert.Equal(0, world.Dual());
        Assert.Equal([GuardNotice.HolderFrozen, GuardNotice.Refused], b.Notices);
        Assert.Contains("node0", b.Answers.Single());
    }

    [Fact]
    public void HolderAlive_OtherNeverTakes_AndIsRefused() =>
        Gen.Select(Gen.Int[1, int.MaxValue - 1], Gen.Int[0, MaxDelay], OneOf(0, 50), Gen.Int[1000, 3000])
            .SampleFixed((seed, delay, loss, askedAt) =>
            {
                var random = new Random(seed);
                var world = new GuardSimulation(Broken.Nothing, delay, random.Next) { LossPercent = loss };
                var (a, b) = (world.Add(), world.Add());
                a.Take();
                world.At(askedAt, () => b.Take());
                world.Run(HorizonMs);
                Assert.True(a.Speaks);
                Assert.False(b.Speaks);
                Assert.Equal(0, world.Dual());
                Assert.True(b.Answers is [{ Length: > 0 }], "the take was not refused");
            }, iterations: 1000);

    [Fact]
    public void BothTakeAtOnce_OneGetsIt() =>
        Gen.Select(Gen.Int[1, int.MaxValue - 1], Gen.Int[0, MaxDelay], Gen.Int[0, 300], OneOf(0, 40))
            .SampleFixed((seed, delay, spread, loss) =>
            {
                var random = new Random(seed);
                var world = new GuardSimulation(Broken.Nothing, delay, random.Next) { LossPercent = loss };
                var (a, b) = (world.Add(), world.Add());
                world.At(0, () => a.Take());
                world.At(spread, () => b.Take());
                world.Run(1500);
                Assert.Equal(0, world.Dual());
                Assert.True(a.Speaks ^ b.Speaks);
            }, iterations: 2000);

    [Fact]
    public void HolderCrashed_WatchedFromTheFirstSign_IsTakenAtOnce() =>
        Gen.Select(Gen.Int[1, int.MaxValue - 1], Gen.Int[0, MaxDelay], Gen.Int[400, 3000])
            .SampleFixed((seed, delay, after) =>
            {
                var random = new Random(seed);
                var world = new GuardSimulation(Broken.Nothing, delay, random.Next);
                var (a, b, other) = (world.Add(), world.Add(), world.Add());
                a.Take();
                world.At(1000, a.Crash);
                world.At(1050, () => b.Feed(new SuspicionChanged(true)));
                world.At(1050, () => other.Feed(new SuspicionChanged(true)));
                world.At(1000 + after, () =>
                {
                    b.Feed(new SuspicionChanged(false));
                    b.Take();
                });
                world.Run(HorizonMs);
                Assert.Equal(0, world.Dual());
                Assert.InRange(b.HeldSince ?? long.MaxValue, 1000 + after, 1000 + after + 10);
            }, iterations: 1000);

    [Fact]
    public void PlannedMove_HolderSaidIt_IsTakenAtOnce()
    {
        var world = new GuardSimulation(Broken.Nothing, 5, new Random(3).Next);
        var (a, b) = (world.Add(), world.Add());
        a.Take();
        a.Released = () => world.At(world.Now + 4, () => b.Take(released: true));
        world.At(2000, () => a.Feed(new ReleaseRequested()));
        world.Run(4000);
        Assert.Equal(0, world.Dual());
        Assert.True(b.HeldSince <= 2010, $"held since {b.HeldSince}");
        Assert.Equal(GuardState.Gone, a.State);
    }

    [Fact]
    public void StrangerHasIt_TakeIsRefusedAsConflict()
    {
        var world = new GuardSimulation(Broken.Nothing, 5, new Random(3).Next);
        var mac = world.AddStranger();
        var a = world.Add();
        a.Take();
        world.Run(2000);
        Assert.Equal([GuardNotice.Conflict], a.Notices);
        Assert.Contains(mac.ToString(), a.Answers.Single());
        Assert.Equal(GuardState.Free, a.State);
    }

    /// <summary>Plays a story; how long two kernels spoke for the address.</summary>
    private static long Play(Story story, Broken broken)
    {
        var random = new Random(story.Seed);
        var world = new GuardSimulation(broken, story.Delay, random.Next) { LossPercent = story.Loss };
        for (int i = 0; i < story.Nodes; i++)
        {
            // In one view one scheduler would not tell two nodes at once, as these stories do.
            world.Add(inView: false);
        }

        foreach (var (at, number, what, ms) in story.Deeds)
        {
            var node = world.Nodes[number % story.Nodes];
            world.At(at, () => Do(world, node, what, ms));
        }

        world.Run(HorizonMs);
        return world.Dual();
    }

    private static void Do(GuardSimulation world, GuardSimulation.Node node, int what, int ms)
    {
        switch (what)
        {
            case 0 or 1 or 2:
                node.Take();
                break;
            case 3:
                node.Feed(new ReleaseRequested());
                break;
            case 4:
                node.Freeze(ms);
                break;
            case 5:
                node.FreezeBeforeCall(ms % 12, 100 + ms);
                break;
            case 6:
                node.Feed(new SuspicionChanged(ms % 2 == 0));
                break;
            case 7:
                node.Feed(new PermissionChanged(ms % 3 == 0 ? "not quorate" : null));
                break;
            default:
                // Everybody at once: the race that rule 5 is for.
                foreach (var n in world.Nodes)
                {
                    world.At(world.Now + (ms % 40), () => n.Take());
                }

                break;
        }
    }
}
