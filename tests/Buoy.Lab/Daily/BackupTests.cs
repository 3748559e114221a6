using Buoy.Backups;
using Buoy.Lab;

namespace Buoy.LabTests;

public sealed class BackupTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("backup").FullName;

    public BackupTests() => Sh("mkdir etc live; mkdir -m 700 archive; echo key >archive/1; echo other >archive/2; "
        + "ln -s ../archive/1 live/pem; ln -s $PWD/live/pem etc/site; ln -s . etc/loop");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Archive_HasWhatLinksLeadTo_AndTheModesAboveIt()
    {
        var items = BackupArchive.Read(new MemoryStream(Archive())).Items.ToDictionary(static i => i.Path);
        Assert.Equal("../archive/1", items[$"{_root}/live/pem"].Link);
        Assert.Equal("key\n"u8, items[$"{_root}/archive/1"].Content!);
        Assert.Equal((UnixFileMode)0b111_000_000, items[$"{_root}/archive"].Permissions.Mode);
        Assert.DoesNotContain($"{_root}/archive/2", items.Keys);
    }

    [Fact]
    public void Archive_ThatIsCutOff_IsRefused()
    {
        byte[] whole = Archive();
        Assert.Throws<FormatException>(() => BackupArchive.Read(new MemoryStream(whole[..(whole.Length * 2 / 3)])));
    }

    [Fact]
    public void Archive_OfTar_OpensWhole_AndOneOfALaterFormatIsRefused()
    {
        Sh("ln archive/1 hard; tar -czf old archive/1 hard; echo format 2 >buoy-backup; tar -czf new buoy-backup");
        using FileStream old = File.OpenRead($"{_root}/old"), later = File.OpenRead($"{_root}/new");
        Assert.Equal([("/archive/1", 4), ("/hard", 4)],
            BackupArchive.Read(old).Items.Select(static i => (i.Path, i.Content!.Length)));
        Assert.Contains("format 2", Assert.Throws<FormatException>(() => BackupArchive.Read(later)).Message);
    }

    [Theory]
    [InlineData("gnu")]
    [InlineData("pax")]
    public void Archive_WithASparseEntry_IsRefused(string format)
    {
        Sh($"truncate -s 1M holes; tar --format {format} -Sczf sparse holes");
        using var file = File.OpenRead($"{_root}/sparse");
        Assert.Throws<FormatException>(() => BackupArchive.Read(file));
    }

    [Fact]
    public void Archive_WithANulInAPath_IsRefused()
    {
        using var bytes = new MemoryStream();
        BackupArchive.Write(bytes, new([new("/a\0b", new(0, "root", "root"), [])], new Dictionary<string, string>()));
        Assert.Throws<FormatException>(() => BackupArchive.Read(new MemoryStream(bytes.ToArray())));
    }

    [Fact]
    public void Restore_NamesTheDirectoryThatALinkReplaces_AndRefusesOneInAFilesPlace()
    {
        Sh("mkdir -p here/inner");
        var (link, warnings) = (new BackupItem($"{_root}/here", new(0, "", ""), null, "live"), new List<string>());
        Assert.Throws<IOException>(() => new RestorePlan([link with { Content = [], Link = null }]));
        new RestorePlan([link]).Run($"{_root}/aside", warnings.Add);
        Assert.Contains("here.before-restore", Assert.Single(warnings));
        Assert.True(Directory.Exists($"{_root}/here.before-restore/inner"));
    }

    private byte[] Archive()
    {
        var files = new BackupFiles { Owners = static _ => [] };
        files.AddWhole([_root + "/etc"]);
        using var bytes = new MemoryStream();
        BackupArchive.Write(bytes, new(files.Items, files.Packages));
        return bytes.ToArray();
    }

    private void Sh(string script) => LabProcess.Run(["sh", "-ec", $"cd {_root}; {script}"]).Require(script);
}
