using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Engine;
using Buoy.Balancer.Engine.Udp;
using Buoy.Balancer.Host;
using Buoy.Balancer.Loading;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>What an old process does with a socket that the next one has taken.</summary>
public sealed class UdpReloadTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    /// <summary>The process exits as soon as it counts no flow. A query that it read after that is lost.</summary>
    [Fact]
    public void Query_ThatArrivesWithTheStop_IsLeftToTheNextProcess()
    {
        using var client = new UdpClient();
        var address = new IPEndPoint(IPAddress.Loopback, Harness.FreePort());
        File.WriteAllText(_file, $"global\nnbthread 1\nudp-lb u\ndgram-bind {address}\n");
        var config = ConfigurationLoader.Load([_file], new LoadOptions()).Config!;
        var state = BalancerStates.Create(config, InitialAddresses.Resolve(config));
        using var plane = new DataPlane(state, new LogRecorder(), null);
        Assert.Empty(plane.Bind());
        plane.Start();
        int fd = plane.Listening.Single().Fd;
        using var next = new Socket(new SafeSocketHandle(fd, ownsHandle: false));
        _ = UdpPlane.CountOwners(fd, more: 1);

        // A pulse runs on the shard's thread, so the shard's next wait reports the stop and the query together.
        using var turned = new ManualResetEventSlim();
        plane.Pulse(() =>
        {
            plane.StopListening();
            _ = client.Send([1], address);
            plane.Ping(turned.Set);
        });
        Assert.True(turned.Wait(30_000, TestContext.Current.CancellationToken));

        // The second pulse is answered in a later turn than the first, and so after the listener's event.
        for (int i = 0; i < 2; i++)
        {
            turned.Reset();
            plane.Pulse(turned.Set);
            Assert.True(turned.Wait(30_000, TestContext.Current.CancellationToken));
        }

        Assert.Equal(1, next.Available);
    }
}
