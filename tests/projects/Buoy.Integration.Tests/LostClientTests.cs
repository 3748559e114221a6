using Buoy.Features.Demo;

namespace Buoy.Integration.Tests;

/// <summary>Connections that end with their node, and clients that only listen.</summary>
[Long(Tier.RealTime)]
public sealed class LostClientTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    /// <summary>
    /// It says nothing by itself and has no time-out: without a word from the new holder it would listen for ever. In
    /// HTTP mode the kernel passes nothing on, so its connection cannot be kept either way.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ListeningClient_WhenItsNodeDies_IsTold(bool splices)
    {
        var files = ExampleFiles.Load();
        files = files with
        {
            HaproxyCfg = files.HaproxyCfg.Replace("timeout client 20s", "timeout client 10m", StringComparison.Ordinal),
        };
        using var c = LabCluster.Bare(files);
        c.World.IsSpliceOff = !splices;
        c.StartDaemons();
        c.Configure(files.ClusterCrm.Replace(" nic=", " protection=on nic=", StringComparison.Ordinal));
        c.WaitFor(() => c.World.OwnerNodes().Count == 1 && c.Online(c.First).Length == 2, "the address is up");
        c.WaitIdle();
        string active = c.Holder(), other = c.Other(active);
        var client = c.World.StartInHost("client",
            ["bash", "-c", $"exec 3<>/dev/tcp/{c.World.Network.Vip}/32700; echo open; cat <&3; echo over"]);
        Assert.Equal("open", await Line());
        c.WaitFor(
            () => c.World.Buoy(other, null, "metrics").Output
                .Contains("\nbuoy_known_client_connections 1\n", StringComparison.Ordinal),
            "the other node knows the client");
        c.World.Crash(active);
        Assert.Equal("over", await Line());

        Task<string?> Line() => client.StandardOutput.ReadLineAsync(TestContext.Current.CancellationToken).AsTask()
            .WaitAsync(Patience, TestContext.Current.CancellationToken);
    }
}
