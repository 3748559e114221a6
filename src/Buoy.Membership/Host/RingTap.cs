using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Membership.Configuration;
using Buoy.Membership.Transport;

namespace Buoy.Membership.Host;

/// <summary>
/// Finds out whether a daemon with the given files would understand the running members. It reads copies of the
/// datagrams that this node's daemon gets, and sends nothing. The daemon itself cannot be asked, since it reports its
/// files and not whether it has loaded them.
/// </summary>
public static class RingTap
{
    private const int UdpHeaderBytes = 8, MinListenMs = 3000, MaxListenMs = 30_000;

    /// <summary>
    /// Returns the address of a member that would be refused, or null if one is understood or none is heard. It needs
    /// root, and throws <see cref="SocketException"/>.
    /// </summary>
    /// <param name="self">This node's id.</param>
    /// <param name="others">The ids of the other members.</param>
    /// <param name="listed">The addresses of the node list, which count if the ring has no key.</param>
    public static IPAddress? FindRefused(
        CorosyncConfig config, byte[] key, uint self, IReadOnlySet<uint> others, IReadOnlySet<IPAddress> listed)
    {
        using var seal = new DatagramCrypto(config.Crypto, key, config.ClusterName, self, 1, config.Totem.Token);
        byte[] buffer = new byte[65536], plain = new byte[65536];
        IPAddress? refused = null;

        // The token passes this node at least once in that time.
        long end = EventLoop.Now + Math.Clamp(config.Totem.Token, MinListenMs, MaxListenMs);
        foreach (var (from, start, length) in Receive(config, buffer, end))
        {
            var datagram = buffer.AsSpan(start, length);
            if (!others.Contains(DatagramCrypto.SenderOf(datagram)))
            {
                continue;
            }

            // Another cluster may use the same multicast group and ids, so one refused datagram decides nothing.
            bool isAdmitted = !seal.IsKeyless || listed.Contains(from);
            if (isAdmitted && seal.Open(EventLoop.Now, datagram, plain, out _, out _, out _) is null)
            {
                return null;
            }

            refused = from;
        }

        return refused;
    }

    /// <summary>Yields where each datagram to a port of the ring lies in the buffer, until the given time.</summary>
    private static IEnumerable<(IPAddress From, int Start, int Length)> Receive(
        CorosyncConfig config, byte[] buffer, long end)
    {
        using var v4 = Open(IPAddress.Any);
        using var v6 = Socket.OSSupportsIPv6 ? Open(IPAddress.IPv6Any) : null;
        for (long left; (left = end - EventLoop.Now) > 0;)
        {
            List<Socket> ready = v6 is null ? [v4] : [v4, v6];
            Socket.Select(ready, null, null, TimeSpan.FromMilliseconds(left));
            foreach (var socket in ready)
            {
                EndPoint from = socket.LocalEndPoint!;
                int length = socket.ReceiveFrom(buffer, ref from);

                // Only a raw socket of IPv4 delivers the IP header too.
                int udp = socket == v4 ? 4 * (buffer[0] & 0x0f) : 0;
                int start = udp + UdpHeaderBytes;
                int port = BinaryPrimitives.ReadUInt16BigEndian(buffer.AsSpan(udp + 2));
                if (length > start && config.Links.Any(link => link.McastPort == port))
                {
                    yield return (new IPAddress(((IPEndPoint)from).Address.GetAddressBytes()), start, length - start);
                }
            }
        }
    }

    private static Socket Open(IPAddress any)
    {
        var socket = new Socket(any.AddressFamily, SocketType.Raw, ProtocolType.Udp);
        socket.Bind(new IPEndPoint(any, 0));
        return socket;
    }
}
