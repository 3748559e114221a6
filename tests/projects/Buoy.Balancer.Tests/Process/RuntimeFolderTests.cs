using Buoy.Linux.Processes;

namespace Buoy.Balancer.Tests.RealProcess;

/// <summary>/run is empty after a boot: the balancer makes the folders that it needs there.</summary>
public sealed class RuntimeFolderTests : IDisposable
{
    private const int NoSuchFolder = 1;
    private readonly string _folder = "/run/buoy-test-" + Guid.NewGuid().ToString("N")[..8];

    public RuntimeFolderTests() =>
        Assert.SkipUnless(ProcessControl.EffectiveUser == 0, "folders in /run need root");

    public void Dispose()
    {
        if (Directory.Exists(_folder))
        {
            Directory.Delete(_folder, recursive: true);
        }
    }

    [Theory]
    [InlineData("-db")]
    [InlineData("-W")]
    [InlineData("-D")]
    public void Start_AfterABoot_MakesFoldersAsDebiansPackage(string mode)
    {
        using var stage = MasterStage.Ours();
        WriteConfig(stage);
        var p = stage.Start(mode, pidFile: false);
        string pidFile = $"{_folder}/pids/main";
        if (mode == "-D")
        {
            Assert.EndsWith("exit 0", stage.End(p));
            stage.Adopt(int.Parse(File.ReadAllText(pidFile)));
        }

        string admin = $"{_folder}/sockets/admin.sock";
        Assert.True(SpinWait.SpinUntil(() => File.Exists(admin) && Directory.Exists($"{_folder}/root"), 30_000),
            string.Join('\n', stage.Lines()));
        string owner = ProcessAccounts.FindUser("haproxy") is null ? "4242 4243" : "haproxy haproxy";
        string format = ProcessAccounts.FindUser("haproxy") is null ? "%a %u %g" : "%a %U %G";
        Assert.Equal($"2775 {owner}\n", Stat($"{_folder}/sockets", format));
        Assert.Equal($"2775 {owner}\n", Stat($"{_folder}/binds", format));
        Assert.Equal("755 root root\n", Stat($"{_folder}/root", "%a %U %G"));
        Assert.Equal(mode != "-db", Directory.Exists($"{_folder}/pids"));
    }

    [Fact]
    public void Check_OfAFile_MakesNothing()
    {
        using var stage = MasterStage.Ours();
        WriteConfig(stage);
        Assert.EndsWith("exit 0", stage.End(stage.Start("-c")));
        Assert.False(Directory.Exists(_folder));
    }

    [Fact]
    public void Start_WithAFolderElsewhere_FailsWithItsPlace()
    {
        using var stage = MasterStage.Ours();
        stage.WriteConfig($"stats socket {stage.Folder}/nosuch/admin.sock");
        string end = stage.End(stage.Start("-db"));
        Assert.Contains("cannot bind UNIX socket (No such file or directory) [DIR/nosuch/admin.sock]", end);
        Assert.EndsWith($"exit {NoSuchFolder}", end);
    }

    private void WriteConfig(MasterStage stage)
    {
        stage.WriteConfig($"""
            stats socket {_folder}/sockets/admin.sock mode 660 level admin
             chroot {_folder}/root
             pidfile {_folder}/pids/main
             uid 4242
             gid 4243
            """);
        File.AppendAllText(stage.Config, $"frontend fu\n bind {_folder}/binds/in.sock\n default_backend bb\n");
    }

    private static string Stat(string path, string format)
    {
        using var p =
            System.Diagnostics.Process.Start(new System.Diagnostics.ProcessStartInfo("stat", ["-c", format, path])
        {
            RedirectStandardOutput = true,
        })!;
        return p.StandardOutput.ReadToEnd();
    }
}
