using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Engine;
using Buoy.Linux;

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
        Assert.Equal(expected, IdleClose.HasCrossed((int)ours.Handle, sent, elapsed, false, false));
    }

    [Theory]
    [InlineData(4800, 400, "reset", true)]
    [InlineData(500, 200, "reset", true)]
    [InlineData(1000, 9000, "reset", true)]
    [InlineData(20, 400, "reset", false)]
    [InlineData(4800, 400, "orderly", false)]
    [InlineData(4800, 400, "orderly, and we sent more", false)]
    [InlineData(4800, 400, "unanswered probes", false)]
    [InlineData(4800, 400, "reset with streams", false)]
    public void LateEnd_IsAnIdleClose_OnlyAsAResetAfterAPause(uint idle, uint elapsed, string end, bool expected)
    {
        var tcp = new TcpInfo
        {
            State = end == "orderly" ? TcpInfo.CloseWait : TcpInfo.Closed,
            Probes = (byte)(end.Contains("probes") ? 9 : 0),
            SinceDataReceived = idle + elapsed,
        };
        int unacknowledged = end.Contains("more") ? 24 : 0;
        Assert.Equal(expected, IdleClose.HasCrossed(tcp, unacknowledged, 200, elapsed, end.Contains("streams")));
    }
}
