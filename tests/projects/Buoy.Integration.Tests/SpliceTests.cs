using Buoy.Features.Demo;

namespace Buoy.Integration.Tests;

/// <summary>The variable BUOY_SPLICE. tests/cluster/e2e/failover has protected connections under load.</summary>
[Long(Tier.RealTime)]
[Collection(Alone.Name)]
public sealed class SpliceTests
{
    [Fact]
    public void Daemon_ThatDoesNotSplice_IsNamedByCheck_AndSoIsAWrongSwitch()
    {
        const string trap = "open connections through kubernetes-master-nodes end when their node";
        using var c = LabCluster.Bare();
        c.World.IsSpliceOff = true;
        c.World.StartDaemon(c.First);
        c.World.InNode(c.Second, ["sh", "-c", "BUOY_SPLICE=on setsid \"$0\" cluster </dev/null >/dev/null 2>&1 &",
            c.Program]).Require("start of the daemon");
        c.AwaitAllOnline();
        c.Configure(ExampleFiles.Load().ClusterCrm);
        c.WaitIdle();

        Assert.Contains(trap, Check(c.First), StringComparison.Ordinal);
        Assert.Contains("BUOY_SPLICE is 'on', expected off, so it is ignored",
            c.World.InNode(c.Second, ["cat", "/var/log/corosync/corosync.log"]).Output, StringComparison.Ordinal);

        string Check(string node) => c.World.Buoy(node, null, "check").Require("buoy check").Output;
    }
}
