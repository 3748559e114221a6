using Buoy.Balancer.Control.Replication;

namespace Buoy.Replication.Tests;

/// <summary>A list's snapshot replaces only what it has seen.</summary>
public sealed class SnapshotTests : IDisposable
{
    private const int Many = ListSnapshots.CompactAfter + 50;

    private readonly SimulatedCluster _c = new(2);

    public void Dispose() => _c.Dispose();

    [Fact]
    public void Bulk_OnThePassiveNode_LosesNoLine()
    {
        Add(1, "p", Many);
        Expect(Lines("p", Many));
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, Many)]
    public void Changes_BehindAPartition_OutlastTheOtherSidesSnapshot(bool bothServe, int count)
    {
        Add(0, "old", 1);
        _c.Settle();
        _c.CutOff(1);
        _c.Rosters[1].SetActive(bothServe);
        _c.Settle();
        _c[1].Run("del acl virt@a old0");
        Add(1, "p", count);
        Add(0, "a", Many);
        _c.Settle();
        _c.Meet();
        Expect([.. Lines("p", count), .. Lines("a", Many)]);
    }

    [Fact]
    public void Clear_OnItsWay_OutlastsASnapshot()
    {
        Add(0, "old", ListSnapshots.CompactAfter);
        _c.Settle();
        _c[1].Run("clear acl virt@a");
        Add(0, "new", 2);
        Expect(Lines("new", 2));
    }

    [Fact]
    public void Bulk_SentToBothNodes_CountsOnce()
    {
        Add(0, "k", Many);
        _c.Settle();
        Add(1, "k", Many);
        Expect(Lines("k", Many));
    }

    [Fact]
    public void Snapshot_LeavesWhatARuleHasAdded()
    {
        _c[1].On(static plane => plane.State.Config.Patterns.Find("virt@a")!).AddOnce("banned");
        Add(0, "k", Many);
        _c.Settle();
        Assert.Contains("match=yes", _c[1].Run("get acl virt@a banned"), StringComparison.Ordinal);
    }

    private static IEnumerable<string> Lines(string name, int count) =>
        Enumerable.Range(0, count).Select(i => $"{name}{i}");

    private void Add(int node, string name, int count) =>
        _c[node].RunAll(Lines(name, count).Select(static line => $"add acl virt@a {line}"));

    /// <summary>In the running balancers, and in one that starts from the journal.</summary>
    private void Expect(IEnumerable<string> lines)
    {
        string[] expected = [.. lines.Order(StringComparer.Ordinal)];
        _c.Settle();
        Assert.Contains(_c.Hubs[0][""].Entries, VersionVector.IsSnapshot);
        Assert.All(_c.Nodes, Check);
        _c.Restart(1);
        Check(_c[1]);

        void Check(SimulatedBalancer node) => Assert.Equal(expected, node.Run("show acl virt@a").Trim().Split('\n')
            .Select(static line => line.Split(' ')[^1]).Order(StringComparer.Ordinal));
    }
}
