namespace Buoy.Splice;

/// <summary>A TCP segment without payload that the daemon sends to one peer in the other's name.</summary>
/// <param name="Flags">Of its header.</param>
/// <param name="Sequence">Its number.</param>
/// <param name="Ack">What it acknowledges.</param>
/// <param name="Clock">Its timestamp and echo; null: none.</param>
internal readonly record struct TcpSegment(byte Flags, uint Sequence, uint Ack, (uint Value, uint Echo)? Clock = null)
{
    public const byte Fin = 1, Reset = 4, AckFlag = 16;

    /// <summary>
    /// A keepalive: it lies just before the peer's window, so the peer answers with where it stands (RFC 9293,
    /// 3.10.7.4). Stateful firewalls and NAT take only numbers near the real ones. Where those are only another node's
    /// last word, a NAT may answer with a RST at our ACK number; so that number is then one that ends nothing.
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
