using Buoy.Features.Demo;
using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests;

/// <summary>A server's machine is gone: its packets go nowhere, and nothing comes back.</summary>
[Long(Tier.RealTime)]
public sealed class VanishedServerTests
{
    /// <summary>
    /// Longer than any answer takes on a busy machine, shorter than the example's <c>timeout connect</c>, after which a
    /// balancer that waits for the dead server would try it again.
    /// </summary>
    private const int PatienceMs = 3500;

    [Theory]
    [InlineData("")]
    [InlineData("  setenv BUOY_HEDGE off\n")]
    public void VanishedServer_UntilTheChecksNotice_CostsNoRequest_UnlessTurnedOff(string global)
    {
        var files = ExampleFiles.Load();
        using var c = LabCluster.Running(files with
        {
            HaproxyCfg = files.HaproxyCfg.Replace("global\n  log", $"global\n{global}  log", StringComparison.Ordinal),

            // Else a cluster daemon that stands still for a second loses the address, and requests with it.
            ClusterCrm = files.ClusterCrm.Replace(
                "cidr_netmask=27", "cidr_netmask=27 guard=off early_takeover=false", StringComparison.Ordinal),
        });
        using var client = new LabObserver(c.World, c.Program, streams: 0, PatienceMs);
        Assert.True(client.WaitUp(15_000));
        c.World.CutServer(3, down: true);
        client.EndInterval("before"); // what was under way at that moment may be lost
        c.WaitFor(() => Column("kube-mast03", 17).StartsWith("DOWN", StringComparison.Ordinal), "the checks notice");
        var seen = client.EndInterval("after");
        if (global.Length > 0)
        {
            Assert.True(seen.Failed > 0, $"none of {seen.Requests} requests waited in vain\n{c.Logs()}");
            return;
        }

        Assert.True(seen.Failed == 0, $"{seen.Failed} of {seen.Requests} failed: {string.Join(", ", seen.Errors)}");
        Assert.Equal(["kube-mast01", "kube-mast02"], seen.Servers);
        Assert.Equal("0", Column("kube-mast03", 13)); // connection errors
        Assert.Equal("0", Column("kube-mast03", 15)); // retries

        string Column(string server, int column)
        {
            string stat = c.World.InNode(
                c.Holder(), [c.Program, "lab", "ask", "/run/haproxy/admin.sock", "show stat"]).Output;
            return stat.Split('\n').Select(l => l.Split(','))
                .FirstOrDefault(l => l.Length > column && l[1] == server)?[column] ?? "";
        }
    }
}
