using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests;

/// <summary>Daemons that start with systemd's soft limit of 1024 open files, and some that cannot raise it.</summary>
public sealed class DescriptorTests
{
    private const string Daemon = "$(cat /run/buoy/cluster.pid)", TooLow = "open files is too low";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void MoreThan1024Listeners_ThePairFailsOver(bool isLimitLow)
    {
        using var c = new SmokeCluster("\nglobal\n nbthread 4\nlisten many\n bind :9001-9300\n",
            isLimitLow ? lab => Limit(lab, 1024) : null);
        c.World.Crash(c.Active);
        c.AwaitServedBy(c.Passive);
        string killed = c.Lab.BalancerPid(c.Passive);
        c.World.Signal(c.Passive, "KILL", killed);
        c.Await(() => Sh(c.Lab, c.Passive, "cat /run/haproxy.pid || true") is not "" and var pid && pid != killed,
            "another balancer runs");
        c.AwaitServedBy(c.Passive);
        Assert.DoesNotContain("Too many", c.Lab.Log(c.Passive));
        Assert.Equal(isLimitLow, c.Lab.Log(c.Passive).Contains(TooLow, StringComparison.Ordinal));
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void PausedDownloads_BeyondALowLimit_AllComplete()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "connection protection needs root");
        string host = $"{LabNetwork.Seed.Client}";
        string script = $"{SharedData.Repository}/tests/projects/Buoy.Integration.Tests/Limits/paused_downloads.py";
        Process load = null!;
        using var c = new SmokeCluster($"\ndefaults\nlisten files\n bind :7001\n server s {host}:8001\n", lab =>
        {
            Limit(lab, 512);
            load = lab.World.StartInHost("client", ["python3", script, $"{lab.World.Network.Vip}", "400"]);
            Assert.Equal("listening", load.StandardOutput.ReadLine());
        });
        load.StandardInput.WriteLine();
        Assert.Equal("paused", load.StandardOutput.ReadLine());
        c.Await(() => c.Lab.Log(c.Active).Contains(TooLow, StringComparison.Ordinal), "hand-overs stop");
        c.AwaitServedBy(c.Active);
        load.StandardInput.WriteLine();
        Assert.Equal("400 complete", load.StandardOutput.ReadLine());
    }

    [Fact]
    public void Daemon_RaisesItsLimit_AndAnAgentHasTheOriginalOne()
    {
        using var c = Alone();
        c.World.InNode(c.First, ["sh", "-ec", "mount -t tmpfs t /etc/init.d; cd /etc/init.d; cat >slow; chmod +x slow"],
            "#!/bin/sh\necho $$ >/run/agent\nexec sleep 600\n").Require("agent");
        c.Configure("property stonith-enabled=false\nprimitive slow lsb:slow op monitor interval=9 timeout=600\n"
            + "commit\n");
        Assert.Matches(@"open files +(\d+) +\1 ", Sh(c, c.First, $"cat /proc/{Daemon}/limits"));
        c.WaitFor(() => Regex.IsMatch(Sh(c, c.First, "cat /proc/$(cat /run/agent)/limits || true"), "files +1024 "),
            "the agent has 1024");
    }

    [Fact]
    public void NoDescriptorIsFree_AToolWaitsWithoutASpin_AndIsServedAfterwards()
    {
        using var c = Alone();
        long began = Environment.TickCount64;
        Limit(c, 3);
        Sh(c, c.First, $"'{c.Program}' crm_mon -1 >/run/status 2>&1 &");
        AwaitPacedRetries(c, "accept: Too many open files", began);
        Limit(c, 1024);
        c.AwaitAllOnline();
    }

    [Fact]
    public void RingNumberCannotBeWritten_TheNodeSaysSo_AndFormsRingsAllTheSame()
    {
        using var c = LabCluster.Bare();
        c.StartDaemons();
        c.AwaitAllOnline();
        Sh(c, c.First, "mount --bind -o ro /var/lib/corosync /var/lib/corosync");
        c.World.Crash(c.Second);
        c.WaitFor(() => Sh(c, c.First, "cat /var/log/corosync/corosync.log").Contains("ring: cannot write"), "a log");
        c.World.Boot(c.Second);
        c.World.StartDaemon(c.Second);
        c.AwaitAllOnline();
    }

    [Fact]
    public void StandardErrorIsOnAFullDisk_TheDaemonRuns()
    {
        using var c = LabCluster.Bare(nodes: 1);
        Sh(c, c.First, "sed -i '/to_stderr/d; s/^logging {/&\\nto_stderr: yes/' /etc/corosync/corosync.conf; "
            + $"setsid '{c.Program}' cluster >/dev/full 2>&1 &");
        c.AwaitAllOnline();
    }

    private static LabCluster Alone()
    {
        var c = LabCluster.Bare(nodes: 1);
        try
        {
            c.StartDaemons();
            c.AwaitAllOnline();
            c.WaitIdle();
            return c;
        }
        catch
        {
            c.Dispose();
            throw;
        }
    }

    /// <summary>A slow machine only makes fewer attempts, so the bound holds under any load.</summary>
    private static void AwaitPacedRetries(LabCluster c, string failure, long began)
    {
        var counted = Match.Empty;
        c.WaitFor(() => (counted = Regex.Match(Sh(c, c.First, "tail -n 200 /var/log/corosync/corosync.log"),
            $@"message repeated (\d+) times: .*{failure}")).Success, "equal lines are counted", 60_000);
        Assert.InRange(long.Parse(counted.Groups[1].Value, CultureInfo.InvariantCulture),
            1, (Environment.TickCount64 - began) / 50);
    }

    /// <summary>The soft limit, as if the hard one were so low. The balancer can still raise its own.</summary>
    private static void Limit(LabCluster c, int files)
    {
        foreach (string node in c.World.Nodes)
        {
            Sh(c, node, $"prlimit --pid {Daemon} --nofile={files}:");
        }
    }

    private static string Sh(LabCluster c, string node, string line) =>
        c.World.InNode(node, ["sh", "-c", line]).Require(line).Output.Trim();
}
