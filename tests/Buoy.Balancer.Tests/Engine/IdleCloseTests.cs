using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Engine;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>What real sockets tell of a close. The time is given, so no stall changes a result.</summary>
public sealed class IdleCloseTests
{
    [Theory]
    [InlineData("closes before the request", 5000, true)]
    [InlineData("reads and closes", 10, true)]
    [InlineData("reads and closes", 5000, false)]
    [InlineData("closes without reading", 90, true)]
    [InlineData("reads and closes before the rest", 5000, false)]
    public void Close_OfAServer_HasCrossedTheRequestOrNot(string act, int elapsed, bool expected)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var ours = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        ours.Connect(listener.LocalEndpoint);
        using var server = listener.AcceptSocket();
        int sent = 0;
        if (act != "closes before the request")
        {
            sent += ours.Send("POST"u8);
            Assert.Equal(4, server.Receive(new byte[4], act.StartsWith("reads") ? default : SocketFlags.Peek));
        }

        server.Dispose();
        Assert.True(ours.Poll(30_000_000, SelectMode.SelectRead));
        sent += act.Contains("before") ? ours.Send("more"u8) : 0;
        Assert.Equal(expected, IdleClose.HasCrossed((int)ours.Handle, sent, elapsed, hasError: false));
    }
}
