using System.Net;
using Buoy.Agents;
using Buoy.Cluster.Addresses;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Logging;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Splice;
using AddressCounts = Buoy.Features.Protection.ProtectedConnections.AddressCounts;

namespace Buoy.Features.Protection;

/// <summary>
/// The daemon's part in connection protection, which lets connections survive the loss of their node. It opens the
/// <see cref="SpliceService"/> when <see cref="ProtectionPlan"/> needs it, and exchanges reports with the members
/// (<see cref="ProtectionLedger"/>).
/// </summary>
internal sealed class SpliceHost : IDaemonPart, IDisposable
{
    internal const byte KindByte = (byte)RingMessageKind.Protection;

    /// <summary>
    /// Values of a message's second byte. <see cref="RecordKind"/> uses 1, 2 and 5, and <see cref="Disconnects"/> 6.
    /// </summary>
    private const byte Figures = 3, Note = 4, Findings = 7;

    private const int PollMs = 1000, SettledMs = 10_000, FewAddresses = 16, GatherMs = 10;
    private readonly DaemonContext _daemon;
    private readonly EventLoop _loop;
    private readonly IClusterEngine _engine;
    private readonly ClusterController _controller;
    private readonly SpliceReplication _replication;
    private readonly SpliceContext _context;
    private readonly string _directory;
    private readonly NodeAddresses _nodes;
    private readonly Action<byte[]> _send;
    private readonly Action<string> _log;
    private readonly HashSet<IPAddress> _held = [], _led = [];
    private readonly ProtectedConnections _protected;
    private readonly ProtectionLedger _ledger = new();
    private readonly SplicedDrain _drain;
    private ProtectionPlan _plan;
    private IReadOnlyCollection<IPAddress> _floating = [];
    private ProtectionScope _fronts = ProtectionScope.None;
    private SpliceService? _service;
    private EventLoop.LoopTimer? _timer, _gathering;
    private byte[]? _sentNote, _sentFigures, _sentFindings;
    private string? _refusal;
    private long _viewAt, _usedAt;
    private int _surplusCounts;
    private bool _isLeft, _stale;

    /// <param name="context">The object through which the resource agents report their floating IPs.</param>
    public SpliceHost(DaemonContext daemon, SpliceContext context)
    {
        _daemon = daemon;
        _loop = daemon.Loop;
        _engine = daemon.Engine;
        _controller = daemon.Controller;
        _send = daemon.Send;
        _log = text => Log.Guard(daemon.Logger, text);
        _directory = daemon.RunDirectory;
        _context = context;
        _plan = new ProtectionPlan([], context.IsOff);
        _nodes = new NodeAddresses(_engine, daemon.ReportedAddresses);
        _isLeft = SpliceNetwork.IsLeft();
        _replication = new SpliceReplication(_loop, () => _service, _send);
        _protected = new ProtectedConnections(_loop, context, _held, address => _plan.IsOff(address), OnCounted);
        Disconnects = new ClientDisconnector(_loop, _engine.LocalNodeId, () => _service, () => _floating, _send, _log);
        _drain = new SplicedDrain(() => _service);
        context.Drain = _drain;
        context.Connect = () => SpliceNetwork.SocketForBalancer(_service, _directory);
        context.Taken += address => Hold(address, true, Take);
        context.Given += address => Hold(address, false, _ledger.AllAble ? static (s, a) => s.Give(a)
            : (_, a) => _drain.Begin(a));
        context.Active += Lead;
        context.Stopped += (address, moves) => Hold(address, false, (s, a) => Stop(s, a, moves));
    }

    /// <summary>Whether this partition has quorum, taking the witness into account.</summary>
    private bool IsQuorate { get; set; }

    /// <summary>
    /// The numbers of connections that the kernel forwards here, and of other nodes' connections that could continue
    /// here.
    /// </summary>
    private IEnumerable<KeyValuePair<string, long>> Counters
    {
        get
        {
            var (_, here, kept) = _service?.Count ?? (0, 0, 0);
            return [new("splice.here", here), new("splice.kept", kept)];
        }
    }

    private ProtectionMode Default => _controller.DefaultProtection;

    public RingMessageKind? Kind => RingMessageKind.Protection;

    public string? MessageFaultName => null;

    public void OnQuorum(bool quorate) => IsQuorate = quorate;

    public MembershipReport Report(MembershipReport report) => report.WithCounters(Counters) with
    {
        Protection = Protection(_daemon.NameOf),
        ProtectionDetails = Details(_daemon.NameOf),
    };

    /// <summary>
    /// Returns how many of the open connections would survive the loss of their node, or null if protection is not in
    /// use.
    /// </summary>
    private IReadOnlyList<ProtectionReport>? Protection(Func<uint, string> name)
    {
        var shares = _ledger.Shares(name);
        if ((shares.Count > 0 || _ledger.AnyWants) && !_plan.IsQuiet(_ledger))
        {
            return shares;
        }

        return null;
    }

    /// <summary>Returns why the other open connections are not protected.</summary>
    private ProtectionDetails Details(Func<uint, string> name)
    {
        string mode = Default.ToString().ToLowerInvariant();
        var impairments = _ledger.AnyWants ? _ledger.Impairments(name, EventLoop.Now) : [];
        var reasons = _plan.IsQuiet(_ledger) ? [] : _ledger.Reasons(name, _plan.IsOff);
        return new(mode, impairments, reasons, _plan.IsQuiet(_ledger))
        {
            Backends = _ledger.Findings(name),
        };
    }

    /// <summary>
    /// Sends all reports and records again in every view. A node that joins needs them, and so does one that restarted
    /// before its absence was noticed.
    /// </summary>
    public void OnView(ClusterView view)
    {
        _ledger.OnView(view.Members, EventLoop.Now);
        IsQuorate = view.Quorate;
        _viewAt = EventLoop.Now;
        _nodes.Forget();
        _sentNote = null;
        _sentFigures = null;
        _sentFindings = null;
        _stale = true;
        Update();
        _replication.OnView(view.Members.Count);
    }

    /// <summary>Called when the CIB's configuration has changed.</summary>
    public void OnConfiguration() => _stale = true;

    /// <summary>
    /// Called after each event of the controller. A stored CIB is used only once the members agree on it.
    /// </summary>
    public void OnTurn()
    {
        if (!_stale || _controller.Syncing)
        {
            return;
        }

        _stale = false;
        var before = _plan;
        _plan = _plan with { Settings = ProtectionSetting.Of(_controller.Cib, Default) };
        _service?.SetShared(_plan.Shared);
        _floating = [.. FloatingAddresses.Of(_controller.Cib)
            .Select(static f => IPAddress.Parse(f.Address.ToString()))];
        foreach (var wrong in _plan.Settings.Except(before.Settings).Where(static s => s.Problem is not null))
        {
            _log($"{wrong.Problem}; connection protection is off");
        }

        Update();
    }

    public ClientDisconnector Disconnects { get; }

    public bool Serve(long id, ControlRequest request)
    {
        if (request.Command != ControlCommand.Disconnect)
        {
            return false;
        }

        Disconnects.Ask(request, _ledger.Members, _daemon.NameOf, response => _daemon.Respond(id, response));
        return true;
    }

    /// <summary>Handles a member's report, connection records or disconnect message.</summary>
    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (message is [_, ClientDisconnector.Kind, ..])
        {
            Disconnects.OnMessage(sender, message);
            return;
        }

        if (sender == _engine.LocalNodeId && message is [_, not (Figures or Note or Findings), ..])
        {
            _replication.OnSent();
        }

        if (sender == _engine.LocalNodeId || message.Length < 2)
        {
            return;
        }

        var rest = message[2..];
        switch (message[1])
        {
            case Figures:
                _ledger.Set(sender, ProtectedConnections.Read(rest));
                Update();
                break;
            case Note:
                _ledger.Set(sender, ProtectionStatusMessage.Read(rest) ?? new(false, "its report cannot be read", []));
                Update();
                break;
            case Findings:
                _ledger.SetFindings(sender, BackendFinding.Read(rest));
                break;
            default:
                // Records may come before any report, and after protection was turned off.
                if (!_plan.IsNodeOff && Open() is { } service)
                {
                    SpliceReplication.Receive(service, message[1], rest);
                }

                break;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _timer?.Cancel();
        _gathering?.Cancel();
        Disconnects.Dispose();
        _replication.Dispose();
        _protected.Dispose();
        _service?.Dispose();
    }

    /// <summary>
    /// Resends all records if this node keeps more than the active node has connections. That happens when a connection
    /// closes during a move and neither node reports it. The counts also differ by chance, so the more records there
    /// are, the longer they must differ.
    /// </summary>
    private void OnCounted()
    {
        const int minCounts = 3, recordsPerCount = 200;
        Update();
        int kept = _ledger.KeptWithSurplus(_engine.LocalNodeId);
        _surplusCounts = kept > 0 ? _surplusCounts + 1 : 0;
        if (_surplusCounts >= minCounts + (kept / recordsPerCount))
        {
            _surplusCounts = 0;
            _replication.SendAll();
        }
    }

    /// <summary>Brings the service and the other members up to date, sending only what has changed.</summary>
    private void Update()
    {
        Record();
        if (_service is null && (_isLeft || _plan.NeedsService(_ledger)))
        {
            _ = Open();
            _isLeft = false;
            Record();
        }

        UpdateScope();
        _drain.Release(address => _ledger.IsContinued(address, _engine.LocalNodeId));

        if (_ledger.Members.Count > 1 && !_stale && !_controller.Syncing)
        {
            // The counts are sent last, because alone they would say that this node can continue connections.
            Send(Note, OwnNote().Write(), ref _sentNote);
            if (OwnFigures() is { } figures)
            {
                Send(Findings, BackendFinding.Write(_service?.Findings), ref _sentFindings);
                Send(Figures, ProtectedConnections.Write(figures), ref _sentFigures);
            }
        }
    }

    private void Record()
    {
        _ledger.Set(_engine.LocalNodeId, OwnNote());
        _ledger.SetFindings(_engine.LocalNodeId, _service?.Findings);
        if (OwnFigures() is { } figures)
        {
            _ledger.Set(_engine.LocalNodeId, figures);
        }
    }

    private AddressCounts[]? OwnFigures() => _service is null ? null : _protected.Figures;

    private ProtectionStatusMessage OwnNote() => new(_plan.Wants,
        _plan.IsNodeOff ? "it has BUOY_SPLICE=off" : _refusal ?? _service?.Impairment, _protected.Reasons)
    {
        RoutesLocally = _plan.Settings.All(s => s.Mode == ProtectionMode.Off || _context.CanRouteLocally(s.Address)),
    };

    private void Send(byte kind, byte[] body, ref byte[]? sent)
    {
        if (sent is null || !sent.AsSpan().SequenceEqual(body))
        {
            sent = body;
            _send([KindByte, kind, .. body]);
        }
    }

    private void UpdateScope()
    {
        if (_service is null)
        {
            return;
        }

        _gathering?.Cancel();
        var ports = PortPartition.Of(_engine.ConfiguredNodes.Select(static n => n.NodeId).Concat(_ledger.Members)
            .Concat(_controller.KnownNodeIds()), _engine.LocalNodeId);
        _context.Ports = ports;
        var fronts = _plan.Fronts(_ledger, _held, _nodes.All().Except(_floating), ports, _nodes.Subnets);
        if (!ProtectionPlan.Same(fronts, _fronts))
        {
            _fronts = fronts;
            _service.Use(fronts);
            _usedAt = EventLoop.Now;
        }
    }

    /// <summary>Opens the service on first use. Returns null if the kernel refuses the BPF programs.</summary>
    private SpliceService? Open()
    {
        if (_service is not null || _refusal is not null)
        {
            return _service;
        }

        try
        {
            _service = SpliceNetwork.Open(_replication, _directory, _log);
        }
        catch (LinuxException e)
        {
            _refusal = $"its kernel refuses the BPF programs: {e.Message}";
            _log($"cannot protect connections on this node: the kernel refuses the BPF programs ({e.Message})");
            _loop.Post(Update);
            return null;
        }

        _service.SetShared(_plan.Shared);
        foreach (var address in _held)
        {
            Take(_service, address);
            _service.SetActive(address, !IsLedElsewhere(address));
        }

        _protected.Begin(_service);
        Poll();
        return _service;
    }

    /// <summary>Polls, because the service's impairment and the nodes' addresses change without an event.</summary>
    private void Poll() => _timer = _loop.ScheduleAligned(PollMs, () =>
    {
        Update();
        Poll();
    });

    /// <summary>Whether all nodes have the address, and another node forwards its protected connections.</summary>
    private bool IsLedElsewhere(IPAddress address) => !_led.Contains(address) && _plan.Shared.Contains(address);

    private void Lead(IPAddress address, bool leads)
    {
        if (leads)
        {
            _led.Add(address);
        }
        else
        {
            _led.Remove(address);
        }

        _service?.SetActive(address, leads);
    }

    private void Take(SpliceService service, IPAddress address)
    {
        if (IsLedElsewhere(address))
        {
            service.Give(address);
        }
        else
        {
            service.Take(address);
        }
    }

    private void Stop(SpliceService service, IPAddress address, bool moves)
    {
        if (ProtectionPlan.GoesOn(
            _ledger, address, _engine.LocalNodeId, moves, IsQuorate || _controller.KeepsWithoutQuorum))
        {
            service.Give(address);
        }
        else
        {
            // After a split brain, the losing node stops the address before it has received the winner's counts.
            service.Stop(address, certain: EventLoop.Now - _viewAt >= SettledMs
                && _controller.KnownNodeIds().All(_ledger.Members.Contains));
        }
    }

    private void Hold(IPAddress address, bool here, Action<SpliceService, IPAddress> report)
    {
        if (here)
        {
            _held.Add(address);
        }
        else
        {
            _held.Remove(address);
        }

        _drain.Cancel(address);
        if (_service is { } service)
        {
            report(service, address);

            // After each move a balancer tests again whether servers respond to the floating IP. At first their
            // responses may still go to the previous owner. If many addresses arrive together, one update covers them
            // all.
            if (!here || _held.Count <= FewAddresses || EventLoop.Now - _usedAt >= GatherMs)
            {
                UpdateScope();
            }
            else if (_gathering is not { Pending: true })
            {
                _gathering = _loop.Schedule(GatherMs, UpdateScope);
            }
        }
    }
}
