using System.Text;
using Buoy.Control;
using Buoy.Features.Apply;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;

namespace Buoy.Features.Tests;

public sealed class RevisionTests : IDisposable
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch.AddYears(50);

    private readonly string _root = Directory.CreateTempSubdirectory("buoy-revisions").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void List_OfManyLoads_KeepsTheLastTwentyAndTheLastGoodOne()
    {
        var list = new RevisionList([Load(1, "a"), Load(2, "b") with { IsGood = true }]);
        for (int id = 3; id <= 50; id++)
        {
            list = list.With(Load(id, id % 2 == 0 ? "b" : "c"));
        }

        Assert.Equal([2, .. Enumerable.Range(31, 20)], list.All.Select(static r => r.Number));
    }

    [Fact]
    public void List_OfLargeChanges_KeepsItsSize()
    {
        var list = new RevisionList(Enumerable.Range(1, 20).Select(id => Load(id, $"{id}") with { Bytes = 32 << 20 }));
        Assert.Equal(Enumerable.Range(13, 8), list.All.Select(static r => r.Number));
    }

    [Fact]
    public void Lists_OfTwoPartitions_MergeWithoutALoss()
    {
        var common = new RevisionList([Load(1, "a")]);
        var left = common.With(Load(2, "b")).With(Load(5, "d"));
        var right = common.With(Load(3, "c"));
        var merged = new RevisionList([.. right.All, .. left.All]);
        Assert.Equal([(1, "a"), (2, "b"), (3, "c"), (4, "d")], merged.All.Select(static r => (r.Number, r.Content)));
        Assert.Equal(merged.All, new RevisionList([.. left.All, .. merged.All, .. right.All]).All);
    }

    [Fact]
    public void Load_ThatTwoActiveNodesRecord_IsOneRevision()
    {
        var common = new RevisionList([Load(1, "a")]);
        Assert.Equal(
            2, new RevisionList([.. common.With(Load(2, "b")).All, .. common.With(Load(3, "b")).All]).All.Count);
    }

    [Fact]
    public void ListThatAJobRewrites_PushesOutNoWayBack()
    {
        Revision Data(int id, string file) => Load(id, $"{id}") with { IsData = true, Changed = [file] };
        var list = new RevisionList([Load(1, "first"), Data(2, "list"), Load(3, "change"), Data(4, "pem")]);
        for (int id = 5; id <= 500; id++)
        {
            list = list.With(Data(id, "list"));
        }

        Assert.Equal([1, 2, 3, 4, 498, 499, 500], list.All.Select(static r => r.Number));
        Assert.Equal((3, 2), (list.LastChange!.Number, list.Before(list.LastChange)!.Number));
    }

    [Theory]
    [InlineData("a", null)]
    [InlineData("a b", 1)]
    [InlineData("a b a", 2)]
    [InlineData("a b c! b<", 1)]
    [InlineData("a b c! b< d", 4)]
    [InlineData("a c! a<", null)]
    public void Undo_AfterTheseLoads_SkipsWhatWentBack(string loads, int? expected)
    {
        var list = new RevisionList(
            loads.Split(' ').Select((word, i) => Load(i + 1, word[..1]) with
            {
                WentBack = word.EndsWith('!'),
                How = word.EndsWith('<') ? RevisionCause.Rollback : RevisionCause.Reload,
            }));
        Assert.Equal(expected, list.Before(list.LastChange)?.Number);
    }

    [Theory]
    [InlineData(1010, 2, 1)]
    [InlineData(2001, 3, 2)]
    [InlineData(1100, null, null)]
    [InlineData(5, null, null)]
    public void Failure_SoonAfterALoad_NamesItAndTheWayBack(int second, int? suspect, int? wayBack)
    {
        var list = new RevisionList([Load(0, "a"), Load(1000, "b"), Load(2000, "c")]);
        var suspicion = list.Suspect([Start.AddSeconds(second)]);
        Assert.Equal((suspect, wayBack), (suspicion?.Suspect.Number, suspicion?.WayBack));
    }

    [Theory]
    [InlineData(5010, 2)]
    [InlineData(5100, null)]
    public void Failure_SoonAfterALateFirstStart_NamesTheRevision(int second, int? suspect)
    {
        var list = new RevisionList([Load(0, "a"), Load(1000, "b")]);
        list = list.With(list.Current! with { FirstServed = Start.AddSeconds(5000) });
        Assert.Equal(suspect, list.Suspect([Start.AddSeconds(second)])?.Suspect.Number);
    }

    [Fact]
    public void Failure_AfterTheWayBack_AdvisesNoFurtherOne() =>
        Assert.Null(
            new RevisionList([Load(0, "a"), Load(1000, "b"), Load(1020, "a")]).Suspect([Start.AddSeconds(1001)]));

    [Fact]
    public void Store_OfVersionsThatShareAFile_HasItOnceAndGivesEachBack()
    {
        var store = new FileStore(Path.Combine(_root, "files"));
        byte[][] versions = [Pack(("map", "large"), ("cfg", "one"), ("empty", "")),
            Pack(("map", "large"), ("cfg", "two"))];
        string[] names = Array.ConvertAll(versions, version => Keep(store, version));
        Assert.Equal(versions, names.Select(store.Load));
        Assert.Single(Contents(), static text => text == "large");

        store.Prune(new HashSet<string?> { names[1] }, new HashSet<string>());
        Assert.False(store.Has(names[0]));
        Assert.Equal(versions[1], store.Load(names[1]));
        Assert.DoesNotContain("one", Contents());
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute,
            File.GetUnixFileMode(Path.Combine(_root, "files", "revisions")));
    }

    [Fact]
    public void Store_WithADamagedContent_ForgetsTheVersionAndTakesItAgain()
    {
        var store = new FileStore(Path.Combine(_root, "files"));
        byte[] version = Pack(("cfg", "one"));
        string name = Keep(store, version);
        File.WriteAllText(ContentFiles().Single(static file => File.ReadAllText(file) == "one"), "eno");
        Assert.Throws<IOException>(() => store.Load(name));
        Assert.False(store.Has(name));
        Assert.Equal(version, store.Load(Keep(store, version)));
    }

    [Fact]
    public void Key_OnAnUnencryptedRing_IsKeptButNotInTheVersion()
    {
        const string Key = "-----BEGIN PRIVATE KEY-----";
        var store = new FileStore(Path.Combine(_root, "files"));
        string name = Keep(store, Pack(("pem", Key)));
        File.WriteAllText(Path.Combine(_root, "pem"), "replaced");
        Assert.DoesNotContain(Key, Encoding.UTF8.GetString(store.Load(name)));
        Assert.Equal(Key, Encoding.UTF8.GetString(store.Open(name).Items.Single(static i => i.IsSecret).Content!));
    }

    [Fact]
    public void Keys_OfADeletedBalancer_AreRemovedAndOthersStay()
    {
        const string Key = "-----BEGIN PRIVATE KEY-----";
        var store = new FileStore(Path.Combine(_root, "files"));
        byte[] deleted = Pack(("gone.pem", $"{Key} gone"), ("gone.cfg", "an edit"));
        string version = Keep(store, deleted);
        store.Save(deleted);
        string kept = Keep(store, Pack(("kept.pem", $"{Key} kept")));
        string copies = store.KeepCopies(Directory.GetFiles(_root));

        store.Purge(new HashSet<string?> { version }, new HashSet<string?> { kept }, new HashSet<string>(), false);
        var left = Directory.GetFiles(Path.Combine(_root, "files"), "*", SearchOption.AllDirectories);
        Assert.DoesNotContain(left, static file => File.ReadAllText(file).Contains($"{Key} gone"));
        Assert.False(store.Has(version));
        Assert.True(store.Keep(kept));
        Assert.Equal(["gone.cfg", "kept.pem"], Directory.GetFiles(copies + _root).Select(Path.GetFileName).Order());
    }

    private static string Keep(FileStore store, byte[] bytes)
    {
        string version = store.Save(bytes);
        store.Keep(version);
        store.Prune(Directory.GetFiles(Path.GetDirectoryName(store.Contents)!)
            .Select(Path.GetFileNameWithoutExtension).ToHashSet(), new HashSet<string>());
        return version;
    }

    private static Revision Load(int second, string content) =>
        new(second, Start.AddSeconds(second), "n1", RevisionCause.Reload, content) { Version = content };

    private string[] ContentFiles() => Directory.GetFiles(Path.Combine(_root, "files", "revisions", "contents"));

    private List<string> Contents() => [.. ContentFiles().Select(File.ReadAllText)];

    private byte[] Pack(params (string Name, string Text)[] files)
    {
        Array.ForEach(files, file => File.WriteAllText(Path.Combine(_root, file.Name), file.Text));
        return FileSet.Pack([.. files.Select(file => Path.Combine(_root, file.Name))], withKeys: false).ToBytes();
    }
}
