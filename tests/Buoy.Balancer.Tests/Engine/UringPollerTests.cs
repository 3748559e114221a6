using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Engine.Io;
using Buoy.Linux;

namespace Buoy.Balancer.Tests.Engine;

public sealed unsafe class UringPollerTests
{
    private const int PatienceMs = 30_000;

    /// <summary>The engine reads again after a short read only if an event follows.</summary>
    /// <param name="isHeld">The reset comes when bytes are held and the receive is taken back; else with them.</param>
    /// <param name="earlier">Messages of two buffers that are read before. The kernel counts them.</param>
    [Theory]
    [InlineData(60_000, true, 0)]
    [InlineData(300_000, false, 0)]
    [InlineData(560_000, false, 0)]
    [InlineData(20_000, false, 30)]
    [InlineData(20_000, false, 31)]
    [InlineData(20_000, false, 32)]
    [InlineData(20_000, false, 33)]
    [InlineData(20_000, false, 63)]
    [InlineData(20_000, false, 64)]
    [InlineData(20_000, false, 65)]
    public void Reset_BehindBytes_IsReportedAsAnEvent(int sent, bool isHeld, int earlier)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Server.ReceiveBufferSize = 4 << 20;
        listener.Start();
        using var peer = new Socket(SocketType.Stream, ProtocolType.Tcp) { LingerState = new LingerOption(true, 0) };
        peer.Connect(listener.LocalEndpoint);
        using var own = listener.AcceptSocket();
        own.Blocking = false;
        var poller = new UringPoller();
        try
        {
            poller.Open();
        }
        catch (LinuxException)
        {
            Assert.Skip("the kernel has no io_uring");
        }

        try
        {
            poller.Begin();
            var events = stackalloc Readiness[256];
            poller.Watch((int)own.Handle, 8, connecting: false);
            Assert.Equal(0, poller.Wait(events, 256, 0));
            for (int i = 0; i < earlier; i++)
            {
                ReadAll(ref poller, events, (int)own.Handle, peer.Send(new byte[10_000]));
            }

            peer.Blocking = false;
            Assert.NotEqual(0, peer.Send(new byte[sent]));

            // The first wait fills buffers. The second takes the receive back, because nobody has read them.
            for (int i = 0; isHeld && i < 2; i++)
            {
                AwaitEvent(ref poller, events);
            }

            peer.Dispose();
            fixed (byte* bytes = new byte[2 * sent])
            {
                bool isReported = false;
                while (poller.Receive((int)own.Handle, bytes, 2 * sent) is > 0 or -DataSyscalls.EAGAIN)
                {
                    isReported = isReported || AwaitEvent(ref poller, events);
                }
            }
        }
        finally
        {
            poller.Close();
        }
    }

    private static void ReadAll(ref UringPoller poller, Readiness* events, int fd, nint length)
    {
        fixed (byte* bytes = new byte[1 << 16])
        {
            for (; length > 0; length -= Math.Max(0, poller.Receive(fd, bytes, 1 << 16)))
            {
                AwaitEvent(ref poller, events);
            }
        }
    }

    /// <summary>A wait also ends for a completion that means nothing. True: an event reports an error.</summary>
    private static bool AwaitEvent(ref UringPoller poller, Readiness* events)
    {
        int count;
        for (long end = EventLoop.Now + PatienceMs; (count = poller.Wait(events, 256, 100)) == 0;)
        {
            Assert.True(EventLoop.Now < end, "no event reports the reset");
        }

        return new Span<Readiness>(events, count).ToArray().Any(static e => (e.Events & DataSyscalls.EPOLLERR) != 0);
    }
}
