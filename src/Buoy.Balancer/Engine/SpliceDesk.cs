using System.Globalization;
using Buoy.Balancer.Configuration;
using Buoy.Linux;
using Buoy.Splice;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine;

/// <summary>
/// Where streams go that only pass bytes: the node's daemon has the kernel pass them on, and keeps them alive when this
/// process, or the node, is not (<see cref="Buoy.Splice"/>). For that a server must see the address that moves with the
/// service as its client, from a port that no other node gives away; whether a server answers to it is tried first.
/// Shared by all shards, with a thread of its own.
/// </summary>
internal sealed unsafe class SpliceDesk : IDisposable
{
    /// <summary>A connection that lives shorter is not worth the hand-over, ms.</summary>
    public const int WorthMs = 200;

    private const string Variable = "BUOY_SPLICE_FD";
    private const int MostTries = 8, FirstWordMs = 250, PortWords = 65536 / 64;
    private readonly Plane _plane;
    private readonly int _channel;
    private readonly EventLoop _loop = new();
    private readonly Thread _thread;
    private readonly byte[] _buffer = new byte[1 << 18];

    /// <summary>Ports of connections that the kernel's own TCP does not see any more.</summary>
    private readonly ulong[] _taken = new ulong[PortWords];
    private readonly SpliceTrials _trials;
    private readonly SpliceOutbox _outbox;

    /// <summary>Until when streams wait for the daemon to name its addresses; 0: it has.</summary>
    private long _untoldUntil = MonotonicMs() + FirstWordMs;
    private SpliceFronts _fronts = SpliceFronts.None;

    /// <summary>
    /// Begins anywhere: a server may still know the last connections of the balancer before this one.
    /// </summary>
    private uint _next = KernelRandom.UInt16();

    private SpliceDesk(Plane plane, int channel)
    {
        (_plane, _channel) = (plane, channel);
        _trials = new SpliceTrials(plane.State, _loop, () => NextPort(_fronts));
        _outbox = new SpliceOutbox(
            channel, room => _loop.Modify(channel, PollEvents.Readable | (room ? PollEvents.Writable : 0)));
        _loop.Add(channel, PollEvents.Readable, _ => Hear());
        _thread = new Thread(_loop.Run, 256 * 1024) { IsBackground = true, Name = "buoy-splice" };
        _thread.Start();
    }

    /// <summary>The daemon's socket, where one started this process; null: streams stay here.</summary>
    public static SpliceDesk? Open(Plane plane) =>
        int.TryParse(Environment.GetEnvironmentVariable(Variable), CultureInfo.InvariantCulture, out int fd) && fd > 2
            && plane.State.Config.Proxies.Any(static p => p is { HasBackend: true, Mode: ProxyMode.Tcp })
            ? new SpliceDesk(plane, fd) : null;

    /// <summary>The stream had better connect in a moment: then it is known whether it can leave.</summary>
    public bool IsAboutToKnow(Stream* c, long now) => IsPlain(c)
        && (now < Volatile.Read(ref _untoldUntil) || _trials.IsPending(c->Server, now));

    /// <summary>
    /// Before a stream's connect: its socket gets the address that the client came to. False: it is not one that could
    /// leave, and its socket is as it was.
    /// </summary>
    public bool Bind(Stream* c, int fd)
    {
        var fronts = Volatile.Read(ref _fronts);
        if (fronts.Addresses.Count == 0 || !IsPlain(c) || Sockets.Local(c->Client.Fd) is not { } own)
        {
            return false;
        }

        var front = Sockets.Unmapped(own.Address);
        if (!_trials.Answers(c->Server, front))
        {
            return false;
        }

        int one = 1;
        _ = setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(int));
        for (int i = 0; i < MostTries; i++)
        {
            SocketAddressBytes address;
            uint length = Sockets.Write(front, NextPort(fronts), &address);
            if (bind(fd, &address, length) == 0)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Hands a joined pair over; its descriptors are the caller's to close then. False: it stays.</summary>
    /// <param name="tag">Comes back with what is told of it.</param>
    /// <param name="idleMs">How long it may be silent; null: for ever.</param>
    public bool Offer(long tag, Link* c, Link* s, int? idleMs)
    {
        if (Sockets.Local(s->Fd) is not { } source || !Mark(source.Port))
        {
            return false;
        }

        var forServer = Pending(s);
        var forClient = Pending(c);
        if (SpliceChannel.Offer(_channel, (ulong)tag, (uint)((idleMs ?? 0) + 999) / 1000, c->Fd, s->Fd, forServer,
            forClient))
        {
            return true;
        }

        Free(source.Port);
        return false;
    }

    /// <summary>Ends one that was handed over; the daemon tells when it is done.</summary>
    public void Close(long tag) => _loop.Post(() => _outbox.Send(new SpliceMessage(SpliceWord.Close, (ulong)tag)));

    /// <inheritdoc/>
    public void Dispose()
    {
        _loop.Post(_loop.Stop);
        _thread.Join();
        _loop.Dispose();
        _ = close(_channel);
    }

    private static bool IsPlain(Stream* c) => !c->Has(StreamFlags.Http) && !c->Client.Has(LinkFlags.Channeled);

    private static ReadOnlySpan<byte> Pending(Link* c) =>
        c->Out == null ? default : new ReadOnlySpan<byte>(BufferPool.Start(c->Out), c->OutLength);

    private int NextPort(SpliceFronts fronts)
    {
        uint range = (uint)Math.Max(1, fronts.LastPort - fronts.FirstPort + 1);
        for (uint i = 0; i < range; i++)
        {
            int port = fronts.FirstPort + (int)(Interlocked.Increment(ref _next) % range);
            if ((Volatile.Read(ref _taken[port >> 6]) & (1ul << (port & 63))) == 0)
            {
                return port;
            }
        }

        return 0;
    }

    private bool Mark(int port) =>
        (Interlocked.Or(ref _taken[port >> 6], 1ul << (port & 63)) & (1ul << (port & 63))) == 0;

    private void Free(int port) => Interlocked.And(ref _taken[port >> 6], ~(1ul << (port & 63)));

    private void Hear()
    {
        _outbox.Flush();
        while (true)
        {
            var message = SpliceChannel.Receive(_channel, _buffer, out bool closed);
            if (message is null && !closed)
            {
                return;
            }

            if (message is null)
            {
                // Without a daemon nothing more is handed over, and nobody tells of what was.
                _loop.Remove(_channel);
                Use(SpliceFronts.None);
                foreach (var mailbox in _plane.Mailboxes)
                {
                    mailbox.Post(new Command(CommandKind.SpliceLost));
                }

                return;
            }

            switch (message.Word)
            {
                case SpliceWord.Fronts:
                    Use(message.Fronts);
                    break;
                case SpliceWord.Port:
                    Note(message);
                    break;
                case SpliceWord.Ended or SpliceWord.Returned:
                    if (message.Word == SpliceWord.Returned)
                    {
                        Free(message.Port);
                    }

                    int shard = (int)(message.Tag >> 48) - 1;
                    if (shard >= 0 && shard < _plane.Mailboxes.Length)
                    {
                        _plane.Mailboxes[shard].Post(new Command(CommandKind.Spliced, Payload: message));
                    }

                    break;
            }
        }
    }

    private void Note(SpliceMessage message)
    {
        if (message.IsTaken)
        {
            _ = Mark(message.Port);
        }
        else
        {
            Free(message.Port);
        }
    }

    private void Use(SpliceFronts fronts)
    {
        Volatile.Write(ref _fronts, fronts);
        _trials.Use(fronts.Addresses);
        Volatile.Write(ref _untoldUntil, 0);
    }
}
