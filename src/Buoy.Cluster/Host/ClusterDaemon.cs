using System.Globalization;
using System.Runtime.InteropServices;
using Buoy.Agents;
using Buoy.Cib.Persistence;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Controller.Alerts;
using Buoy.Cluster.Controller.Fitness;
using Buoy.Cluster.Sharing;
using Buoy.Cluster.Witness;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Membership.Configuration;
using Buoy.Membership.Services;
using Buoy.Network.Floating;
using Microsoft.Extensions.Logging;

namespace Buoy.Cluster.Host;

/// <summary>
/// One node's cluster daemon: a loop that owns the engine, the controller, the executor and the control socket.
/// Everything but the writing of the CIB happens on it.
/// </summary>
public sealed partial class ClusterDaemon : IClusterEngineSink, IDisposable
{
    /// <summary>While the ring's queue is full, look again after this long, ms.</summary>
    private const long RetrySendMs = 2;

    /// <summary>What a start needed of the program is needed no more, ms.</summary>
    private const long StartIsOver = 3000;

    /// <summary>Exit status after a fault of this program.</summary>
    private const int Faulted = 1;

    private readonly ClusterDaemonOptions _options;
    private readonly ILogger _log;
    private readonly EventLoop _loop;
    private readonly IClusterEngine _engine;
    private readonly IAgentExecutor _executor;
    private readonly ClusterController _controller;
    private readonly ControlServer _control;
    private readonly DaemonServices _services;
    private readonly GuardHost? _guard;
    private readonly SpliceHost? _splice;
    private readonly WitnessHost _witness;
    private readonly RunFolderKeeper _folder;
    private readonly SleepGauge _sleep = new(EventLoop.Now);
    private readonly ReloadHost _reload;
    private readonly AcmeHost _acme;
    private readonly ReplicaHost? _replica;
    private readonly SharingHost? _sharing;
    private readonly CibWriter _writer;
    private readonly ParameterFiles _parameters;
    private readonly WatchdogKeeper? _watchdog;
    private readonly EventQueue<ControllerEvent> _events;
    private readonly Queue<byte[]> _outbox = new();
    private readonly List<PosixSignalRegistration> _signals = [];
    private readonly string _pidFile;
    private EventLoop.LoopTimer? _timer;
    private bool _retrying;
    private bool _leaving;
    private bool _hasLeft;
    private bool _lacksWatchdog;
    private int _status;

    /// <summary>Makes the daemon; nothing moves before <see cref="Run()"/>.</summary>
    public ClusterDaemon(
        ClusterDaemonOptions options, EventLoop loop, IClusterEngine engine, IAgentExecutor executor,
            ISchedulerSeam scheduler)
    {
        _options = options;
        _log = options.Logger;
        _loop = loop;
        _engine = engine;
        _executor = executor;
        options.Addresses?.Clock = new Network.GuardHost.LoopClock(loop);
        Directory.CreateDirectory(options.RunFolder);
        _pidFile = Path.Combine(options.RunFolder, "cluster.pid");
        var store = new CibStore(options.StateFolder, FolderSync.Sync);
        var load = store.Load();
        foreach (string m in load.Messages)
        {
            Log.StoredCib(_log, m);
        }

        _parameters = new ParameterFiles(options.RunFolder, text => Log.Controller(_log, LogTopic.Problem, text));
        _watchdog = options.Watchdog is null ? null
            : new WatchdogKeeper(loop, options.Watchdog, options.RunFolder, text => Log.Fatal(_log, text));
        _controller = new ClusterController(new ControllerOptions
        {
            NodeId = engine.LocalNodeId,
            NodeName = engine.LocalNodeName,
            FormerNames = engine.FormerNodeNames,
            ClusterName = engine.ClusterName,
            ConfiguredNodes = [.. engine.ConfiguredNodes.Select(n => n.NodeId)],
            TransitionUuid = Guid.NewGuid().ToString(),
            Scheduler = new EarlyPreference(scheduler, resource => options.Addresses?.ServerOf(resource),
                resource => options.Addresses?.BalancerOf(resource)),
            Editor = CibEditing.Apply,
            InitialCib = load.Document?.Root ?? CibReplica.OfNewCluster(),
            RunningParameters = _parameters.Load(),
            DcVersion = options.DcVersion,
            StartupWindowMs = options.StartupWindowMs,
            // As Pacemaker's: twice the processors.
            ActionLimit = 2 * Environment.ProcessorCount,
            WatchdogMs = options.Watchdog?.TimeoutMs ?? 0,
            WatchdogWasLeftArmed = _watchdog?.IsLeftArmed == true,
        });
        _events = new EventQueue<ControllerEvent>(e =>
        {
            var effects = _controller.Handle(e, Now());
            FollowWatchdog();
            foreach (var effect in effects)
            {
                Carry(effect);
            }

            _guard?.OnTurn();
            _splice?.OnTurn();
            _sharing?.OnTurn();
        });
        _writer = new CibWriter(store, loop, (sequence, error) => Feed(new CibPersisted(sequence, error)),
            () => Log.Controller(_log, LogTopic.Configuration, "the disk has room again: the CIB is written"));
        _control = new ControlServer(loop, Path.Combine(options.RunFolder, Path.GetFileName(ControlPaths.Socket)),
            OnRequest,
            id => Feed(new ControlGone(id)), text => Log.Control(_log, text));
        _services = new DaemonServices(
            loop, engine, options.RunFolder, options.ConfigurationKeys, EndAtOnce, text => Log.Control(_log, text));
        _guard = options.Addresses is null ? null : new GuardHost(
            loop, engine, options.Addresses, _controller, scheduler,
            Path.Combine(options.StateFolder, "..", "stations"), SendBehind, text => Log.Guard(_log, text));
        _witness = new WitnessHost(
            loop, engine, options.Addresses, _controller, SendBehind, OnJudged, text => Log.Witness(_log, text));
        _splice = options.Splice is null ? null : new SpliceHost(
            loop, engine, options.Splice, _controller, () => _guard?.NodeAddresses ?? [], SendBehind,
            text => Log.Guard(_log, text), options.RunFolder);
        executor.ReasonGone += (resource, known) => Feed(new FailureOver(resource, known));
        _reload = new ReloadHost(loop, engine, executor, _controller.Knows, SendBehind,
            (id, response) => _control.Answer(id, response));
        _acme = new AcmeHost(loop, engine, options, SendBehind);
        _replica = options.Balancers is null ? null : new ReplicaHost(loop, engine, options.Balancers.Hub, SendBehind);
        _sharing = options.Balancers is null ? null
            : new SharingHost(loop, engine, executor, _controller, options, id => NameOf(id, null));
        // An attribute of the node: all see it before a failover, in crm status and by alerts.
        executor.ReadinessChanged += (resource, problem) =>
            Feed(LackPublisher.Update(NodeLack.NameOf(resource, NodeLack.Start), problem));
        LookAtClock();
        _folder = new RunFolderKeeper(loop, options.RunFolder, () => _control.IsReachable && _services.IsReachable,
            () =>
        {
            File.WriteAllText(_pidFile, $"{Environment.ProcessId}\n");
            _control.Listen();
            _services.Listen();
            _acme.Listen();
            _watchdog?.WriteMark();
            options.RunFolderMade?.Invoke();
        }, text => Log.Control(_log, text));
        if (options.Addresses is { } guard)
        {
            _ = new LackPublisher(_controller, guard, Feed, text => Log.Guard(_log, text), () =>
            {
                guard.Fitness.Note(new("", NodeLack.Disk),
                    Disks.IsReadOnly(options.StateFolder) ? $"{options.StateFolder} is read-only" : _writer.Problem);
                guard.Fitness.Note(new("", Network.Fitness.Need.Descriptors),
                    DescriptorBudget.IsExhausted() ? "the cluster daemon is out of descriptors" : null);
            });
            guard.NoteOutage = (resource, began, ended) => Feed(new OutageSeen(resource, began, ended));
            guard.NoteStep = what =>
            {
                Feed(new StepSeen(what));
                return _controller.IsRecording(EventLoop.Now);
            };
        }
    }

    /// <summary>
    /// Runs a daemon until it is stopped in order, or a fault ends it (1, after a line in the log); the exit status of
    /// the process. Throws <see cref="IOException"/> where one runs already, and what engine, executor, socket or CIB
    /// folder throw when they cannot be had.
    /// </summary>
    public static int Run(
        ClusterDaemonOptions options, Func<EventLoop, IClusterEngine> engine, Func<EventLoop, IAgentExecutor> executor,
        ISchedulerSeam scheduler)
    {
        // Before anything of the other daemon's is touched: its sockets, its ring, what it runs.
        using var only = new NodeLock(options.RunFolder, options.StateFolder);
        using var loop = new EventLoop();
        using var e = engine(loop);
        using var x = executor(loop);
        using var daemon = new ClusterDaemon(options, loop, e, x, scheduler);
        return daemon.Run();
    }

    /// <summary>Starts the engine and turns the loop until the daemon has stopped.</summary>
    public int Run()
    {
        File.WriteAllText(_pidFile, $"{Environment.ProcessId}\n");
        if (_options.HandleSignals)
        {
            OnSignal(PosixSignal.SIGTERM, Stop);
            OnSignal(PosixSignal.SIGINT, Stop);
            OnSignal(PosixSignal.SIGHUP, () => Reload());
        }

        Log.Started(_log, _engine.LocalNodeId, _engine.LocalNodeName, _engine.ClusterName,
            _controller.Version.ToString());
        try
        {
            if (_options.HandleSignals)
            {
                // This thread is the daemon: a lease that is not renewed in time costs the address.
                if (DaemonPriority.Take(_options.Priority) is { } refused)
                {
                    Log.Priority(_log, refused);
                }
            }

            _ = new HeapKeeper(_loop);
            _loop.Schedule(StartIsOver, ProcessMemory.ReleaseProgramPages);
            _engine.Start(this);
            _options.Starting?.Invoke(_loop);

            // Not sooner: a daemon that cannot start must not reset its machine at every boot.
            if (_watchdog?.Follow(_controller.WatchdogDuty, _controller.WatchdogWaitMs) is { } problem)
            {
                _watchdog.Disarm();
                throw new IOException(problem);
            }

            _options.Ready?.Invoke();
            _loop.Run();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Log.Fatal(_log, $"the daemon cannot go on: {e.Message}");
            return Faulted;
        }
        catch (Exception e)
        {
            // Not caught up: what the loop held may be half done. The process ends and the others see it as lost. Its
            // balancer serves on, and is adopted by the daemon that is started next.
            Log.Fatal(_log, $"a fault ended the daemon: {e}");
            return Faulted;
        }

        if (_hasLeft && _controller.MayDisarm)
        {
            _watchdog?.Disarm();
        }

        Log.Stopped(_log);
        return _lacksWatchdog ? Controller.Fencing.WatchdogRules.FencedStatus : _status;
    }

    /// <summary>Orderly stop, as SIGTERM. To be called on the loop.</summary>
    public void Stop() => Feed(new ShutdownAsked());

    /// <inheritdoc/>
    public void OnView(ClusterView view)
    {
        view = _witness.OnView(view);
        // What members know of addresses under way is told before anything can be decided in this view.
        _guard?.OnView(view);
        _reload.OnView(view);
        _acme.OnView(view);
        _replica?.OnView(view);
        _sharing?.OnView(view);
        _splice?.OnView(view);
        long now = EventLoop.Now;
        var ring = _engine.Status;
        Feed(new ViewInstalled(view, ring.ExpectedVotes, _sleep.SleptMs(now, _controller.SleepsCountFrom),
            MajorityRight.LeftMs(_engine.PartedAt, _engine.TokenMs, now), _guard?.Speaks == true)
        {
            OwnVotes = ring.Nodes.Where(n => n.NodeId == _engine.LocalNodeId).Select(static n => n.Votes)
                .FirstOrDefault(1),
        });
        _services.OnView(view);
    }

    /// <inheritdoc/>
    public void OnQuorum(bool quorate) => _witness.OnQuorum(quorate);

    private void OnJudged(bool quorate)
    {
        _splice?.IsQuorate = quorate;
        Feed(new QuorumChanged(quorate));
        _services.OnQuorum(quorate);
        _guard?.OnQuorum(quorate);
    }

    /// <inheritdoc/>
    public void OnSilence(bool silent)
    {
        _options.Addresses?.SetSuspicious(silent);
        _witness.OnSilence(silent);
    }

    /// <inheritdoc/>
    public void OnMessage(uint sender, ReadOnlySpan<byte> payload)
    {
        if (DaemonServices.Owns(payload))
        {
            _services.OnMessage(sender, payload);
        }
        else if (ReloadHost.Owns(payload))
        {
            _reload.OnMessage(sender, payload);
        }
        else if (AcmeHost.Owns(payload))
        {
            _acme.OnMessage(payload);
        }
        else if (ReplicaHost.Owns(payload))
        {
            _replica?.OnMessage(sender, payload);
        }
        else if (SpliceHost.Owns(payload))
        {
            _splice?.OnMessage(sender, payload);
        }
        else if (WitnessHost.Owns(payload))
        {
            _witness.OnMessage(sender, payload);
        }
        else if (GuardLink.Owns(payload))
        {
            _guard?.OnMessage(sender, payload);
        }
        else
        {
            Feed(new MessageDelivered(sender, payload.ToArray()));
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var s in _signals)
        {
            s.Dispose();
        }

        _folder.Dispose();
        _control.Dispose();
        _acme.Dispose();
        _sharing?.Dispose();
        _services.Dispose();
        _guard?.Dispose();
        _witness.Dispose();
        _splice?.Dispose();
        _writer.Dispose();
        File.Delete(_pidFile);
    }

    private void OnSignal(PosixSignal signal, Action action) => _signals.Add(PosixSignalRegistration.Create(signal,
        context =>
    {
        context.Cancel = true;
        _loop.Post(() =>
        {
            Log.Signal(_log, signal.ToString());
            action();
        });
    }));

    private void Feed(ControllerEvent e) => _events.Feed(e);

    private void FollowWatchdog()
    {
        if (_watchdog?.Follow(_controller.WatchdogDuty, _controller.WatchdogWaitMs) is { } problem && !_lacksWatchdog)
        {
            _lacksWatchdog = true;
            Log.Fatal(_log, $"this node cannot take part: {problem}");
            Stop();
        }
    }

    private void LookAtClock()
    {
        _sleep.Look(EventLoop.Now);
        _ = _loop.ScheduleAligned(SleepGauge.BeatMs, LookAtClock);
    }

    private static ControllerTime Now() => new(EventLoop.Now, DateTimeOffset.Now, EventLoop.NowMicros);

    private void Carry(ControllerEffect effect)
    {
        switch (effect)
        {
            case Multicast m:
                _outbox.Enqueue(m.Payload);
                Send();
                break;
            case ExecuteOperation x:
                _executor.Execute(x.Request, r => Feed(new OperationEnded(x.CallId, r)));
                break;
            case CancelOperation c:
                _executor.Cancel(c.ResourceId, c.Task, c.IntervalMs);
                break;
            case CancelAllOperations c:
                _executor.CancelAll(c.ResourceId);
                break;
            case AnswerControl a:
                _control.Answer(a.RequestId, a.Response);
                break;
            case WakeAt w:
                _timer?.Cancel();
                _timer = w.Ms is { } due
                    ? _loop.Schedule(due - EventLoop.Now, () => Feed(new TimerFired()))
                    : null;
                break;
            case RequestTurn:
                // A deadline of now is due after the descriptors and the posted work of this same turn.
                _loop.Schedule(0, () => Feed(new TurnEnded()));
                break;
            case PersistCib p:
                _guard?.OnTurn();
                _splice?.OnConfiguration();
                _writer.Write(p.Sequence, p.Xml);
                break;
            case StoreParameters p:
                _parameters.Store(p.ResourceId, p.Sets);
                break;
            case LogRecord l:
                Log.Controller(_log, l.Topic, l.Text);
                break;
            case RunAlert a:
                Alert(a);
                break;
            case EndFenced end:
                _status = end.Status;
                _events.End();
                _options.Addresses?.SetDenied("this node was fenced");
                if (end.Panic)
                {
                    _options.Panic();
                }

                _engine.Leave();
                _loop.Stop();
                break;
            case LeaveAndExit exit:
                LeaveWhenHandedOver(exit.Status);
                break;
            default:
                throw new InvalidOperationException($"unknown effect {effect.GetType().Name}");
        }
    }

    /// <summary>
    /// An address that this node still answers for is left to its successor, not to nobody. Until then everything goes
    /// on: this node may be the DC that has the successor started.
    /// </summary>
    private void LeaveWhenHandedOver(int status)
    {
        const int patienceMs = 10_000;
        if (_leaving)
        {
            return;
        }

        _leaving = true;
        long limit = EventLoop.Now + patienceMs;
        if (_options.Addresses is { IsHandingOver: true } addresses)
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
            if (_witness.LeavesFrom - EventLoop.Now is > 0 and var wait && EventLoop.Now < limit)
            {
                _ = _loop.Schedule(Math.Min(wait, limit - EventLoop.Now), Leave);
            }
            else if (!_events.Ended)
            {
                (_status, _hasLeft) = (status, true);
                _events.End();
                _options.Addresses?.EndsInOrder = status == 0;
                _engine.Leave();
                _loop.Stop();
            }
        }
    }

    private void Alert(RunAlert a)
    {
        var at = a.At.ToLocalTime();
        long micros = a.At.UtcTicks / TimeSpan.TicksPerMicrosecond % 1_000_000;
        var environment = new Dictionary<string, string>(a.Call.Environment)
        {
            ["CRM_alert_timestamp"] = DateFormat.Format(a.Call.TimestampFormat, at),
            ["CRM_alert_timestamp_epoch"] = at.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture),
            ["CRM_alert_timestamp_usec"] = micros.ToString("D6", CultureInfo.InvariantCulture),
        };
        string id = $"alert {a.Call.Id} {environment["CRM_alert_node_sequence"]}";
        _executor.Execute(
            new AgentRequest(new AgentName("alert", null, a.Call.Path), id, "alert", 0, a.Call.TimeoutMs, 0,
                environment),
            r =>
            {
                if (r.Rc != 0)
                {
                    Log.Alert(_log, a.Call.Path, r.Rc, r.ExitReason);
                }
            });
    }

    private void SendBehind(byte[] payload)
    {
        _outbox.Enqueue(payload);
        Send();
    }

    private void Send()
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
                Send();
            });
        }
    }

    /// <summary>Another node's operator wants this node gone: no resource is stopped first.</summary>
    private void EndAtOnce(string why)
    {
        Log.Fatal(_log, why);
        _status = Faulted;
        _events.End();
        _engine.Leave();
        _loop.Stop();
    }

    private string? Reload()
    {
        string? error = _engine.Reload();
        if (error is null)
        {
            Log.Reloaded(_log);
            _options.Reloaded?.Invoke();
        }
        else
        {
            Log.NotReloaded(_log, error);
        }

        return error;
    }

    /// <summary>A ring without a node list knows no names; the CIB does.</summary>
    private string NameOf(uint id, string? name) => !string.IsNullOrEmpty(name) && name != id.ToString()
        ? name
        : (string?)_controller.Cib.Descendants("node_state")
            .FirstOrDefault(n => (string?)n.Attribute("id") == id.ToString())?.Attribute("uname")
                ?? id.ToString();
}
