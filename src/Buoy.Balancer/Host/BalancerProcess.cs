using System.Runtime.InteropServices;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;
using Buoy.Linux;

namespace Buoy.Balancer.Host;

/// <summary>
/// A started balancer's main thread: signals, soft stop and its deadline, the heartbeat. It owns no connection. USR1
/// stops softly, TERM and INT at once (the process then ends by that signal, as HAProxy does), HUP logs states, TTOU
/// pauses the listeners while a younger process binds their addresses, TTIN resumes them.
/// </summary>
internal sealed class BalancerProcess : IDisposable
{
    /// <summary>With the shortest hang_timeout, the daemon gets suspicious after 500 ms.</summary>
    private const int HeartbeatInterval = 300;

    /// <summary>A shard that sleeps does not hang, unless it cannot wake. One in so many beats tries that.</summary>
    private const int HeartbeatsPerWake = 16;
    private const int DrainInterval = 50;
    private const int Warning = 4;

    /// <summary>No daemon waits longer for the kept clients to leave.</summary>
    private const int MaxLeaveMs = 5000;

    /// <summary>
    /// Clients that connect before any server has an address would be turned away: they wait in the listeners' queues,
    /// in ms at most as long as a nameserver is given for its answer.
    /// </summary>
    private const int NamesLimit = 1000;
    private readonly EventLoop _loop = new();
    private readonly BalancerState _state;
    private readonly IDataPlane _plane;
    private readonly IControlPlane _control;
    private readonly Messages _messages;
    private readonly bool _notify;
    private readonly Dictionary<int, PosixSignalRegistration> _signals = [];
    private volatile int _heartbeat = -1;

    private readonly SupervisorLink _supervisor;

    private volatile bool _pinging;
    private uint _heartbeats;
    private bool _serves;
    private bool _stopAsked;
    private bool _stopping;
    private bool _drained;
    private bool _isSuperseded;

    /// <summary>The shards will post an answer to the loop, so that must not end yet.</summary>
    private bool _awaitsShards;
    private long _hardStopAt = long.MaxValue;
    private int _endedBy;
    private WorkerRole? _worker;
    private int _nullDescriptor = -1;

    public BalancerProcess(
        BalancerState state, IDataPlane plane, IControlPlane control, Messages messages, bool notify)
    {
        _state = state;
        _plane = plane;
        _control = control;
        _messages = messages;
        _notify = notify;
        _supervisor = new SupervisorLink(_loop, plane, control, SetServing) { Superseded = OnSuperseded };
        state.Warnings = () => messages.Warnings;
        state.StandsBy = Environment.GetEnvironmentVariable("BUOY_STANDBY") == "1";

        // Whoever reads the standard error slowly must hold up neither checks nor shards.
        state.Console = (severity, text) => _loop.Post(() => _messages.Log(severity, text));
    }

    /// <summary>
    /// This process is a worker: the master's connections to the runtime API are taken, and its end is ours.
    /// </summary>
    /// <param name="role">What the master said.</param>
    /// <param name="nullDescriptor">/dev/null, where the role wants the standard streams detached.</param>
    public void Work(WorkerRole role, int nullDescriptor)
    {
        _worker = role;
        _nullDescriptor = nullDescriptor;
    }

    /// <summary>Starts everything and returns the exit code when it has ended.</summary>
    public int Run()
    {
        ProcessControl.Ignore(ProcessControl.SigPipe);
        On(ProcessControl.SigTerm, () => HardStop(ProcessControl.SigTerm));
        On(ProcessControl.SigInt, () => HardStop(ProcessControl.SigInt));
        On(ProcessControl.SigUsr1, SoftStop);
        On(ProcessControl.SigHup, DumpStates);
        On(ProcessControl.SigQuit, static () => { });
        On(ProcessControl.SigUsr2, RequestReload);
        On(ProcessControl.SigAlrm, static () => { });
        On(ProcessControl.SigTtou, () => SetPaused(true));
        On(ProcessControl.SigTtin, () => SetPaused(false));
        if (_worker is not null)
        {
            _control.AttachMaster(_worker.Channel, () => _loop.Post(() => HardStop(ProcessControl.SigTerm)));
        }

        _supervisor.Open();
        _control.Start(_plane);
        _control.WhenNamed(NamesLimit, () => _loop.Post(Serve));
        HeapTrimmer.Start(_loop);
        _loop.Run();
        if (_endedBy != 0)
        {
            _control.Dispose();
            _plane.Dispose();
            ProcessControl.DieBy(_endedBy);
            return 128 + _endedBy;
        }

        return 0;
    }

    public void Dispose()
    {
        // Tables and logs are still handed on after this, and each further reload sends SIGUSR1 again.
        ProcessControl.Ignore(ProcessControl.SigUsr1);
        _signals.Where(static s => s.Key != ProcessControl.SigUsr1).ToList().ForEach(static s => s.Value.Dispose());

        // A registration that is collected would bring the default action back.
        _ = GCHandle.Alloc(_signals);
        _loop.Dispose();
    }

    private void On(int signal, Action action)
    {
        _signals.Add(signal, PosixSignalRegistration.Create((PosixSignal)signal, context =>
        {
            context.Cancel = true;
            _loop.Post(action);
        }));
    }

    private void Serve()
    {
        _plane.Start();
        _supervisor.ReportReady(sharesListeners: _state.Config.Binds.All(static b => b.Namespace is null));
        StartHeartbeat();
        Ready();
        _serves = true;
        if (_stopAsked)
        {
            SoftStop();
        }
    }

    private void RequestReload()
    {
        if (_supervisor.IsListening)
        {
            _supervisor.RequestReload();
        }
        else
        {
            ClusterSocket.AskForReload(_messages);
        }
    }

    private void HardStop(int signal)
    {
        _endedBy = signal;
        _loop.Stop();
    }

    private void SoftStop()
    {
        _stopAsked = true;
        if (_stopping || !_serves)
        {
            return;
        }

        _stopping = true;
        _state.Stopping = true;

        // A standby follows its files unasked. That must not cut a drain short, which has its own limit.
        bool onlyDrains = _state.StandsBy && _supervisor.IsDraining;
        if (_isSuperseded || !onlyDrains)
        {
            SetDeadline();
        }

        if (_state.Config.Global.Grace is > 0 and var grace)
        {
            _loop.Schedule(grace, StopListening);
        }
        else
        {
            StopListening();
        }
    }

    private void OnSuperseded()
    {
        _isSuperseded = true;
        if (_stopping)
        {
            SetDeadline();
        }
    }

    private void SetDeadline()
    {
        if (_state.Config.Global.HardStopAfter is > 0 and var after)
        {
            _hardStopAt = Math.Min(_hardStopAt, EventLoop.Now + _state.Config.Global.Grace + after);
        }
    }

    private void SetServing(bool serves)
    {
        if (serves && _state.StandsBy)
        {
            _control.BeginServing();
        }

        _state.StandsBy = !serves;
    }

    private void SetPaused(bool paused)
    {
        _state.StandsBy = paused;
        foreach (var p in _stopping ? [] : _state.Config.Proxies.Where(static p => !p.Disabled && p.Binds.Count > 0))
        {
            _plane.SetFrontend(p.Index, !paused);

            // It is said when it is true of every shard.
            string text = $"{(paused ? "Paused" : "Resumed")} proxy {p.Name}.";
            _plane.Ping(() => _loop.Post(() => _messages.Write(Severity.Warning, text)));
        }
    }

    private void StopListening()
    {
        _supervisor.ReportStopped();
        if (_worker is not null)
        {
            // A younger worker beats from now on.
            _heartbeat = -1;
            _supervisor.LeaveToNextWorker();
        }

        // Nobody is told that it has stopped before every shard has: they take their mail in order.
        _plane.StopListening();
        _plane.Ping(() => _loop.Post(Stopped));
        if (_hardStopAt != long.MaxValue)
        {
            _loop.Schedule(Math.Max(1, _hardStopAt - EventLoop.Now), Drain);
        }
    }

    private void Stopped()
    {
        _control.Stopping();
        var proxies = _state.Config.Proxies.Where(p => !p.Disabled);
        foreach (var p in proxies.OrderBy(p => p.Binds.Count > 0 ? 0 : 1))
        {
            long front = p.HasFrontend
                ? _state.Counters.Sum(_state.Counters.Frontend(p.Index), Counter.ConnectionsTotal) : 0;
            long back = p.HasBackend ? _state.Counters.Sum(_state.Counters.Backend(p.Index), Counter.SessionsTotal) : 0;
            _messages.Write(Severity.Warning, $"Proxy {p.Name} stopped (cumulated conns: FE: {front}, BE: {back}).");
        }

        if (_supervisor.IsListening && _plane.ActiveConnections > 0)
        {
            AwaitKeptClients(until: EventLoop.Now + MaxLeaveMs);
        }
        else
        {
            _supervisor.ReportClientsLeft();
        }

        Drain();
    }

    private void AwaitKeptClients(long until)
    {
        _awaitsShards = true;
        _plane.FindKeptClients(isAnyLeft => _loop.Post(() => OnKeptClients(isAnyLeft, until)));
    }

    private void OnKeptClients(bool isAnyLeft, long until)
    {
        _awaitsShards = false;
        if (!isAnyLeft)
        {
            _supervisor.ReportClientsLeft();
        }
        else if (EventLoop.Now < until)
        {
            _loop.Schedule(DrainInterval, () => AwaitKeptClients(until));
        }
    }

    private void Drain()
    {
        if (_drained)
        {
            return;
        }

        if (_plane.ActiveConnections == 0 && !_control.HasLogSenders && !_awaitsShards)
        {
            _drained = true;
            _loop.Stop();
        }
        else if (EventLoop.Now >= _hardStopAt)
        {
            _drained = true;
            _messages.Write(Severity.Warning, "soft-stop running for too long, performing a hard-stop.");
            _loop.Stop();
        }
        else
        {
            _loop.Schedule(Math.Min(DrainInterval, Math.Max(1, _hardStopAt - EventLoop.Now)), Drain);
        }
    }

    private void DumpStates()
    {
        Say(-1, "SIGHUP received, dumping servers states.");
        foreach (var p in _state.Config.Proxies)
        {
            foreach (var s in p.Servers)
            {
                int entity = _state.Counters.Server(s.Index);
                string up = _state.Servers[s.Index].Eligible != 0 ? "UP" : "DOWN";
                Say(p.Index, $"SIGHUP: Server {p.Name}/{s.Name} is {up}. Conn: "
                    + $"{_state.Counters.Sum(entity, Counter.SessionsCurrent)} act, "
                    + $"{_state.Counters.Sum(entity, Counter.QueueCurrent)} pend, "
                    + $"{_state.Counters.Sum(entity, Counter.SessionsTotal)} tot.");
            }

            int active = p.Servers.Count(s => !s.Backup && _state.Servers[s.Index].Eligible != 0);
            int backup = p.Servers.Count(s => s.Backup && _state.Servers[s.Index].Eligible != 0);
            string has = p.Servers.Count == 0 ? "no servers" : active + backup == 0 ? "no server available !"
                : $"{active} active servers and {backup} backup servers available";
            var c = _state.Counters;
            Say(p.Index, $"SIGHUP: Proxy {p.Name} has {has}{(has.EndsWith('!') ? "" : ".")} Conn: act(FE+BE): "
                + $"{c.Sum(c.Frontend(p.Index), Counter.SessionsCurrent)}+"
                + $"{c.Sum(c.Backend(p.Index), Counter.SessionsCurrent)}, "
                + $"{c.Sum(c.Backend(p.Index), Counter.QueueCurrent)} pend (0 unass), tot(FE+BE): "
                + $"{c.Sum(c.Frontend(p.Index), Counter.SessionsTotal)}+"
                + $"{c.Sum(c.Backend(p.Index), Counter.SessionsTotal)}.");
        }

        void Say(int proxy, string text)
        {
            _messages.Write(Severity.Warning, text);
            _control.Logs.Message(proxy, Warning, text);
        }
    }

    /// <summary>Tells whoever waits that connections are accepted now.</summary>
    private void Ready()
    {
        if (Descriptor("BUOY_READY_FD") is { } fd)
        {
            _ = ProcessControl.WriteByte(fd, (byte)'R');
            ProcessControl.Close(fd);
        }

        Daemon.ChildReady();
        if (_worker is not null)
        {
            _messages.Started();
            _worker.ReportReady(_state.Config, _nullDescriptor, _messages.Written);
        }
        else if (_notify && SystemdNotifier.Send("READY=1\n") is { } problem)
        {
            _messages.Write(Severity.Warning, problem);
        }
    }

    private void StartHeartbeat()
    {
        if (Descriptor("BUOY_HEARTBEAT_FD") is { } fd && ProcessControl.MakeNonBlocking(fd))
        {
            // The daemon's watch begins with the first byte, and must also see shards that never respond.
            _heartbeat = fd;
            OnAllResponded();
        }

        Heartbeat();
    }

    /// <summary>Asks all shards; while an answer is missing nothing new is asked, and no byte is written.</summary>
    private void Heartbeat()
    {
        if (_heartbeat < 0 && !_supervisor.IsListening)
        {
            return;
        }

        _supervisor.Flush();
        if (!_pinging)
        {
            _pinging = true;
            _plane.Pulse(OnAllResponded, wakes: _heartbeats++ % HeartbeatsPerWake == 0);
        }

        _loop.Schedule(HeartbeatInterval, Heartbeat);
    }

    /// <summary>On the thread that answered last, which saves the main thread a wake-up.</summary>
    private void OnAllResponded()
    {
        const int Again = 11;
        _supervisor.SendHeartbeat(_state.InternalErrors.Count);
        if (_heartbeat is >= 0 and var pipe && ProcessControl.WriteByte(pipe, (byte)'.') is not (0 or Again))
        {
            _heartbeat = -1;
            ProcessControl.Close(pipe);
        }

        _pinging = false;
    }

    private static int? Descriptor(string variable)
    {
        if (int.TryParse(Environment.GetEnvironmentVariable(variable), out int fd) && fd > 2)
        {
            return fd;
        }

        return null;
    }
}
