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
    /// <summary>
    /// A new connection is given up after the first, an open one after the second: one that is late has not ended.
    /// </summary>
    private const long PatienceMicros = 2_000_000, SilenceMicros = 10_000_000;

    private const long IdleMicros = 10_000_000, SweepMicros = 50_000;

    /// <summary>
    /// Long-lived connections that are being opened, and idle ones that are being asked, at a time. Thousands at once
    /// would wait for each other, since one machine plays all hosts.
    /// </summary>
    private const int MostOpening = 50, MostAsked = 250;

    private const byte Question = (byte)'a', Answer = Question + 1;

    private static readonly byte[] s_upload = [.. Enumerable.Range(0, PatternServer.BlockBytes + PatternServer.Period)
        .Select(static i => (byte)(i % PatternServer.Period))];

    private readonly LoopbackSockets _sockets = new();
    private readonly SortedDictionary<string, int> _errors = new(StringComparer.Ordinal);
    private readonly Queue<Kind> _toOpen = new();

    /// <summary>Those that speak in every turn, so that a turn does not cost more with thousands that do not.</summary>
    private readonly HashSet<int> _speakers = [];
    private readonly byte[] _buffer = new byte[16 * 1024];
    private Link[] _links = new Link[1024];
    private double _stall, _slowest, _outage, _late;
    private int _new, _failed, _ended, _alive;
    private long _wrong, _answered;

    /// <summary>Since when the look that is under way asks the idle ones, µs; 0: none is.</summary>
    private long _look;
    private volatile int _reads;
    private volatile bool _over;

    /// <summary>Long-lived connections: streams, those asked every ten seconds, slow streams, those asked all the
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

        /// <summary>When its last answer came; µs.</summary>
        public long Heard;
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
            Speak(now);
            bool begins = told < _reads && _look == 0;
            _look = begins ? now : _look;
            if (begins || now - swept >= SweepMicros)
            {
                swept = now;
                if (Sweep(now) && _look != 0)
                {
                    Tell();
                    (told, _look, next) = (told + 1, 0, Now);
                }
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

    private void Tell()
    {
        double silent = _answered == 0 ? 0 : (Now - _answered) / 1000.0;
        Console.WriteLine(new PatternFigures(
            _new, _failed, _ended, _wrong, _stall, _slowest, Math.Max(_outage, silent), _late, _alive,
            string.Join(',', _errors.Select(static e => $"{e.Key}:{e.Value}"))));
        (_new, _failed, _ended, _wrong, _stall, _slowest, _outage, _late) = (0, 0, 0, 0, 0, 0, 0, 0);
        _errors.Clear();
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
        if (kind is Kind.Busy or Kind.Upload)
        {
            _ = _speakers.Add(fd);
        }
    }

    /// <summary>
    /// What was lost is opened anew, what says nothing for too long is lost, and idle ones are asked. True: all of
    /// these have answered since the look began.
    /// </summary>
    private bool Sweep(long now)
    {
        int opening = 0, asked = 0;
        var due = new List<int>();
        bool answered = true;
        for (int fd = 0; fd < _links.Length; fd++)
        {
            ref var link = ref _links[fd];
            long silent = now - link.Since;
            if ((IsStream(link.Kind) || link.Waits) && silent > (link.Open ? SilenceMicros : PatienceMicros))
            {
                End(fd, "time-out");
            }
            else if (link is { Kind: Kind.Idle, Open: true })
            {
                answered &= link.Heard >= _look;
                asked += link.Waits ? 1 : 0;
                if (!link.Waits && (silent > IdleMicros || link.Heard < _look))
                {
                    due.Add(fd);
                }
            }
            else if (link is { Kind: not (Kind.None or Kind.Once), Open: false })
            {
                opening++;
            }
        }

        foreach (int fd in due.OrderBy(fd => _links[fd].Since).Take(MostAsked - asked))
        {
            Ask(fd, ref _links[fd]);
        }

        for (int n = Math.Min(_toOpen.Count, MostOpening - opening); n > 0; n--)
        {
            Open(_toOpen.Dequeue());
        }

        return answered;
    }

    private void Speak(long now)
    {
        foreach (int fd in _speakers)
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
        (link.Waits, link.Heard) = (false, now);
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
        _ = _speakers.Remove(fd);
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
