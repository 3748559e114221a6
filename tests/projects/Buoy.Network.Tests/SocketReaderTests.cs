using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network.GuardHost;

namespace Buoy.Network.Tests;

public sealed class SocketReaderTests
{
    [Theory]
    [InlineData(1, true)]
    [InlineData(20, false)]
    public void EachAddress_GetsItsOwnConnections(int count, bool isOnLoop) => NetNamespace.Run(() =>
    {
        NetNamespace.Ip("link set lo up");
        using var loop = new EventLoop();
        using var table = new SocketTable();
        using var reader = new SocketReader(loop, table);
        using var listener = new Socket(SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.IPv6Any, 80));
        listener.Listen();
        var clients = Enumerable.Range(2, count).Select(static n => $"127.0.0.{n}")
            .ToDictionary(IPAddress.Parse, a => (Client: new TcpClient(a, 80), Served: listener.Accept()));
        clients.Keys.ToList().ForEach(reader.Add);
        int left = count, own = Environment.CurrentManagedThreadId;
        foreach (var (address, (client, served)) in clients)
        {
            reader.Read(address, flows =>
            {
                int thread = Environment.CurrentManagedThreadId;
                return () =>
                {
                    var flow = Assert.Single(flows.Open);
                    Assert.Equal((isOnLoop, IPAddress.Loopback, ((IPEndPoint)served.RemoteEndPoint!).Port),
                        (thread == own, flow.Address(v4: true), flow.ClientPort));
                    client.Dispose();
                    served.Dispose();
                    left--;
                };
            }, static result => result());
        }

        loop.Until(() => left == 0);
    });
}
