using System.Net;
using System.Net.Sockets;
using System.Text;
using Buoy.Balancer.Logging;

namespace Buoy.Balancer.Tests.Logging;

/// <summary>A ring and the log server behind it.</summary>
[Collection(Alone.Name)]
public sealed class RingServerTests
{
    [Fact]
    public void Server_ThatEndsItsConnection_GetsTheNextLineOnANewOne()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var ring = new LogRing(new RingConfig
        {
            Name = "r", Size = 4096, MaxLength = 100,
            Servers = [new RingServer(new((IPEndPoint)listener.LocalEndpoint), OctetCount: false)],
        });
        ring.Start();
        foreach (string line in (string[])["one", "two", "three"])
        {
            ring.Write(Encoding.ASCII.GetBytes(line));
            using var connection = Accept(listener);
            Assert.Equal(line + "\n", Read(connection));
        }
    }

    [Fact]
    public void Ring_OfManyMessages_KeepsTheirOrder()
    {
        const int Count = 1000;
        using var ring = new LogRing(new RingConfig { Name = "r", Size = 300, MaxLength = 100 });
        for (int i = 0; i < Count; i++)
        {
            ring.Write(Encoding.ASCII.GetBytes($"{i}"));
        }

        long from = 0;
        Assert.Equal(string.Concat(Enumerable.Range(Count - 100, 100).Select(i => $"{i}\n")), ring.Dump(ref from));
        Assert.Equal(Count, from);
    }

    private static Socket Accept(TcpListener listener)
    {
        Assert.True(listener.Server.Poll(TimeSpan.FromSeconds(30), SelectMode.SelectRead), "the ring did not connect");
        return listener.AcceptSocket();
    }

    private static string Read(Socket connection)
    {
        connection.ReceiveTimeout = 30_000;
        byte[] buffer = new byte[100];
        return Encoding.ASCII.GetString(buffer, 0, connection.Receive(buffer));
    }
}
