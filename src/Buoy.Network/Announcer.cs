using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Network;

/// <summary>
/// The times at which a new active node announces its address. A neighbour that misses the first packet must wait for
/// the next, so the first ones are close together: at once, and after 50, 100, 200, 500 and 1000 ms. Further ones
/// follow at a fixed interval.
/// </summary>
public static class AnnouncementSchedule
{
    private static readonly int[] Burst = [0, 50, 100, 200, 500, 1000];

    /// <summary>
    /// Returns the ms after the start at which announcement <paramref name="i"/> (from 0) is sent, or null if there are
    /// no more.
    /// </summary>
    public static int? Offset(int i, int count, int intervalMs)
    {
        if (i >= count)
        {
            return null;
        }

        if (i < Burst.Length)
        {
            return Burst[i];
        }

        return Burst[^1] + ((i - Burst.Length + 1) * intervalMs);
    }
}

/// <summary>
/// Sends the announcements of one address from an event loop's timers, until all are sent or it is disposed.
/// </summary>
public sealed class Announcer : IDisposable
{
    private readonly EventLoop _loop;
    private readonly PacketSocket _sender;
    private readonly int _interface;
    private readonly List<byte[]> _packets = [];
    private readonly byte[] _destination;
    private readonly int _count;
    private readonly int _intervalMs;
    private readonly Action<string> _log;
    private readonly Func<bool>? _may;
    private readonly long _started = EventLoop.Now;
    private EventLoop.LoopTimer? _timer;

    /// <summary>
    /// Sends the first announcement at once. For IPv4 that is a gratuitous ARP request and reply, or only the reply.
    /// </summary>
    /// <param name="sender">
    /// A socket for the address's protocol (<see cref="ProtocolFor"/>). The caller still owns it.
    /// </param>
    /// <param name="count">The total number of announcements, which may be 0.</param>
    /// <param name="intervalMs">The interval between announcements after the sixth.</param>
    /// <param name="may">Called before each announcement. If it returns false, announcing stops.</param>
    /// <param name="packet">
    /// Replaces the default ARP request (IPv4) or neighbour advertisement (IPv6), unless it is null.
    /// </param>
    public Announcer(
        EventLoop loop, PacketSocket sender, LinkInfo link, IPAddress address, int count, int intervalMs,
        Action<string> log, bool repliesOnly = false, Func<bool>? may = null, byte[]? packet = null)
    {
        _loop = loop;
        _may = may;
        _count = count;
        _intervalMs = intervalMs;
        _log = log;
        bool ipv4 = address.AddressFamily == AddressFamily.InterNetwork;
        _sender = sender;
        _interface = link.Index;
        _destination = (ipv4 ? ArpPacket.BroadcastMac : NeighbourAdvertisement.AllNodesMac).ToArray();
        if (ipv4)
        {
            if (!repliesOnly)
            {
                _packets.Add(packet ?? ArpPacket.AnnounceRequest(link.Mac, address).ToBytes());
            }

            _packets.Add(ArpPacket.AnnounceReply(link.Mac, address).ToBytes());
        }
        else
        {
            _packets.Add(packet
                ?? NeighbourAdvertisement.ToBytes(link.Mac, address, NeighbourAdvertisement.IsRouter(link)));
        }

        Next();
    }

    /// <summary>Announcements sent so far.</summary>
    public int Sent { get; private set; }

    /// <summary>True once all announcements are sent, or announcing was stopped.</summary>
    public bool Done { get; private set; }

    /// <summary>The protocol that announcements of an address are sent in.</summary>
    public static ushort ProtocolFor(IPAddress address)
    {
        if (address.AddressFamily == AddressFamily.InterNetwork)
        {
            return PacketSocket.ProtocolArp;
        }

        return PacketSocket.ProtocolIPv6;
    }

    /// <summary>Whether neighbours on this link are found by ARP or neighbour discovery at all.</summary>
    public static bool Applies(LinkInfo link) =>
        link.HardwareType == 1 && link.Mac.Length == 6 && (link.Flags & (LinkFlags.NoArp | LinkFlags.Loopback)) == 0;

    /// <inheritdoc/>
    public void Dispose()
    {
        _timer?.Cancel();
        Done = true;
    }

    private void Next()
    {
        if (_may?.Invoke() == false)
        {
            Dispose();
            return;
        }

        long elapsed = EventLoop.Now - _started;
        int? offset;
        while ((offset = AnnouncementSchedule.Offset(Sent, _count, _intervalMs)) <= elapsed)
        {
            foreach (byte[] packet in _packets)
            {
                int errno = _sender.Send(packet, _destination, _interface);
                if (errno != 0)
                {
                    _log(new LinuxException("announcement", errno).Message);
                }
            }

            Sent++;
        }

        if (offset is { } at)
        {
            _timer = _loop.Schedule(at - elapsed, Next);
        }
        else
        {
            Dispose();
        }
    }
}
