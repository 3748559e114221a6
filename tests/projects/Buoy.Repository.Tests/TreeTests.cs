using System.Text.RegularExpressions;

namespace Buoy.Repository.Tests;

/// <summary>A directory can be taken in at a glance, and what has a shared helper is not written again.</summary>
public sealed class TreeTests
{
    private const int MostFiles = 45;

    [Fact]
    public void Directories_OfTheRepository_HaveFewFiles() => Assert.Empty(
        RepositoryFiles.Below(SharedData.Repository).CountBy(static f => Path.GetDirectoryName(f)!)
            .Where(static d => d.Value > MostFiles).Select(static d => d.Key).Order());

    /// <summary>The listed files are the helper, and those whose job is another although they look alike.</summary>
    [Theory]
    [InlineData(@"File\.Move\(", "AtomicFile",
        "BalancerLauncher", // another process has written the file
        "TrafficStore", // a damaged file is set aside
        "ServedTrees", // the name is the content, so that a full disk cannot stop the change
        "CibStore", // two files that change together, with a backup, in a project without system calls
        "FileInstaller", // all files of a version are on the disk before the first is renamed
        "SupervisorSockets",
        "DaemonListener", "ListenerSocket", "ControlServer", "ServiceServer", // they rename sockets
        "RingFile", "RelayedRequests", "SitePlan", // they keep the former file as a backup
        "InitCommand", "JoinCommand", "InstallCommand", "UninstallCommand")] // they keep or restore a backup
    [InlineData(@"(?i)\bsig(hup|int|quit|kill|usr[12]|term) = \d", "ProcessControl")]
    [InlineData("(?<!self)/cmdline", "ProcessArguments")]
    [InlineData(@"\+ 3\) & ~3", "NetlinkFrame")]
    public void Code_ThatHasAHelper_IsNotRepeated(string pattern, params string[] files)
    {
        string src = Path.Combine(SharedData.Repository, "src");
        Assert.Equal(files.Order(), RepositoryFiles.Below(src)
            .Where(f => f.EndsWith(".cs", StringComparison.Ordinal)
                && Regex.IsMatch(File.ReadAllText(Path.Combine(src, f)), pattern))
            .Select(Path.GetFileNameWithoutExtension).Order());
    }
}
