using Buoy.Cluster.Controller;
using Buoy.Network.Guard;

namespace Buoy.Simulation.Cluster;

/// <summary>
/// Rules that are left out, each with a short story in which that does harm: the invariant must say so, and must say
/// nothing where the rule holds.
/// </summary>
public sealed class BrokenClusterTests
{
    /// <param name="Seeds">More than one where the harm needs a race, which any new message shifts.</param>
    internal sealed record Case(string Violation, ClusterSetup Sound, Func<ClusterSetup, ClusterSetup> Break,
        Action<ClusterWorld> Story, int Seed = 1, int Seeds = 1);

    /// <summary>A right that lasts well beyond the probes before a takeover.</summary>
    private static readonly ClusterSetup SlowWitnessed = ClusterSetup.Witnessed with { TokenMs = 700 };

    internal static readonly Dictionary<string, Case> Cases = new()
    {
        ["nobody is asked for the address"] = new("C1", ClusterSetup.TwoNodes,
            static s => s with { Mutation = ClusterMutation.NeverProbes }, static w =>
            {
                CutRing(w);
                w.Run(3000);
            }),
        ["a lease never ends"] = new("C1", ClusterSetup.TwoNodes,
            static s => s with { Mutation = ClusterMutation.EndlessLease }, static w =>
            {
                w.CutSegment(1, 2);
                Owner(w).KillDaemon();
                w.Run(5000);
                w.HealSegment();
                w.Run(10_000);
            }),
        ["a refused address is never tried again"] = new("C2", ClusterSetup.TwoNodes,
            static s => s with { Mutation = ClusterMutation.NeverForgives }, static w =>
            {
                CutRing(w);
                w.Run(3000);
                Owner(w).Crash();
                w.Run(15_000);
            }),
        ["the floating IP stays on a node without servers"] = new("C2", ImpairedScenarioTests.Pair,
            static s => s with { MovesToFittest = false }, static w =>
            {
                Owner(w).Impairment = Impairment.Servers;
                w.Run(27_000);
            }),
        ["the floating IP stays behind a port that blocks"] = new("C2", ImpairedScenarioTests.Pair,
            static s => s with { MovesToFittest = false }, static w =>
            {
                w.BlockPort(Owner(w));
                w.Run(11_000);
            }),
        ["announcements end after a second"] = new("C2", ImpairedScenarioTests.Pair,
            static s => s with { Mutation = ClusterMutation.NeverWatchesTheSegment }, static w =>
            {
                w.Gateway.MissesUntil = w.Now + 2000;
                Owner(w).Crash();
                w.Run(15_000);
            }),
        ["no node checks its gateway"] = new("C15", ImpairedScenarioTests.Pair,
            static s => s with { Mutation = ClusterMutation.NeverWatchesTheSegment }, static w =>
            {
                Owner(w).Impairment = Impairment.Gateway;
                w.Run(11_000);
            }),
        ["a holder that misses a node does not look around"] = new("C1", ClusterSetup.TwoNodes,
            static s => s with { Guard = new GuardParameters { OwnerProbeMs = int.MaxValue } }, ApartAndBack),
        ["the known clients are not stored"] = new("C13", ClusterSetup.TwoNodes,
            static s => s with { Mutation = ClusterMutation.StoresNoClients }, static w =>
            {
                w.Segment.BeginClients();
                w.Run(10_000);
                w.Machines[0].Crash();
                w.Machines[1].Crash();
                w.StartAll();
                w.Run(6000);
                w.Watch.CheckRest();
            }),
        ["leases are renewed without quorum"] = new("C7", ClusterSetup.ThreeNodes,
            static s => s with { BrokenRules = BrokenRules.RenewsWithoutQuorum }, static w =>
            {
                var owner = Owner(w);
                owner.AgentFault = AgentFault.IsSlow;
                foreach (var other in w.Machines.Where(m => m != owner))
                {
                    w.CutRing(owner.Id, other.Id);
                    w.CutRing(other.Id, owner.Id);
                    w.CutSegment(owner.Id, other.Id);
                }

                w.Run(10_000);
            }),
        ["a view's quorum holds until the next view"] = new("C7", ClusterSetup.ThreeNodes,
            static s => s with { Mutation = ClusterMutation.TrustsItsView },
            TakeoverStoryTests.TearTheRing, Seeds: 30),
        ["a new daemon does not wait for its former one's agents"] = new("C8", ClusterSetup.TwoNodes,
            static s => s with { Mutation = ClusterMutation.ForgetsLeftovers }, static w =>
            {
                var owner = Owner(w);
                owner.AgentFault = AgentFault.Hangs;
                owner.KillProgram(ClusterSetup.Balancer);
                w.Run(100);
                owner.KillDaemon();
                owner.Start();
                w.Run(3000);
            }),
        ["a lease outlives the right to it"] = new("C11", ClusterSetup.Witnessed,
            static s => s with { Mutation = ClusterMutation.OutlivesItsRight }, static w =>
            {
                Part(w);
                w.Witness!.Cut(Owner(w).Id);
                w.Run(3000);
            }),
        ["a witness that is started again forgets who may go on"] = new("C11", SlowWitnessed,
            static s => s with { Mutation = ClusterMutation.WitnessForgets }, static w =>
            {
                var owner = Owner(w);
                Part(w);
                w.Run(3000);
                w.Witness!.Crash();
                w.Witness.Cut(owner.Id);
                w.Witness.Start();
                w.Run(3000);
            }),
        ["a lost node's address is taken as soon as the ring is another"] = new("C11", SlowWitnessed,
            static s => s with { Mutation = ClusterMutation.TakesTooEarly }, static w =>
            {
                var owner = Owner(w);
                w.CutSegment(1, 2);
                w.Run(1000);
                owner.KillDaemon();
                w.Run(3000);
            }, Seed: 2),
        ["a Lease object is written whatever its version"] = new("C11",
            ClusterSetup.Witnessed with { IsWitnessALease = true },
            static s => s with { Mutation = ClusterMutation.WritesBlindly }, static w =>
            {
                Part(w);
                w.Run(3000);
            }),
    };

    public static TheoryData<string> Names() => [.. Cases.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void Rule_LeftOut_IsNoticed(string name)
    {
        var c = Cases[name];
        Assert.Contains(Enumerable.Range(c.Seed, c.Seeds), seed =>
        {
            Assert.Empty(ClusterStory.Run(c.Sound, c.Story, seed));
            return ClusterStory.Run(c.Break(c.Sound), c.Story, seed)
                .Any(v => v.StartsWith(c.Violation + ":", StringComparison.Ordinal));
        });
    }

    /// <summary>
    /// Both own the address, because nothing joins them; then they hear each other, but have no ring.
    /// </summary>
    private static void ApartAndBack(ClusterWorld world)
    {
        CutRing(world);
        world.CutSegment(1, 2);

        // The announcements of the first ten seconds would end the split brain too.
        world.Run(12_000);
        world.HealSegment();
        world.Run(10_000);
    }

    /// <summary>Nothing joins the nodes any more; both still reach the witness.</summary>
    private static void Part(ClusterWorld world)
    {
        CutRing(world);
        world.CutSegment(1, 2);
    }

    private static void CutRing(ClusterWorld world)
    {
        world.CutRing(1, 2);
        world.CutRing(2, 1);
    }

    private static Machine Owner(ClusterWorld world) =>
        Assert.Single(world.Machines, m => m.Speaks(ClusterSetup.Address1));
}
