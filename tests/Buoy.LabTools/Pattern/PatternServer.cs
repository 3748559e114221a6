using System.Buffers.Binary;
using System.Net;
using Buoy.Linux;

namespace Buoy.Lab.Pattern;

/// <summary>
/// Answers each byte with its successor. After an 's' it sends a piece of the pattern every 10 ms for ever, after an
/// 'S' every half second. After a 'u' it receives bytes that count on, and gives a verdict on each block of them.
/// </summary>
/// <remarks>A piece: when it was sent (µs of the monotonic clock, little-endian), and bytes that count on from piece to
/// piece.</remarks>
internal sealed class PatternServer(IPEndPoint at) : IDisposable
{
    public const int PieceBytes = 64, StampBytes = 8, BlockBytes = 4096;
    public const byte Stream = (byte)'s', SlowStream = (byte)'S', Upload = (byte)'u';
    public const byte Right = (byte)'+', Wrong = (byte)'-';

    /// <summary>An upload's bytes count up to a prime, so that a lost or doubled segment shows.</summary>
    public const int Period = 251;
    private const int TickMs = 10, SlowTicks = 50;

    private readonly LoopbackSockets _sockets = new();
    private readonly List<Sender> _senders = [];
    private readonly Dictionary<int, Receiver> _receivers = [];
    private readonly byte[] _buffer = new byte[BlockBytes];
    private int _listener;
    private long _ticks;

    private sealed class Sender(int fd, int every, long phase)
    {
        public int Fd { get; } = fd;
        public int Every { get; } = every;
        public long Phase { get; } = phase;
        public byte[] Piece { get; } = new byte[PieceBytes];
        public int Sent { get; set; } = PieceBytes;
        public byte Next { get; set; }
        public bool Gone { get; set; }
    }

    private sealed class Receiver
    {
        public long Count { get; set; }
        public bool IsWrong { get; set; }
    }

    public void Run()
    {
        _listener = _sockets.Listen(at);
        for (long next = EventLoop.NowMicros; ; next += TickMs * 1000)
        {
            for (long left; (left = next - EventLoop.NowMicros) > 0;)
            {
                _sockets.Turn((int)(left + 999) / 1000, OnReady);
            }

            _ticks++;
            foreach (var s in _senders)
            {
                if ((s.Sent < PieceBytes || (_ticks + s.Phase) % s.Every == 0) && !Send(s))
                {
                    s.Gone = true;
                    _sockets.Close(s.Fd);
                }
            }

            _senders.RemoveAll(static s => s.Gone);
        }
    }

    public void Dispose() => _sockets.Dispose();

    private void OnReady(int fd)
    {
        if (fd == _listener)
        {
            while (_sockets.Accept(fd) >= 0)
            {
            }

            return;
        }

        if (_receivers.TryGetValue(fd, out var receiver))
        {
            Receive(fd, receiver);
            return;
        }

        int n;
        while ((n = _sockets.Receive(fd, _buffer.AsSpan(0, 1))) == 1)
        {
            if (_buffer[0] == Upload)
            {
                Receive(fd, _receivers[fd] = new Receiver());
                return;
            }

            if (_buffer[0] is Stream or SlowStream)
            {
                _senders.Add(new Sender(fd, _buffer[0] == Stream ? 1 : SlowTicks, _senders.Count));
                return;
            }

            _buffer[0]++;
            _ = _sockets.Send(fd, _buffer.AsSpan(0, 1));
        }

        // A stream's end is found when the next piece is sent.
        if (n != LoopbackSockets.Later && !_senders.Exists(s => s.Fd == fd))
        {
            _sockets.Close(fd);
        }
    }

    private void Receive(int fd, Receiver r)
    {
        int n;
        while ((n = _sockets.Receive(fd, _buffer)) > 0)
        {
            foreach (byte b in _buffer.AsSpan(0, n))
            {
                r.IsWrong |= b != r.Count % Period;
                if (++r.Count % BlockBytes == 0)
                {
                    _ = _sockets.Send(fd, [r.IsWrong ? Wrong : Right]);
                    r.IsWrong = false;
                }
            }
        }

        if (n != LoopbackSockets.Later)
        {
            _ = _receivers.Remove(fd);
            _sockets.Close(fd);
        }
    }

    /// <summary>False: nobody receives it any more.</summary>
    private bool Send(Sender s)
    {
        if (s.Sent == PieceBytes)
        {
            BinaryPrimitives.WriteInt64LittleEndian(s.Piece, EventLoop.NowMicros);
            for (int i = StampBytes; i < PieceBytes; i++)
            {
                s.Piece[i] = s.Next++;
            }

            s.Sent = 0;
        }

        int n = _sockets.Send(s.Fd, s.Piece.AsSpan(s.Sent));
        s.Sent += Math.Max(0, n);
        return n != LoopbackSockets.Broken;
    }
}
