using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network.Floating;
using Buoy.Network.GuardHost;

namespace Buoy.Network.Tests;

public sealed class NewClientsInboxTests
{
    [Theory]
    [InlineData("0.0.0.0", "127.0.0.1")]
    [InlineData("::", "::1")]
    public void Reports_AreReadInBatches_AndOtherDatagramsStay(string any, string own) => NetNamespace.Run(() =>
    {
        const int Reports = 100;
        NetNamespace.Ip("link set lo up");
        UdpEndpoint bound = new(UdpAddress.Parse(any)!.Value, 5415), to = new(UdpAddress.Parse(own)!.Value, 5415);
        using var loop = new EventLoop();
        var node = new AddressNode { Node = 1, Clock = new LoopClock(loop) };
        var sender = new Heartbeats(new byte[Heartbeats.KeyBytes]);
        node.Heartbeats.SetKey(2, sender.Key);
        var known = node.Host("vip").PeerOf(2).NewClients;
        byte[] report = NewClients.Write(sender, 2, node.Host("vip").Name, [default], v4: true);

        // Otherwise a stall of the test would let the clients expire.
        known.Listed = int.MaxValue;
        using var socket = UdpSocket.Open(bound, 65536, reuseAddress: false);
        bool isAdmitted = true;
        int asked = 0;
        using var inbox = NewClientsInbox.Open(loop, node, socket, bound, from =>
        {
            asked++;
            return isAdmitted && from.IsSame(to.Address);
        })!;
        List<byte[]> others = [];
        byte[] buffer = new byte[100];
        loop.Add(socket.Fd, PollEvents.Readable, _ => others.Add(buffer[..socket.Receive(buffer, out var _)]));

        int batches = 0;
        long began = EventLoop.Now;
        for (int i = 0; i < Reports; i++)
        {
            int before = known.Count;
            Assert.Equal(0, socket.Send(report, to));
            loop.RunOnce(0);
            batches += Math.Sign(known.Count - before);
        }

        Assert.InRange(batches, 1, 2 + ((EventLoop.Now - began) / AddressTimes.RenewMs));
        inbox.Flush();
        Assert.Equal(Reports, known.Count);

        // The timer ends with the reports, and the next one starts it again.
        loop.Until(() => loop.TimersHeld == 0);
        List<byte[]> sent = [[.. "BUOYS"u8], [.. "BUOY"u8], [.. "XUOYC"u8], []];
        sent.ForEach(datagram => socket.Send(datagram, to));
        _ = socket.Send(report, to);
        loop.Until(() => known.Count > Reports && others.Count == sent.Count);
        Assert.Equal(sent, others);

        // A sound report from another address does not count.
        isAdmitted = false;
        _ = socket.Send(report, to);
        loop.Until(() => asked == Reports + 2);
        Assert.Equal(Reports + 1, known.Count);

        // A second daemon must still find the port in use.
        Assert.Throws<LinuxException>(() => UdpSocket.Open(bound, 65536, reuseAddress: false));
    });
}
