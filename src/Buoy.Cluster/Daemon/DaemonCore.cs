using Buoy.Agents;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Controller.NodeHealth;
using Buoy.Cluster.Controller.Validation;
using Buoy.Cluster.Host;
using Buoy.Cluster.Logging;
using Buoy.Cluster.Parts;
using Buoy.Cluster.Witness;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.NodeHealth;
using Buoy.Service;

namespace Buoy.Cluster.Daemon;

/// <summary>
/// Connects the ring, the witness, the controller, the executor and the floating IPs. It does no I/O, so
/// <see cref="ClusterDaemon"/> and the simulator both run it. Views and quorum changes pass through the witness first,
/// so that no part acts on the ring's own quorum state.
/// </summary>
internal sealed class DaemonCore : IDisposable
{
    /// <summary>The interval between attempts to send while the ring's queue is full, in ms.</summary>
    private const long RetrySendMs = 2;

    private readonly IDaemonHost _host;
    private readonly ILoopClock _loop;
    private readonly IClusterEngine _engine;
    private readonly IAgentExecutor _executor;
    private readonly AddressNode? _addresses;
    private readonly AddressMembership? _guard;
    private readonly ImpairmentPublisher? _impairments;
    private readonly StallGauge _sleep;
    private readonly EventQueue<ControllerEvent> _events;
    private readonly Queue<byte[]> _outbox = new();
    private readonly RestartCount _restarts = new();
    private readonly MessageParts _parts = new();
    private readonly long _startedAt;
    private readonly bool _renewsWithoutQuorum;
    private ILoopTimer? _timer;
    private bool _retrying, _leaving, _hasMetAll;

    public DaemonCore(DaemonParts parts, ControllerOptions options)
    {
        (_host, _loop, var log, _engine, _executor, _, _addresses) = parts;
        _renewsWithoutQuorum = options.Broken.HasFlag(BrokenRules.RenewsWithoutQuorum);
        _startedAt = _loop.Now;
        _sleep = new StallGauge(_loop.Now);
        _events = new EventQueue<ControllerEvent>(Handle);
        Controller = new ClusterController(options);
        _guard = _addresses is null ? null : new AddressMembership(parts, _addresses, this);
        Witness = new WitnessHost(
            _loop, _engine, _addresses, Controller, Send, OnJudged, text => Log.Witness(log, text), _host);
        _executor.ReasonGone += (resource, known) => Feed(new FailureOver(resource, known));

        // The problem becomes a node attribute, so that crm status and alerts show it on all nodes before a failover.
        _executor.ReadinessChanged += (resource, problem) =>
            Feed(ImpairmentPublisher.Update(NodeImpairment.NameOf(resource, NodeImpairment.Start), problem));
        CheckClock();
        if (_addresses is { } node)
        {
            _impairments = new ImpairmentPublisher(Controller, node, Feed, text => Log.Guard(log, text), () =>
            {
                _restarts.Report(Controller.Cib, node);
                node.Health.Note(new("", NodeImpairment.Disk), _host.DiskProblem);
                node.Health.Note(new("", HealthRequirement.Descriptors),
                    _host.IsOutOfDescriptors ? "the cluster daemon is out of descriptors" : null);
            })
            {
                ForeignListeners = () => _executor.ForeignListeners,
                Returns = new FailbackReadiness(
                    Controller, node, _executor, _host.IsApplyPending, text => Log.Guard(log, text)),
                Log = e => Log.Controller(log, e),
            };
            _executor.ReadinessChanged += _impairments.OnReadiness;
        }
    }

    public ClusterController Controller { get; }

    /// <summary>
    /// An exception has left an event half handled. The caller that fed the event must not swallow that exception.
    /// </summary>
    public bool IsBroken { get; private set; }

    public WitnessHost Witness { get; }

    /// <summary>The other nodes' MAC addresses. The host loads the stored ones before the first view.</summary>
    public NodeMacTable Macs { get; } = new();

    /// <summary>Queues an event for the controller. It is handled after those that are already being handled.</summary>
    public void Feed(ControllerEvent e)
    {
        try
        {
            _events.Feed(e);
        }
        catch
        {
            IsBroken = true;
            throw;
        }
    }

    /// <summary>Sends to all members. One queue for all parts keeps the order of their messages.</summary>
    public void Send(byte[] payload)
    {
        _outbox.Enqueue(payload);
        Flush();
    }

    /// <summary>
    /// Installs a view of the ring, and returns it with the quorum state that takes the witness into account.
    /// </summary>
    public ClusterView OnView(ClusterView view)
    {
        view = Witness.OnView(view);

        // The floating IPs get the view first, so that their states are sent before anything can be decided in this
        // view.
        _guard?.OnView(view with { Quorate = view.Quorate || _renewsWithoutQuorum });
        _host.OnView(view);
        long now = _loop.Now;
        var ring = _engine.Status;

        // The previous daemon may have backed an absent node's lease until it exited (rule M4 of ring.md).
        _hasMetAll |= ring.TotalVotes >= ring.ExpectedVotes;
        long partedAt = _hasMetAll || ring.Quorum <= 1 ? _engine.PartedAt : Math.Max(_engine.PartedAt, _startedAt);
        Feed(new ViewInstalled(view, ring.ExpectedVotes, _sleep.StalledMs(now, Controller.SleepsCountFrom),
            MajorityLease.LeftMs(partedAt, _engine.TokenMs, now), _guard?.OwnsAddress == true)
        {
            OwnVotes = ring.Nodes.Where(n => n.NodeId == _engine.LocalNodeId).Select(static n => n.Votes)
                .FirstOrDefault(1),
        });
        return view;
    }

    /// <inheritdoc cref="IClusterEngineSink.OnQuorum"/>
    public void OnQuorum(bool quorate) => Witness.OnQuorum(quorate);

    /// <inheritdoc cref="IClusterEngineSink.OnSilence"/>
    public void OnSilence(bool silent)
    {
        _addresses?.SetSuspicious(silent);
        Witness.OnSilence(silent);
    }

    /// <summary>Whether a ring message is for this core. The controller logs one of an unknown kind.</summary>
    public static bool Owns(ReadOnlySpan<byte> message)
    {
        if (message.Length < 2 || !Enum.IsDefined((RingMessageKind)message[0]))
        {
            return true;
        }

        return (RingMessageKind)message[0] is RingMessageKind.Controller or RingMessageKind.Part
            || WitnessHost.Owns(message) || AddressMembership.Owns(message);
    }

    /// <summary>Handles a ring message that it <see cref="Owns"/>.</summary>
    public void OnMessage(uint sender, ReadOnlySpan<byte> payload)
    {
        if (WitnessHost.Owns(payload))
        {
            Witness.OnMessage(sender, payload);
        }
        else if (AddressMembership.Owns(payload))
        {
            _guard?.OnMessage(sender, payload);
        }
        else if ((MessageParts.Owns(payload) ? _parts.Add(sender, payload) : payload.ToArray()) is { } whole)
        {
            Feed(new MessageDelivered(sender, whole));
        }
    }

    /// <summary>Makes the daemon exit without stopping any resource.</summary>
    public void Abort(int status)
    {
        _events.End();
        _host.Exit(status, inOrder: false);
    }

    public void Dispose()
    {
        if (_addresses is { EndsInOrder: true, HoldsAny: false } && !Controller.MayRunResources)
        {
            Witness.Leave();
        }

        _guard?.Dispose();
        Witness.Dispose();
    }

    private void OnJudged(bool quorate)
    {
        _host.OnQuorum(quorate);
        Feed(new QuorumChanged(quorate));
        _guard?.OnQuorum(quorate || _renewsWithoutQuorum);
    }

    private void CheckClock()
    {
        _sleep.Tick(_loop.Now);
        _ = _loop.ScheduleAligned(StallGauge.TickMs, CheckClock);
    }

    private void Handle(ControllerEvent e)
    {
        var effects = Controller.Handle(e, new ControllerTime(_loop.Now, _loop.Wall, _loop.NowMicros));
        _host.BeforeEffects();
        foreach (var effect in effects)
        {
            Carry(effect);
        }

        _guard?.OnTurn();
        _impairments?.OnTurn();
        _host.AfterEffects();
        if (Controller.RestingRing is { } ring)
        {
            _engine.RestEarly(ring);
        }
    }

    private void Carry(ControllerEffect effect)
    {
        Action carry = effect switch
        {
            Multicast m => () => MessageParts.Split(m.Payload).ToList().ForEach(Send),
            ExecuteOperation x => () => Execute(x),
            CancelOperation c => () => _executor.Cancel(c.ResourceId, c.Task, c.IntervalMs),
            CancelAllOperations c => () => _executor.CancelAll(c.ResourceId),
            WakeAt w => () => SetTimer(w.Ms),

            // A timer with no delay fires after the file descriptors and the posted work of this same loop iteration.
            RequestTurn => () => _loop.Schedule(0, () => Feed(new TurnEnded())),
            PersistCib p => () => Persist(p),
            ExitFenced end => () => ExitAtOnce(end),
            LeaveAndExit exit => () => LeaveWhenHandedOver(exit.Status),
            IoEffect io => () => _host.Carry(io),
        };
        carry();
    }

    private void Execute(ExecuteOperation operation) => _executor.Execute(operation.Request, result =>
    {
        _restarts.Note(operation.Request, result.Rc, _loop.Now);
        Feed(new OperationEnded(operation.CallId, result));
    });

    private void SetTimer(long? dueMs)
    {
        _timer?.Cancel();
        _timer = dueMs is { } due ? _loop.Schedule(due - _loop.Now, () => Feed(new TimerFired())) : null;
    }

    private void Persist(PersistCib cib)
    {
        _guard?.OnTurn();
        _host.Carry(cib);
    }

    private void ExitAtOnce(ExitFenced end)
    {
        _events.End();
        _addresses?.SetDenied("this node was fenced");
        if (end.Panic)
        {
            _host.Carry(end);
        }

        _host.Exit(end.Status, inOrder: false);
    }

    /// <summary>
    /// Exits once the floating IPs that this node still serves are handed over, so that none is left without an owner.
    /// The daemon keeps working until then, because it may be the DC that starts them on the successor.
    /// </summary>
    private void LeaveWhenHandedOver(int status)
    {
        const int patienceMs = 10_000;
        if (_leaving)
        {
            return;
        }

        _leaving = true;
        long limit = _loop.Now + patienceMs;
        if (_addresses is { IsHandingOver: true } addresses)
        {
            addresses.Changed += () => _ = addresses.IsHandingOver ? null : _loop.Schedule(0, Leave);
            _ = _loop.Schedule(patienceMs, Leave);
        }
        else
        {
            Leave();
        }

        void Leave()
        {
            long wait = Witness.Client.LeavesFrom - _loop.Now;
            if (wait > 0 && _loop.Now < limit)
            {
                _ = _loop.Schedule(Math.Min(wait, limit - _loop.Now), Leave);
            }
            else if (!_events.Ended)
            {
                _events.End();
                _addresses?.EndsInOrder = status == 0;
                _host.Exit(status, inOrder: true);
            }
        }
    }

    private void Flush()
    {
        while (_outbox.TryPeek(out byte[]? next) && _engine.TrySend(next))
        {
            _outbox.Dequeue();
        }

        if (_outbox.Count > 0 && !_retrying)
        {
            _retrying = true;
            _loop.Schedule(RetrySendMs, () =>
            {
                _retrying = false;
                Flush();
            });
        }
    }
}
