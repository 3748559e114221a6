using System.Security.Cryptography;
using System.Text;
using Buoy.Features.Apply;
using Buoy.Features.Apply.Sharing;
using Buoy.Linux.Files;

namespace Buoy.Features.Tests;

/// <summary>What a node makes of files that another member sends.</summary>
public sealed class FileInstallerTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("files").FullName;
    private readonly List<string> _log = [];
    private LocalFiles _local = LocalFiles.None;

    public FileInstallerTests() => Directory.CreateDirectory(In("etc"));

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Install_OfAKeyInANewDirectory_KeepsItsModeAndLeavesNothingElse()
    {
        var key = Item("etc/certs/a.pem", "PRIVATE KEY") with { Mode = UnixFileMode.UserRead };
        Assert.Equal(1, Installer(key).Install());
        Assert.Equal(UnixFileMode.UserRead, File.GetUnixFileMode(In("etc/certs/a.pem")));
        Assert.Equal([In("etc/certs/a.pem")], Directory.GetFiles(In("etc"), "*", SearchOption.AllDirectories));
    }

    [Theory]
    [InlineData("outside")]
    [InlineData("etcetera/file")]
    [InlineData("etc/up/outside")]
    [InlineData("etc/link")]
    public void Install_OfAPathThatLeadsOutside_WritesNothingAtAll(string path)
    {
        File.CreateSymbolicLink(In("etc/up"), "..");
        File.CreateSymbolicLink(In("etc/link"), In("outside"));
        var e = Assert.Throws<IOException>(() => Installer(Item("etc/good", "x"), Item(path, "x")).Install());
        Assert.Contains($"{In(path)} differs, but is outside", e.Message);
        Assert.False(File.Exists(In("outside")) || File.Exists(In("etc/good")));
    }

    [Theory]
    [InlineData("/etc/haproxy/../shadow")]
    [InlineData("relative")]
    public void Read_OfAPathThatIsNotPlain_IsRefused(string path) => Assert.Throws<IOException>(() =>
        FileSet.Read(new FileSet([new FileItem(path, FileKind.Absent)]).ToBytes()));

    [Fact]
    public void Difference_OfKeysAndOfFilesOutside_ShowsNoContent()
    {
        AtomicFile.Write(In("etc/a.pem"), "PRIVATE KEY hidden", AtomicFile.OwnerOnly);
        File.WriteAllText(In("outside"), "hidden");
        Assert.Equal($"{In("etc/a.pem")} differs on n2\n{In("outside")} differs on n2\n",
            Installer(Item("etc/a.pem", "x"), Item("outside", "x")).Difference("n2"));
    }

    [Fact]
    public void Pack_WithoutKeys_LeavesPrivateKeysAndTicketKeysOut()
    {
        File.WriteAllText(In("key"), "-----BEGIN EC PRIVATE KEY-----\n");
        File.WriteAllText(In("tickets"), Convert.ToBase64String(new byte[80]) + "\n");
        File.WriteAllText(In("map"), "a b\n");
        var set = FileSet.Pack([In("key"), In("tickets"), In("map")], withKeys: false);
        Assert.Equal([false, false, true], set.Items.Select(i => i.Content is not null));
    }

    [Fact]
    public void Read_OfFormat1_OpensWhole()
    {
        var item = Assert.Single(FileSet.Read(Convert.FromHexString("01000000022F61000164A4090000000100000078")).Items);
        Assert.Equal(new FileItem("/a", FileKind.File, "d", (UnixFileMode)0b110_100_100), item with { Content = null });
        Assert.Equal("x"u8, item.Content!);
    }

    [Fact]
    public void Install_LogsEachChange()
    {
        File.WriteAllText(In("etc/same"), "x");
        File.WriteAllText(In("etc/old"), "x");
        Installer(Item("etc/same", "x"), Item("etc/new", "x"), new FileItem(In("etc/old"), FileKind.Absent)).Install();
        Assert.Equal([$"wrote {In("etc/new")}", $"removed {In("etc/old")}"], _log);
    }

    [Fact]
    public void Install_KeepsACopy_OfWhatNoUndoBringsBack()
    {
        Array.ForEach(["served", "edited"], name => File.WriteAllText(In($"etc/{name}"), name));
        string? kept = Installer(Item("etc/served", "x"), Item("etc/edited", "x"))
            .KeepEdits(item => item.Digest == Item("etc/served", "served").Digest);
        string copy = Assert.Single(Directory.GetFiles(In("store/replaced"), "*", SearchOption.AllDirectories));
        Assert.EndsWith(copy, kept);
        Assert.Equal("edited", File.ReadAllText(copy));
    }

    [Theory]
    [InlineData("d/own.cfg", "mine")]
    [InlineData("x, d/o*.cfg", "mine")]
    [InlineData("x d/", "mine")]
    [InlineData("d/own", "theirs")]
    public void Install_LeavesLocalFilesAlone(string patterns, string content)
    {
        _local = new LocalFiles(patterns, In("etc"));
        Directory.CreateDirectory(In("etc/d"));
        File.WriteAllText(In("etc/d/own.cfg"), "mine");
        File.CreateSymbolicLink(In("etc/link"), "d/own.cfg");
        string[] names = ["etc/d/own.cfg", "etc/link", "etc/shared"];
        Installer([.. names.Select(name => Item(name, "theirs"))]).Install();
        Assert.Equal([content, content, "theirs"], names.Select(name => File.ReadAllText(In(name))));
    }

    [Fact]
    public void Pack_WithLocalFiles_GivesReadersOfFormat1NoDirectoryToEmpty()
    {
        File.WriteAllText(In("etc/own"), "x");
        var set = new LocalFiles("own", In("etc")).PackShared([In("etc"), In("etc/own")], withKeys: true);
        Assert.Empty(set.Items);
        Assert.Equal([new FileItem(In("etc"), FileKind.Directory)], FileSet.Read(set.ToBytes()).Items);
    }

    [Fact]
    public void LoadedFiles_AreComparedByContent()
    {
        Array.ForEach(["edited", "rewritten", "dropped"], name => File.WriteAllText(In(name), "x"));
        var loaded = Listed("etc", "edited", "rewritten", "dropped");
        AtomicFile.Write(In("rewritten"), "x");
        Array.ForEach(["edited", "etc/added"], name => File.WriteAllText(In(name), "y"));
        Assert.Equal([In("edited"), In("etc/added"), In("dropped")],
            Listed("etc", "edited", "rewritten", "etc/added", "absent").ChangedSince(loaded));
    }

    private string In(string name) => Path.Combine(_root, name);

    private FileItem Item(string name, string text) => new(In(name), FileKind.File,
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text))), AtomicFile.OwnerOnly,
        Content: Encoding.UTF8.GetBytes(text));

    private FileInstaller Installer(params FileItem[] items) =>
        new(new FileSet(items), [In("etc")], _local, new FileStore(In("store")), new FileTools(_root))
        {
            Log = _log.Add,
        };

    private FileList Listed(params string[] names)
    {
        var list = new FileList();
        Array.ForEach(names, name => list.Add(In(name)));
        list.Write(In("list"));
        return FileList.Read(In("list"))!;
    }
}
