using System.Net;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Xml.Linq;
using Buoy.Agents;
using Buoy.Cib;
using Buoy.Cib.Persistence;
using Buoy.Cluster.Addresses;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Daemon;
using Buoy.Cluster.Faults;
using Buoy.Cluster.Logging;
using Buoy.Cluster.Migrations;
using Buoy.Cluster.Parts;
using Buoy.Cluster.Requests;
using Buoy.Cluster.Services;
using Buoy.Cluster.Storage;
using Buoy.Cluster.Witness;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Membership;
using Buoy.Network.Guard;
using Microsoft.Extensions.Logging;

namespace Buoy.Cluster.Host;

/// <summary>
/// One node's cluster daemon: a <see cref="DaemonCore"/> on a loop, with its files, sockets and signals, and a
/// list of <see cref="IDaemonPart"/>. Everything but the writing of the CIB happens on that loop.
/// </summary>
public sealed partial class ClusterDaemon : IClusterEngineSink, IDaemonHost, IDisposable
{
    /// <summary>The time in ms after which the program's pages that only the start-up needed are released.</summary>
    private const long ReleasePagesAfterMs = 3000;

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
    private readonly PartList _parts;
    private readonly InProcessClient _inProcess;
    private readonly DaemonCore _core;
    private readonly RunDirectoryKeeper _directory;
    private readonly FaultHost _faults;
    private readonly ExitRecord _exits;
    private readonly StateMigrations _migrations;
    private readonly CibWriter _writer;
    private readonly ParameterFiles _parameters;
    private readonly WatchdogKeeper? _watchdog;
    private readonly List<PosixSignalRegistration> _signals = [];
    private readonly string _pidFile;
    private bool _hasLeft;
    private bool _lacksWatchdog;
    private int _status;

    /// <summary>Creates the daemon. It does no work until <see cref="Run()"/> is called.</summary>
    public ClusterDaemon(
        ClusterDaemonOptions options, EventLoop loop, IClusterEngine engine, IAgentExecutor executor,
            IClusterScheduler scheduler)
    {
        _options = options;
        _log = options.Logger;
        _loop = loop;
        _engine = engine;
        _executor = executor;
        options.Addresses?.Clock = new Network.GuardHost.LoopClock(loop);
        Directory.CreateDirectory(options.RunDirectory);
        _pidFile = Path.Combine(options.RunDirectory, "cluster.pid");
        loop.Faults = _faults = new FaultHost(loop, engine, _log);
        options.Addresses?.AssertionFailed = ((IDaemonHost)this).OnAssertionFailed;
        _exits = new ExitRecord(options.RunDirectory, scheduler);
        if (_exits.UncleanExits > 0)
        {
            _faults.Note(FaultReport.DaemonExit, "the previous daemon crashed or was killed", _exits.UncleanExits);
        }

        string state = Path.GetFullPath(Path.Combine(options.StateDirectory, ".."));
        _migrations = new StateMigrations(state, OnFileProblem);
        var formerNames = _migrations.Run(engine.FormerNodeNames);
        var store = new CibStore(options.StateDirectory, DirectorySync.Sync);
        var load = store.Load();
        foreach (string m in load.Messages)
        {
            Log.StoredCib(_log, m);
            _faults.Count(FaultReport.StoredFile, m);
        }

        _parameters = new ParameterFiles(options.RunDirectory, OnFileProblem);
        _watchdog = options.Watchdog is null ? null
            : new WatchdogKeeper(loop, options.Watchdog, options.RunDirectory, state => Log.Watchdog(_log, state));
        var parts = new DaemonParts(this, loop, _log, engine, executor, _exits, options.Addresses);
        var cib = load.Document?.Root ?? CibReplica.OfNewCluster();
        _core = new DaemonCore(parts, parts.OptionsFor(cib, Guid.NewGuid().ToString()) with
        {
            RunningParameters = _parameters.Load(),
            FormerNames = formerNames,
            StartupWindowMs = options.StartupWindowMs,
            StartsInStandby = Environment.GetEnvironmentVariable("PCMK_node_start_state") == "standby",
            // Twice the number of processors, as in Pacemaker.
            ActionLimit = 2 * Environment.ProcessorCount,
            WatchdogMs = options.Watchdog?.TimeoutMs ?? 0,
            WatchdogWasLeftArmed = _watchdog?.IsLeftArmed == true,
        });
        _faults.Core = _core;
        _controller = _core.Controller;
        _writer = new CibWriter(store, loop, (sequence, error) => Feed(new CibPersisted(sequence, error)),
            () => Log.Controller(_log, new LogEvent.CibWrittenAgain()));
        _control = new ControlServer(loop, Path.Combine(options.RunDirectory, Path.GetFileName(ControlPaths.Socket)),
            OnRequest,
            id => Feed(new ControlClientGone(id)), text => Log.Control(_log, text));
        _inProcess = new InProcessClient(loop, _control);
        var context = new DaemonContext
        {
            Loop = loop, Engine = engine, Executor = executor, Controller = _controller, Logger = _log,
            Addresses = options.Addresses, StateDirectory = state, RunDirectory = options.RunDirectory,
            Send = _core.Send, Respond = _control.Respond, Call = _inProcess.Call,
            NameOf = id => NameOf(id, null), ReportedAddresses = () => _guard?.NodeAddresses ?? [],
        };
        _services = new DaemonServices(context, options.ConfigurationKeys, ExitImmediately);
        _guard = options.Addresses is null ? null : new GuardHost(context, _core.Macs, OnAddressFileProblem);
        _parts = new PartList(loop);
        _parts.Add([_guard, _faults, _services, .. options.Parts(context)]);
        _directory = new RunDirectoryKeeper(loop, options.RunDirectory,
            () => _control.IsReachable && _services.IsReachable, RestoreRunDirectory, text => Log.Control(_log, text));
    }

    string? IDaemonHost.DiskProblem
    {
        get
        {
            if (Disks.IsReadOnly(_options.StateDirectory))
            {
                return $"{_options.StateDirectory} is read-only";
            }

            return _writer.Problem;
        }
    }

    bool IDaemonHost.IsApplyPending(string balancer) => _parts.LacksFiles(balancer);

    void IDaemonHost.OnAssertionFailed(string text) => _faults.Note("assertion", text);

    bool IDaemonHost.IsOutOfDescriptors => DescriptorBudget.IsExhausted();

    /// <summary>
    /// Runs a daemon until it is stopped, and returns the exit status of the process. After a fault it logs a line and
    /// returns 1. Throws <see cref="IOException"/> if a daemon is already running. Exceptions from opening the engine,
    /// the executor, a socket or the CIB directory reach the caller.
    /// </summary>
    public static int Run(
        ClusterDaemonOptions options, Func<EventLoop, IClusterEngine> engine, Func<EventLoop, IAgentExecutor> executor,
        IClusterScheduler scheduler)
    {
        // Take the lock first, so that the sockets, the ring and the resources of a running daemon are not touched.
        using var only = new NodeLock(options.RunDirectory, options.StateDirectory);
        using var loop = new EventLoop();
        using var e = engine(loop);
        using var x = executor(loop);
        using var daemon = new ClusterDaemon(options, loop, e, x, scheduler);
        return daemon.Run();
    }

    /// <summary>Starts the engine and runs the event loop until the daemon has stopped.</summary>
    public int Run()
    {
        File.WriteAllText(_pidFile, $"{Environment.ProcessId}\n");
        if (_options.HandleSignals)
        {
            OnSignal(PosixSignal.SIGTERM, Stop);
            OnSignal(PosixSignal.SIGINT, Stop);

            // The container image's stop signal is SIGUSR1, which is HAProxy's signal for a soft stop.
            OnSignal((PosixSignal)ProcessControl.SigUsr1, Stop);
            OnSignal(PosixSignal.SIGHUP, () => Reload());
        }

        Log.Started(_log, _engine.LocalNodeId, _engine.LocalNodeName, _engine.ClusterName,
            _controller.Version.ToString());
        try
        {
            if (_options.HandleSignals)
            {
                // The daemon runs on this thread, and loses a floating IP if it does not renew the lease in time.
                if (DaemonPriority.Take(_options.Priority) is { } refused)
                {
                    Log.Priority(_log, refused);
                }

                Threads.Reserve(line => _loop.Post(() => Log.Fault(_log, "threads", line)));
            }

            _ = new DaemonHeapTrimmer(_loop);
            _loop.Schedule(ReleasePagesAfterMs, ProcessMemory.ReleaseProgramPages);
            _exits.Begin();
            _engine.Start(this);
            _options.Starting?.Invoke(_loop);

            // The watchdog is armed only here: a daemon that cannot start must not reset its machine at every boot.
            if (_watchdog?.Follow(_controller.WatchdogDuty, _controller.WatchdogWaitMs) is { } problem)
            {
                _watchdog.Disarm();
                throw new IOException(problem);
            }

            _options.Ready?.Invoke(_inProcess.Call);
            _loop.Run();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Log.CannotGoOn(_log, e.Message);
            return Faulted;
        }
        catch (Exception e)
        {
            // There is no recovery, because the loop's state may be half updated. The process exits and the other nodes
            // see it as lost. Its balancer keeps serving, and is adopted by the daemon that is started next.
            Log.EndedByFault(_log, e.ToString());
            return Faulted;
        }

        if (_hasLeft && _controller.MayDisarm)
        {
            _watchdog?.Disarm();
        }

        _exits.End();
        Log.Stopped(_log);
        return _lacksWatchdog ? Controller.Fencing.WatchdogRules.FencedStatus : _status;
    }

    /// <summary>Starts an orderly shutdown, as SIGTERM does. Must be called on the loop's thread.</summary>
    public void Stop() => Feed(new ShutdownRequested());

    /// <inheritdoc/>
    public void OnView(ClusterView view) => _services.OnInstalled(_core.OnView(view));

    /// <inheritdoc/>
    public void OnQuorum(bool quorate) => _core.OnQuorum(quorate);

    /// <inheritdoc/>
    public void OnSilence(bool silent) => _core.OnSilence(silent);

    /// <inheritdoc/>
    public void OnMessage(uint sender, ReadOnlySpan<byte> payload)
    {
        payload = OptionalMessage.Unwrap(payload);
        if (DaemonCore.Owns(payload))
        {
            _core.OnMessage(sender, payload);
        }
        else
        {
            _parts.OnMessage(sender, payload);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var s in _signals)
        {
            s.Dispose();
        }

        _directory.Dispose();
        _inProcess.Dispose();
        _control.Dispose();
        _exits.Dispose();
        _core.Dispose();
        _parts.Dispose();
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

    private void RestoreRunDirectory()
    {
        File.WriteAllText(_pidFile, $"{Environment.ProcessId}\n");
        _control.Listen();
        _parts.Listen();
        _exits.Begin();
        _watchdog?.WriteMarker();
        _options.RunDirectoryMade?.Invoke();
    }

    private void OnAddressFileProblem(string text)
    {
        Log.Guard(_log, text);
        _faults.Count(FaultReport.StoredFile, text);
    }

    private void OnFileProblem(string text)
    {
        Log.StoredFile(_log, text);
        _faults.Count(FaultReport.StoredFile, text);
    }

    private void Feed(ControllerEvent e) => _core.Feed(e);

    ulong IDaemonHost.NewNonce() => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));

    IReadOnlyDictionary<MacAddress, IPAddress[]> IDaemonHost.Interfaces() => GuardLink.Interfaces();

    void IDaemonHost.StoreStations(string text) => _guard?.StoreMacs(text);

    IWitnessLink IDaemonHost.LinkToWitness(
        string name, string key, string? authority, Action<WitnessResponse> answered, Action<string> problem) =>
        _options.LinkToWitness(_loop, name, key, authority, answered, problem);

    void IDaemonHost.OnView(ClusterView view) => _parts.OnView(view);

    void IDaemonHost.OnQuorum(bool quorate) => _parts.OnQuorum(quorate);

    void IDaemonHost.BeforeEffects()
    {
        if (_watchdog?.Follow(_controller.WatchdogDuty, _controller.WatchdogWaitMs) is { } problem && !_lacksWatchdog)
        {
            _lacksWatchdog = true;
            Log.WatchdogMissing(_log, problem);
            Stop();
        }
    }

    void IDaemonHost.AfterEffects()
    {
        _parts.OnTurn();
        _faults.SetOff(FaultReport.Scheduler, _controller.SchedulerFails);
    }

    void IDaemonHost.Carry(IoEffect effect)
    {
        Action carry = effect switch
        {
            ExpelMember member => () => _services.Expel(member.NodeId),
            RespondToControl { RequestId: NodeRenaming.RequestId, Response.Status: ControlStatus.Ok } =>
                () => _migrations.Complete(),
            RespondToControl { RequestId: NodeRenaming.RequestId } => static () => { },
            RespondToControl a => () => _control.Respond(a.RequestId,
                _loop.Try("request", () => _parts.Amend(a.RequestId, a.Response)) ?? a.Response),
            PersistCib p => () => Persist(p),
            StoreParameters p => () => _parameters.Store(p.ResourceId, p.Sets),
            LogRecord l => () => Record(l.Event),
            RunAlert a => () => _loop.Contain("alert", () => AlertAgents.Run(a, _executor, _log)),
            ExitFenced { Panic: true } => () => _options.Panic(),
            ExitFenced => static () => { },
        };
        carry();
    }

    private void Persist(PersistCib cib)
    {
        _parts.OnConfiguration();
        _writer.Write(cib.Sequence, cib.Xml);
    }

    private void Record(LogEvent logged)
    {
        Log.Controller(_log, logged);
        if (logged is LogEvent.Fault fault)
        {
            _faults.Count(fault.Part, fault.Error.Message);
        }
    }

    void IDaemonHost.Exit(int status, bool inOrder)
    {
        _status = status;
        _hasLeft = inOrder;
        _engine.Leave();
        _loop.Stop();
    }

    /// <summary>
    /// Exits without stopping any resource, because an operator on another node has asked to kill this node.
    /// </summary>
    private void ExitImmediately(string why)
    {
        Log.Killed(_log, why);
        _core.Abort(Faulted);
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

    /// <summary>
    /// Returns a node's name. A ring without a node list has no names, so the name then comes from the CIB.
    /// </summary>
    private string NameOf(uint id, string? name)
    {
        if (!string.IsNullOrEmpty(name) && name != id.ToString())
        {
            return name;
        }

        return _controller.Cib.Elements("status").Elements("node_state")
            .FirstOrDefault(n => n.Id == id.ToString())?.NodeName
                ?? id.ToString();
    }
}
