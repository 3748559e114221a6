using Buoy.Demo;
using Buoy.Lab;
using Buoy.Lab.Failover;

namespace Buoy.LabTests;

/// <summary>
/// Streams whose bytes are checked, through real clusters: what only passes bytes does not notice who dies.
/// </summary>
[Long(Tier.RealTime)]
[Collection(Alone.Name)]
public sealed class SpliceTests
{
    private const int PatienceMs = 30_000;

    [Fact]
    public void BalancerAndThenItsNode_Die_NoStreamEndsAndNoByteIsWrong()
    {
        using var c = PlannedMoveTests.Start(out var client, splices: true);
        using var _ = client;
        string active = c.Holder(), other = c.Other(active);
        WaitSpliced(c, active);
        string before = c.BalancerPid(active);
        c.World.Signal(active, "9", before).Require("kill");
        c.WaitFor(() => c.World.InNode(active, ["cat", "/run/haproxy.pid"]) is { Status: 0 } r
            && r.Output.Trim() != before, "a new balancer");
        AssertOldOnesLive(client, "the balancer is killed");
        c.World.Crash(active);
        c.WaitFor(() => c.World.Holders() is [var holder]
            && holder == other, "the other node has the address", PatienceMs);

        // No event tells that nothing ends: in this time each stream has sent, and one that lost bytes has shown it.
        Thread.Sleep(2000);
        AssertOldOnesLive(client, "the node is gone");
    }

    [Fact]
    public void Daemon_ThatDoesNotSplice_IsNamedByCheck_AndSoIsAWrongSwitch()
    {
        const string trap = "open connections through kubernetes-master-nodes end when their node";
        using var c = LabCluster.Bare();
        c.World.Splices = true;
        c.World.StartDaemon(c.First);
        c.World.InNode(c.Second, ["sh", "-c", "BUOY_SPLICE=yes setsid \"$0\" cluster </dev/null >/dev/null 2>&1 &",
            c.Program]).Require("start of the daemon");
        c.AwaitAllOnline();
        c.Configure(SeedFiles.Load().ClusterCrm);
        c.WaitIdle();

        Assert.Contains(trap, Check(c.Second), StringComparison.Ordinal);
        Assert.DoesNotContain(trap, Check(c.First), StringComparison.Ordinal);
        Assert.Contains("BUOY_SPLICE is 'yes', expected on or off",
            c.World.InNode(c.Second, ["cat", "/var/log/corosync/corosync.log"]).Output, StringComparison.Ordinal);

        string Check(string node) => c.World.Buoy(node, null, "check").Require("buoy check").Output;
    }

    /// <summary>More ends at once than the socket between balancer and daemon holds, both ways.</summary>
    [Fact]
    public void Streams_BehindRules_AreProtected_AndAllAreShutDownAndLogged()
    {
        const int Many = 1500;
        using var probe = LabCluster.Bare();
        var files = SeedFiles.Load();
        files = files with
        {
            HaproxyCfg = files.HaproxyCfg.Replace("  log /dev/log\tlocal0", "  log ring@ends local0")
                .Replace("  default_backend", """
                  tcp-request connection reject if { src 203.0.113.0/24 }
                  tcp-request content set-var(sess.word) str(kept)
                  log-format "%ts at %fi:%fp %[var(sess.word)]"
                  default_backend
                """) + "ring ends\n  size 4000000\n",
        };
        var stage = new Stage(probe.Program, 1, Assert.Fail, TestContext.Current.CancellationToken);
        using var lab = FailoverLab.Running(stage, files, new(0, Many, 0, 0), splices: true);
        string active = lab.Holder();
        string Ask(string command) =>
            lab.World.InNode(active, [probe.Program, "lab", "ask", "/run/haproxy/admin.sock", command]).Output;
        lab.AwaitProtected(active, Many);
        _ = Ask(string.Join(';', LabNetwork.Servers.Select(
            static s => $"shutdown sessions server kubernetes-master-nodes/{s}")));
        lab.Until(() => Ask("show events ends").Split("K- at 192.168.4.20:6443 kept").Length > Many, "all are logged");
    }

    private static void AssertOldOnesLive(PlannedMoveTests.Client client, string what)
    {
        var f = client.Read();
        TestContext.Current.TestOutputHelper?.WriteLine($"{what}: {f}");
        Assert.True(f is { Ended: 0, Wrong: 0, Alive: PlannedMoveTests.Streams + PlannedMoveTests.Idle },
            $"{what}: {f}");
    }

    /// <summary>Every one of them is in the kernel, and the other node has its record.</summary>
    private static void WaitSpliced(LabCluster c, string node) => c.WaitFor(
        () => c.World.Buoy(node, null, "metrics").Output.Split('\n').Any(static l =>
            l.StartsWith("buoy_protected_connections{", StringComparison.Ordinal)
            && l.EndsWith($" {PlannedMoveTests.Streams + PlannedMoveTests.Idle}", StringComparison.Ordinal)),
        "the streams are handed over", PatienceMs);
}
