using static Buoy.Splice.Tests.SpliceTests;

namespace Buoy.Splice.Tests;

/// <summary>The interfaces are shared. Each test runs with tcx, where the kernel has it, and with tc filters.</summary>
public sealed class AttachmentTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Daemon_ThatStops_LeavesTheProgramsOnlyForOpenConnections(bool classic) => Segment.Run(() =>
    {
        using var node = new SplicedNode(11, classic);
        using var world = new World();
        string before = Tc(node, "qdisc show dev eth0");
        node.Take();
        using var client = world.Talk(1)[0];
        Until(() => node.Records.Count == 1);
        Assert.True(IsAttached(node));
        node.Stop();
        client.ReadEnd();
        client.Dispose();
        node.StopDaemon();
        Assert.Equal((false, before), (IsAttached(node), Tc(node, "qdisc show dev eth0")));
    });

    [Fact]
    public void Filters_OfOthers_Stay() => Segment.Run(() =>
    {
        using var node = new SplicedNode(11, classic: true);
        _ = node.Connect(ProtectionScope.None with { IsWanted = true });
        _ = Tc(node, "filter add dev eth0 egress protocol ip u32 match ip dport 9 0xffff classid 1:1");
        node.StopDaemon();
        Assert.False(IsAttached(node));
        Assert.Contains("u32", Tc(node, "filter show dev eth0 egress"));
    });

    [Fact]
    public void Filters_ThatSomebodyRemoves_AreAttachedAgain() => Segment.Run(() =>
    {
        using var node = new SplicedNode(11, classic: true);
        using var world = new World();
        node.Take();
        using var client = world.Talk(1)[0];
        Until(() => node.Records.Count == 1);
        _ = Tc(node, "qdisc del dev eth0 clsact");
        Until(() => node.Log.Any(line => line.Contains("attached again")));
        client.Ask(1001, 10_000);
    });

    [Fact]
    public void Filter_ThatEndsTheChainBeforeOurs_SendsTheConnectionBack() => Segment.Run(() =>
    {
        using var node = new SplicedNode(11, classic: true);
        using var world = new World();
        _ = Tc(node, "qdisc add dev eth0 clsact");
        _ = Tc(node, "filter add dev eth0 ingress pref 1 protocol ip u32 match u32 0 0 classid 1:1");
        node.Take();
        using var client = world.Talk(1)[0];
        Until(() => !node.Refusals.IsEmpty);
        Assert.Equal([UnprotectedReason.Unseen], node.Refusals);
        Assert.Contains("tc filter", Assert.Single(node.Log));
    });

    [Fact]
    public void Qdisc_Ingress_IsNamed() => NetNamespace.Run(() =>
    {
        _ = Tc("qdisc add dev v0 ingress");
        using var kernel = SpliceKernel.Open([], classic: true);
        Assert.Contains("clsact", kernel.Attachments.Attach(SplicedNode.LinkOf("v0")));
    });

    private static bool IsAttached(SplicedNode node) =>
        node.Host.Do(() => SpliceKernel.IsLeft([SplicedNode.LinkOf("eth0")]));

    private static string Tc(SplicedNode node, string arguments) => node.Host.Do(() => Tc(arguments));

    private static string Tc(string arguments)
    {
        var (rc, output) = NetNamespace.Program(SharedData.RequireProgram("tc"), arguments.Split(' '), []);
        Assert.True(rc == 0, output);
        return output;
    }
}
