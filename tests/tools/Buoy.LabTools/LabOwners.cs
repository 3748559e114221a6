using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;
using Buoy.Network;

namespace Buoy.Integration.Tests;

/// <summary>
/// A third host that looks who answers for an address: <c>buoy-lab owners NIC ADDRESS MS [STATION…]</c>. It asks every
/// MS milliseconds; stations that are named answer for others and do not count. For each line on its standard input,
/// and when that ends, it tells what was seen since the last: a line <c>STATION FIRST LAST ANSWERS</c> for each station
/// (ms of the monotonic clock), and <c>dual ROUNDS of ROUNDS</c>, the questions that two stations answered.
/// </summary>
internal static class LabOwners
{
    public static int Run(string[] args)
    {
        using var stack = new NetworkStack();
        var link = stack.Link(args[0]);
        if (link is null || !IPAddress.TryParse(args[1], out var address)
            || !int.TryParse(args[2], CultureInfo.InvariantCulture, out int interval))
        {
            Console.Error.WriteLine("buoy-lab owners: expected NIC ADDRESS MS [STATION…]");
            return 64;
        }

        _ = RealTime.UseFifo(1);
        using var loop = new EventLoop();
        using var socket = PacketSocket.Open(link.Index, Announcer.ProtocolFor(address), receive: true);
        var own = IPAddress.Any;
        if (address.AddressFamily == AddressFamily.InterNetworkV6)
        {
            socket.OnlyNeighbourDiscovery();
            own = stack.View.Addresses(link.Index)
                .First(a => a.Address.AddressFamily == address.AddressFamily && !a.Address.IsIPv6LinkLocal).Address;
        }

        var stations = new SortedDictionary<string, (long First, long Last, int Answers)>(StringComparer.Ordinal);
        var round = new HashSet<string>();
        int rounds = 0, dual = 0;
        byte[] buffer = new byte[256];
        loop.Add(socket.Fd, PollEvents.Readable, _ =>
        {
            int n;
            while ((n = socket.Receive(buffer)) >= 0)
            {
                if (Answer(buffer.AsSpan(0, n)) is { } station && AddressProbeHost.MacText(station) is var mac
                    && !args.AsSpan(3).Contains(mac))
                {
                    var old = stations.GetValueOrDefault(mac, (EventLoop.Now, 0, 0));
                    stations[mac] = (old.First, EventLoop.Now, old.Answers + 1);
                    round.Add(mac);
                }
            }
        });
        Ask();
        new Thread(() =>
        {
            while (Console.In.ReadLine() is not null)
            {
                loop.Post(Tell);
            }

            loop.Post(loop.Stop);
        }) { IsBackground = true }.Start();
        Console.WriteLine("ready");
        loop.Run();
        Tell();
        return 0;

        void Tell()
        {
            foreach (var (mac, s) in stations)
            {
                Console.WriteLine($"{mac} {s.First} {s.Last} {s.Answers}");
            }

            Console.WriteLine($"dual {dual} of {rounds}");
            stations.Clear();
            dual = rounds = 0;
        }

        // Announcements are no answers to this host: only what was sent to it counts.
        byte[]? Answer(ReadOnlySpan<byte> packet) => own.Equals(IPAddress.Any)
            ? ArpPacket.Read(packet) is { IsReply: true } p && p.SenderAddress.Equals(address)
                && p.TargetMac.AsSpan().SequenceEqual(link.Mac) ? p.SenderMac : null
            : NeighbourSolicitation.ReadResponse(packet, own, address);

        void Ask()
        {
            rounds++;
            dual += round.Count > 1 ? 1 : 0;
            round.Clear();
            _ = own.Equals(IPAddress.Any)
                ? socket.Send(ArpPacket.Probe(link.Mac, address).ToBytes(), ArpPacket.BroadcastMac)
                : socket.Send(
                    NeighbourSolicitation.ToBytes(link.Mac, own, address), NeighbourSolicitation.Everybody(address));
            _ = loop.Schedule(interval, Ask);
        }
    }
}
