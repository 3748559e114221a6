using Buoy.Features.Demo;

namespace Buoy.Integration.Tests;

/// <summary>A corrected haproxy.cfg in a running cluster. tests/cluster/e2e/failover has reloads under load.</summary>
[Long(Tier.RealTime)]
public sealed class ReloadTests
{
    private const string File = "/etc/haproxy/haproxy.cfg";

    [Fact]
    public void Start_OnANodeWithAWrongFile_GoesToTheOtherAndComesBackWhenItIsMended()
    {
        using var c = LabCluster.Bare();
        string bad = c.First, good = c.Second;
        c.World.InNode(bad, ["sh", "-c", $"rm -r /run/haproxy; echo nonsense >> {File}"]).Require("a wrong file");
        c.World.InNode(good, ["rm", "-r", "/run/haproxy"]).Require("as after a boot");
        c.StartServers();
        c.StartDaemons();
        c.AwaitAllOnline();
        c.Configure(ExampleFiles.Load().ClusterCrm.Replace(
            "commit", $"location here haproxy-resource 1000: {bad}\ncommit", StringComparison.Ordinal));
        c.WaitFor(() => c.World.OwnerNodes() is [var h] && h == good, "the other node serves");
        c.World.InNode(bad, ["sed", "-i", "/^nonsense/d", File]).Require("sed");
        c.WaitFor(() => c.World.OwnerNodes() is [var h] && h == bad, "it is tried again where it is preferred");
    }
}
