using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Splice;

/// <summary>
/// A connection during its handover from two sockets to the kernel:
/// <code>
/// Learning ──windows fit──► Overlap ──all delivered──► Settling ──packet barrier passed──► Spliced
///    │                         ▲                          │
///    └─► Refused, Over         └────more data arrived─────┘
/// </code>
/// In Overlap, new packets already bypass the sockets, which deliver the data that they still hold. Settling makes
/// sure that no packet is left that a socket would still accept: data that a socket has acknowledged and that nobody
/// reads would be lost.
/// </summary>
internal sealed class SplicedPair(SpliceKernel kernel, SpliceTable table, SpliceOffer offer, int place, long now)
{
    /// <summary>
    /// The limit on a socket's unsent bytes. A slow reader must receive everything that the sockets hold before its
    /// connection is protected.
    /// </summary>
    public const int MaxUnsent = 1 << 15;

    private const int FairReads = 8, SettleMs = 2, FirstTryMs = 2, LastTryMs = 250, UnseenMs = 2000;
    private readonly SocketEnd _client = new(offer.ClientFd), _server = new(offer.ServerFd);
    private readonly long _since = now;
    private SpliceRecord _record = offer.Record;
    private (TcpInfo Client, TcpInfo Server)? _first;
    private int _pause = FirstTryMs;
    private long _ticket, _moved = now, _switched;

    /// <summary>The current stage of the handover.</summary>
    public PairState State { get; private set; }

    /// <summary>Why the kernel cannot take over the connection.</summary>
    public UnprotectedReason Refusal { get; private set; }

    /// <summary>Why the connection has ended.</summary>
    public SpliceCause Cause { get; private set; }

    /// <summary>
    /// Whether packets have begun to bypass the sockets. From then on, the sockets can no longer close the connection
    /// towards the peers.
    /// </summary>
    public bool HasSwitched => _switched != 0;

    /// <summary>The total numbers of bytes that were read from the client and from the server.</summary>
    public (ulong Client, ulong Server) Bytes =>
        (offer.Record.Bytes.Client + _client.Taken, offer.Record.Bytes.Server + _server.Taken);

    /// <summary>When <see cref="Turn"/> is to be called at the latest.</summary>
    public long Due { get; private set; } = now;

    /// <summary>Whether its record has been sent to the other nodes.</summary>
    public bool IsAnnounced { get; set; }

    public SpliceOffer Offer => offer;

    public int Place => place;

    public SpliceRecord Record => _record;

    public SocketEnd Client => _client;

    public SocketEnd Server => _server;

    /// <summary>Copies the available data between the two sockets.</summary>
    public void Pump(long now, Span<byte> buffer)
    {
        uint before = _client.Read + _server.Read, written = _client.Write + _server.Write;
        if (!Pump(_client, _server, ref kernel[place].Server, buffer)
            || !Pump(_server, _client, ref kernel[place].Client, buffer))
        {
            End(_client.IsBroken ? SpliceCause.ResetByClient : SpliceCause.ResetByServer);
        }

        // Before the switch, a connection that is closing goes back to the balancer, which handles the close.
        if (!HasSwitched && (State == PairState.Over || _client.Ended || _server.Ended))
        {
            Refuse(UnprotectedReason.Closing);
        }

        if (_client.Read + _server.Read != before || _client.Write + _server.Write != written)
        {
            _moved = now;
        }

        if (State == PairState.Overlap)
        {
            NoteExpected();
        }
        else if (State == PairState.Learning && _client.Read + _server.Read != before)
        {
            // The peer that is sending has now shown the values that the handover needs, and will pause soon. So try
            // again early.
            _pause = FirstTryMs;
            Due = Math.Min(Due, now + _pause);
        }
    }

    /// <summary>Takes the next step of the handover, if it is due.</summary>
    public void Turn(long now, PacketBarrier barrier, Span<byte> buffer)
    {
        // A handover may never complete, and the balancer's timeouts still apply meanwhile.
        if (Timeouts.Of(_record.Settings, kernel[place], now - Math.Max(_moved, kernel[place].MovedAt)) is { } idle)
        {
            End(idle);
        }

        switch (State)
        {
            case PairState.Learning:
                Learn(now);
                break;
            case PairState.Overlap:
                Pump(now, buffer);
                if (State == PairState.Overlap)
                {
                    Due = now + Math.Clamp((now - _switched) / 8, SettleMs, LastTryMs);
                    if (IsDelivered())
                    {
                        kernel.Switch(place, KernelState.Spliced);
                        _ticket = barrier.Ask();
                        State = PairState.Settling;
                        Due = now + LastTryMs;
                    }
                }

                break;
            case PairState.Settling when barrier.IsOver(_ticket):
                Settle(now);
                break;
            case PairState.Settling:
                Due = now + LastTryMs;
                break;
        }
    }

    /// <summary>Marks the connection to be closed, even if both peers could continue.</summary>
    public void End(SpliceCause cause)
    {
        Cause = cause;
        State = PairState.Over;
    }

    /// <summary>Marks the connection to be returned to its balancer. This is possible only before the switch.</summary>
    public void Refuse(UnprotectedReason reason)
    {
        Refusal = reason;
        State = PairState.Refused;
    }

    /// <summary>Closes the sockets.</summary>
    public void Close()
    {
        _client.Close(silently: HasSwitched);
        _server.Close(silently: HasSwitched);
    }

    private void Learn(long now)
    {
        Due = now + _pause;
        _pause = Math.Min(_pause * 2, LastTryMs);
        _ = TcpSequenceState.Info(_client.Fd, out var client);
        _ = TcpSequenceState.Info(_server.Fd, out var server);
        var why = HandoverRules.Obstacle(client, server, !_record.Front.Address.IsIPv4);
        if (why != UnprotectedReason.None)
        {
            Refuse(why);
            return;
        }

        // A server answers a probe before it knows that the connection is up, so it must have sent or acknowledged some
        // data.
        ref var k = ref kernel[place];
        bool awake = server.BytesAcked > 1 || server.BytesReceived > 0;
        bool isSeen = IsSeen(_client.Fd, k.Client) & (awake && IsSeen(_server.Fd, k.Server));
        if (NeedsMark(k.Client, _record.Client, _record.Front) || NeedsMark(k.Server, _record.Server, _record.Source))
        {
            Refuse(UnprotectedReason.Marked);
            return;
        }

        if (!isSeen)
        {
            // A segment may be on its way between the program and the socket for a moment.
            var (c, s) = _first ??= (client, server);
            if (now - _since >= (IsMissed(k.Client, c, client) || IsMissed(k.Server, s, server) ? LastTryMs : UnseenMs))
            {
                Refuse(awake ? UnprotectedReason.Unseen : UnprotectedReason.Silent);
            }

            return;
        }

        uint clientRoom = k.Client.Window << client.SendScale, serverRoom = k.Server.Window << server.SendScale;
        if (k.Client.Has(SideFlags.OddOptions) || k.Server.Has(SideFlags.OddOptions)
            || HandoverRules.IsTooSmall(server, client, serverRoom))
        {
            Refuse(UnprotectedReason.TcpOptions);
        }
        else if (k.Server.Expected != k.Client.Expected && k.Server.Expected != Links.Loopback
            && !offer.Floating.Contains((int)k.Server.Expected))
        {
            // The server's packets would not follow the floating IP.
            Refuse(UnprotectedReason.Interface);
        }
        else if (now - _since >= HandoverRules.MaxWaitMs
            || HandoverRules.IsGoodMoment(client, server, clientRoom, serverRoom))
        {
            Switch(client, server, now);
        }
    }

    /// <summary>Until the switch, the egress program notes the socket's mark in <see cref="Side.SentTo"/>.</summary>
    private bool NeedsMark(in Side side, in Endpoint peer, in Endpoint own) =>
        side.SentTo != 0 && offer.IgnoresMark?.Invoke(peer.Address, own.Address, side.SentTo) != true;

    /// <summary>
    /// Returns whether both BPF programs have seen packets of this socket. If not, makes the socket exchange some.
    /// </summary>
    private static bool IsSeen(int fd, in Side side)
    {
        bool seen = side.Has(SideFlags.Heard) && side.Has(SideFlags.Reached);
        if (!seen)
        {
            TcpSequenceState.Ask(fd);
        }

        return seen;
    }

    /// <summary>Returns whether the socket has sent or received segments that a BPF program has not seen.</summary>
    private static bool IsMissed(in Side side, in TcpInfo first, in TcpInfo now) =>
        (!side.Has(SideFlags.Heard) && now.SegmentsIn != first.SegmentsIn)
        || (!side.Has(SideFlags.Reached) && now.SegmentsOut != first.SegmentsOut);

    private void Switch(in TcpInfo client, in TcpInfo server, long now)
    {
        // The sockets must acknowledge what they have received now, not with a delayed ACK.
        QuickAck(_client.Fd);
        QuickAck(_server.Fd);
        if (!TcpSequenceState.Read(_client.Fd, out _client.Write, out _client.Read)
            || !TcpSequenceState.Read(_server.Fd, out _server.Write, out _server.Read))
        {
            Refuse(UnprotectedReason.Unseen);
            return;
        }

        // A FIN that arrived meanwhile would make a sequence number too high by one.
        if (!TcpSequenceState.Info(_client.Fd, out var c) || !TcpSequenceState.Info(_server.Fd, out var s)
            || c.State != TcpInfo.Established || s.State != TcpInfo.Established)
        {
            return;
        }

        ref var k = ref kernel[place];
        bool clocks = (client.Options & TcpInfo.Timestamps) != 0;
        PerDirection clockOffsets = default;
        if (clocks)
        {
            // Add two ticks, so that forwarded segments do not look older than those that the sockets have sent.
            clockOffsets = new PerDirection(
                TcpSequenceState.Clock(_server.Fd) + 2 - k.Client.Clock,
                TcpSequenceState.Clock(_client.Fd) + 2 - k.Server.Clock);
        }

        bool stripsEcn = ((client.Options ^ server.Options) & TcpInfo.Congestion) != 0;
        _record = _record with
        {
            Numbers = new PerDirection(_server.SentTo - _client.Read, _client.SentTo - _server.Read),
            Clocks = clockOffsets,
            Scales = new WindowScales(client.SendScale, client.ReceiveScale, server.SendScale, server.ReceiveScale),
            Settings = _record.Settings with { StripsEcn = stripsEcn },
        };
        table.Fill(place, _record, offer.Links);
        Begin(_client, ref k.Client, Bytes.Client, now);
        Begin(_server, ref k.Server, Bytes.Server, now);
        k.Client.Promise = UnitsOf(c.ReceiveThreshold);
        k.Server.Promise = UnitsOf(s.ReceiveThreshold);
        kernel.Switch(place, KernelState.Overlap);
        NoteExpected();
        State = PairState.Overlap;
        _switched = now;
        Due = now;
    }

    private static void Begin(SocketEnd end, ref Side side, ulong bytes, long now)
    {
        uint unread = (uint)TcpSequenceState.Unread(end.Fd);
        side.SentTo = end.SentTo;
        uint received = end.Read + unread;
        side.Sequence = received;
        side.Expected = received;
        uint acknowledged = end.Write - (uint)TcpSequenceState.Unacknowledged(end.Fd);
        side.Acked = acknowledged;
        side.Ack = acknowledged;
        side.Bytes = bytes + unread;
        side.Last = (ulong)now * 1_000_000;
        side.Flags |= SideFlags.Placed;
    }

    private static ushort UnitsOf(uint window) => (ushort)Math.Min((window >> 12) + 1, ushort.MaxValue);

    /// <summary>Returns whether the sockets have delivered all the data that they held.</summary>
    private bool IsDelivered()
    {
        ref var k = ref kernel[place];
        return Has(_client, _server, k.Client) && Has(_server, _client, k.Server);

        static bool Has(SocketEnd to, SocketEnd from, in Side side) => side.Has(SideFlags.SaidReset)
            || (to.Waiting == 0 && TcpSequenceState.Unread(from.Fd) == 0
                && (TcpSequenceState.Unacknowledged(to.Fd) == 0 || (int)(side.Acked - to.SentTo) >= 0));
    }

    private void Settle(long now)
    {
        ref var k = ref kernel[place];
        if ((!k.Server.Has(SideFlags.SaidReset) && HasMore(_client))
            || (!k.Client.Has(SideFlags.SaidReset) && HasMore(_server)))
        {
            OverlapAgain();
            Due = now;
            return;
        }

        CatchUp(_client, ref k.Client);
        CatchUp(_server, ref k.Server);
        Close();
        State = PairState.Spliced;
    }

    /// <summary>
    /// Adds the bytes that were on their way to a socket at the switch, which the BPF programs have not counted.
    /// </summary>
    private static void CatchUp(SocketEnd end, ref Side side)
    {
        int missed = (int)(end.Read + (end.Ended ? 1u : 0) - side.Sequence);
        if (missed > 0)
        {
            side.Sequence += (uint)missed;
            side.Bytes += (uint)missed;
        }

        if (end.Ended)
        {
            side.Flags |= SideFlags.SaidEnd;
        }
    }

    /// <summary>
    /// Returns to Overlap because a socket has received more data after all. The socket stays until that data is
    /// delivered.
    /// </summary>
    private void OverlapAgain()
    {
        NoteExpected();
        kernel.Switch(place, KernelState.Overlap);
        State = PairState.Overlap;
    }

    private static bool HasMore(SocketEnd end) => TcpSequenceState.Unread(end.Fd) != 0
        || (!end.Ended && TcpSequenceState.Info(end.Fd, out var info) && info.PeerHasEnded);

    private bool Pump(SocketEnd from, SocketEnd to, ref Side toSide, Span<byte> buffer)
    {
        if (!to.Flush())
        {
            return false;
        }

        for (int i = 0; i < FairReads && to.Waiting == 0 && !from.Ended; i++)
        {
            int n = from.Receive(buffer);
            if (n < 0)
            {
                return false;
            }

            if (n == 0 && !from.Ended)
            {
                return true;
            }

            if (State == PairState.Settling)
            {
                OverlapAgain();
            }

            // The ACKs for these bytes are meant for this socket. The BPF programs must know that before the bytes are
            // sent.
            if (State == PairState.Overlap)
            {
                Volatile.Write(ref toSide.SentTo, to.SentTo + (from.Ended ? 1u : (uint)n));
            }

            if (from.Ended)
            {
                to.End();
            }
            else if (!to.Send(buffer[..n]))
            {
                return false;
            }
        }

        return true;
    }

    private void NoteExpected()
    {
        ref var k = ref kernel[place];
        Volatile.Write(ref k.Client.Expected, Expected(_client));
        Volatile.Write(ref k.Server.Expected, Expected(_server));

        static uint Expected(SocketEnd end) => end.Read + (uint)TcpSequenceState.Unread(end.Fd) + (end.Ended ? 1u : 0);
    }

    private static unsafe void QuickAck(int fd)
    {
        int one = 1;
        _ = DataSyscalls.setsockopt(fd, DataSyscalls.IPPROTO_TCP, DataSyscalls.TCP_QUICKACK, &one, sizeof(int));
    }
}

/// <summary>The states of a <see cref="SplicedPair"/>.</summary>
internal enum PairState
{
    Learning,
    Overlap,
    Settling,
    Spliced,
    Refused,
    Over,
}
