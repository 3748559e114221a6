using System.Security.Cryptography;
using System.Text;
using Buoy.Agents;
using Buoy.Control;
using Buoy.Features.Apply;
using Buoy.Features.Apply.Sharing;
using Buoy.Linux.Files;

namespace Buoy.Cluster.Tests;

/// <summary>How often a node loads its files to check them, and how it notices that they have changed.</summary>
public sealed class FileCheckTests : IDisposable
{
    /// <summary>Counts its runs, and lists the files that <see cref="Edit"/> has noted.</summary>
    private const string Checker = """
        cd "$(dirname "$0")"; echo run >>runs; cp listed "$BUOY_FILE_LIST"
        if [ -n "$BUOY_CHECK_START" ] && [ -e port-is-taken ]; then echo "[ALERT]    (1) : in use" >&2; exit 1; fi
        """;

    private static readonly FileRequest Request = new() { ExpectedAddresses = ["192.0.2.1"] };

    private readonly string _root = Directory.CreateTempSubdirectory("checks").FullName;
    private readonly BalancerSetup _setup;
    private readonly FileTools _tools;

    public FileCheckTests()
    {
        Directory.CreateDirectory(In("etc"));
        File.WriteAllText(In("check"), Checker);
        File.WriteAllText(In("runs"), "");
        (_setup, _tools) = (new("lb", ["/bin/sh", In("check")], ["-f", Config], In("loaded")), new FileTools(_root));
        Edit("old");
    }

    private string Config => In("etc/haproxy.cfg");

    private int Runs => File.ReadAllLines(In("runs")).Length;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Apply_OnTheNodeThatPacks_ChecksOnce()
    {
        _tools.CheckAhead(_setup, FileInstaller.StageVariables(Request));
        Assert.Equal([Config], _tools.Check(_setup).Files.Paths);
        Installer("old").Rehearse(Request);
        var installer = Installer("old");
        Assert.Equal((0, true, 1), (installer.Install(), installer.IsChecked, Runs));
    }

    [Fact]
    public void Stage_ASecondTime_LooksAtThePortsAgain()
    {
        _tools.CheckAhead(_setup, FileInstaller.StageVariables(Request));
        Installer("old").Rehearse(Request);
        File.WriteAllText(In("port-is-taken"), "");
        Assert.Contains("in use", Assert.Throws<IOException>(() => Installer("old").Rehearse(Request)).Message);
        Assert.False(_tools.HasPassedStart(_setup, ""));
    }

    [Fact]
    public void Stage_WithOtherAddressesThanThePack_ChecksAgain()
    {
        _tools.CheckAhead(_setup, FileInstaller.StageVariables(new FileRequest()));
        Installer("old").Rehearse(Request);
        Assert.Equal(2, Runs);
    }

    [Theory]
    [InlineData("new", false, 0)]
    [InlineData("another", false, 1)]
    [InlineData("new", true, 1)]
    public void Install_AfterAStage_ChecksOnlyWhatThatHasNot(string content, bool isEdited, int checks)
    {
        Installer("new").Rehearse(Request);
        if (isEdited)
        {
            Edit("edited meanwhile");
        }

        var installer = Installer(content);
        _ = installer.Present;
        int before = Runs;
        Assert.Equal((1, true, checks), (installer.Install(), installer.IsChecked, Runs - before));
    }

    [Fact]
    public void Survey_AfterAReload_TakesTheBalancersListForACheck()
    {
        var survey = new FileSurvey(_setup, _tools);
        foreach (string content in (string[])["first", "the second"])
        {
            Edit(content);
            File.Copy(In("listed"), In("loading"));
            File.Move(In("loading"), _setup.LoadedList, overwrite: true);
            Assert.NotNull(survey.Look().Digests);
        }

        Assert.Equal((null, 0), (_tools.Check(_setup).Problem, Runs));
    }

    [Theory]
    [InlineData(500, "in place", 5)]
    [InlineData(3000, "in place", 10)]
    [InlineData(99, "in place", 1)]
    [InlineData(500, "configuration", 1)]
    [InlineData(500, "removed", 1)]
    public void Poll_OfManyFiles_SeesAChangeOfTheLastOne(int count, string change, int polls)
    {
        var list = new FileList();
        string[] paths = [.. Enumerable.Range(0, count).Select(i => In($"etc/{i:0000}"))];
        Array.ForEach(paths, path => File.WriteAllText(path, ""));
        Array.ForEach(paths, path => list.Add(path));
        var poll = new FilePoll(list, change == "configuration" ? [paths[^1]] : []);
        Assert.False(poll.HasChanged());

        // A directory's ctime has the resolution of the kernel's tick.
        Thread.Sleep(change == "removed" ? 20 : 0);
        File.AppendAllText(paths[^1], "changed");
        if (change == "removed")
        {
            File.Delete(paths[^1]);
        }

        Assert.Equal(polls, Enumerable.Range(1, 99).First(_ => poll.HasChanged()));
        Assert.True(poll.HasChanged());
    }

    private string In(string name) => Path.Combine(_root, name);

    private void Edit(string content)
    {
        AtomicFile.Write(Config, content, AtomicFile.OwnerOnly);
        var list = new FileList();
        list.Add(Config);
        list.Write(In("listed"));
    }

    private FileInstaller Installer(string content)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(content);
        var item = new FileItem(Config, FileKind.File, Convert.ToHexStringLower(SHA256.HashData(bytes)),
            AtomicFile.OwnerOnly, Content: bytes);
        return new(new FileSet([item]), _setup, [In("etc")], LocalFiles.None, new FileStore(In("store")), _tools);
    }
}
