namespace Buoy.Splice;

/// <summary>
/// Closes a spliced connection towards one peer, as a closed socket would: with a FIN that is repeated until it is
/// acknowledged, or with a RST if bytes were lost or more arrive. Nothing is forwarded between the peers any more. It
/// does no I/O.
/// </summary>
/// <param name="peerThen">The peer's state at the moment when forwarding stopped.</param>
/// <param name="otherThen">The other peer's state at that moment.</param>
internal sealed class PeerClosing(Side peerThen, Side otherThen, CloseKind kind, long since)
{
    /// <summary>The total time to wait for a peer, in milliseconds.</summary>
    public const int TimeoutMs = 3000;

    /// <summary>Bytes that a peer has not acknowledged after this time count as lost.</summary>
    public const int InFlightMs = 1000;

    private const int AgainMs = 200, Resets = 3;
    private bool _reset = kind == CloseKind.Reset, _ackedFin;
    private uint? _finAt;
    private int _resets;
    private long _next;

    /// <summary>Whether nothing more has to be sent to this peer.</summary>
    public bool IsDone { get; private set; }

    /// <summary>Returns the segment to send now, or null if there is none.</summary>
    public TcpSegment? Step(in Side peer, in Side other, long now)
    {
        IsDone |= peer.Has(SideFlags.SaidReset | SideFlags.OpenedAnew) || _resets == Resets;
        if (IsDone)
        {
            return null;
        }

        if (kind == CloseKind.IfHere && peer.Packets == peerThen.Packets)
        {
            IsDone = now - since >= TimeoutMs;
            if (!IsDone && IsDue(now))
            {
                return TcpSegment.Probe(peer, other);
            }

            return null;
        }

        bool placed = peer.Has(SideFlags.Placed);
        bool hasAll = placed && (!otherThen.Has(SideFlags.Placed) || peer.HasAllOf(otherThen));
        bool finAcknowledged = _finAt is { } at ? peer.Acked == at + 1 : hasAll && otherThen.Has(SideFlags.SaidEnd);
        bool sentMore = peerThen.Has(SideFlags.Placed) && peer.Payload > peerThen.Payload;
        bool timedOut = !finAcknowledged && now - since >= (hasAll ? TimeoutMs : InFlightMs);
        if (!_reset && (sentMore || timedOut))
        {
            _reset = true;
            _next = now;
        }

        var clock = TcpSegment.ClockFor(peer, other);
        if (!_reset && finAcknowledged)
        {
            // The peer's own FIN may follow, and needs an ACK.
            IsDone = _ackedFin || now - since >= TimeoutMs;
            bool acksFin = !_ackedFin && peer.Has(SideFlags.SaidEnd);
            _ackedFin |= acksFin;
            if (!acksFin)
            {
                return null;
            }

            return new TcpSegment(TcpSegment.AckFlag, peer.Acked, peer.Sequence, clock);
        }

        if (!_reset && hasAll && _finAt is null)
        {
            _next = now;
        }

        if (!IsDue(now))
        {
            return null;
        }

        if (_reset)
        {
            // If the RST's sequence number is not the expected one, the peer replies with the right number, which the
            // next try uses.
            _resets++;
            return new TcpSegment(TcpSegment.Reset | TcpSegment.AckFlag, peer.Acked, peer.Sequence);
        }

        if (!hasAll)
        {
            return TcpSegment.Probe(peer, other);
        }

        _finAt ??= peer.Acked;
        return new TcpSegment(TcpSegment.Fin | TcpSegment.AckFlag, _finAt.Value, peer.Sequence, clock);
    }

    private bool IsDue(long now)
    {
        bool due = now >= _next;
        if (due)
        {
            _next = now + AgainMs;
        }

        return due;
    }
}

/// <summary>How a spliced connection is closed.</summary>
internal enum CloseKind
{
    /// <summary>
    /// Close only towards a peer whose reply to a probe arrives at this node. After a split brain, or while this node
    /// was frozen, another node may have continued the connection.
    /// </summary>
    IfHere,

    /// <summary>
    /// Close without probing first: no other node has the connection, and the address may be gone before a peer can
    /// reply.
    /// </summary>
    AtOnce,

    /// <summary>Close with a RST.</summary>
    Reset,
}
