namespace Buoy.Splice;

/// <summary>
/// Ends a spliced connection towards one peer, as a closed socket would: with a FIN that is repeated until it is
/// acknowledged, or with a RST where bytes were lost or more come. Nothing passes between the peers any more. Pure.
/// </summary>
/// <param name="peerThen">The peer at the moment when nothing passed any more.</param>
/// <param name="otherThen">The other peer at that moment.</param>
internal sealed class PeerClosing(Side peerThen, Side otherThen, CloseKind kind, long since)
{
    /// <summary>How long a peer is waited for in all, ms.</summary>
    public const int TimeoutMs = 3000;

    /// <summary>Bytes that a peer has not acknowledged after so long are lost.</summary>
    public const int InFlightMs = 1000;

    private const int AgainMs = 200, Resets = 3;
    private bool _reset = kind == CloseKind.Reset, _ackedFin;
    private uint? _finAt;
    private int _resets;
    private long _next;

    /// <summary>There is nothing more to say to it.</summary>
    public bool IsDone { get; private set; }

    /// <summary>What is to be sent now; null: nothing.</summary>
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
        bool told = _finAt is { } at ? peer.Acked == at + 1 : hasAll && otherThen.Has(SideFlags.SaidEnd);
        if (!_reset && ((peerThen.Has(SideFlags.Placed) && peer.Payload > peerThen.Payload)
            || (!told && now - since >= (hasAll ? TimeoutMs : InFlightMs))))
        {
            _reset = true;
            _next = now;
        }

        var clock = TcpSegment.ClockFor(peer, other);
        if (!_reset && told)
        {
            // Its own FIN may follow, and wants an ACK.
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
            // At another number than it expects, the peer answers with that number, for the next try.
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

/// <summary>How a spliced connection is ended.</summary>
internal enum CloseKind
{
    /// <summary>
    /// Only towards a peer whose answer to a probe comes here. After a split brain, or while this node was frozen,
    /// another node may have gone on with the connection.
    /// </summary>
    IfHere,

    /// <summary>At once: no other node has it, and the address may be gone before a peer can answer.</summary>
    AtOnce,

    /// <summary>By a RST.</summary>
    Reset,
}
