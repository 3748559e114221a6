using System.Globalization;
using Buoy.Linux;

namespace Buoy.Agents;

/// <summary>
/// A balancer that runs for a resource: our child, or one found again after the daemon was restarted. Its death is
/// seen through its pidfd, its life through the heartbeat pipe (ours only).
/// </summary>
/// <remarks>
/// The child's descriptors: 3 = BUOY_READY_FD, one byte when it listens; 4 = BUOY_HEARTBEAT_FD, a byte per turn of its
/// shards, at least one in a quarter of the limit; 5 = BUOY_RELOAD_FD, a byte when somebody asks it to reload;
/// 6 = BUOY_SUPERVISOR_FD, a socket: it sends its listening sockets before it is ready and a byte when it stops
/// listening, and reads whether it serves or stands by;
/// then BUOY_SPLICE_FD, connections that the kernel can pass on, and BUOY_LISTENER_FDS, where new clients wait already.
/// The watch on the heartbeat begins with the first one,
/// so a balancer that beats sends it before the ready byte. <see cref="HangWatch"/> judges it.
/// </remarks>
internal sealed class BalancerProcess : IDisposable
{
    private const int KeptLines = 12;
    private readonly EventLoop _loop;
    private readonly PidFd _process;
    private readonly List<SpawnPipe> _pipes = [];
    private readonly byte[] _buffer = new byte[4096];
    private readonly Queue<string> _errors = new();
    private readonly HangWatch _heart;
    private readonly LineBuffer? _lines;
    private readonly Action<string>? _log;
    private readonly List<int> _listeners = [];
    private EventLoop.LoopTimer? _watch;
    private int _channel = -1;
    private bool? _serves;
    private bool _hasTooManyListeners;

    private BalancerProcess(EventLoop loop, PidFd process, int limitMs, Action<string>? log)
    {
        _loop = loop;
        _process = process;
        _log = log;
        _heart = new HangWatch(limitMs);
        _lines = log is null ? null : new LineBuffer(line =>
        {
            _errors.Enqueue(line);
            if (_errors.Count > KeptLines)
            {
                _errors.Dequeue();
            }

            log(line);
        });
        _loop.Add(process.Fd, PollEvents.Readable, _ => OnExit());
    }

    /// <summary>Raised once when the process has exited; the argument says how.</summary>
    public event Action<string>? Ended;

    /// <summary>A signal has ended it, and none that stops a balancer on purpose.</summary>
    public bool HasCrashed { get; private set; }

    /// <summary>It says that it listens.</summary>
    public event Action? BecameReady;

    /// <summary>True: no heartbeat for the limit; false: it beats again.</summary>
    public event Action<bool>? HangChanged;

    /// <summary>It has closed its listening sockets for a soft stop.</summary>
    public event Action? StoppedListening;

    public int Pid => _process.Pid;

    /// <summary>Milliseconds without a heartbeat while it hangs; null: it does not hang, as far as is known.</summary>
    public long? HangsForMs => _heart.Hangs ? _heart.SilentMs(EventLoop.Now) : null;

    /// <summary>The last lines it wrote.</summary>
    public string LastWords => BalancerWords.Reason(_errors);

    /// <summary>Starts a balancer with pipes for readiness and heartbeat (ours), or without (a real HAProxy).</summary>
    /// <param name="name">Its argv[0]; null: the path.</param>
    /// <param name="splices">Its end of the splicer's channel, closed here when the child has it; null: none.</param>
    /// <param name="replica">Its socket to <see cref="BalancerLinks"/>; null: none.</param>
    /// <param name="listeners">Listening sockets that it is to take over.</param>
    /// <param name="requests">Where ours passes on a SIGUSR2; null: it is a real HAProxy.</param>
    public static BalancerProcess Start(
        EventLoop loop, string path, IReadOnlyList<string> arguments, Dictionary<string, string> environment,
            string? name,
        int? requests, int? splices, int? replica, IReadOnlyList<int> listeners, int limitMs, Action<string> log)
    {
        bool ours = requests is not null;
        var output = SpawnPipe.Create();
        var ready = ours ? SpawnPipe.Create() : null;
        var beat = ours ? SpawnPipe.Create() : null;
        SpawnPipe[] pipes = ours ? [output, ready!, beat!] : [output];
        if (ours)
        {
            environment["BUOY_READY_FD"] = "3";
            environment["BUOY_HEARTBEAT_FD"] = "4";
            environment["BUOY_RELOAD_FD"] = "5";
            environment["BUOY_SUPERVISOR_FD"] = "6";
        }

        var (near, far) = ours ? DescriptorPassing.SocketPair(packets: true) : (-1, -1);
        List<int> given = ours ? [ready!.WriteFd, beat!.WriteFd, requests!.Value, far] : [];
        if (splices is { } channel)
        {
            environment["BUOY_SPLICE_FD"] = Next();
            given.Add(channel);
        }

        if (replica is { } state)
        {
            environment["BUOY_REPLICA_FD"] = Next();
            given.Add(state);
        }

        if (listeners.Count > 0)
        {
            environment["BUOY_LISTENER_FDS"] = string.Join(',', listeners.Select(fd =>
            {
                string number = Next();
                given.Add(fd);
                return number;
            }));
        }

        string Next() => (3 + given.Count).ToString(CultureInfo.InvariantCulture);

        PidFd process;
        try
        {
            process = SpawnedProcess.Start(
                path, arguments, AgentEnvironment.Lines(environment), output.WriteFd, output.WriteFd, given,
                name: name, setsOwnLimit: true);
        }
        catch (LinuxException)
        {
            Array.ForEach(pipes, static p => p.Dispose());
            _ = ours ? DataSyscalls.close(near) : 0;
            throw;
        }
        finally
        {
            _ = ours ? DataSyscalls.close(far) : 0;
            if (splices is { } own)
            {
                _ = DataSyscalls.close(own);
            }
        }

        var result = new BalancerProcess(loop, process, limitMs, log);
        result.Watch(output, n => result._lines!.Add(result._buffer.AsSpan(0, n)));
        if (ours)
        {
            result._channel = near;
            _ = ProcessControl.MakeNonBlocking(near);
            loop.Add(near, PollEvents.Readable, _ => result.ReadChannel());
            result.Watch(ready!, _ => result.BecameReady?.Invoke());
            result.Watch(beat!, _ => result.OnBeat());
        }

        return result;
    }

    /// <summary>
    /// Takes over a living process that was started with <paramref name="arguments"/> in its command line; null: there
    /// is none.
    /// </summary>
    public static BalancerProcess? Adopt(EventLoop loop, int pid, IReadOnlyList<string> arguments, int limitMs)
    {
        if (pid <= 1 || PidFd.Open(pid) is not { } process)
        {
            return null;
        }

        // The process is held first and looked at then: its number cannot pass to another in between.
        if (ProcessArguments.Of(pid) is [_, ..] line && HasArguments(line, arguments) && process.Signal(0))
        {
            return new BalancerProcess(loop, process, limitMs, null);
        }

        process.Dispose();
        return null;
    }

    /// <summary>Asks it to end, or makes it end; false: it has ended already.</summary>
    public bool Signal(int signal) => _process.Fd >= 0 && _process.Signal(signal);

    /// <summary>Copies of its listening sockets, which are the caller's to close.</summary>
    public IReadOnlyList<int> TakeListeners()
    {
        ReadChannel();
        int[] listeners = [.. _listeners.Order()];
        _listeners.Clear();
        return listeners;
    }

    /// <summary>Whether clients reach it. One that stands by orders no certificates.</summary>
    public void SetServing(bool serves)
    {
        if (_channel >= 0 && serves != _serves && DescriptorPassing.Send(_channel, serves ? "S"u8 : "W"u8, []) > 0)
        {
            _serves = serves;
        }
    }

    /// <summary>Lets go of it; it lives on.</summary>
    public void Dispose()
    {
        CloseChannel();
        _listeners.ForEach(ProcessControl.Close);
        _listeners.Clear();
        _watch?.Cancel();
        foreach (var pipe in _pipes)
        {
            Close(pipe);
        }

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
            _log?.Invoke($"the daemon's limit of {ControlSocket.DescriptorLimit()} open files is too low to hold the "
                + "listening sockets: if this balancer crashes, new clients are refused until the next one listens");
        }

        if (_hasTooManyListeners)
        {
            _listeners.ForEach(ProcessControl.Close);
            _listeners.Clear();
        }
    }

    private void ReadChannel()
    {
        int n = -1;
        while (_channel >= 0 && (n = DescriptorPassing.Receive(_channel, _buffer, _listeners)) > 0)
        {
            LimitListeners();
            if (_buffer[0] == 'X')
            {
                StoppedListening?.Invoke();
            }
        }

        if (n != -DataSyscalls.EAGAIN)
        {
            CloseChannel();
        }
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

    private void Watch(SpawnPipe pipe, Action<int> data)
    {
        pipe.CloseWrite();
        _pipes.Add(pipe);
        _loop.Add(pipe.ReadFd, PollEvents.Readable, _ =>
        {
            int n = pipe.Read(_buffer);
            if (n == 0)
            {
                Close(pipe);
            }
            else if (n > 0)
            {
                data(n);
            }
        });
    }

    private void Close(SpawnPipe pipe)
    {
        if (pipe.ReadFd >= 0)
        {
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

        // What it wrote last is still in its pipe.
        int n;
        while (_pipes.Count > 0 && _pipes[0].ReadFd >= 0 && (n = _pipes[0].Read(_buffer)) > 0)
        {
            _lines?.Add(_buffer.AsSpan(0, n));
        }

        _lines?.End();
        string how = end switch
        {
            { Signalled: true } => $"signal {end.Code}",
            { Code: < 0 } => "not our child",
            _ => $"exit status {end.Code}",
        };
        HasCrashed = end.Signalled
            && end.Code is not (ProcessControl.SigKill or ProcessControl.SigTerm or ProcessControl.SigUsr1);
        Dispose();
        string words = end.Signalled ? BalancerWords.Trace(_errors) : LastWords;
        Ended?.Invoke($"balancer process {Pid} exited ({how}){(words.Length > 0 ? ": " : "")}{words}");
    }

    private void OnBeat()
    {
        bool hung = _heart.Beat(EventLoop.Now);
        if (_watch is null)
        {
            Look();
        }
        else if (hung)
        {
            HangChanged?.Invoke(false);
        }
    }

    private void Look()
    {
        long now = EventLoop.Now;
        bool known = _heart.Seen is not null;
        bool hangs = _heart.Look(now, () => ProcessProgress.Of(Pid));
        if (hangs || (!known && _heart.Seen is not null))
        {
            string verdict = hangs ? "it hangs" : "the machine holds it up, so it gets more time";
            _log?.Invoke($"process {Pid} has sent no heartbeat for {_heart.SilentMs(now)} ms: {verdict} "
                + $"({_heart.Seen})");
        }

        if (hangs)
        {
            HangChanged?.Invoke(true);
        }

        long next = _heart.Next(now);
        _watch = next == _heart.Usual ? _loop.ScheduleAligned((int)next, Look) : _loop.Schedule(next, Look);
    }
}
