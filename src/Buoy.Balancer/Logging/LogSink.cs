using System.Net;
using Buoy.Balancer.Language;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Logging;

/// <summary>
/// The logs of the balancer: owns the targets, and gives each shard a <see cref="LogWriter"/>. A line that its target
/// does not take is dropped and counted (<c>DroppedLogs</c> of <c>show info</c>).
/// </summary>
public sealed class LogSink : ILogSink, IDisposable
{
    private readonly ILoggingConfig _config;
    private readonly LogRoute[] _routes;
    private readonly LogTarget[] _all;
    private readonly LogTarget[][] _perForward;
    private readonly Dictionary<string, LogRing> _rings = [];

    /// <summary>The size in bytes of the built-in ring "buf0".</summary>
    private const int EventRing = 1 << 20;
    private readonly Dictionary<string, LogRing> _hidden = [];
    private readonly LogForwarder? _forwarder;

    /// <summary>The size in bytes of the ring that buffers the lines for a TCP target.</summary>
    private const int HiddenRing = 1 << 20;
    private readonly Dictionary<int, LogDescriptor> _descriptors = [];
    private readonly LogContext _context;
    private readonly List<LogWriter> _writers = [];

    /// <summary>The writer that all threads other than shards share.</summary>
    private readonly LogWriter _shared;
    private long _received;
    private bool _closed;

    /// <summary>Prepares the targets of a configuration; equal targets share one socket.</summary>
    internal LogSink(ILoggingConfig config, LogIdentity identity, Func<string, ILogBackend>? backends = null)
    {
        _config = config;
        var known = new Dictionary<LogTargetConfig, LogTarget>();
        _rings["buf0"] = new LogRing(
            new RingConfig { Name = "buf0", Description = "in-memory ring buffer", Size = EventRing });
        foreach (var r in config.Rings)
        {
            _rings[r.Name] = new LogRing(r);
        }

        // A TCP target is implemented as a hidden ring with one server.
        LogRing? Ring(string address)
        {
            if (address.StartsWith("tcp@", StringComparison.Ordinal) && IPEndPoint.TryParse(address[4..], out var to))
            {
                if (!_hidden.TryGetValue(address, out var hidden))
                {
                    hidden = new LogRing(new RingConfig
                    {
                        Name = address, Size = HiddenRing, MaxLength = SessionLine.MaxLength,
                        Servers = [new RingServer(new(to), OctetCount: false)],
                    });
                    _hidden[address] = hidden;
                }

                return hidden;
            }

            if (address.StartsWith("ring@", StringComparison.Ordinal))
            {
                return _rings.GetValueOrDefault(address[5..]);
            }

            return _hidden.GetValueOrDefault(address);
        }

        LogDescriptor? Descriptor(string address)
        {
            if (LogTarget.DescriptorOf(address) is not int fd || fd < 0)
            {
                return null;
            }

            if (!_descriptors.TryGetValue(fd, out var descriptor))
            {
                descriptor = new(fd);
                _descriptors[fd] = descriptor;
            }

            return descriptor;
        }

        LogTarget[] Of(IEnumerable<LogTargetConfig> lines) => [.. lines.Select(l => One(l, null))];

        LogTarget One(LogTargetConfig l, Func<IPEndPoint?>? locate)
        {
            var key = l with { Place = default };
            if (known.TryGetValue(key, out var t))
            {
                return t;
            }

            return known[key] = new LogTarget(l, identity, Ring(l.Address), Descriptor(l.Address))
            {
                Balanced = l.Backend is { } name ? Members(l, backends!(name)) : null,
                Index = known.Count, Locate = locate,
            };
        }

        (ILogBackend, LogTarget[]) Members(LogTargetConfig l, ILogBackend backend)
        {
            foreach (var ring in backend.Servers.Select(static s => s.Ring).OfType<RingConfig>())
            {
                _ = _hidden.TryAdd(ring.Name, new LogRing(ring));
            }

            return (backend, [.. backend.Servers.Select(s => One(l with { Address = s.Address }, s.Locate))]);
        }

        _routes = [new(null, Of(config.GlobalLogs)), .. config.Sections.Select(p => new LogRoute(p, Of(p.Logs))),
            .. config.OtherLogs.Select(lines => new LogRoute(null, Of(lines)))];
        _context = new LogContext(config, HostName.Full, identity.Pid);
        _perForward = [.. config.LogForwards.Select(f => Of(f.Logs))];
        _forwarder = config.LogForwards.Count > 0
            ? new LogForwarder(config.LogForwards, Forward, e => Fault?.Invoke(e)) : null;
        _all = [.. known.Values];
        _shared = NewWriter(isFlushed: false);
    }

    /// <summary>Receives the exception with which a message of <c>log-forward</c> was lost.</summary>
    internal Action<Exception>? Fault { get; set; }

    /// <summary>The number of lines that were lost because a queue was full or a target was not ready.</summary>
    public long Dropped => _all.Sum(static t => t.Dropped) + _descriptors.Values.Sum(static d => d.Dropped)
        + _hidden.Values.Sum(static r => r.Dropped);

    /// <summary>
    /// Opens all targets. Called before chroot. Returns an error message for each that can never work.
    /// </summary>
    public IReadOnlyList<string> Open()
    {
        _ = LocalTime.Now;
        return [.. _all.Select(t => t.Connect()).Concat(_rings.Values.Select(r => r.Open())).OfType<string>(),
            .. _forwarder?.Open() ?? []];
    }

    /// <summary>Starts the threads of descriptors, rings and log-forward sections.</summary>
    public void Start()
    {
        foreach (var descriptor in _descriptors.Values)
        {
            descriptor.Start();
        }

        foreach (var ring in _rings.Values.Concat(_hidden.Values))
        {
            ring.Start();
        }

        _forwarder?.Start();
    }

    /// <summary>
    /// True if a sender is connected to a log-forward section. This process's own rings do not count, or it would wait
    /// for itself.
    /// </summary>
    public bool HasSenders =>
        _forwarder?.Senders().Any(s => !_rings.Values.Concat(_hidden.Values).Any(r => r.SendsFrom(s))) == true;

    public void StopListening() => _forwarder?.StopListening();

    /// <summary>The rings by name, for <c>show events</c>.</summary>
    public IReadOnlyDictionary<string, LogRing> Rings => _rings;

    /// <summary>Writes an event to a sink: unchanged to stdout or stderr, and with a timestamp to a ring.</summary>
    public void Event(string sink, string text)
    {
        if (sink is "stdout" or "stderr")
        {
            ProcessControl.Write(sink == "stdout" ? 1 : 2, ByteText.Bytes(text + "\n"));
        }
        else if (_rings.TryGetValue(sink, out var ring))
        {
            ring.Write(ByteText.Bytes($"<0>{LogTarget.Iso(DateTimeOffset.UtcNow)} {text}"));
        }
    }

    /// <summary>The number of messages that log-forward sections have received.</summary>
    public long Received => Interlocked.Read(ref _received);

    /// <summary>Forwards a message that a log-forward section has received. Thread-safe.</summary>
    private void Forward(int section, SyslogMessage message)
    {
        Interlocked.Increment(ref _received);
        _shared.Forward(_perForward[section], message);
    }

    /// <inheritdoc/>
    public bool Wants(int frontend) => _shared.Wants(frontend);

    /// <inheritdoc/>
    public void Session(in SessionLog log) => _shared.Session(log);

    /// <inheritdoc/>
    public void Message(int proxy, int level, string text) => _shared.Message(proxy, level, text);

    /// <inheritdoc/>
    public ILogSink ForShard() => NewWriter(isFlushed: true);

    /// <summary>
    /// Sends the pending lines, including those of shards that still run, and then closes the targets.
    /// </summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _closed, true))
        {
            return;
        }

        _forwarder?.Dispose();
        long until = DataSyscalls.MonotonicMs() + LogTarget.StopMs;
        _writers.ForEach(writer => writer.Close(until));
        foreach (var part in (IDisposable[])[.. _descriptors.Values, .. _rings.Values, .. _hidden.Values, .. _all])
        {
            part.Dispose();
        }
    }

    private LogWriter NewWriter(bool isFlushed)
    {
        _writers.Add(new LogWriter(_config, _context, _routes, new LogBatches(_all), isFlushed));
        return _writers[^1];
    }
}
