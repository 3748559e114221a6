using System.Runtime.InteropServices;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Host;

/// <summary>
/// The main thread of a running balancer. It handles signals, the soft stop and its deadline, and the heartbeat, and
/// owns no connection. USR1 begins a soft stop. TERM and INT stop at once, and the process then dies by that signal, as
/// HAProxy does. HUP logs the servers' states. TTOU pauses the listeners while a newer process binds their addresses,
/// and TTIN resumes them.
/// </summary>
internal sealed class BalancerProcess : IDisposable
{
    /// <summary>In milliseconds. With the shortest hang_timeout, the daemon suspects a hang after 500 ms.</summary>
    private const int HeartbeatInterval = 300;

    /// <summary>
    /// An idle shard counts as healthy. Once in this many heartbeats it is woken, to check that it still can wake.
    /// </summary>
    private const int HeartbeatsPerWake = 16;
    private const int DrainInterval = 50;
    private const int Warning = 4;

    /// <summary>The longest time that a daemon waits for HTTP keep-alive clients to disconnect.</summary>
    private const int MaxLeaveMs = 5000;

    /// <summary>
    /// The longest time, in ms, that the start waits for the servers' names to resolve. It equals the time that a
    /// nameserver gets to respond. Clients wait in the listeners' backlogs meanwhile, because they would be turned away
    /// while no server has an address.
    /// </summary>
    private const int NamesLimit = 1000;
    private readonly EventLoop _loop = new();
    private readonly BalancerState _state;
    private readonly IDataPlane _plane;
    private readonly IControlPlane _control;
    private readonly Messages _messages;
    private readonly bool _notify;
    private readonly Dictionary<int, PosixSignalRegistration> _signals = [];

    private readonly SupervisorLink _supervisor;

    private volatile bool _pinging;
    private uint _heartbeats;
    private bool _serves;
    private bool _stopAsked;
    private bool _stopping;
    private bool _drained;
    private bool _isSuperseded;

    /// <summary>
    /// Whether the shards have yet to post a response to the event loop, which must keep running until then.
    /// </summary>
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

        // A slow reader of standard error must not block checks or shards, so the main thread does the writing.
        state.Console = (severity, text) => _loop.Post(() => _messages.Log(severity, text));
    }

    /// <summary>
    /// Makes this process a worker. It then accepts runtime API connections from the master, and exits when the master
    /// does.
    /// </summary>
    /// <param name="role">The settings that the master has passed.</param>
    /// <param name="nullDescriptor">
    /// An open /dev/null, if the role requires the standard streams to be detached.
    /// </param>
    public void Work(WorkerRole role, int nullDescriptor)
    {
        _worker = role;
        _nullDescriptor = nullDescriptor;
    }

    /// <summary>Starts the balancer, runs until it stops, and returns the exit code.</summary>
    public int Run()
    {
        Threads.Reserve(line => _state.Console?.Invoke(Severity.Warning, line));
        Tls.CallbackFaults.Report = e => _state.ReportInternalError($"Internal error in a TLS handshake: {e}");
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
        // Stick tables and logs are still being sent after this, and each further reload sends SIGUSR1 again.
        ProcessControl.Ignore(ProcessControl.SigUsr1);
        _signals.Where(static s => s.Key != ProcessControl.SigUsr1).ToList().ForEach(static s => s.Value.Dispose());

        // If the registration were garbage-collected, the signal's default action would be restored.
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
        Heartbeat();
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
            _messages.Log(
                Severity.Warning, "SIGUSR2 ignored: only a master (-W) or a cluster reloads the configuration.");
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

        // A passive node reloads by itself when its files change. That must not cut a drain short, which has its own
        // time limit.
        bool onlyDrains = _state.StandsBy && _supervisor.IsDraining;
        if (_isSuperseded || !onlyDrains)
        {
            SetDeadline();
        }

        var grace = _state.Config.Global.Grace;
        if (grace > 0)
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
        if (_state.Config.Global.HardStopAfter is { } after && after > 0)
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
        if (_stopping)
        {
            return;
        }

        foreach (var p in _state.Config.Proxies.Where(static p => !p.Disabled && p.Binds.Count > 0))
        {
            _plane.SetFrontend(p.Index, !paused);

            // The message is written only when every shard has applied the change.
            string text = $"{(paused ? "Paused" : "Resumed")} proxy {p.Name}.";
            _plane.Ping(() => _loop.Post(() => _messages.Write(Severity.Warning, text)));
        }
    }

    private void StopListening()
    {
        _supervisor.ReportStopped();
        if (_worker is not null)
        {
            // From here on the new worker sends the heartbeats.
            _supervisor.LeaveToNextWorker();
        }

        // The "stopped" messages wait until every shard has stopped listening. Shards process their mailboxes in order,
        // so a ping shows that.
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
            _messages.Write(Severity.Warning, HaproxyTexts.ProxyStopped(p.Name, front, back));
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
            _messages.Write(Severity.Warning, "'hard-stop-after' has passed, so the remaining connections are closed.");
            _loop.Stop();
        }
        else
        {
            _loop.Schedule(Math.Min(DrainInterval, Math.Max(1, _hardStopAt - EventLoop.Now)), Drain);
        }
    }

    private void DumpStates()
    {
        Report(-1, "SIGHUP received, dumping servers states.");
        foreach (var p in _state.Config.Proxies)
        {
            foreach (var s in p.Servers)
            {
                int entity = _state.Counters.Server(s.Index);
                string up = _state.Servers[s.Index].Eligible != 0 ? "UP" : "DOWN";
                Report(p.Index, $"SIGHUP: Server {p.Name}/{s.Name} is {up}. Conn: "
                    + $"{_state.Counters.Sum(entity, Counter.SessionsCurrent)} act, "
                    + $"{_state.Counters.Sum(entity, Counter.QueueCurrent)} pend, "
                    + $"{_state.Counters.Sum(entity, Counter.SessionsTotal)} tot.");
            }

            int active = p.Servers.Count(s => !s.Backup && _state.Servers[s.Index].Eligible != 0);
            int backup = p.Servers.Count(s => s.Backup && _state.Servers[s.Index].Eligible != 0);
            string has;
            if (p.Servers.Count == 0)
            {
                has = "no servers";
            }
            else if (active + backup == 0)
            {
                has = "no server available !";
            }
            else
            {
                has = $"{active} active servers and {backup} backup servers available";
            }

            var c = _state.Counters;
            Report(p.Index, $"SIGHUP: Proxy {p.Name} has {has}{(has.EndsWith('!') ? "" : ".")} Conn: act(FE+BE): "
                + $"{c.Sum(c.Frontend(p.Index), Counter.SessionsCurrent)}+"
                + $"{c.Sum(c.Backend(p.Index), Counter.SessionsCurrent)}, "
                + $"{c.Sum(c.Backend(p.Index), Counter.QueueCurrent)} pend (0 unass), tot(FE+BE): "
                + $"{c.Sum(c.Frontend(p.Index), Counter.SessionsTotal)}+"
                + $"{c.Sum(c.Backend(p.Index), Counter.SessionsTotal)}.");
        }

        void Report(int proxy, string text)
        {
            _messages.Write(Severity.Warning, text);
            _control.Logs.Message(proxy, Warning, text);
        }
    }

    /// <summary>Reports to the parent process, the master or systemd that connections are being accepted.</summary>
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

    /// <summary>Pings all shards. While a response is missing, no new ping and no heartbeat is sent.</summary>
    private void Heartbeat()
    {
        if (!_supervisor.IsListening)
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

    /// <summary>
    /// Sends the heartbeat. It runs on the thread that responded last, which saves the main thread a wake-up.
    /// </summary>
    private void OnAllResponded()
    {
        _supervisor.SendHeartbeat(_state.InternalErrors.Count);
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
