using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Engine.Servers;

namespace Buoy.Balancer.Tests.Engine;

public sealed class BorrowRequestTests
{
    [Theory]
    [InlineData("close")]
    [InlineData("reset")]
    [InlineData("bytes")]
    public void IdleConnection_OnWhichItsServerHasActed_IsNotQuiet(string what)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var idle = new Socket(SocketType.Stream, ProtocolType.Tcp);
        idle.Connect(listener.LocalEndpoint);
        idle.Blocking = false;
        using var server = listener.AcceptSocket();
        Assert.True(BorrowRequest.IsQuiet((int)idle.Handle));
        if (what == "bytes")
        {
            server.Send("HTTP/1.1 408"u8);
        }
        else
        {
            server.LingerState = new(what == "reset", 0);
            server.Close();
        }

        Assert.True(idle.Poll(TimeSpan.FromSeconds(30), SelectMode.SelectRead));
        Assert.False(BorrowRequest.IsQuiet((int)idle.Handle));
    }
}
