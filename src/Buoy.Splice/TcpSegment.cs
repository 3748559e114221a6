namespace Buoy.Splice;

/// <summary>A TCP segment without payload that the daemon sends to one peer on behalf of the other.</summary>
/// <param name="Flags">The flags of the TCP header.</param>
/// <param name="Sequence">The sequence number.</param>
/// <param name="Ack">The acknowledgement number.</param>
/// <param name="Clock">The timestamp and its echo, or null if the segment has no timestamp option.</param>
internal readonly record struct TcpSegment(byte Flags, uint Sequence, uint Ack, (uint Value, uint Echo)? Clock = null)
{
    public const byte Fin = 1, Reset = 4, AckFlag = 16;

    /// <summary>
    /// Builds a keepalive probe. It lies just before the peer's window, so the peer replies with its current numbers
    /// (RFC 9293, 3.10.7.4). Stateful firewalls and NAT accept only numbers near the real ones. If our numbers come
    /// only from another node's last record, a NAT may reply with a RST at our ACK number. In that case the ACK number
    /// is lowered, so that such a RST closes nothing.
    /// </summary>
    public static TcpSegment Probe(in Side peer, in Side other) => new(
        AckFlag, peer.Acked - 1,
        other.Acked + other.AddAck - ((peer.Flags & other.Flags & SideFlags.Placed) != 0 ? 0u : 2),
        ClockFor(peer, other));

    /// <summary>The newest timestamps that the peer has seen and sent.</summary>
    public static (uint, uint)? ClockFor(in Side peer, in Side other)
    {
        if ((peer.Flags & other.Flags & SideFlags.HasClock) == 0)
        {
            return null;
        }

        return (other.Clock + other.AddClock + 2, peer.Clock);
    }
}
