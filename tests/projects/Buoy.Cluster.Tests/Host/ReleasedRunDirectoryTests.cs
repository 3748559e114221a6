using Buoy.Cluster.Controller;
using Buoy.Cluster.Host;
using Buoy.Cluster.Storage;
using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Cluster.Tests;

/// <summary>An upgrade restarts the daemon without a reboot, so it finds the run directory of a release.</summary>
public sealed class ReleasedRunDirectoryTests : IDisposable
{
    private static readonly string Run = Path.Combine(SharedData.Repository, "tests/released/44f5f870/state/run");
    private readonly string _copy = Directory.CreateTempSubdirectory("run").FullName;

    public void Dispose() => Directory.Delete(_copy, recursive: true);

    [Fact]
    public void Parameters_OpenWhole() => Assert.Equal(
        ["lb haproxy [conffile, /run/work/lb/haproxy.cfg]", "vip IPaddr2 [ip, 10.9.0.20]"],
        new ParameterFiles(Run, Assert.Fail).Load()
            .Select(static s => $"{s.Resource.Id} {s.Resource.Type} {s.Parameters.Single()}").Order());

    [Theory]
    [InlineData("44f5f870")]
    [InlineData("f1068cb9")]
    [InlineData("fd56a343")]
    [InlineData("d6e402c7")]
    [InlineData("bc45cb08")]
    [InlineData("6399b30e")]
    [InlineData("73a14406")]
    public void LoadedFiles_OpenWithTheirChecksums(string release)
    {
        string stored = $"{Run.Replace("44f5f870", release)}/balancer-lb.loaded";
        var list = FileList.Read(stored)!;
        Assert.Equal(["/run/work/lb/haproxy.cfg", "/run/work/lb/paths.map"], list.Paths);
        list.Write($"{_copy}/again");
        Assert.Equal(File.ReadAllText(stored), File.ReadAllText($"{_copy}/again"));
    }

    [Fact]
    public void Exits_OfADaemonThatDidNotStop_CountOne()
    {
        using var record = new Faults.ExitRecord(Run.Replace("44f5f870", "33c0b20d"), new ClusterScheduler());
        Assert.Equal(1, record.UncleanExits);
    }

    [Fact]
    public void Watchdog_InTheSameBoot_IsFoundArmed()
    {
        string boot = File.ReadAllText("/proc/sys/kernel/random/boot_id");
        File.WriteAllText($"{_copy}/watchdog", File.ReadAllText($"{Run}/watchdog")[..^boot.Length] + boot);
        using var loop = new EventLoop();
        var device = new Watchdog(50, static () => throw new InvalidOperationException("it must not be opened"));
        Assert.True(new WatchdogKeeper(loop, device, _copy, Assert.Fail).IsLeftArmed);
    }
}
