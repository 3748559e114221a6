using System.Net;
using System.Net.Sockets;
using Buoy.Linux;

namespace Buoy.Agents.Tests;

/// <summary>
/// What new clients find while no balancer runs.
/// These tests run alone: a child that another test forks keeps a closed listener listening until its exec.
/// </summary>
[CollectionDefinition(nameof(StandInListenersTests), DisableParallelization = true)]
[Collection(nameof(StandInListenersTests))]
public sealed class StandInListenersTests
{
    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("::1")]
    public void Open_AfterTheListenerDied_LetsClientsWait_UntilItIsClosed(string address)
    {
        using var loop = new EventLoop();
        using var standIns = new StandInListeners(loop);
        var dying = new TcpListener(IPAddress.Parse(address), 0);
        dying.Start();
        var at = (IPEndPoint)dying.LocalEndpoint;
        standIns.Note("lb", Environment.ProcessId);
        dying.Stop();
        Assert.Throws<SocketException>(() => Connect(at));

        standIns.Open("lb");
        byte[] port = [(byte)(at.Port >> 8), (byte)at.Port];
        Assert.Single(standIns.For("lb"), fd => DescriptorPassing.IsStream(fd)
            && DescriptorPassing.LocalAddress(fd).AsSpan(2, 2).SequenceEqual(port));
        using (Connect(at))
        {
            standIns.Close("lb");
        }

        Assert.Empty(standIns.For("lb"));
        Assert.Throws<SocketException>(() => Connect(at));
    }

    [Fact]
    public async Task Listeners_OfAProcessThatClosesDescriptors_AreFoundEachTime()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var table = new Network.SocketTable();
        var looks = Task.Run(() => Enumerable.Range(0, 100).Count(
            _ => table.ListenersOf(Environment.ProcessId).Any(l => l.EndPoint.Equals(listener.LocalEndpoint))));
        while (!looks.IsCompleted)
        {
            File.OpenHandle("/dev/null").Dispose();
        }

        Assert.Equal(100, await looks);
    }

    private static TcpClient Connect(IPEndPoint at)
    {
        var client = new TcpClient(at.AddressFamily);
        client.Connect(at);
        return client;
    }
}
