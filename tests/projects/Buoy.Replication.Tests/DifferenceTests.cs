namespace Buoy.Replication.Tests;

/// <summary>The balancers never differ silently.</summary>
public sealed class DifferenceTests : IDisposable
{
    private readonly SimulatedCluster _c = new(2);

    public void Dispose() => _c.Dispose();

    [Fact]
    public void MapOrder_AfterAPartition_BecomesTheActiveNodes()
    {
        _c.CutOff(1);
        _c[1].Run("add map virt@m k two");
        _c[0].Run("add map virt@m k one");
        _c.Meet();
        Assert.NotEqual(_c[0].State, _c[1].State);
        _c.Pass(10);
        Assert.All(_c.Nodes, static n => Assert.EndsWith("k one\nk two\n", n.State, StringComparison.Ordinal));
        Assert.Equal(1, _c.Repairs);
        Assert.Empty(_c.Rosters[1].Lasting);
    }

    [Fact]
    public void Server_ThatDiffers_IsRepairedWhileAMapIsBusy()
    {
        _c[1].RunUnshared("set server b/s1 addr 192.0.2.77 port 81");
        _c[0].Run("set weight b/s1 3");
        for (int i = 0; i < 10; i++)
        {
            _c[i % 2].Run($"add map virt@m k{i} v");
            _c.Pass(1);
        }

        Assert.DoesNotContain("192.0.2.77", _c[1].State, StringComparison.Ordinal);
        Assert.Equal((_c[0].State, 1), (_c[1].State, _c.Repairs));
    }

    [Fact]
    public void Difference_ThatNoRepairEnds_IsShownOnAllNodesWhileItLasts()
    {
        _c[0].RunUnshared("add server b/x 192.0.2.9:80");
        _c[0].Run("set weight b/x 3");
        _c.Pass(10);
        Assert.All(_c.Rosters, static r => Assert.Equal(["server b/x"], r.Lasting[2]));
        Assert.Equal((1, false), (_c.Repairs, _c.Rosters[0].IsWatching));
        Assert.Equal("Server deleted.", _c[0].Run("del server b/x").Trim());
        _c.Pass(3);
        Assert.All(_c.Rosters, static r => Assert.Empty(r.Lasting));
    }

    [Fact]
    public void Servers_AddedOnBothSidesWithOneId_GetTwoAndAreShown()
    {
        _c.CutOff(1);
        _c[0].Run("add server b/x 192.0.2.8:80");
        _c[1].Run("add server b/y 192.0.2.9:80");
        _c.Meet();
        _c.Pass(10);
        Assert.All(_c.Nodes, static n => Assert.Equal(2, n.Run("show servers state b").Split('\n')
            .Select(static l => l.Split(' ')).Where(static l => l is [_, _, _, "x" or "y", ..])
            .DistinctBy(static l => l[2]).Count()));
        Assert.Equal(["server b/x", "server b/y"], _c.Rosters[0].Lasting[2].Order());
    }

    [Fact]
    public void Files_ThatDiffer_AreNoDifferenceOfRuntimeState()
    {
        _c.MoreServers = "server s4 192.0.2.4:80";
        _c.Restart(1);
        _c.Pass(10);
        Assert.Equal((0, 0), (_c.Repairs, _c.Rosters[0].Lasting.Count));
    }

    [Fact]
    public void Balancer_ThatAReloadIsAboutToReplace_IsNoDifference()
    {
        _c[0].Run("add map virt@m k v");
        _c.Pass(3);
        _c.FollowsReloads = false;
        _c.Reload(0);
        _c.Pass(10);
        Assert.Equal((true, 0, 0), (_c[1].IsOutdated, _c.Repairs, _c.Rosters[0].Lasting.Count));
    }

    [Fact]
    public void Balancers_AtRest_SendNoDigest()
    {
        _c[0].Run("add map virt@m k v");
        _c.Pass(4);
        _c.Hubs[0].Received += Refuse;
        _c.Pass(3);
        _c.Hubs[0].Received -= Refuse;

        static void Refuse(uint node, Frame frame) => Assert.Fail($"node {node} sends {frame.Key}");
    }

    [Fact]
    public void StateFile_OfANodeThatWasActiveEarlier_DoesNotCount()
    {
        _c[0].Run("disable server b/s1");
        _c.SaveState(0);
        _c.Reload(0);
        _c.Move(0, 1);
        _c[1].RunAll(["enable server b/s1", "disable server b/s2"]);
        _c.SaveState(1);
        _c.Reload(1);
        string expected = _c[1].State;
        _c.Move(1, 0);
        Assert.All(_c.Nodes, n => Assert.Equal(expected, n.State));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void StateFiles_OfNodesThatStartApart_GiveWayToTheNewest(int newest)
    {
        _c[newest].RunUnshared("set weight b/s1 7");
        _c[1 - newest].RunUnshared("set weight b/s2 7");
        for (int node = 0; node < 2; node++)
        {
            _c.SaveState(node);
            File.SetLastWriteTimeUtc(_c.StateFile(node), DateTime.UtcNow.AddDays(node == newest ? -1 : -2));
            _c.Boot(node);
            _c.Rosters[node].SetActive(true);
            _c[node].Exchange();
        }

        _c.Meet();
        Assert.All(_c.Nodes, static n =>
            Assert.Equal("7 (initial 1)\n10 (initial 10)\n", n.Run("get weight b/s1") + n.Run("get weight b/s2")));
    }
}
