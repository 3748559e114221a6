using Buoy.Features.Demo;

namespace Buoy.Integration.Tests;

/// <summary>The parameter protection on real clusters, with the example's files and no variable.</summary>
[Long(Tier.RealTime)]
[Collection(Alone.Name)]
public sealed class ProtectionTests
{
    private const string Address = "virtual-ip-resource";

    [Fact]
    public void Off_LoadsNoProgram_UntilItIsTurnedOn()
    {
        using var c = LabCluster.Bare();
        c.World.IsSpliceOff = false;
        c.StartDaemons();
        c.AwaitAllOnline();
        c.Configure(ExampleFiles.Load().ClusterCrm.Replace(" nic=", " protection=off nic=", StringComparison.Ordinal));
        c.WaitFor(() => c.World.OwnerNodes().Count == 1, "the address is up");
        c.WaitIdle();
        Assert.DoesNotContain(c.World.Nodes, HasPrograms);
        Set(c, "auto");
        c.WaitFor(() => c.World.Nodes.All(HasPrograms), "both nodes have loaded their programs");

        bool HasPrograms(string node) =>
            c.World.InNode(node, ["sh", "-c", "ls -l /proc/$(cat /run/buoy/cluster.pid)/fd"])
            .Output.Contains("bpf-prog", StringComparison.Ordinal);
    }

    [Fact]
    public void Node_WithTheVariableOff_IsNamedEverywhere_UntilItLeaves()
    {
        using var c = LabCluster.Bare();
        c.World.IsSpliceOff = false;
        c.World.StartDaemon(c.First);
        c.World.IsSpliceOff = true;
        c.World.StartDaemon(c.Second);
        c.AwaitAllOnline();
        c.Configure(ExampleFiles.Load().ClusterCrm);
        c.WaitIdle();

        string line = $"{c.Second} cannot continue connections: it has BUOY_SPLICE=off";
        AwaitStatus(c, c.First, line);
        AwaitStatus(c, c.Second, line);
        var health = c.World.Buoy(c.First, null, "crm", "cluster", "health");
        Assert.Equal(1, health.Status);
        Assert.Contains(line, health.Output, StringComparison.Ordinal);
        Assert.Contains(line, c.World.Buoy(c.First, null, "check").Output, StringComparison.Ordinal);
        Assert.Contains(
            $"buoy_node_cannot_continue_connections{{node=\"{c.Second}\",lack=\"it has BUOY_SPLICE=off\"}} 1",
            c.World.Buoy(c.First, null, "metrics").Output, StringComparison.Ordinal);

        c.World.Crash(c.Second);
        c.WaitFor(() => !c.Status(c.First).Contains(line, StringComparison.Ordinal), "the notice goes");
    }

    [Fact]
    public void Nodes_ThatMayNotLoadBpf_AreQuiet_UntilTheParameterIsSet()
    {
        const string lack = "its kernel refuses the BPF programs";
        using var c = LabCluster.Bare();
        foreach (string node in c.World.Nodes)
        {
            c.World.InNode(node, ["sh", "-c",
                "BUOY_SPLICE= setsid setpriv --bounding-set=-bpf,-sys_admin \"$0\" cluster "
                + "</dev/null >/dev/null 2>&1 &", c.Program]).Require("start of the daemon");
        }

        c.AwaitAllOnline();
        c.Configure(ExampleFiles.Load().ClusterCrm);
        c.WaitFor(() => c.World.Buoy(c.First, null, "metrics").Output.Split(lack).Length == 3, "both nodes lack BPF");
        c.WaitIdle();
        Assert.DoesNotContain("Protected", c.Status(c.First), StringComparison.Ordinal);
        c.World.Buoy(c.First, null, "crm", "cluster", "health").Require("health");
        Assert.Contains(lack, c.World.Buoy(c.First, null, "check").Output, StringComparison.Ordinal);
        Set(c, "on");
        AwaitStatus(c, c.First, $"{c.Second} cannot continue connections: {lack}");
    }

    private static void Set(LabCluster c, string mode)
    {
        c.World.Buoy(c.First, null, "crm", "resource", "param", Address, "set", "protection", mode).Require(mode);
        c.WaitIdle();
    }

    private static void AwaitStatus(LabCluster c, string node, string text) => c.WaitFor(
        () => c.Status(node).Contains(text, StringComparison.Ordinal), () => $"'{text}' in\n{c.Status(node)}");
}
