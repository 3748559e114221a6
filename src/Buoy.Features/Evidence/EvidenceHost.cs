using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Membership;
using Buoy.Service;

namespace Buoy.Features.Evidence;

/// <summary>
/// Collects this node's <see cref="NodeDiagnostics"/>, sends it when it changes, and keeps that of every member. So
/// each node's status can name what is wrong on another.
/// </summary>
internal sealed class EvidenceHost : IDaemonPart, IDisposable
{
    private const int PollMs = 1000;
    private const string Part = "evidence";

    private static readonly string? Release = typeof(EvidenceHost).Assembly.GetName().Version?.ToString(3);

    private readonly EventLoop _loop;
    private readonly IClusterEngine _engine;
    private readonly ClusterController _controller;
    private readonly BalancerContext _balancers;
    private readonly IBalancerSupervision _agent;
    private readonly Func<MachineDiagnostics?> _inspectMachine;
    private readonly ChangeWarnings _changes;
    private readonly FileWorker _worker;
    private readonly CheckSurvey _checks;
    private readonly RoleChecks _roles = new();
    private readonly NodeReports<NodeDiagnostics> _reports;

    /// <summary>The surveys by resource. Only the worker thread uses them.</summary>
    private readonly Dictionary<string, BalancerSurvey> _surveys = [];
    private EventLoop.LoopTimer _timer;
    private NodeDiagnostics? _own;
    private bool _isBusy;

    /// <param name="inspectMachine">Finds what the next boot would run into. It may wait for the disk.</param>
    public EvidenceHost(
        DaemonContext daemon, BalancerContext balancers, IBalancerSupervision agent,
        Func<MachineDiagnostics?> inspectMachine, ScriptReader readScript)
    {
        _loop = daemon.Loop;
        _engine = daemon.Engine;
        _controller = daemon.Controller;
        _reports = new(_engine.LocalNodeId, new(RingMessageKind.Evidence, ControlJson.Default.NodeDiagnostics),
            daemon.Send, () => _controller.HasAgreed);
        _balancers = balancers;
        _agent = agent;
        _inspectMachine = inspectMachine;
        _worker = new FileWorker(_loop);
        _checks = new CheckSurvey(readScript);
        _changes = new ChangeWarnings(() => _controller.Cib, () => Reports);
        _timer = _loop.ScheduleAligned(PollMs, Tick);
    }

    /// <summary>
    /// The diagnostics of all members. This node's own do not go through the ring, because they may explain why there
    /// is no ring.
    /// </summary>
    public IEnumerable<NodeDiagnostics> Reports => _reports.ByNode.Values.Append(_own).OfType<NodeDiagnostics>()
        .OrderBy(static e => e.Node, StringComparer.Ordinal);

    public RingMessageKind? Kind => RingMessageKind.Evidence;

    public MembershipReport Report(MembershipReport report) => report with { Evidence = [.. Reports] };

    /// <summary>Takes no request, but remembers the state before a change of the CIB.</summary>
    public bool Serve(long id, ControlRequest request)
    {
        if (request.Command == ControlCommand.CibApply)
        {
            _changes.OnRequest(id);
        }

        return false;
    }

    public ControlResponse Amend(long id, ControlResponse response) => _changes.Complete(id, response);

    public void OnView(ClusterView view) => _reports.OnView(view);

    public void OnMessage(uint sender, ReadOnlySpan<byte> message) => _reports.OnMessage(sender, message);

    public void Refresh()
    {
        if (!_isBusy)
        {
            _loop.Contain(Part, Poll);
        }
    }

    public void Dispose()
    {
        _timer.Cancel();
        _worker.Dispose();
    }

    private void Tick()
    {
        _timer = _loop.ScheduleAligned(PollMs, Tick);
        Refresh();
    }

    private void Poll()
    {
        string node = _engine.LocalNodeName;
        var balancers = (
            from setup in _balancers.Setups
            group _agent.StateOf(setup.Resource) by setup.Name into instances
            let state = instances.MaxBy(static s => s.Listens)
            select (State: new BalancerDiagnostics(instances.Key, state.Listens, state.StandbyError),
                _balancers.Processes.GetValueOrDefault(instances.Key)?.Inventory)).ToList();
        var guess = _checks.Prepare(_controller.Cib, EventLoop.Now);
        var sharedRoles = _roles.Shared(_controller.Cib, EventLoop.Now);
        _isBusy = true;
        _worker.Run(Collect, evidence => _loop.Contain(Part, () => Publish(evidence)), why =>
        {
            _isBusy = false;
            _loop.Faults?.Note(Part, why);
        });

        NodeDiagnostics Collect() => new(node, balancers.ConvertAll(b => SurveyOf(b.State.Resource)
            .Complete(b.State, b.Inventory, DateTimeOffset.UtcNow.ToUnixTimeSeconds(), balancers.Count)),
            _inspectMachine()) { Guesses = guess(), SharedRoles = sharedRoles, Version = Release };
    }

    private BalancerSurvey SurveyOf(string resource) =>
        _surveys.GetValueOrDefault(resource)
        ?? (_surveys[resource] = new(LocalAddress.IsMissing, UnitVariables.OfBalancer));

    /// <summary>
    /// Multicasts the diagnostics if they changed. The surveys reuse a list object while its content is unchanged, so
    /// record equality detects a change.
    /// </summary>
    private void Publish(NodeDiagnostics evidence)
    {
        bool isSame = _own is not null && _own.Node == evidence.Node && _own.Machine == evidence.Machine
            && _own.Balancers.SequenceEqual(evidence.Balancers);
        if (!isSame)
        {
            _reports.MarkChanged();
        }

        _own = evidence;
        _isBusy = false;
        _reports.Publish(() => evidence);
    }
}
