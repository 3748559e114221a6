using System.Globalization;
using Buoy.Agents.Balancer;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Agents;

/// <summary>
/// A balancer that runs for a resource: our child, or one found again after the daemon was restarted. Its death is
/// seen through its pidfd, its life through its heartbeats (ours only).
/// </summary>
/// <remarks>
/// Started or adopted, it is reached by connecting to its socket (<see cref="SupervisorSockets"/>,
/// <see cref="SupervisorPacket"/>). A child inherits that listener as BUOY_ATTACH_FD, the splicer's as BUOY_SPLICE_FD,
/// and as BUOY_LISTENER_FDS those in which clients wait already. <see cref="HangWatch"/> judges the heartbeats.
/// </remarks>
internal sealed class BalancerProcess : IDisposable
{
    /// <summary>
    /// A reload waits so long at most for the kept clients. Idle ones take half of it, and a download may never end.
    /// </summary>
    private const int MaxLeaveMs = 2500;

    private readonly EventLoop _loop;
    private readonly PidFd _process;
    private readonly AgentExecutorOptions _options;
    private readonly byte[] _buffer = new byte[4096];
    private readonly HangWatch _heart;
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
        _heart = new HangWatch(options.HeartbeatLimitMs);
        _options = options;
        _loop.Add(process.Fd, PollEvents.Readable, _ => OnExit());
    }

    /// <summary>Raised once when the process has exited; the argument says how.</summary>
    public event Action<string>? Ended;

    /// <summary>A signal has ended it, and none that stops a balancer on purpose.</summary>
    public bool HasCrashed { get; private set; }

    /// <summary>It reports that it listens: once to each daemon, and once for each of a master's workers.</summary>
    public event Action? BecameReady;

    /// <summary>True: no heartbeat for the limit; false: it beats again.</summary>
    public event Action<bool>? HangChanged;

    /// <summary>It has closed its listening sockets for a soft stop.</summary>
    public event Action? StoppedListening;

    /// <summary><see cref="HasKeptClients"/> has become false.</summary>
    public event Action? ClientsLeft;

    /// <summary>It was retired, and kept HTTP clients may still send it a request.</summary>
    public bool HasKeptClients => _leaving is not null;

    /// <summary>It was sent SIGUSR2, perhaps while no daemon ran.</summary>
    public event Action? ReloadRequested;

    /// <summary>False for HAProxy, for a process that no daemon started, and for one up to release 0.3.0.</summary>
    public bool IsAttached { get; private set; }

    public int Pid => _process.Pid;

    /// <summary>Milliseconds without a heartbeat while it hangs; null: it does not hang, as far as is known.</summary>
    public long? HangsForMs => _heart.Hangs ? _heart.SilentMs(EventLoop.Now) : null;

    /// <summary>The last lines it wrote.</summary>
    public string LastOutput => StartupErrorParser.Reason(_log.LastLines);

    /// <param name="settings">Null: it is a real HAProxy, which gets only a pipe for its output.</param>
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
                // Connected before it runs, so it finds the runtime state's socket at its first look.
                environment["BUOY_ATTACH_FD"] = Give(SupervisorSockets.Listen(options.StateDirectory));
                channel = Connect(options, 0) is >= 0 and var fd ? fd
                    : throw new IOException($"cannot connect to the balancer's socket in {options.StateDirectory}");
                _ = ours.Replica is { } state && Send(channel, SupervisorPacket.State, state);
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
    /// Takes over a living process that was started with <paramref name="arguments"/> in its command line; null: there
    /// is none.
    /// </summary>
    public static BalancerProcess? Adopt(
        EventLoop loop, AgentExecutorOptions options, int pid, IReadOnlyList<string> arguments, BalancerOutput log)
    {
        if (pid <= 1 || PidFd.Open(pid) is not { } process)
        {
            return null;
        }

        // The process is held first and looked at then: its number cannot pass to another in between.
        if (ProcessArguments.Of(pid) is [_, ..] line && HasArguments(line, arguments) && process.Signal(0))
        {
            return new BalancerProcess(loop, process, options, log);
        }

        process.Dispose();
        return null;
    }

    /// <summary>Connects to an adopted process. The watch begins now, because it may hang already.</summary>
    public void Attach()
    {
        if (Reconnect())
        {
            OnHeartbeat();
        }
    }

    /// <summary>Gives it a socket for the runtime state, which stays the caller's to close.</summary>
    public void Replicate(int socket) => Send(_channel, SupervisorPacket.State, socket);

    /// <summary>Asks it to end, or makes it end; false: it has ended already.</summary>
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

    /// <summary>Copies of its listening sockets, which are the caller's to close.</summary>
    public IReadOnlyList<int> TakeListeners()
    {
        int[] listeners = [.. _listeners.Order()];
        _listeners.Clear();
        return listeners;
    }

    /// <summary>Whether clients reach it. One that stands by orders no certificates.</summary>
    public void SetServing(bool serves)
    {
        if (serves != _serves && Send(_channel, serves ? SupervisorPacket.Serve : SupervisorPacket.Wait))
        {
            _serves = serves;
        }
    }

    /// <summary>The floating IPs whose HTTP clients are to leave, between blanks.</summary>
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

    /// <param name="ms">Null: the default.</param>
    public void SetHangTimeout(int? ms) => _heart.SetLimit(ms ?? _options.HeartbeatLimitMs);

    /// <summary>Lets go of it; it lives on.</summary>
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

    /// <summary>The copies only bridge a crash. They get half of the room, because a reload needs two sets.</summary>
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
            // The process exits, or a master has another worker now.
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

    /// <summary>A systemd unit names its pid file and master socket between the files. Those do not count.</summary>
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
            // What it wrote last is still in its pipe.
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
        // Each heartbeat puts the timer off, so it never fires while the balancer is well.
        _watch?.Cancel();
        _watch = _loop.Schedule(_heart.FirstPollMs, Poll);
        if (_heart.OnHeartbeat(EventLoop.Now))
        {
            HangChanged?.Invoke(false);
        }
    }

    private void Poll()
    {
        long now = EventLoop.Now;
        bool known = _heart.Seen is not null;
        bool hangs = _heart.Poll(now, () => ProcessProgress.Of(Pid));
        if (hangs || (!known && _heart.Seen is not null))
        {
            string verdict = hangs ? "it hangs" : "the machine holds it up, so it gets more time";
            _log.Warn($"process {Pid} has sent no heartbeat for {_heart.SilentMs(now)} ms: {verdict} "
                + $"({_heart.Seen})");
        }

        if (hangs)
        {
            HangChanged?.Invoke(true);
        }
        else
        {
            _watch = _loop.Schedule(_heart.Next(now), Poll);
        }
    }
}
