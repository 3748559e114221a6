using Buoy.Cluster.Daemon;
using Buoy.Cluster.Logging;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership;
using Microsoft.Extensions.Logging;

namespace Buoy.Cluster.Faults;

/// <summary>Counts this node's faults, and exchanges the counts so that each node's status shows them all.</summary>
internal sealed class FaultHost : IDaemonPart, IFaultSink
{
    /// <summary>Reports are batched and their texts are cut, so that a repeating fault cannot flood the ring.</summary>
    private const int GatherMs = 200, MaxText = 300;

    private readonly SortedDictionary<string, FaultReport> _own = new(StringComparer.Ordinal);
    private readonly EventLoop _loop;
    private readonly IClusterEngine _engine;
    private readonly ILogger _log;
    private readonly NodeReports<List<FaultReport>> _reports;
    private EventLoop.LoopTimer? _timer;

    public FaultHost(EventLoop loop, IClusterEngine engine, ILogger log)
    {
        _loop = loop;
        _engine = engine;
        _log = log;
        _reports = new(engine.LocalNodeId, new(RingMessageKind.Faults, ControlJson.Default.ListFaultReport),
            message => Core?.Send(message));
    }

    /// <summary>Null while the daemon loads its files.</summary>
    public DaemonCore? Core { get; set; }

    public bool CanContain => Core?.IsBroken != true;

    public IEnumerable<FaultReport> Reports => _own.Values.Concat(_reports.ByNode.Values.SelectMany(static r => r));

    public RingMessageKind? Kind => RingMessageKind.Faults;

    public bool IsOff(string part) => _own.GetValueOrDefault(part)?.IsOff == true;

    public void Note(string part, Exception error)
    {
        bool isOff = part is FaultReport.Acme or FaultReport.Quic or FaultReport.Files or FaultReport.History;
        Log.Fault(_log, part, $"internal error{(isOff ? ", so it is off until the daemon restarts" : "")}: {error}");
        Count(part, error.Message);
        SetOff(part, isOff);
    }

    public void Note(string part, string text, long count = 1)
    {
        Log.Fault(_log, part, text);
        Count(part, text, count);
    }

    /// <summary>Counts a fault that has already been logged.</summary>
    public void Count(string part, string text, long count = 1)
    {
        // The text may quote a damaged file, and is shown on terminals.
        _own[part] = new(_engine.LocalNodeName, part, count + (_own.GetValueOrDefault(part)?.Count ?? 0),
            DateTimeOffset.UtcNow.ToUnixTimeSeconds(), TerminalText.Of(text, MaxText))
        {
            IsOff = IsOff(part),
        };
        Publish();
    }

    public void SetOff(string part, bool isOff)
    {
        if (_own.TryGetValue(part, out var report) && report.IsOff != isOff)
        {
            _own[part] = report with { IsOff = isOff };
            Publish();
        }
    }

    public void OnView(ClusterView view)
    {
        _reports.OnView(view);
        view.Came.ToList().ForEach(_reports.Forget);
        Publish();
    }

    public void OnMessage(uint sender, ReadOnlySpan<byte> message) => _reports.OnMessage(sender, message);

    private void Publish()
    {
        if (_own.Count > 0 && _timer is not { Pending: true })
        {
            _timer = _loop.Schedule(GatherMs, () => _reports.TrySend([.. _own.Values]));
        }
    }
}
