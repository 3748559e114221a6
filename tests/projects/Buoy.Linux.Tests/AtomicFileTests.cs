using Buoy.Linux.Files;

namespace Buoy.Linux.Tests;

public sealed class AtomicFileTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("buoy-atomic-").FullName;

    private string Target => Path.Combine(_directory, "file");

    [Fact]
    public void Write_ThatFailsHalfway_KeepsTheOldContent()
    {
        AtomicFile.Write(Target, "old");
        Assert.Throws<IOException>(() => AtomicFile.Write(Target, static file =>
        {
            file.Write("ne"u8);
            throw new IOException("the disk is full");
        }));
        Assert.Equal("old", File.ReadAllText(Target));
    }

    [Fact]
    public void Write_OverALeftoverLink_NeitherFollowsItNorKeepsItsMode()
    {
        string other = Path.Combine(_directory, "other");
        File.WriteAllText(other, "other");
        File.CreateSymbolicLink(Target + ".new", other);
        AtomicFile.Write(Target, "secret", AtomicFile.OwnerOnly, flush: true);
        Assert.Equal(("secret", "other"), (File.ReadAllText(Target), File.ReadAllText(other)));
        Assert.Equal(AtomicFile.OwnerOnly, File.GetUnixFileMode(Target));
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);
}
