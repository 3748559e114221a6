using System.Text;
using Buoy.Agents.Balancer;
using Buoy.Features.Apply;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Apply.Trees;
using Buoy.Features.Floor;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Replication;

namespace Buoy.Features.Tests;

/// <summary>The journal and the files that releases stored after an apply and a move open whole.</summary>
public sealed class ReleasedSharingTests
{
    private const string Third = "9c2dd0f129fe36fccba39d840d0617f08773e80603060500f9dab9eec1056d31",
        Fourth = "52e52f90cb7806136bf7f74246bcf6fb58fd2d38b06595d9e4734ae74e8229e1";

    [Theory]
    [InlineData("b901071d", Third, null)]
    [InlineData("44f5f870", Fourth, 1798717589992182374)]
    [InlineData("33c0b20d", Fourth, 1798784574108053323)]
    [InlineData("f1068cb9", Fourth, 1798832086053325782, 4)]
    [InlineData("fd56a343", Fourth, 1798899153252161427, 4)]
    [InlineData("d6e402c7", Fourth, 1799000402916998736, 4)]
    [InlineData("bc45cb08", Fourth, 1799088025417662003, 4)]
    [InlineData("6399b30e", Fourth, 1799215690605812262, 4)]
    public void Journal_OpensWhole(string release, string version, long? packed, int events = 3)
    {
        using var loop = new EventLoop();
        using var worker = new FileWorker(loop);
        var journal = new ClusterJournal(new ReplicaHub(1), worker, Stored(release, "journal"), Assert.Fail);
        var entry = journal.Find(ClusterJournal.Applied, "lb")!;
        var applied = FrameJson.Read(entry, SharingJson.Default.EarlierApply)!;
        Assert.Equal((version, packed), (applied.Version, applied.Packed));
        Assert.Equal([1u, 2u], applied.Nodes);
        Assert.All(applied.Nodes, node => Assert.Equal(new InstallResult(entry.Stamp, true, null),
            FrameJson.Read(journal.Find(ClusterJournal.Result, "lb", $"{node}"), SharingJson.Default.InstallResult)));
        var history = new SharedHistory(journal, 2).All;
        Assert.Equal(events, history.Count);
        Assert.Contains(history.SelectMany(static r => r.Steps), static s => s.What == "vip announced on lb2");
    }

    [Fact]
    public void Commit_OpensWithItsResultsAndItsTree()
    {
        const long Id = 1799589282458626374;
        using var loop = new EventLoop();
        using var worker = new FileWorker(loop);
        var journal = new ClusterJournal(new ReplicaHub(1), worker, Stored("73a14406", "journal"), Assert.Fail);
        var log = new CommitLog(journal, "lb", static node => $"lb{node}");
        Assert.Equal((Id, Fourth), (log.Head!.Id, log.Head.Version));
        Assert.All([1u, 2u], node => Assert.True(log.ResultOf(node)!.IsInstalled));
        Assert.Contains(new SharedHistory(journal, 2).All.SelectMany(static r => r.Steps),
            static s => s.What == "vip announced on lb2");

        string state = Stored("73a14406", "");
        var trees = new TreeStore(ServedTrees.In(state), new FileStore(Path.Combine(state, "files")), "/no/run");
        Assert.Equal(Id, trees.Pointers["lb"]!.Commit);
        var map = trees.Served("lb")!.Files.Entries["/run/work/lb/paths.map"];
        Assert.Equal("/a b\n", Encoding.UTF8.GetString(trees.ContentOf(map)));
    }

    [Theory]
    [InlineData("b901071d", Third, false)]
    [InlineData("44f5f870", Fourth, true)]
    [InlineData("33c0b20d", Fourth, true)]
    [InlineData("f1068cb9", Fourth, true)]
    [InlineData("fd56a343", Fourth, true)]
    [InlineData("d6e402c7", Fourth, true)]
    [InlineData("bc45cb08", Fourth, true)]
    [InlineData("6399b30e", Fourth, true)]
    [InlineData("73a14406", Fourth, true)]
    public void Files_OpenWhole(string release, string version, bool hasLayout)
    {
        var set = FileSet.Read(new FileStore(Stored(release, "files")).Load(version));
        var items = set.Items;
        Assert.Equal(hasLayout ? new FilePermissions((UnixFileMode)0b111_101_101, "root", "root") : null,
            set.Layout?["/run/work/lb"].Permissions);
        Assert.Equal(["/run/work/lb/haproxy.cfg 644", "/run/work/lb/paths.map 640"],
            items.Select(static i => $"{i.Path} {Convert.ToString((int)i.Mode, 8)}"));
        Assert.Matches(@"(?s)^listen web\n.*paths\.map\)]\n$", Encoding.UTF8.GetString(items[0].Content!));
        Assert.Equal("/a b\n", Encoding.UTF8.GetString(items[1].Content!));
    }

    private static string Stored(string release, string file) =>
        Path.Combine(SharedData.Repository, "tests/released", release, "state", file);
}
