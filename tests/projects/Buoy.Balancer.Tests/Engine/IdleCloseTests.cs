using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Engine.Servers;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>What real sockets tell of a close.</summary>
public sealed class IdleCloseTests
{
    [Theory]
    [InlineData("closes before the request", false, true)]
    [InlineData("closes before the request", true, true)]
    [InlineData("reads and closes", false, false)]
    [InlineData("closes without reading", false, true)]
    [InlineData("reads and closes before the rest", true, false)]
    [InlineData("reads and closes before the rest", false, true)]
    public void Close_OfAServer_HasCrossedTheRequestOrNot(string act, bool hasStreams, bool expected)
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
        if (act == "reads and closes before the rest")
        {
            // The server's kernel responds to the rest with a reset.
            Assert.True(SpinWait.SpinUntil(
                () => TcpSequenceState.Info((int)ours.Handle, out var tcp) && tcp.State == TcpInfo.Closed, 30_000));
        }

        Assert.Equal(expected, IdleClose.HasCrossed((int)ours.Handle, sent, false, hasStreams));
    }

    [Theory]
    [InlineData("reset", 0, true)]
    [InlineData("reset within an upload", 24, true)]
    [InlineData("reset with streams", 0, false)]
    [InlineData("orderly", 0, false)]
    [InlineData("orderly within an upload", 24, false)]
    [InlineData("unanswered probes", 0, false)]
    [InlineData("unanswered retransmissions", 24, false)]
    public void End_AfterAnAcknowledgement_HasCrossedOnlyAsAResetOfHttp1(string end, int unacknowledged, bool expected)
    {
        var tcp = new TcpInfo
        {
            State = end.StartsWith("orderly") ? TcpInfo.CloseWait : TcpInfo.Closed,
            Probes = (byte)(end.Contains("probes") ? 9 : 0),
            Retransmits = (byte)(end.Contains("retransmissions") ? 15 : 0),
        };
        Assert.Equal(expected, IdleClose.HasCrossed(tcp, unacknowledged, 200, end.Contains("streams")));
    }
}
