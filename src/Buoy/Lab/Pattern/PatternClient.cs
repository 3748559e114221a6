using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using Buoy.Linux;

namespace Buoy.Lab.Pattern;

/// <summary>
/// Makes a new connection every so often, and holds others open. For every line on its standard input it asks the idle
/// ones and prints what happened since the last (<see cref="PatternFigures"/>).
/// </summary>
internal sealed class PatternClient(IPEndPoint to, int everyMs) : IDisposable
{
    private const long PatienceMicros = 2_000_000, SilenceMicros = 10_000_000, IdleMicros = 5_000_000;
    private const long SweepMicros = 50_000;

    /// <summary>
    /// Connections that are opened in one sweep: more than a listener's queue holds would wait for ever.
    /// </summary>
    private const int MostAtOnce = 100;

    private const byte Question = (byte)'a', Answer = Question + 1;

    private static readonly byte[] s_upload = [.. Enumerable.Range(0, PatternServer.BlockBytes + PatternServer.Period)
        .Select(static i => (byte)(i % PatternServer.Period))];

    private readonly LoopbackSockets _sockets = new();
    private readonly SortedDictionary<string, int> _errors = new(StringComparer.Ordinal);
    private readonly Queue<Kind> _toOpen = new();
    private readonly byte[] _buffer = new byte[16 * 1024];
    private Link[] _links = new Link[1024];
    private double _stall, _slowest, _outage, _late;
    private int _new, _failed, _ended, _alive;
    private long _wrong, _answered;
    private bool _asking;
    private volatile int _reads;
    private volatile bool _over;

    /// <summary>Long-lived connections: streams, those asked every five seconds, slow streams, those asked all the
    /// time, and those that send a block with every new connection.</summary>
    public sealed record Held(int Streams, int Idle, int Slow, int Busy, int Uploads = 0)
    {
        public int Count => Streams + Idle + Slow + Busy + Uploads;
    }

    private enum Kind : byte
    {
        None,
        Once,
        Stream,
        Slow,
        Idle,
        Busy,
        Upload,
    }

    private struct Link
    {
        public Kind Kind;

        /// <summary>Its first byte is sent.</summary>
        public bool Sent;

        /// <summary>It had an answer: it counts.</summary>
        public bool Open;
        public bool Waits;
        public byte Next;
        public int Filled;

        /// <summary>When it was asked, or was heard last; µs.</summary>
        public long Since;
        public long Stamp;

        /// <summary>Bytes of an upload that the socket has taken.</summary>
        public long Uploaded;
    }

    private static long Now => EventLoop.NowMicros;

    private static bool IsStream(Kind kind) => kind is Kind.Stream or Kind.Slow or Kind.Upload;

    public void Run(Held held)
    {
        (Kind Kind, int Count)[] all =
        [
            (Kind.Stream, held.Streams), (Kind.Slow, held.Slow), (Kind.Idle, held.Idle), (Kind.Busy, held.Busy),
            (Kind.Upload, held.Uploads),
        ];
        foreach (var (kind, count) in all)
        {
            for (int i = 0; i < count; i++)
            {
                _toOpen.Enqueue(kind);
            }
        }

        new Thread(ReadCommands) { IsBackground = true }.Start();
        Console.WriteLine("ready");
        long next = Now, swept = 0;
        int told = 0;
        while (!_over)
        {
            long now = Now;
            if (now < next)
            {
                _sockets.Turn((int)(next - now + 999) / 1000, OnReady);
                continue;
            }

            _late = Math.Max(_late, (now - next) / 1000.0);
            next = Math.Max(next + (everyMs * 1000L), now);
            Open(Kind.Once);
            if (now - swept >= SweepMicros)
            {
                swept = now;
                Sweep(now);
            }

            Speak(now);
            if (told < _reads && Told(ref told))
            {
                next = Now;
            }
        }
    }

    public void Dispose() => _sockets.Dispose();

    private void ReadCommands()
    {
        while (Console.In.ReadLine() is not null)
        {
            _reads++;
        }

        _over = true;
    }

    /// <summary>Asks all idle ones, and tells when they have answered.</summary>
    private bool Told(ref int told)
    {
        bool open = false;
        for (int fd = 0; fd < _links.Length; fd++)
        {
            ref var link = ref _links[fd];
            if (link is { Kind: Kind.Idle, Open: true })
            {
                if (!_asking && !link.Waits)
                {
                    Ask(fd, ref link);
                }

                open |= link.Waits;
            }
        }

        _asking = open;
        if (open)
        {
            return false;
        }

        told++;
        double silent = _answered == 0 ? 0 : (Now - _answered) / 1000.0;
        Console.WriteLine(new PatternFigures(
            _new, _failed, _ended, _wrong, _stall, _slowest, Math.Max(_outage, silent), _late, _alive,
            string.Join(',', _errors.Select(static e => $"{e.Key}:{e.Value}"))));
        (_new, _failed, _ended, _wrong, _stall, _slowest, _outage, _late) = (0, 0, 0, 0, 0, 0, 0, 0);
        _errors.Clear();
        return true;
    }

    private void Open(Kind kind)
    {
        int fd = _sockets.Connect(to);
        if (fd < 0)
        {
            Lost(kind, wasOpen: false, Name(_sockets.Error));
            return;
        }

        if (fd >= _links.Length)
        {
            Array.Resize(ref _links, fd * 2);
        }

        _links[fd] = new Link { Kind = kind, Since = Now, Waits = true };
    }

    /// <summary>What was lost is opened anew, and what says nothing for too long is lost.</summary>
    private void Sweep(long now)
    {
        for (int n = Math.Min(_toOpen.Count, MostAtOnce); n > 0; n--)
        {
            Open(_toOpen.Dequeue());
        }

        for (int fd = 0; fd < _links.Length; fd++)
        {
            ref var link = ref _links[fd];
            if (link.Kind == Kind.None)
            {
                continue;
            }

            long silent = now - link.Since;
            bool stream = IsStream(link.Kind);
            if ((stream || link.Waits) && silent > (stream && link.Open ? SilenceMicros : PatienceMicros))
            {
                End(fd, "time-out");
            }
            else if (link is { Kind: Kind.Idle, Open: true, Waits: false } && silent > IdleMicros)
            {
                Ask(fd, ref link);
            }
        }
    }

    private void Speak(long now)
    {
        for (int fd = 0; fd < _links.Length; fd++)
        {
            ref var link = ref _links[fd];
            if (link is { Kind: Kind.Busy, Open: true, Waits: false } && now > link.Since)
            {
                Ask(fd, ref link);
            }
            else if (link is { Kind: Kind.Upload, Sent: true })
            {
                Upload(fd, ref link);
            }
        }
    }

    private void Upload(int fd, ref Link link)
    {
        var block = s_upload.AsSpan((int)(link.Uploaded % PatternServer.Period), PatternServer.BlockBytes);
        int n = _sockets.Send(fd, block);
        link.Uploaded += Math.Max(0, n);
        if (n == LoopbackSockets.Broken)
        {
            End(fd, Name(_sockets.Error));
        }
    }

    private void Ask(int fd, ref Link link)
    {
        link.Waits = true;
        link.Since = Now;
        if (_sockets.Send(fd, [Question]) < 0)
        {
            End(fd, Name(_sockets.Error));
        }
    }

    private void OnReady(int fd)
    {
        ref var link = ref _links[fd];
        if (link.Kind == Kind.None)
        {
            return;
        }

        if (!link.Sent)
        {
            int sent = _sockets.Send(fd, [link.Kind switch
            {
                Kind.Stream => PatternServer.Stream,
                Kind.Slow => PatternServer.SlowStream,
                Kind.Upload => PatternServer.Upload,
                _ => Question,
            }]);
            if (sent < 0)
            {
                if (sent == LoopbackSockets.Broken)
                {
                    End(fd, Name(_sockets.Error));
                }

                return;
            }

            link.Sent = true;
        }

        int n;
        while ((n = _sockets.Receive(fd, _buffer)) > 0)
        {
            long now = Now;
            if (!link.Open && link.Kind != Kind.Once)
            {
                link.Open = true;
                _alive++;
            }

            if (link.Kind == Kind.Upload)
            {
                _wrong += n - _buffer.AsSpan(0, n).Count(PatternServer.Right);
                link.Since = now;
                continue;
            }

            if (IsStream(link.Kind))
            {
                Check(ref link, _buffer.AsSpan(0, n), now);
                link.Since = now;
                continue;
            }

            OnAnswer(fd, ref link, n, now);
            if (link.Kind == Kind.None)
            {
                return;
            }
        }

        if (n != LoopbackSockets.Later)
        {
            End(fd, n == 0 ? "closed" : Name(_sockets.Error));
        }
    }

    private void OnAnswer(int fd, ref Link link, int bytes, long now)
    {
        _slowest = Math.Max(_slowest, (now - link.Since) / 1000.0);
        bool right = bytes == 1 && _buffer[0] == Answer && link.Waits;
        _wrong += right ? 0 : bytes;
        link.Waits = false;
        if (link.Kind != Kind.Once)
        {
            return;
        }

        if (!right)
        {
            End(fd, "wrong");
            return;
        }

        _outage = Math.Max(_outage, _answered == 0 ? 0 : (now - _answered) / 1000.0);
        _answered = now;
        _new++;
        link = default;
        _sockets.Close(fd);
    }

    /// <summary>Pieces as <see cref="PatternServer"/> sends them, cut anywhere.</summary>
    private void Check(ref Link link, ReadOnlySpan<byte> bytes, long now)
    {
        Span<byte> stamp = stackalloc byte[PatternServer.StampBytes];
        BinaryPrimitives.WriteInt64LittleEndian(stamp, link.Stamp);
        foreach (byte b in bytes)
        {
            if (link.Filled >= PatternServer.StampBytes)
            {
                _wrong += b == link.Next++ ? 0 : 1;
            }
            else
            {
                stamp[link.Filled] = b;
            }

            link.Filled = (link.Filled + 1) % PatternServer.PieceBytes;
            if (link.Filled == PatternServer.StampBytes)
            {
                long way = now - BinaryPrimitives.ReadInt64LittleEndian(stamp);
                if (way is < 0 or > SilenceMicros)
                {
                    _wrong += PatternServer.StampBytes;
                }
                else
                {
                    _stall = Math.Max(_stall, way / 1000.0);
                }
            }
        }

        link.Stamp = BinaryPrimitives.ReadInt64LittleEndian(stamp);
    }

    private void End(int fd, string how)
    {
        var link = _links[fd];
        _links[fd] = default;
        _sockets.Close(fd);
        Lost(link.Kind, link.Open, how);
    }

    private void Lost(Kind kind, bool wasOpen, string how)
    {
        if (kind == Kind.Once)
        {
            _new++;
            _failed++;
        }
        else
        {
            _toOpen.Enqueue(kind);
            if (!wasOpen)
            {
                // It was lost before: that it cannot be opened is told by the new ones.
                return;
            }

            _alive--;
            _ended++;
            how = $"{kind}-{how}";
        }

        _errors[how] = _errors.GetValueOrDefault(how) + 1;
    }

    private static string Name(int errno) => errno switch
    {
        DataSyscalls.ECONNRESET => "reset",
        DataSyscalls.ECONNREFUSED => "refused",
        DataSyscalls.ETIMEDOUT => "time-out",
        _ => "errno-" + errno.ToString(CultureInfo.InvariantCulture),
    };
}
