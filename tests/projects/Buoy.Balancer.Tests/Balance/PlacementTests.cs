using Buoy.Balancer.Engine.Balance;
using CsCheck;

namespace Buoy.Balancer.Tests.Balance;

/// <summary>Rings and maps place keys as their plain definitions do.</summary>
public sealed class PlacementTests
{
    [Fact]
    public void Ring_AfterAnyChanges_GivesTheNearestPointOfThePresentServers() =>
        Gen.Select(OneOf(0, 0, 1, 2, 5, 90).Array[1, 8].Array[1, 12], Gen.UInt.Uniform.Array[20]).SampleFixed(
            (changes, hashes) =>
            {
                var ring = HashRing.Empty;
                foreach (var servers in changes.Select(Servers))
                {
                    ring = ring.With(servers, 2);
                    var points = servers.SelectMany((s, k) => Enumerable.Range(0, s.Weight * 2)
                        .Select(i => (At: Hashes.Avalanche((uint)((s.Id * 4096) + i)), Owner: k))).ToList();
                    foreach (uint hash in points.Count == 0 ? [] : (uint[])[.. hashes, 0, uint.MaxValue, points[0].At])
                    {
                        Assert.Equal(points.MinBy(p => p.At - hash).Owner, ring.OwnerAt(ring.From(hash)));
                        Assert.Equal(points.MinBy(p => Math.Min(p.At - hash, hash - p.At)).Owner,
                            ring.OwnerAt(ring.Nearest(hash)));
                    }
                }
            }, iterations: 100);

    [Fact]
    public void Ring_ServerGoesDownAndUp_CopiesNoPoints()
    {
        var all = Servers([.. Enumerable.Repeat(100, 50)]);
        var ring = HashRing.Empty.With(all, 16);
        long before = GC.GetAllocatedBytesForCurrentThread();
        _ = ring.With(all[1..], 16).With(all, 16);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, ring.Length);
    }

    [Fact]
    public void Map_AnyWeights_IsThatOfTheAccounts() =>
        OneOf(1, 1, 2, 3, 7, 40).Array[1, 30].SampleFixed(weights =>
        {
            int sum = weights.Sum();
            int[] accounts = new int[weights.Length];
            foreach (int server in WeightedRoundRobin.Map(Servers(weights)))
            {
                accounts = [.. accounts.Zip(weights, (a, w) => a + w)];
                int least = accounts.Max() >= sum ? sum : 0;
                Assert.Equal(Array.FindIndex(accounts, a => a >= least), server);
                accounts[server] -= sum;
            }
        }, iterations: 200);

    private static Gen<int> OneOf(params int[] values) => Gen.Int[0, values.Length - 1].Select(i => values[i]);

    private static Candidate[] Servers(int[] weights) =>
        [.. weights.Select((w, i) => new Candidate(i, w, i + 1)).Where(c => c.Weight > 0)];
}
