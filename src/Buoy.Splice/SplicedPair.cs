using Buoy.Linux;

namespace Buoy.Splice;

/// <summary>
/// A connection on its way from two sockets into the kernel:
/// <code>
/// Learning ──good moment──► Overlap ──all delivered──► Settling ──nobody is at an old packet──► Spliced
///    │                         ▲                          │
///    └─► Refused, Over         └──────something came──────┘
/// </code>
/// In Overlap new packets pass the sockets already, which deliver what they had. Settling makes sure that no packet is
/// left that one of them would still take: what a socket has acknowledged and nobody reads would be lost.
/// </summary>
internal sealed class SplicedPair(SpliceKernel kernel, SpliceTable table, SpliceOffer offer, int place, long now)
{
    private const int FairReads = 8, SettleMs = 2, FirstTryMs = 2, LastTryMs = 5000;
    private readonly SocketEnd _client = new(offer.ClientFd), _server = new(offer.ServerFd);
    private readonly long _since = now;
    private SpliceRecord _record = offer.Record;
    private int _pause = FirstTryMs;
    private long _ticket, _moved = now;

    /// <summary>Where it is.</summary>
    public PairState State { get; private set; }

    /// <summary>Why the kernel can never take it.</summary>
    public string? Refusal { get; private set; }

    /// <summary>Why it was ended from here; null: it was not.</summary>
    public SpliceCause? EndedFor { get; private set; }

    /// <summary>When <see cref="Turn"/> is to be called at the latest.</summary>
    public long Due { get; private set; } = now;

    public SpliceOffer Offer => offer;

    public int Place => place;

    public SpliceRecord Record => _record;

    public SocketEnd Client => _client;

    public SocketEnd Server => _server;

    /// <summary>Each side's end that a socket read; the kernel's part tells of the others.</summary>
    public (bool Client, bool Server) Ended => (_client.Ended, _server.Ended);

    /// <summary>Both sides had nothing more to say: what a socket still repeated into nothing does not count.</summary>
    public bool IsComplete => (_client.Ended || (kernel[place].Client.Flags & SideFlags.SaidEnd) != 0)
        && (_server.Ended || (kernel[place].Server.Flags & SideFlags.SaidEnd) != 0);

    /// <summary>Moves what can be moved. <see cref="State"/> is Over when the connection is.</summary>
    public void Pump(long now, Span<byte> buffer)
    {
        uint before = _client.Read + _server.Read, written = _client.Write + _server.Write;
        if (!Pump(_client, _server, ref kernel[place].Server, buffer)
            || !Pump(_server, _client, ref kernel[place].Client, buffer))
        {
            // A reset of one side is one for the other.
            _client.ResetOnClose();
            _server.ResetOnClose();
            State = PairState.Over;
        }
        else if (_client.Ended && _server.Ended && _client.Waiting == 0 && _server.Waiting == 0)
        {
            State = PairState.Over;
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
            // Whoever speaks has said what must be known, and pauses soon.
            _pause = FirstTryMs;
            Due = Math.Min(Due, now + _pause);
        }
    }

    /// <summary>The next step, if its time has come.</summary>
    public void Turn(long now, PacketBarrier barrier, Span<byte> buffer)
    {
        if (now >= IdleAt())
        {
            End(SpliceCause.Idle);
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
                    Due = now + SettleMs;
                    if (IsDelivered())
                    {
                        kernel.Switch(place, KernelState.Spliced);
                        _ticket = barrier.Ask();
                        State = PairState.Settling;
                    }
                }

                break;
            case PairState.Settling when barrier.IsOver(_ticket):
                Settle(now);
                break;
            case PairState.Settling:
                Due = now + SettleMs;
                break;
        }
    }

    /// <summary>It is to end though both sides could go on.</summary>
    public void End(SpliceCause cause) => (EndedFor, State) = (cause, PairState.Over);

    /// <summary>The sockets are closed; whoever still has something in them is told by a reset.</summary>
    public void Close()
    {
        _client.Close(silently: false);
        _server.Close(silently: false);
    }

    /// <summary>A hand-over may never come to its end, and the balancer's time-outs hold meanwhile.</summary>
    private long IdleAt()
    {
        long passed = (long)Math.Max(kernel[place].Client.Last, kernel[place].Server.Last) / 1_000_000;
        return _record.IdleSeconds == 0 ? long.MaxValue : Math.Max(_moved, passed) + (_record.IdleSeconds * 1000L);
    }

    private void Learn(long now)
    {
        Due = Math.Min(now + _pause, IdleAt());
        _pause = Math.Min(_pause * 2, LastTryMs);
        if (!TcpNumbers.Info(_client.Fd, out var client) || !TcpNumbers.Info(_server.Fd, out var server))
        {
            Refuse("the sockets tell nothing");
            return;
        }

        if (_client.Ended || _server.Ended)
        {
            Refuse("it is ending");
            return;
        }

        long waiting = _client.Waiting + (long)_server.Waiting + Queues(_client.Fd) + Queues(_server.Fd);
        var judgement = HandoverRules.Judge(client, server, waiting, now - _since);
        if (judgement.Reason is { } reason)
        {
            if (judgement.IsFinal)
            {
                Refuse(reason);
            }

            return;
        }

        if (HasSpoken(_client.Fd, ref kernel[place].Client, true)
            && HasSpoken(_server.Fd, ref kernel[place].Server, server.BytesAcked > 1 || server.BytesReceived > 0))
        {
            Switch(client, server, now);
        }
    }

    /// <summary>
    /// Both clocks must be known, and the server must know that the connection is up: it answers a question before that
    /// too, hence only one that has said or taken something is asked.
    /// </summary>
    private static bool HasSpoken(int fd, ref Side side, bool ask)
    {
        if ((Volatile.Read(ref System.Runtime.CompilerServices.Unsafe.As<SideFlags,
            uint>(ref side.Flags)) & (uint)SideFlags.Heard) != 0)
        {
            return true;
        }

        if (ask)
        {
            TcpNumbers.Ask(fd);
        }

        return false;
    }

    private void Switch(in TcpInfo client, in TcpInfo server, long now)
    {
        // What the sockets have taken they acknowledge now, not later.
        QuickAck(_client.Fd);
        QuickAck(_server.Fd);
        if (!TcpNumbers.Read(_client.Fd, out _client.Write, out _client.Read)
            || !TcpNumbers.Read(_server.Fd, out _server.Write, out _server.Read))
        {
            Refuse("reading its numbers needs the right CAP_NET_ADMIN");
            return;
        }

        // An end that came meanwhile would be one number too many.
        if (!TcpNumbers.Info(_client.Fd, out var c) || !TcpNumbers.Info(_server.Fd, out var s)
            || c.State != TcpInfo.Established || s.State != TcpInfo.Established)
        {
            return;
        }

        ref var k = ref kernel[place];
        bool clocks = (client.Options & TcpInfo.Timestamps) != 0;
        // Two ticks ahead: what passes must not look older than what the sockets have said.
        _record = _record with
        {
            Numbers = new BothWays(_server.SentTo - _client.Read, _client.SentTo - _server.Read),
            Clocks = clocks
                ? new BothWays(TcpNumbers.Clock(_server.Fd) + 2 - k.Client.Clock, TcpNumbers.Clock(_client.Fd)
                    + 2 - k.Server.Clock) : default,
            Scales = new WindowScales(client.SendScale, client.ReceiveScale, server.SendScale, server.ReceiveScale),
            Asked = new BothWays(_client.Read, _server.Read),
        };
        table.Fill(place, _record, offer.Links);
        Begin(_client, ref k.Client);
        Begin(_server, ref k.Server);
        kernel.Switch(place, KernelState.Overlap);
        NoteExpected();
        State = PairState.Overlap;
        Due = now + SettleMs;
    }

    private static void Begin(SocketEnd end, ref Side side)
    {
        side.SentTo = end.SentTo;
        side.Expected = side.Sequence = end.Read + (uint)TcpNumbers.Unread(end.Fd);
        side.Ack = side.Acked = end.Write - (uint)TcpNumbers.Unacknowledged(end.Fd);
        side.Flags |= SideFlags.Placed;
    }

    /// <summary>Nothing is left that only the sockets know.</summary>
    private bool IsDelivered()
    {
        return IsEmpty(_client, ref kernel[place].Client) && IsEmpty(_server, ref kernel[place].Server);

        static bool IsEmpty(SocketEnd end, ref Side side) =>
            end.Waiting == 0 && TcpNumbers.Unread(end.Fd) == 0
            && (TcpNumbers.Unacknowledged(end.Fd) == 0 || (int)(Volatile.Read(ref side.Acked) - end.SentTo) >= 0);
    }

    private void Settle(long now)
    {
        if (TcpNumbers.Unread(_client.Fd) != 0 || TcpNumbers.Unread(_server.Fd) != 0 || HasEndToRead(_client)
            || HasEndToRead(_server))
        {
            OverlapAgain();
            Due = now;
            return;
        }

        _client.Close(silently: true);
        _server.Close(silently: true);
        State = PairState.Spliced;
    }

    /// <summary>A socket has taken something after all: it stays until that is delivered.</summary>
    private void OverlapAgain()
    {
        NoteExpected();
        kernel.Switch(place, KernelState.Overlap);
        State = PairState.Overlap;
    }

    private static bool HasEndToRead(SocketEnd end) => !end.Ended && TcpNumbers.Info(end.Fd, out var info)
        && info.PeerHasEnded;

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

            // Whoever acknowledges these bytes speaks to this socket: the kernel's part must know before they leave.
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

        static uint Expected(SocketEnd end) => end.Read + (uint)TcpNumbers.Unread(end.Fd) + (end.Ended ? 1u : 0);
    }

    private void Refuse(string reason)
    {
        Refusal = reason;
        State = PairState.Refused;
    }

    private static long Queues(int fd) => TcpNumbers.Unread(fd) + (long)TcpNumbers.Unacknowledged(fd);

    private static unsafe void QuickAck(int fd)
    {
        int one = 1;
        _ = DataSyscalls.setsockopt(fd, DataSyscalls.IPPROTO_TCP, DataSyscalls.TCP_QUICKACK, &one, sizeof(int));
    }
}

/// <summary>The life of a <see cref="SplicedPair"/>.</summary>
internal enum PairState
{
    Learning,
    Overlap,
    Settling,
    Spliced,
    Refused,
    Over,
}
