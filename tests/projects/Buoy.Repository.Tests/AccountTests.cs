namespace Buoy.Repository.Tests;

/// <summary>
/// Users and groups may come from elsewhere than files (nsswitch.conf(5)): only the C library knows them all.
/// </summary>
public sealed class AccountTests
{
    [Fact]
    public void Sources_AskTheCLibraryForUsersAndGroups()
    {
        string src = Path.Combine(RoomTests.Root(), "src");
        var readers = Directory.EnumerateFiles(src, "*.cs", SearchOption.AllDirectories)
            .Where(
                f => !f.Contains("/obj/", StringComparison.Ordinal) && !f.Contains("/Lab/", StringComparison.Ordinal))

            // A backup names these files only to leave them out.
            .Where(static f => Path.GetFileName(f) != "BackupFiles.cs")
            .Where(f => File.ReadAllText(f) is var text
                && (text.Contains("\"/etc/passwd", StringComparison.Ordinal)
                    || text.Contains("\"/etc/group", StringComparison.Ordinal)));
        Assert.Empty(readers);
    }
}
