namespace Buoy.Simulation.Cluster;

/// <summary>
/// Two nodes with a witness: after each fault, and after pairs of them, who serves. H holds the address at first, O is
/// the other node. At no moment do two kernels speak for it, whether clients see them or not.
/// </summary>
public sealed class WitnessStoryTests(ITestOutputHelper output)
{
    private static readonly Dictionary<string, Action<ClusterWorld, Machine, Machine>> Faults = new()
    {
        ["H crashes"] = static (_, h, _) => h.Crash(),
        ["O crashes"] = static (_, _, o) => o.Crash(),
        ["H starts"] = static (_, h, _) => h.Start(),
        ["O starts"] = static (_, _, o) => o.Start(),
        ["ring cut"] = static (w, _, _) => CutRing(w),
        ["all cut"] = static (w, _, _) => Part(w),
        ["H isolated"] = static (w, h, _) =>
        {
            Part(w);
            w.Witness!.Cut(h.Id);
        },
        ["O isolated"] = static (w, _, o) =>
        {
            Part(w);
            w.Witness!.Cut(o.Id);
        },
        ["all joined"] = static (w, _, _) =>
        {
            w.HealRing();
            w.HealSegment();
            w.Witness!.Heal();
        },
        ["W dies"] = static (w, _, _) => w.Witness!.Crash(),
        ["W starts"] = static (w, _, _) => w.Witness!.Start(),
        ["W restarts"] = static (w, _, _) =>
        {
            w.Witness!.Crash();
            w.After(100, w.Witness.Start);
        },
        ["H-W cut"] = static (w, h, _) => w.Witness!.Cut(h.Id),
        ["O-W cut"] = static (w, _, o) => w.Witness!.Cut(o.Id),
        ["O reaches W"] = static (w, _, o) => w.Witness!.Heal(o.Id),
        ["H hangs"] = static (_, h, _) => h.Pause(5000),
        ["H killed"] = static (_, h, _) => h.KillDaemon(),
        ["H gets a longer token"] = static (_, h, _) =>
        {
            h.WriteToken(1000);
            h.Daemon!.Reload();
        },
        ["a minute"] = static (w, _, _) => w.Run(70_000),
    };

    [Theory]
    [InlineData("H crashes", "O")]
    [InlineData("O crashes", "H")]
    [InlineData("ring cut", "H")]
    [InlineData("all cut", "H")]
    [InlineData("H isolated", "O")]
    [InlineData("O isolated", "H")]
    [InlineData("W dies", "H")]
    [InlineData("H-W cut", "H")]
    [InlineData("O-W cut", "H")]
    [InlineData("H hangs", "O")]
    [InlineData("H killed", "O")]
    [InlineData("ring cut, H crashes", "O")]
    [InlineData("all cut, H crashes", "O")]
    [InlineData("all cut, H isolated", "O")]
    [InlineData("all cut, O crashes", "H")]
    [InlineData("all cut, W restarts", "H")]
    [InlineData("all cut, W dies", "-")]
    [InlineData("all cut, W dies, W starts", "1")]
    [InlineData("all cut, W dies, all joined", "1")]
    [InlineData("all cut, a minute, all joined", "H")]
    [InlineData("all cut, a minute, a minute, H isolated", "O")]
    [InlineData("O isolated, a minute, H-W cut, O reaches W", "H")]
    [InlineData("O isolated, a minute, O reaches W, H isolated", "O")]
    [InlineData("H isolated, all joined", "O")]
    [InlineData("W dies, a minute, H crashes", "O")]
    [InlineData("W dies, H crashes, W starts", "O")]
    [InlineData("O-W cut, H crashes", "-")]
    [InlineData("O-W cut, H crashes, all joined", "O")]
    [InlineData("H-W cut, all cut", "O")]
    [InlineData("H gets a longer token, H isolated", "O")]
    [InlineData("H killed, H starts, O crashes", "H")]
    [InlineData("O crashes, a minute, W dies", "H")]
    [InlineData("O crashes, a minute, W dies, O starts", "H")]
    [InlineData("O crashes, a minute, O starts, H crashes", "O")]
    [InlineData("O crashes, a minute, O starts, all cut, H isolated", "O")]
    public void Faults_EndWithAtMostOneOwner(string faults, string owner)
    {
        var setup = ClusterSetup.Witnessed with { IsWitnessStrict = !faults.Contains("a minute, H crashes") };
        Play(setup, faults, owner);
        Play(setup with { IsWitnessALease = true }, faults, owner);
    }

    /// <summary>The kernel still has the lease of a long right when the node confirms that right's end.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Holder_ThatHangsAsItsLongRightEnds_IsSilentInTime(bool isLease)
    {
        var setup = ClusterSetup.Witnessed with { IsWitnessALease = isLease };
        for (int phase = 0; phase < 250; phase += 80)
        {
            Assert.Empty(ClusterStory.Run(setup, world =>
            {
                var holder = world.Machines.Single(static m => m.Speaks(ClusterSetup.Address1));
                world.Run(phase);
                Faults["O isolated"](world, holder, world.Machines.Single(m => m != holder));
                world.Run(70_000);
                Assert.True(holder.Daemon!.Witness.IsLong);
                world.Witness!.Heal();
                for (long end = world.Now + 5000; holder.Daemon.Witness.IsLong; world.Run(1))
                {
                    Assert.True(world.Now < end, "the long right does not end");
                }

                world.Run(60);
                holder.Pause(3000);
                world.Run(3000);
            }));
        }
    }

    private void Play(ClusterSetup setup, string faults, string owner)
    {
        Machine? holder = null;
        string end = "";
        var violations = ClusterStory.Run(setup, world =>
        {
            holder = Assert.Single(world.Machines, static m => m.Speaks(ClusterSetup.Address1));
            var other = world.Machines.Single(m => m != holder);
            foreach (string fault in faults.Split(", "))
            {
                world.Tell("", fault);
                Faults[fault](world, holder, other);
                world.Run(9000);
            }

            string[] speak = [.. world.Machines.Where(static m => m.Speaks(ClusterSetup.Address1))
                .Select(m => m == holder ? "H" : "O")];
            end = speak.Length == 0 ? "-" : owner == "1" && speak.Length == 1 ? "1" : string.Concat(speak);
            var story = new StringWriter();
            ClusterStory.Tell(world, story);
            output.WriteLine(story.ToString());
        });
        Assert.Empty(violations);
        Assert.Equal(owner, end);
    }

    private static void Part(ClusterWorld world)
    {
        CutRing(world);
        world.CutSegment(1, 2);
    }

    [Fact]
    public void Status_CountsTheWitnessOnlyOnceItHasResponded()
    {
        var world = new ClusterWorld(1, ClusterSetup.Witnessed);
        world.Witness!.Cut(1);
        world.StartAll();
        world.Run(5000);
        Assert.DoesNotContain(new("n1", true), world.Machines[0].Daemon!.WitnessReport!.Members);
        Assert.Contains(new("n2", true), world.Machines[1].Daemon!.WitnessReport!.Members);
    }

    private static void CutRing(ClusterWorld world)
    {
        world.CutRing(1, 2);
        world.CutRing(2, 1);
    }
}
