using System.Collections;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Buoy.Balancer.Language;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Host.Master;

/// <summary>
/// The master of master-worker mode (management manual chapters 3, 4 and 9.4). It starts a worker and watches it. On a
/// reload it starts a new worker, which fetches the listening sockets from the old one. Only then is the old one asked
/// to stop.
/// <code>
///                 reload                    ready                     it exits
///   (none) ─────────────────► loading ─────────────────► current ───────────────► all exited: the master too
///                                │ exits first              │ reload: the next is ready
///                                └► the others stay         └► former (SIGUSR1, after mworker-max-reloads SIGTERM)
/// </code>
/// HAProxy's master executes itself again for a reload. Here the master keeps running, and the new worker runs the
/// executable that is then at the master's path.
/// </summary>
internal sealed class MasterProcess : IDisposable
{
    /// <summary>The exit codes of a worker that was asked to stop by a signal.</summary>
    private const int ByTerm = 128 + ProcessControl.SigTerm, ByInt = 128 + ProcessControl.SigInt;

    private readonly EventLoop _loop = new();
    private readonly CommandLine _line;
    private readonly string[] _command;
    private readonly string? _pidFile;
    private readonly Messages _messages;
    private readonly List<PosixSignalRegistration> _signals = [];
    private readonly List<Worker> _workers = [];
    private readonly MasterPrograms _programs;
    private readonly int _readyFd = Descriptor("BUOY_READY_FD") ?? -1;
    private readonly long _begun = EventLoop.Now;
    private MasterCli? _cli;
    private int? _maxReloads;
    private bool _noExit;
    private bool _stopping;
    private ReloadRequest? _next;
    private ReloadRequest? _loading;
    private string _workerMessages = "";
    private int _ownMessagesFrom;
    private bool _served;
    private int _code;

    public MasterProcess(
        CommandLine line, IReadOnlyList<string> prefix, string[] args, string? pidFile, Messages messages)
    {
        _line = line;
        _command = [.. prefix, .. args];
        _pidFile = pidFile;
        _messages = messages;
        _programs = new MasterPrograms(_loop, messages, prefix, OnProgramEnd);
    }

    /// <summary>Successful and failed reloads, for <c>show proc</c>.</summary>
    public int Reloads { get; private set; }

    /// <summary>Failed reloads since the last that succeeded.</summary>
    public int Failed { get; private set; }

    /// <summary>The messages of the last start or reload, failed or not.</summary>
    public string StartupLogs { get; private set; } = "";

    /// <summary>Time in ms since the start.</summary>
    public long Uptime => EventLoop.Now - _begun;

    /// <summary>The workers that have become ready, the newest first.</summary>
    public IEnumerable<Worker> Workers => _workers.Where(w => w.Ready).OrderByDescending(w => w.Begun);

    /// <summary>Processes of program sections.</summary>
    public IEnumerable<MasterPrograms.Running> Programs => _programs.All;

    /// <summary>Runs the master until it stops, and returns the exit code.</summary>
    public int Run()
    {
        Threads.Reserve(line => _loop.Post(() => _messages.Write(Severity.Warning, line)));
        ProcessControl.Ignore(ProcessControl.SigPipe);
        On(ProcessControl.SigTerm, () => Stop(ProcessControl.SigTerm));
        On(ProcessControl.SigInt, () => Stop(ProcessControl.SigInt));
        On(ProcessControl.SigUsr1, () => Stop(ProcessControl.SigUsr1));
        On(ProcessControl.SigUsr2, () => Reload());
        On(ProcessControl.SigHup, () => Reload());
        On(ProcessControl.SigQuit, static () => { });
        if (_line.MasterSocket is { } address)
        {
            _cli = new MasterCli(_loop, this);
            if (_cli.Bind(address) is { } problem)
            {
                _messages.Write(Severity.Alert, $"Can't create the master's CLI.\n{problem}");
                return 1;
            }
        }

        Daemon.BeforeChroot();
        if (!Start())
        {
            return 1;
        }

        _loop.Run();
        return _code;
    }

    /// <summary>Starts a new worker. The existing ones keep serving until it is ready.</summary>
    public void Reload(bool hard = false, Action<bool>? done = null)
    {
        _next ??= new ReloadRequest();
        _next.Hard |= hard;
        _next.Done += done;
        if (_workers.Exists(w => !w.Ready))
        {
            return;
        }

        _loading = _next;
        _next = null;
        _messages.Begin();
        Notify("RELOADING=1");
        _messages.Write(Severity.Notice, "Reloading HAProxy");
        _stopping = false;
        Reloads++;
        _workers.ForEach(w => w.Reloads++);
        _programs.CountReload();
        if (!Start())
        {
            LoadingFailed();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _signals.ForEach(s => s.Dispose());
        _cli?.Dispose();
        _workers.ForEach(w => w.Dispose());
        _programs.Dispose();
        _loop.Dispose();
    }

    private void On(int signal, Action action)
    {
        _signals.Add(PosixSignalRegistration.Create((PosixSignal)signal, context =>
        {
            context.Cancel = true;
            _loop.Post(action);
        }));
    }

    private static int? Descriptor(string variable)
    {
        if (int.TryParse(Environment.GetEnvironmentVariable(variable), out int fd) && fd > 2)
        {
            return fd;
        }

        return null;
    }

    private bool Start()
    {
        _workerMessages = "";
        _ownMessagesFrom = _messages.Written.Length;
        var (ours, theirs) = DescriptorPassing.SocketPair();
        var (read, write) = ProcessControl.Pipe();
        int former = _workers.Find(w => !w.Former)?.Channel
            ?? (_served ? WorkerRole.NoFormer : WorkerRole.FromCommandLine);
        var role = new WorkerRole(
            Environment.ProcessId, theirs, write, former, Daemon.IsChild, _cli?.InheritedDescriptor ?? -1);
        List<int> keep = [theirs, write];
        if (former >= 0)
        {
            keep.Add(former);
        }

        Worker worker;
        try
        {
            int pid = ProcessControl.Spawn(CurrentProgram.Path, _command, Variables(role), keep, ownSession: false);
            worker = new Worker(PidFd.Open(pid) ?? throw new LinuxException("pidfd_open", 3), ours, read);
        }
        catch (LinuxException e)
        {
            ProcessControl.Close(ours);
            ProcessControl.Close(read);
            _messages.Write(Severity.Alert, $"[haproxy.main()] Cannot fork. {e.Message}");
            return false;
        }
        finally
        {
            ProcessControl.Close(theirs);
            ProcessControl.Close(write);
        }

        _ = ProcessControl.MakeNonBlocking(ours);
        _workers.Add(worker);
        _loop.Add(worker.Report, PollEvents.Readable, _ => OnReport(worker));
        _loop.Add(worker.Process.Fd, PollEvents.Readable, _ => OnEnd(worker));
        return true;
    }

    /// <summary>
    /// Returns the environment for a worker, without the variables that are meant only for the master.
    /// </summary>
    private static List<string> Variables(WorkerRole role)
    {
        var all = new List<string>();
        foreach (DictionaryEntry e in Environment.GetEnvironmentVariables())
        {
            if ((string)e.Key is not (Daemon.Variable or "BUOY_READY_FD" or "NOTIFY_SOCKET"))
            {
                all.Add($"{e.Key}={e.Value}");
            }
        }

        all.Add($"{WorkerRole.Variable}={role}");
        all.Add("HAPROXY_MWORKER=1");
        return all;
    }

    /// <summary>
    /// Reads the worker's pipe. A report means that it accepts connections. If the pipe closes without one, the worker
    /// is about to exit.
    /// </summary>
    private void OnReport(Worker worker)
    {
        var bytes = new List<byte>();
        for (int b; (b = ProcessControl.ReadByte(worker.Report)) >= 0;)
        {
            bytes.Add((byte)b);
        }

        _loop.Remove(worker.Report);
        ProcessControl.Close(worker.Report);
        worker.Report = -1;
        _workerMessages = WorkerReport.Messages(CollectionsMarshal.AsSpan(bytes));
        if (WorkerReport.Read(CollectionsMarshal.AsSpan(bytes)) is { } report)
        {
            _maxReloads = report.MaxReloads;
            _noExit = report.NoExitOnFailure;
            string? socket = _line.MasterSocket?.Split(',')[0];
            _programs.Start(report, socket is null ? null : WorkerRole.Named(socket), first: !_served);
            OnReady(worker);
        }
    }

    private void OnReady(Worker worker)
    {
        worker.Ready = true;
        _messages.Write(Severity.Notice, $"New worker ({worker.Pid}) forked");
        _messages.Write(Severity.Notice, "Loading success.");
        Failed = 0;
        WritePid();
        int stop = _line.OldPidsTerminate || _loading is { Hard: true }
            ? ProcessControl.SigTerm : ProcessControl.SigUsr1;
        foreach (var w in _workers.Where(w => w != worker))
        {
            w.Former = true;
            bool tooOld = _maxReloads is { } max && w.Reloads > max;
            w.Process.Signal(tooOld ? ProcessControl.SigTerm : stop);
        }

        _programs.Signal(stop, formerOnly: true);
        if (!_served)
        {
            _served = true;
            foreach (int pid in _line.OldPids)
            {
                ProcessControl.Kill(pid, _line.OldPidsTerminate ? ProcessControl.SigTerm : ProcessControl.SigUsr1);
            }

            if (_readyFd >= 0)
            {
                _ = ProcessControl.WriteByte(_readyFd, (byte)'R');
                ProcessControl.Close(_readyFd);
            }

            Daemon.ChildReady();
            _cli?.Listen();
        }

        Notify(string.Create(CultureInfo.InvariantCulture, $"READY=1\nMAINPID={Environment.ProcessId}"));
        EndLoading(success: true);
        ReloadAgain();
    }

    private void OnEnd(Worker worker)
    {
        if (worker.Process.TryReap() is not { } end)
        {
            return;
        }

        if (worker.Report >= 0)
        {
            OnReport(worker);
        }

        _loop.Remove(worker.Process.Fd);
        _workers.Remove(worker);
        int code = end.Signalled ? 128 + end.Code : end.Code;
        worker.Dispose();
        if (!worker.Ready)
        {
            if (!_served)
            {
                if (_stopping && code == ByTerm)
                {
                    _code = 0;
                }
                else
                {
                    _code = code == 0 ? 1 : code;
                }

                _loop.Stop();
                return;
            }

            LoadingFailed();
            return;
        }

        string how = end.Signalled ? ProcessControl.SignalText(end.Code) : "Exit";
        var severity = worker.Former || code == 0 ? Severity.Warning : Severity.Alert;
        string which = worker.Former ? "Former" : "Current";
        _messages.Write(severity, $"{which} worker ({worker.Pid}) exited with code {code} ({how})");
        OnEnd(code, worker.Former);
    }

    private void OnProgramEnd(MasterPrograms.Running program, int code, string how)
    {
        var severity = program.Former ? Severity.Warning : Severity.Alert;
        string which = program.Former ? "Former" : "Current";
        _messages.Write(
            severity, $"{which} program '{program.Name}' ({program.Process.Pid}) exited with code {code} ({how})");
        OnEnd(code, program.Former);
    }

    /// <summary>
    /// Called when a worker or a program has exited. The first unexpected exit code becomes the master's own.
    /// </summary>
    private void OnEnd(int code, bool former)
    {
        bool failed = code is not (0 or ByTerm or ByInt) && !former;
        if (failed && _noExit && !_stopping)
        {
            return;
        }

        if (!former && code != ByTerm && _code == 0)
        {
            _code = code;
        }

        if (failed && !_noExit)
        {
            _messages.Write(Severity.Alert, "exit-on-failure: a worker has failed, so all others get SIGTERM");
            _stopping = true;
            _workers.ForEach(w => w.Process.Signal(ProcessControl.SigTerm));
            _programs.Signal(ProcessControl.SigTerm);
        }

        if (_workers.Count == 0 && !_programs.All.Any())
        {
            _messages.Write(Severity.Warning, $"All workers exited. Exiting... ({_code})");
            _loop.Stop();
        }
    }

    private void LoadingFailed()
    {
        Failed++;
        _messages.Started(); // the failed worker has already printed the version
        _messages.Write(Severity.Warning, "Loading failure!");
        Notify(string.Create(CultureInfo.InvariantCulture, $"READY=1\nMAINPID={Environment.ProcessId}"));
        EndLoading(success: false);
        if (_workers.Count == 0)
        {
            _messages.Write(Severity.Warning, "All workers exited. Exiting... (1)");
            _code = 1;
            _loop.Stop();
            return;
        }

        ReloadAgain();
    }

    private void EndLoading(bool success)
    {
        StartupLogs = _workerMessages + _messages.Written[_ownMessagesFrom..];
        _loading?.Done?.Invoke(success);
        _loading = null;
    }

    private void ReloadAgain()
    {
        if (_next is not null)
        {
            Reload();
        }
    }

    private void Stop(int signal)
    {
        _stopping = true;
        _next?.Done?.Invoke(false);
        _next = null;
        Notify("STOPPING=1");
        _messages.Write(Severity.Warning, "Exiting Master process...");
        foreach (var w in _workers)
        {
            // A worker that is not ready has no handler for a soft stop yet, and no connections to finish.
            w.Process.Signal(w.Ready || signal == ProcessControl.SigInt ? signal : ProcessControl.SigTerm);
        }

        _programs.Signal(signal);
        if (_workers.Count == 0 && !_programs.All.Any())
        {
            _loop.Stop();
        }
    }

    private void WritePid()
    {
        if (_pidFile is null)
        {
            return;
        }

        try
        {
            File.WriteAllText(
                _pidFile, string.Create(CultureInfo.InvariantCulture, $"{Environment.ProcessId}\n"), Encoding.ASCII);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _messages.Write(Severity.Alert, $"[haproxy.main()] Cannot create pidfile {_pidFile}");
        }
    }

    private void Notify(string state)
    {
        if (_line.Notify && SystemdNotifier.Send(state) is { } problem)
        {
            _messages.Write(Severity.Warning, problem);
        }
    }
}
