using Buoy.Features.Demo.Lab;
using Buoy.Features.Machine;

namespace Buoy.Integration.Tests;

/// <summary>What <c>buoy install</c> lays works from there.</summary>
public sealed class InstallTests
{
    [Fact]
    public void Install_ForAPackage_NamesThePrefixAndNotTheStagingFolder()
    {
        string program = LabCluster.Binary();
        string staging = Directory.CreateTempSubdirectory("buoy-install-").FullName;
        try
        {
            string[] install = [program, "install", "--prefix", "/usr", "--destdir", staging];
            LabProcess.Run(install, null, 60_000).Require("install");
            string prefix = staging + "/usr";
            Assert.Contains(
                "3.2", LabProcess.Run([$"{prefix}/sbin/haproxy", "-v"], null, 60_000).Require("haproxy -v").Output);
            Assert.StartsWith("HTTP/1.0 503", File.ReadAllText($"{prefix}/share/buoy/errors/503.http"));
            Assert.StartsWith("HTTP/1.0 503", File.ReadAllText($"{staging}/etc/haproxy/errors/503.http"));
            Assert.True(Directory.Exists($"{staging}/etc/corosync") && Directory.Exists($"{staging}/var/lib/haproxy"));
            string[] units = [.. Directory.GetFiles($"{prefix}/lib/systemd/system").Order(StringComparer.Ordinal)];
            Assert.Equal(
                ["buoy-balancer.service", "buoy-console.service", "buoy-metrics.service", "buoy-witness.service",
                    "buoy.service", "corosync.service", "haproxy.service", "pacemaker.service"],
                units.Select(Path.GetFileName));
            Assert.All(units, u => Assert.DoesNotContain(staging, File.ReadAllText(u)));
            Assert.All(units, u => Assert.Matches("ExecStart=@?/usr/bin/buoy ", File.ReadAllText(u)));

            // A second time nothing is written: no unit "changed on disk", no program that runs is replaced.
            string[] files = [.. Directory.GetFiles(staging, "*", SearchOption.AllDirectories)];
            var before = files.Select(File.GetLastWriteTimeUtc).ToArray();
            LabProcess.Run(install, null, 60_000).Require("install again");
            Assert.Equal(before, files.Select(File.GetLastWriteTimeUtc));
        }
        finally
        {
            Directory.Delete(staging, recursive: true);
        }
    }

    [Theory]
    [InlineData("ring", "# corosync.service is another name of this unit.", "bin/buoy cluster\n")]
    [InlineData("corosync", "Requires=corosync.service", "bin/buoy cluster --engine corosync\n")]
    public void Install_ForAnEngine_RelatesTheUnitToCorosync(string engine, string relation, string command)
    {
        string program = LabCluster.Binary();
        string staging = Directory.CreateTempSubdirectory("buoy-install-").FullName;
        try
        {
            LabProcess.Run([program, "install", "--prefix", "/usr", "--destdir", staging, "--engine", engine], null,
                60_000).Require("install");
            string unit = File.ReadAllText($"{staging}/usr/lib/systemd/system/buoy.service");
            Assert.Contains($"\n{relation}\n", unit);
            Assert.Contains(command, unit);
            Assert.Equal(engine == "ring", File.Exists($"{staging}/usr/lib/systemd/system/corosync.service"));
            foreach (string line in (string[])["Wants=dbus.service", "After=resource-agents-deps.target",
                "EnvironmentFile=-/etc/default/sbd", "EnvironmentFile=-/etc/sysconfig/sbd", "LimitNOFILE=1024:524288"])
            {
                Assert.Contains($"\n{line}\n", unit);
            }
        }
        finally
        {
            Directory.Delete(staging, recursive: true);
        }
    }

    [Fact]
    public void Install_BesideAnotherProgramsUnit_ConflictsWithItAndLeavesItsName()
    {
        var items = Install.InstallList.All("/usr/local", InstallPart.All, onCorosync: false,
            ["corosync.service", "haproxy.service"]).ToLookup(i => Path.GetFileName(i.Path), i => i.Text);
        Assert.Contains("\nConflicts=corosync.service\n", items["buoy.service"].Single());
        Assert.Contains("\nConflicts=haproxy.service\n", items["buoy-balancer.service"].Single());
        Assert.Empty(items["corosync.service"].Concat(items["haproxy.service"]));
        Assert.Equal(["buoy.service"], items["pacemaker.service"]);
    }

    /// <summary>
    /// A machine that never had the packages: its /etc and /var are copies in a namespace of their own.
    /// </summary>
    [Fact]
    public void Install_OnABareMachine_MakesWhatTheExampleNeeds() => InstallOnABareMachine([], LabCluster.Binary(),
        Path.Combine(SharedData.Repository, "examples", "seed"));

    [Fact]
    public void Install_FromACheckoutBelowVar_MakesWhatTheExampleNeeds() =>
        InstallOnABareMachine(MovedCheckout.To("/var/tmp"), "/var/tmp/buoy", "/var/tmp/seed");

    private static void InstallOnABareMachine(string[] prefix, string program, string example)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "adding users needs root");
        string folder = Directory.CreateTempSubdirectory("buoy-install-").FullName;
        const string Script = """
            set -e
            mkdir $1/etc $1/var; cp /etc/passwd /etc/group /etc/ld.so.cache /etc/login.defs /etc/nsswitch.conf $1/etc/
            mkdir $1/var/lib $1/var/log; touch $1/etc/shadow $1/etc/gshadow
            sed -i '/^haproxy:/d; /^haclient:/d' $1/etc/passwd $1/etc/group
            cp "$2" $1/buoy; cp "$3/haproxy.cfg" $1/ # the mounts may cover the checkout
            mount --bind $1/etc /etc; mount --bind $1/var /var; mount -t tmpfs run /run
            $1/buoy install --prefix $1/usr
            $1/usr/sbin/corosync-keygen; stat -c '%a %s' /etc/corosync/authkey
            cp $1/haproxy.cfg /etc/haproxy/; $1/usr/sbin/haproxy -c -f /etc/haproxy/haproxy.cfg
            getent group haclient; getent passwd haproxy
            units=$1/usr/lib/systemd/system
            ! command -v systemd-analyze || systemd-analyze verify $units/*.service 2>&1 | sed 's/^/verify: /'
            $1/usr/bin/buoy uninstall; find $1/usr -type f -o -type l | sed 's/^/left: /'
            ls /etc/haproxy/haproxy.cfg /etc/corosync/authkey
            """;
        try
        {
            var r = LabProcess.Run(
                [.. prefix, "unshare", "-m", "sh", "-c", Script, "sh", folder, program, example], null, 60_000);
            Assert.True(r.Status == 0, r.Output + r.Errors);
            Assert.Contains("\n400 256\n", r.Output);
            Assert.Contains("Configuration file is valid", r.Output);
            Assert.DoesNotMatch($"verify: .*{folder}", r.Output);
            Assert.DoesNotContain("left: ", r.Output);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
