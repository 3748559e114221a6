using System.Globalization;
using Buoy.Agents.Balancer;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;
using Buoy.Replication;

namespace Buoy.Agents;

/// <summary>
/// A balancer process of a resource: either a child of the daemon, or one adopted after the daemon was restarted. Its
/// exit is detected through its pidfd. Only the built-in balancer also sends heartbeats.
/// </summary>
/// <remarks>
/// The daemon reaches both kinds by connecting to the process's socket (<see cref="SupervisorSockets"/>,
/// <see cref="SupervisorPacket"/>). A child inherits that listener as BUOY_ATTACH_FD, the splicer's socket as
/// BUOY_SPLICE_FD, and existing listening sockets with queued clients as BUOY_LISTENER_FDS. <see cref="HangWatch"/>
/// evaluates the heartbeats.
/// </remarks>
internal sealed class BalancerProcess : IDisposable
{
    /// <summary>
    /// The longest time that a reload waits for the old process's keep-alive clients. Idle ones take half of it, and a
    /// download may never finish.
    /// </summary>
    private const int MaxLeaveMs = 2500;

    private readonly EventLoop _loop;
    private readonly PidFd _process;
    private readonly AgentExecutorOptions _options;
    private readonly byte[] _buffer = new byte[4096];
    private readonly HangWatch _hangWatch;
    private readonly BalancerOutput _log;
    private readonly List<int> _listeners = [];
    private EventLoop.LoopTimer? _watch, _leaving;
    private SpawnPipe? _output;
    private long _internalErrors;
    private int _channel = -1;
    private bool? _serves;
    private string? _draining;
    private bool _hasTooManyListeners;

    private BalancerProcess(EventLoop loop, PidFd process, AgentExecutorOptions options, BalancerOutput log)
    {
        _loop = loop;
        _process = process;
        _log = log;
        _hangWatch = new HangWatch(options.HeartbeatLimitMs);
        _options = options;
        _loop.Add(process.Fd, PollEvents.Readable, _ => OnExit());
    }

    /// <summary>Raised once when the process has exited; the argument says how.</summary>
    public event Action<string>? Ended;

    /// <summary>Whether it was killed by a signal other than those that stop a balancer on purpose.</summary>
    public bool HasCrashed { get; private set; }

    /// <summary>
    /// Raised when the process reports that it listens. It does so once to each daemon, and once for each of a master's
    /// workers.
    /// </summary>
    public event Action? BecameReady;

    /// <summary>
    /// Raised with true when heartbeats have been missing for the hang timeout, and with false when they resume.
    /// </summary>
    public event Action<bool>? HangChanged;

    /// <summary>Raised when the process has closed its listening sockets for a soft stop.</summary>
    public event Action? StoppedListening;

    /// <summary>Raised when <see cref="HasKeptClients"/> has become false.</summary>
    public event Action? ClientsLeft;

    /// <summary>
    /// Whether the process is in its soft stop and keep-alive HTTP clients may still send it a request.
    /// </summary>
    public bool HasKeptClients => _leaving is not null;

    /// <summary>Raised when the process has received SIGUSR2, which may have happened while no daemon ran.</summary>
    public event Action? ReloadRequested;

    /// <summary>
    /// Whether the daemon is connected to its supervisor socket. This is false for HAProxy, and for a process that no
    /// daemon started.
    /// </summary>
    public bool IsAttached { get; private set; }

    public int Pid => _process.Pid;

    /// <summary>
    /// The milliseconds since the last heartbeat if the process hangs, or null if it is not known to hang.
    /// </summary>
    public long? HangsForMs => _hangWatch.Hangs ? _hangWatch.SilentMs(EventLoop.Now) : null;

    /// <summary>The last lines it wrote.</summary>
    public string LastOutput => StartupErrorParser.Reason(_log.LastLines);

    /// <param name="settings">Null for a real HAProxy, which gets only a pipe for its output.</param>
    public static BalancerProcess Start(
        EventLoop loop, AgentExecutorOptions options, string path, IReadOnlyList<string> arguments,
        Dictionary<string, string> environment, LaunchSettings? settings, BalancerOutput log)
    {
        var output = SpawnPipe.Create();
        List<int> given = [];
        int channel = -1;
        PidFd process;
        try
        {
            if (settings is { } ours)
            {
                // Connect before the process runs, so that it finds the runtime state's socket on its first read.
                environment["BUOY_ATTACH_FD"] = Give(SupervisorSockets.Listen(options.StateDirectory));
                channel = Connect(options, 0);
                if (channel < 0)
                {
                    throw new IOException($"cannot connect to the balancer's socket in {options.StateDirectory}");
                }

                if (ours.Replica is { } state)
                {
                    _ = Send(channel, SupervisorPacket.State, state);
                }

                if (options.Splice?.Connect() is { } splices)
                {
                    environment["BUOY_SPLICE_FD"] = Give(splices);
                }

                if (ours.Listeners.Count > 0)
                {
                    environment["BUOY_LISTENER_FDS"] =
                        string.Join(',', Enumerable.Range(3 + given.Count, ours.Listeners.Count));
                }
            }

            process = SpawnedProcess.Start(
                path, arguments, AgentEnvironment.Lines(environment), output.WriteFd, output.WriteFd,
                [.. given, .. settings?.Listeners ?? []], name: settings is null ? null : options.BalancerName,
                setsOwnLimit: true);
        }
        catch
        {
            output.Dispose();
            ProcessControl.Close(channel);
            throw;
        }
        finally
        {
            given.ForEach(ProcessControl.Close);
        }

        var result = new BalancerProcess(loop, process, options, log);
        result.ReadOutput(output);
        if (result.Use(channel) && SupervisorSockets.Name(options.StateDirectory, process.Pid) is { } problem)
        {
            log.Warn($"the next daemon will not reach process {process.Pid}: {problem}");
        }

        return result;

        string Give(int fd)
        {
            given.Add(fd);
            return (2 + given.Count).ToString(CultureInfo.InvariantCulture);
        }
    }

    /// <summary>
    /// Adopts a running process that has <paramref name="arguments"/> in its command line. Returns null if there is no
    /// such process.
    /// </summary>
    public static BalancerProcess? Adopt(
        EventLoop loop, AgentExecutorOptions options, int pid, IReadOnlyList<string> arguments, BalancerOutput log)
    {
        if (pid <= 1 || PidFd.Open(pid) is not { } process)
        {
            return null;
        }

        // The pidfd is opened before the command line is read, so a reuse of the PID in between cannot go unnoticed.
        if (ProcessArguments.Of(pid) is [_, ..] line && HasArguments(line, arguments) && process.Signal(0))
        {
            return new BalancerProcess(loop, process, options, log);
        }

        process.Dispose();
        return null;
    }

    /// <summary>
    /// Connects to an adopted process. Hang detection starts at once, because the process may already hang.
    /// </summary>
    public void Attach()
    {
        if (Reconnect())
        {
            OnHeartbeat();
        }
    }

    /// <summary>Passes the process a socket for the runtime state. The caller must still close its own copy.</summary>
    public void Replicate(int socket) => Send(_channel, SupervisorPacket.State, socket);

    /// <summary>Sends a signal to the process. Returns false if it has already exited.</summary>
    public bool Signal(int signal) => _process.Fd >= 0 && _process.Signal(signal);

    /// <summary>Begins its soft stop, or kills it if it hangs.</summary>
    public void Retire()
    {
        if (HangsForMs is not null)
        {
            Signal(ProcessControl.SigKill);
        }
        else if (Signal(ProcessControl.SigUsr1) && IsAttached)
        {
            _leaving ??= _loop.Schedule(MaxLeaveMs, OnClientsLeft);
        }
    }

    /// <summary>Returns copies of its listening sockets. The caller must close them.</summary>
    public IReadOnlyList<int> TakeListeners()
    {
        int[] listeners = [.. _listeners.Order()];
        _listeners.Clear();
        return listeners;
    }

    /// <summary>Informs the process whether clients reach it. A standby orders no certificates.</summary>
    public void SetServing(bool serves)
    {
        if (serves != _serves && Send(_channel, serves ? SupervisorPacket.Serve : SupervisorPacket.Wait))
        {
            _serves = serves;
        }
    }

    /// <summary>Sends the process the floating IPs whose HTTP clients should leave, separated by spaces.</summary>
    public void SetDraining(string addresses)
    {
        if (addresses != _draining && _channel >= 0 && DescriptorPassing.Send(_channel,
            [(byte)SupervisorPacket.Draining, .. System.Text.Encoding.ASCII.GetBytes(addresses)], []) > 0)
        {
            _draining = addresses;
        }
    }

    /// <summary>See <see cref="SupervisorPacket.Superseded"/>.</summary>
    public void Supersede() => Send(_channel, SupervisorPacket.Superseded);

    /// <param name="ms">The timeout in milliseconds, or null for the default.</param>
    public void SetHangTimeout(int? ms) => _hangWatch.SetLimit(ms ?? _options.HeartbeatLimitMs);

    /// <summary>Releases the daemon's handles. The process keeps running.</summary>
    public void Dispose()
    {
        CloseChannel();
        _listeners.ForEach(ProcessControl.Close);
        _listeners.Clear();
        _watch?.Cancel();
        _leaving?.Cancel();
        CloseOutput();
        if (_process.Fd >= 0)
        {
            _loop.Remove(_process.Fd);
            _process.Dispose();
        }
    }

    /// <summary>
    /// Closes the copies of the listening sockets if there are too many. They only bridge a crash, and may use half of
    /// the optional descriptors, because a reload needs two sets.
    /// </summary>
    private void LimitListeners()
    {
        if (!_hasTooManyListeners && _listeners is [.., var last]
            && (2L * _listeners.Count > DescriptorBudget.Optional || DescriptorBudget.IsReserved(last)))
        {
            _hasTooManyListeners = true;
            _log.Warn($"the daemon's limit of {ControlSocket.DescriptorLimit()} open files is too low to hold the "
                + "listening sockets: if this balancer crashes, new clients are refused until the next one listens");
        }

        if (_hasTooManyListeners)
        {
            _listeners.ForEach(ProcessControl.Close);
            _listeners.Clear();
        }
    }

    private static int Connect(AgentExecutorOptions options, int pid) =>
        ControlSocket.ConnectUnix(SupervisorSockets.PathOf(options.StateDirectory, pid), packets: true);

    private static bool Send(int channel, SupervisorPacket kind, params ReadOnlySpan<int> passed) =>
        channel >= 0 && DescriptorPassing.Send(channel, [(byte)kind], passed) > 0;

    private bool Use(int channel)
    {
        if (channel >= 0)
        {
            _channel = channel;
            _serves = null;
            _draining = null;
            _internalErrors = 0;
            IsAttached = true;
            _loop.Add(channel, PollEvents.Readable, _ => ReadChannel());
        }

        return channel >= 0;
    }

    private bool Reconnect()
    {
        if (!Use(Connect(_options, Pid)))
        {
            return false;
        }

        // A master's next worker needs the pipe too, so its writing end stays open here.
        if (_output is null)
        {
            ReadOutput(SpawnPipe.Create());
        }

        Send(_channel, SupervisorPacket.Output, _output!.WriteFd);
        return true;
    }

    private void ReadChannel()
    {
        int n = -DataSyscalls.EAGAIN;
        while (_channel >= 0 && (n = DescriptorPassing.Receive(_channel, _buffer, _listeners)) > 0)
        {
            LimitListeners();
            OnPacket((SupervisorPacket)_buffer[0], _buffer.AsSpan(1..n));
        }

        if (_channel >= 0 && n != -DataSyscalls.EAGAIN)
        {
            // The process is exiting, or a master has replaced its worker.
            CloseChannel();
            _ = Reconnect();
        }
    }

    private void OnPacket(SupervisorPacket kind, ReadOnlySpan<byte> rest)
    {
        switch (kind)
        {
            case SupervisorPacket.Ready:
                OnHeartbeat();
                BecameReady?.Invoke();
                break;
            case SupervisorPacket.Heartbeat:
                if (long.TryParse(rest, CultureInfo.InvariantCulture, out long errors) && errors > _internalErrors)
                {
                    _loop.Faults?.Note("balancer", $"process {Pid} has logged the reason", errors - _internalErrors);
                    _internalErrors = errors;
                }

                OnHeartbeat();
                break;
            case SupervisorPacket.Reload:
                ReloadRequested?.Invoke();
                break;
            case SupervisorPacket.Stopped:
                StoppedListening?.Invoke();
                break;
            case SupervisorPacket.ClientsLeft:
                OnClientsLeft();
                break;
        }
    }

    private void OnClientsLeft()
    {
        _leaving?.Cancel();
        _leaving = null;
        ClientsLeft?.Invoke();
    }

    private void CloseChannel()
    {
        if (_channel >= 0)
        {
            _loop.Remove(_channel);
            ProcessControl.Close(_channel);
            _channel = -1;
        }
    }

    /// <summary>
    /// Returns true if the command line contains these arguments in sequence. <c>-p</c> and <c>-S</c> are ignored,
    /// because a systemd unit names its PID file and master socket between the files.
    /// </summary>
    internal static bool HasArguments(IReadOnlyList<string> line, IReadOnlyList<string> part)
    {
        return Counted(line).AsSpan().IndexOf(Counted(part)) >= 0;

        static string[] Counted(IReadOnlyList<string> words) =>
            [.. words.Where((word, i) => word is not ("-p" or "-S") && (i == 0 || words[i - 1] is not ("-p" or "-S")))];
    }

    private void ReadOutput(SpawnPipe pipe)
    {
        _output = pipe;
        _loop.Add(pipe.ReadFd, PollEvents.Readable, _ => ReadLines());
    }

    private bool ReadLines() => _output is { } pipe && _log.ReadFrom(pipe);

    private void CloseOutput()
    {
        if (_output is { } pipe)
        {
            _output = null;
            _loop.Remove(pipe.ReadFd);
            pipe.Dispose();
        }
    }

    private void OnExit()
    {
        if (_process.TryReap() is not { } end)
        {
            return;
        }

        while (ReadLines())
        {
            // Its last output is still in the pipe.
        }

        _log.End();
        string how = end switch
        {
            { Signalled: true } => $"signal {end.Code}",
            { Code: < 0 } => "not our child",
            _ => $"exit status {end.Code}",
        };
        HasCrashed = end.Signalled
            && end.Code is not (ProcessControl.SigKill or ProcessControl.SigTerm or ProcessControl.SigUsr1);
        if (HasCrashed)
        {
            _loop.Faults?.Note("balancer-exit", $"process {Pid} exited ({how})");
        }

        Dispose();
        string words = end.Signalled ? StartupErrorParser.Trace(_log.LastLines) : LastOutput;
        Ended?.Invoke($"balancer process {Pid} exited ({how}){(words.Length > 0 ? ": " : "")}{words}");
        OnClientsLeft();
    }

    private void OnHeartbeat()
    {
        // Each heartbeat postpones the timer, so it never fires while the balancer is healthy.
        _watch?.Cancel();
        _watch = _loop.Schedule(_hangWatch.FirstPollMs, Poll);
        if (_hangWatch.OnHeartbeat(EventLoop.Now))
        {
            HangChanged?.Invoke(false);
        }
    }

    private void Poll()
    {
        long now = EventLoop.Now;
        bool known = _hangWatch.Seen is not null;
        bool hangs = _hangWatch.Poll(now, () => ProcessProgress.Of(Pid));
        if (hangs || (!known && _hangWatch.Seen is not null))
        {
            string verdict = hangs ? "it hangs" : "the machine holds it up, so it gets more time";
            _log.Warn($"process {Pid} has sent no heartbeat for {_hangWatch.SilentMs(now)} ms: {verdict} "
                + $"({_hangWatch.Seen})");
        }

        if (hangs)
        {
            HangChanged?.Invoke(true);
        }
        else
        {
            _watch = _loop.Schedule(_hangWatch.Next(now), Poll);
        }
    }
}
