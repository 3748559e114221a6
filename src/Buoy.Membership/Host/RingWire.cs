using Buoy.Linux.Sockets;
using Buoy.Membership.Links;
using Buoy.Membership.Totem;
using Buoy.Membership.Transport;

namespace Buoy.Membership.Host;

/// <summary>Encodes, encrypts and sends the ring's datagrams, and authenticates those that arrive.</summary>
internal sealed class RingWire(RingNode node, RingTransport transport, DatagramCrypto seal)
{
    /// <summary>
    /// The bytes reserved for a regular message's header, plus that of a message that it encapsulates during recovery.
    /// </summary>
    private const int RegularHeader = 96;

    private readonly SendBatch _batch = new(transport);
    private readonly byte[] _plain = new byte[65536];
    private readonly byte[] _sealed = new byte[65536 + 256];
    private readonly byte[] _encoded = new byte[65536];

    public RingTransport Transport => transport;

    /// <summary>The payload bytes that fit into one datagram without fragmentation on any path.</summary>
    public int MaxContents
    {
        get
        {
            int mtu = Math.Min(node.Config.NetMtu, transport.IsMonitored ? transport.Monitor.Mtu : 65535);
            mtu = Math.Min(mtu, Math.Max(LinkPath.DefaultMtu, TotemLimits.VisitBytes / node.Config.Totem.MaxMessages));
            return Math.Clamp(mtu - Overhead - RegularHeader, 256, TotemLimits.Contents);
        }
    }

    private int Overhead => IpHeaders(transport) + seal.Overhead;

    /// <summary>Returns the size of the IP and UDP headers on the links in use.</summary>
    public static int IpHeaders(RingTransport transport) => transport.Links.Any(l => l.Local.IsV6) ? 48 : 28;

    /// <summary>Authenticates and decrypts a datagram. Returns false if it is dropped, and counts the drop.</summary>
    /// <param name="core">Judges whether a probe of a superseded incarnation proves that its sender is alive.</param>
    /// <param name="plain">The decrypted message, which is valid until the next call.</param>
    public bool TryOpen(
        long now, int link, ReadOnlySpan<byte> datagram, UdpEndpoint from, TotemCore core,
        out (uint Id, ulong Incarnation) sender, out ReadOnlySpan<byte> plain)
    {
        sender = default;
        plain = default;
        if (!transport.IsListed(link, from, seal.IsKeyless))
        {
            Drop("drop.unlisted-ip", from);
            return false;
        }

        if (seal.Open(now, datagram, _plain, out sender.Id, out sender.Incarnation, out int length) is { } drop)
        {
            // With several links each datagram arrives several times, so a copy is no sign of a replay.
            Drop(drop == "drop.replay" && transport.Links.Count > 1 ? "drop.repeat" : drop, from);
            node.Refused.Note(from.Address, drop, now);
            if (drop == DatagramCrypto.Superseded && MessageCodec.Decode(_plain.AsSpan(0, length)) is ProbeMessage probe
                && core.ProvesLife(now, probe))
            {
                seal.OnProvenAlive(now, sender.Id);
            }

            return false;
        }

        node.Refused.Forget(from.Address);
        transport.Learn(link, sender.Id, from);
        plain = _plain.AsSpan(0, length);
        return true;
    }

    /// <summary>Adds a broadcast to those that <see cref="Flush"/> sends.</summary>
    public void AddToBatch(RegularMessage message)
    {
        int length = MessageCodec.Encode(message, _encoded);
        var space = _batch.Reserve(node.Id, length + seal.Overhead);
        _batch.Add(node.Id, seal.Protect(_encoded.AsSpan(0, length), space));
    }

    public void Flush() => _batch.Flush(node.Id);

    /// <param name="to">The destination node, or null to broadcast.</param>
    /// <param name="again">True for a retransmission, which is sent on every link.</param>
    public void Send(uint? to, TotemMessage message, bool again)
    {
        int length = MessageCodec.Encode(message, _encoded);
        length = seal.Protect(_encoded.AsSpan(0, length), _sealed);
        bool everywhere = again || message is JoinMessage or ProbeMessage or CommitTokenMessage;
        if (to is { } id)
        {
            transport.SendTo(id, _sealed.AsSpan(0, length), length, everywhere);
        }
        else
        {
            transport.Broadcast(node.Id, _sealed.AsSpan(0, length), length, everywhere);
        }
    }

    /// <param name="packet">The size of the IP packet, to probe the path's MTU, or 0 for the smallest possible.</param>
    public void SendOnLink(int link, uint to, LinkMessage message, int packet)
    {
        int size = packet == 0 ? 0 : Math.Clamp(packet - Overhead, LinkMessage.Size, _encoded.Length);
        int length = message.Encode(_encoded, size);
        length = seal.Protect(_encoded.AsSpan(0, length), _sealed);
        transport.SendOn(link, to, _sealed.AsSpan(0, length), whole: packet > 0);
    }

    public void SendOnLink(int link, uint to, InquiryMessage message) =>
        transport.SendOn(link, to, _sealed.AsSpan(0, seal.Protect(message.Encode(), _sealed)), whole: false);

    /// <summary>
    /// Counts a dropped datagram. The first drop for each reason that concerns an operator is also logged.
    /// </summary>
    private void Drop(string reason, UdpEndpoint from)
    {
        if (node.Count(reason) == 1
            && reason is not ("drop.own" or "drop.replay" or "drop.repeat" or DatagramCrypto.Superseded))
        {
            node.Warn($"dropped a datagram from {from}: {reason[5..]}. If that is a node, compare its corosync.conf "
                + $"and authkey with this node's. Further ones are only counted, as {reason}");
        }
    }
}
