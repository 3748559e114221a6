using System.Buffers.Binary;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;
using Buoy.Membership.Heartbeat;
using CsCheck;

namespace Buoy.Tests;

/// <summary>The heartbeat process over real sockets, in this process; and what bounds its vouching.</summary>
public sealed class HeartbeatProcessTests
{
    private const int Interval = 5;

    /// <summary>
    /// Whatever the interval, vouchers end within the limit after the last look, and not much sooner.
    /// </summary>
    [Fact]
    public void Vouchers_OfADaemonThatStopped_EndWithinItsLimit() =>
        Gen.Select(Gen.Int[5, 400], Gen.Int[1, 1500], Gen.Long[1, 1_000_000], Gen.Int[0, 3000]).SampleFixed(
            (interval, limit, start, alive) =>
            {
                limit = Math.Min(limit, interval * (HeartbeatQueue.Slots - 2));
                var plan = new HeartbeatSchedule(interval, limit);
                var ring = new HeartbeatQueue();
                ring.Begin(interval);
                long lastLook = start, nextLook = start, lastSent = start;
                for (long now = start; now < start + alive + (3 * limit) + (3 * interval); now++)
                {
                    if (now >= nextLook && now <= start + alive)
                    {
                        lastLook = now;
                        nextLook = now + plan.PollMs;
                        var (first, count) = plan.Owed(now);
                        for (int i = 0; i < count; i++)
                        {
                            Assert.True(ring.Keep(first + i, [1]));
                        }
                    }

                    if (!ring.Take(now).IsEmpty)
                    {
                        Assert.True(now == start || now - lastSent <= interval, "a slot was missed");
                        lastSent = now;
                        Assert.True(ring.Take(now).IsEmpty, "a voucher was sent twice");
                    }
                }

                Assert.InRange(lastSent, lastLook + limit - interval - 1, lastLook + limit);
            },
            iterations: 200);

    [Fact]
    public void Step_SendsEachVoucherOnceOverThePassedSocket_AllocatesNothing_AndTellsOfTheEnd()
    {
        using var receiver = UdpSocket.Open(new UdpEndpoint(0x7F000001, 0), 1 << 20, reuseAddress: false);
        using var ring = UdpSocket.Open(new UdpEndpoint(0x7F000001, 0), 1 << 16, reuseAddress: false);
        var to = new UdpEndpoint(0x7F000001, PortOf(receiver.Fd));
        var (daemon, its) = DescriptorPassing.SocketPair(packets: true);
        using var process = new HeartbeatProcess(its);
        byte[] packet = new byte[64];
        packet[0] = HeartbeatWire.Routes;
        BinaryPrimitives.WriteInt32LittleEndian(packet.AsSpan(1), Interval);
        BinaryPrimitives.WriteInt32LittleEndian(packet.AsSpan(5), 1);
        HeartbeatWire.WriteRoute(packet.AsSpan(HeartbeatWire.RoutesHeaderSize), 0, to);
        Send(packet.AsSpan(0, HeartbeatWire.RoutesHeaderSize + HeartbeatWire.RouteSize), ring.Fd);
        Send([HeartbeatWire.Last, 99]);
        Assert.True(process.Step(0) && process.Step(0));
        byte[] into = new byte[100];
        int allocating = 0;
        for (byte slot = 1; slot <= 100; slot++)
        {
            packet[0] = HeartbeatWire.HeartbeatKind;
            BinaryPrimitives.WriteInt64LittleEndian(packet.AsSpan(1), slot);
            packet[9] = slot;
            Send(packet.AsSpan(0, 10));
            long before = GC.GetAllocatedBytesForCurrentThread();
            bool more = process.Step(0) && process.Step((slot * Interval) + 1) && process.Step((slot * Interval) + 2);
            long allocated = GC.GetAllocatedBytesForCurrentThread() - before;
            Assert.True(more);
            Assert.Equal(1, receiver.Receive(into, out var from));
            Assert.Equal((slot, PortOf(ring.Fd)), (into[0], from.Port));
            Assert.Equal(-1, receiver.Receive(into, out _));
            allocating += allocated > 0 ? 1 : 0;
        }

        // The first ones, and whatever a collection in another thread leaves behind in the count; not each.
        Assert.True(allocating < 10, $"{allocating} of 100 steps allocated");

        ProcessControl.Close(daemon);

        // A child that another test forks holds the closed end until its exec.
        Assert.True(SpinWait.SpinUntil(() => !process.Step(0), 60_000));
        Assert.Equal((1, 99), (receiver.Receive(into, out _), into[0]));

        void Send(ReadOnlySpan<byte> bytes, params int[] descriptors) =>
            Assert.Equal(bytes.Length, DescriptorPassing.Send(daemon, bytes, descriptors));
    }

    private static ushort PortOf(int fd) =>
        BinaryPrimitives.ReadUInt16BigEndian(DescriptorPassing.LocalAddress(fd).AsSpan(2));
}
