using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Splice.Tests;

/// <summary>One hand-over step by step, in a real kernel.</summary>
public sealed class SplicedPairTests
{
    [Fact]
    public void Bytes_ThatReachASocketWhileItSettles_TakeThePairBackToOverlap() => Segment.Run(() =>
    {
        using var host = new SegmentHost(11);
        using var world = new World();
        using var barrier = new PacketBarrier(static () => { });
        int link = host.Do(() => SplicedNode.LinkOf("eth0"));
        using var kernel = host.Do(() => SpliceKernel.Open([]));
        Assert.Null(host.Do(() => kernel.Attachments.Attach(link)));
        host.Do(() => NetNamespace.Ip($"addr add {SplicedNode.Front}/32 dev eth0"));
        using var listener = Bound(host, SplicedNode.Port);
        listener.Listen();
        using var client = world.Connect();
        using var front = listener.Accept();
        using var back = Bound(host, 20_000);
        back.Connect(IPAddress.Parse(SplicedNode.Server), SplicedNode.ServerPort);

        var table = new SpliceTable(kernel);
        var ends = new SpliceRecord(Of(front.RemoteEndPoint), Of(front.LocalEndPoint), Of(back.LocalEndPoint),
            Of(back.RemoteEndPoint), default, default, default, default, default);
        int place = table.Learn(ends, 1);
        var offer = new SpliceOffer(GiveAway(front), GiveAway(back), ends, new Links(link, link), default);
        kernel[place].Client.Interface = kernel[place].Server.Interface = link;
        var pair = new SplicedPair(kernel, table, offer, place, EventLoop.Now);
        byte[] buffer = new byte[65536];
        var asked = Task.Run(() => client.Ask(1, 100));
        Until(() => asked.IsCompleted, Pump);
        asked.Wait();
        Until(() => pair.State == PairState.Settling, Turn);

        // As a packet does that looked at the state before the switch.
        kernel.Switch(place, KernelState.Learning);
        asked = Task.Run(() => client.Ask(101, 100));
        Until(() => TcpSequenceState.Unread(pair.Client.Fd) == 100, static () => { });
        kernel.Switch(place, KernelState.Spliced);
        Pump();
        Assert.Equal(PairState.Overlap, pair.State);

        Until(() => pair.State == PairState.Spliced, Turn);
        asked.Wait();
        client.Ask(201, 50_000);

        void Pump() => pair.Pump(EventLoop.Now, buffer);

        void Turn() => pair.Turn(EventLoop.Now, barrier, buffer);
    });

    private static void Until(Func<bool> condition, Action step) => Assert.True(SpinWait.SpinUntil(() =>
    {
        step();
        return condition();
    }, 60_000));

    private static Socket Bound(SegmentHost host, int port)
    {
        var socket = host.Do(() => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        socket.Bind(new IPEndPoint(IPAddress.Parse(SplicedNode.Front), port));
        return socket;
    }

    private static int GiveAway(Socket socket)
    {
        const int duplicate = 1030;
        (socket.Blocking, socket.NoDelay) = (false, true);
        int fd = DataSyscalls.fcntl((int)socket.Handle, duplicate, 0);
        socket.Dispose();
        return fd;
    }

    private static Endpoint Of(EndPoint? end) =>
        new(WireAddress.Of(((IPEndPoint)end!).Address), Flow.Wire((ushort)((IPEndPoint)end).Port));
}
