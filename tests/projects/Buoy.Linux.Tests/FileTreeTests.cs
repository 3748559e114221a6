using Buoy.Linux.Files;

namespace Buoy.Linux.Tests;

public sealed class FileTreeTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("tree").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Loader_GetsTheTree_WhateverTheDiskHas(bool isDirectoryDeleted)
    {
        Directory.CreateDirectory(In("certs"));
        Array.ForEach(["certs/a", "certs/draft", "certs/a.key", "certs/acme"], name =>
            File.WriteAllText(In(name), "disk"));
        File.WriteAllText(In("stored"), "committed");
        string index = Write(new()
        {
            [In("certs")] = new(TreeKind.Directory),
            [In("certs/a")] = new(TreeKind.File, "stored"),
            [In("certs/a.key")] = new(TreeKind.Absent),
            [In("certs/acme")] = new(TreeKind.Live),
        });
        if (isDirectoryDeleted)
        {
            Directory.Delete(In("certs"), recursive: true);
        }

        var seen = ReferencedFiles.Record(new FileList(), index, () => (
            ReferencedFiles.IsDirectory(In("certs")),
            string.Join(' ', ReferencedFiles.GetFiles(In("certs/")).Select(Path.GetFileName).Order()),
            ReferencedFiles.ReadAllText(In("certs/a")), ReferencedFiles.Exists(In("certs/a.key"))));
        Assert.Equal((true, isDirectoryDeleted ? "a" : "a acme", "committed", false), seen);
    }

    [Fact]
    public void Index_OfFormat1_OpensWhole()
    {
        File.WriteAllText(In("index"), "buoy tree 1\0../contents\0v\0c\0/a b\nc\0f 1 7 9 some name\0/d\0d 0 0 0 \0");
        var tree = FileTree.Read(In("index"));
        Assert.Equal(new(TreeKind.File, "some name") { IsOwn = true, Checksum = 7, ChangedAt = 9 }, tree["/a b\nc"]);
        Assert.Equal(("v", "c", TreeKind.Directory), (tree.Version, tree.Content, tree["/d"]!.Kind));
        Assert.Equal(Path.GetFullPath(In("../contents/some name")), tree.SourceOf("/a b\nc"));
        Assert.Equal(File.ReadAllBytes(In("index")), tree.ToBytes(In("index")));
    }

    [Theory]
    [InlineData("")]
    [InlineData("buoy tree 2\0.\0\0\0")]
    [InlineData("buoy tree 1\0.\0\0\0/a\0")]
    [InlineData("buoy tree 1\0.\0\0\0/a\0x 0 0 0 \0")]
    public void DamagedIndex_IsNeverReplacedByTheDisk(string text)
    {
        File.WriteAllText(In("index"), text);
        Assert.Throws<IOException>(() => ReferencedFiles.Record(null, In("index"), static () => true));
    }

    private string In(string name) => Path.Combine(_root, name);

    private string Write(Dictionary<string, TreeEntry> entries)
    {
        File.WriteAllBytes(In("index"), new FileTree(entries).ToBytes(In("index")));
        return In("index");
    }
}
