using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cib.Persistence;
using Buoy.Linux.Files;
using Buoy.Membership.Host;

namespace Buoy.Cluster.Tests;

/// <summary>What a released daemon stored (format 1: tests/released/state) opens whole.</summary>
public sealed class ReleasedStateTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("buoy-state-").FullName;

    public ReleasedStateTests()
    {
        string stored = Path.Combine(SharedData.Repository, "tests", "released", "state");
        foreach (string file in Directory.EnumerateFiles(stored, "*", SearchOption.AllDirectories))
        {
            string to = Path.Combine(_folder, Path.GetRelativePath(stored, file));
            Directory.CreateDirectory(Path.GetDirectoryName(to)!);
            File.Copy(file, to);
        }
    }

    [Fact]
    public void Cib_OfFormat1_OpensWhole()
    {
        string folder = Path.Combine(_folder, "cib");
        string stored = File.ReadAllText(Path.Combine(folder, CibStore.FileName));
        var load = new CibStore(folder, DirectorySync.Sync).Load();
        Assert.Empty(load.Messages);
        Assert.True(XNode.DeepEquals(CibDocument.Parse(stored).Root, load.Document!.Root));
        Assert.Empty(load.Document.Validate());
        string[] ids = [.. load.Document.Root.Descendants("primitive").Select(static p => (string)p.Attribute("id")!)];
        Assert.Equal(["d"], ids);
    }

    [Fact]
    public void Cib_OfFormat1_WithADamagedFile_GoesOnWithTheOneBefore()
    {
        string folder = Path.Combine(_folder, "cib");
        File.WriteAllText(Path.Combine(folder, CibStore.FileName), "");
        Assert.Single(new CibStore(folder, DirectorySync.Sync).Load().Document!.Root.Descendants("primitive"));
    }

    [Fact]
    public void RingNumber_OfFormat1_IsGoneOnFrom()
    {
        string text = File.ReadAllText(Path.Combine(_folder, "ringid_1"));
        ulong highest = text.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static l => ulong.Parse(l.Split(' ')[0])).Max();
        Assert.Equal(highest, new RingSeqFile(_folder, 1).Load());
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);
}
