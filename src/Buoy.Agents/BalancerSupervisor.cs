using System.Globalization;
using Buoy.Agents.Balancer;
using Buoy.Agents.NodeHealth;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Network.Floating;

namespace Buoy.Agents;

/// <summary>
/// Owns the processes and listening sockets of one balancer resource on this node. There is one current process. The
/// cluster's start and stop only determine whether the resource is started. The floating IPs determine whether a
/// process is needed apart from that: as a standby, or for draining connections.
/// <code>
/// (none) --started, or next in line--> current --a newer one has its sockets--> older --no connection left--> (none)
///                                         \--stopped, and no floating IP needs it--> (none)
/// </code>
/// </summary>
/// <param name="report">Called when the started balancer has died, hangs, or responds again.</param>
internal sealed class BalancerSupervisor(
    EventLoop loop, AgentExecutorOptions options, string resource, BalancerLauncher launcher, Action<Outcome> report)
    : IDisposable
{
    /// <summary>
    /// The time allowed for a soft stop. Connections that remain after it do not belong to a floating IP.
    /// </summary>
    private const int SoftMs = 10_000;

    private readonly HeldListeners _listeners = new(loop);
    private readonly StandbyAttempts _standby = new();
    private readonly StartIdentity _identity = new(options, resource);
    private readonly List<BalancerProcess> _older = [];
    private readonly List<Action> _afterLaunch = [];
    private BalancerProcess? _current, _launching;
    private EventLoop.LoopTimer? _timer;
    private (AgentRequest Request, HaproxyParameters Parameters)? _known;

    /// <summary>
    /// The <see cref="StartIdentity"/> of the current process. It is empty for an adopted process.
    /// </summary>
    private string _files = "";
    private long _neededAt;

    /// <summary>When the started process last died or hung, and how long the last one took to listen.</summary>
    private long? _failedAt, _launchMs;
    private bool _isLeft, _isDisposed, _isNeeded, _replaces;

    /// <summary>
    /// Whether this or another node has reloaded since the current process started.
    /// </summary>
    private bool _isOutdated;
    private BalancerLinks? _links;
    private ListenerWatch? _watch;
    private BalancerTuning _tuning = new();

    /// <summary>Called when the started process has received SIGUSR2.</summary>
    public required Action ReloadRequested { get; init; }

    /// <summary>
    /// Returns true if a start has failed here and no configuration check can predict whether the next one would.
    /// </summary>
    public required Func<bool> IsInDoubt { get; init; }

    public required Action StandbyStarted { get; init; }

    /// <summary>Describes another process that listens on this balancer's ports, or is null if there is none.</summary>
    public string? ForeignListener => _watch?.Finding;

    /// <summary>Whether the started process was adopted from systemd or from Pacemaker's agent.</summary>
    public bool RunsOutside => _files.Length == 0 && Started is { } process && ExternalBalancer.Is(process.Pid);

    /// <summary>The resource's process, or null if the resource is not started here or the process has died.</summary>
    public BalancerProcess? Started { get => field == _current ? field : null; private set; }

    /// <summary>Whether a process listens and responds, regardless of whether the resource is started.</summary>
    public bool HasProcess => _current is { HangsForMs: null };

    public IReadOnlyList<int> Listeners => _listeners.Sockets;

    /// <summary>The reason why no balancer is ready on this node, or null if one is.</summary>
    public string? Obstacle
    {
        get
        {
            if (_current is { HangsForMs: null })
            {
                if (_links?.IsCatchingUp == true)
                {
                    return $"its balancer {resource} is catching up with the runtime state";
                }

                return null;
            }

            if (_standby.Problem is null)
            {
                return $"its balancer {resource} is not ready";
            }

            return $"its balancer {resource} fails: {_standby.Problem}";
        }
    }

    /// <summary>
    /// Why the last start of a standby balancer failed. It is null unless the floating IPs still need a standby.
    /// </summary>
    public string? StandbyError
    {
        get
        {
            if (Started is null && Needs.Demand.HasFlag(BalancerDemand.Standby))
            {
                return _standby.Problem;
            }

            return null;
        }
    }

    /// <summary>Since when there has been a <see cref="StandbyError"/>, if there is one.</summary>
    public DateTimeOffset FailsSince => _standby.FailsSince;

    private BalancerNeeds Needs => field ??= new(options, resource, IsInDoubt);

    /// <summary>
    /// Whether new clients reach this node. Without a floating IP, that is the node where the resource is started.
    /// </summary>
    private bool IsActive => Needs.GetsNewClients ?? Started is not null;

    /// <summary>Whether the floating IPs have moved away and only their draining connections are served here.</summary>
    private bool OnlyDrains => Started is null && Needs.HasOnlyDrains;

    private string WorkersFile => launcher.PathOf(resource, ".workers");

    /// <summary>
    /// Called for each operation to record its parameters. The first call also adopts the processes that a previous
    /// daemon left.
    /// </summary>
    public void OnOperation(AgentRequest request, HaproxyParameters p)
    {
        bool isFirst = _known is null;
        _known = (request, p);
        if (_links is null && options.Balancers is { } shared)
        {
            _links = new(loop, shared, BalancerContext.NameOf(resource))
            {
                Reloaded = OnReloadedElsewhere,
                Outdated = Reconcile,
                Changed = () => loop.Post(() => options.Addresses?.Turn()),
                Checks = options.Addresses is { } node ? new BalancerChecks(node) : null,
            };
        }

        // A recurring monitor and a stop may carry outdated parameters.
        if (request is { IntervalMs: 0, Task: "start" or "monitor" or "reload-agent" })
        {
            Tune(BalancerTuning.Read(request.Attributes));
        }

        if (Started is null && launcher.Find(resource, request, p) is { } found && Keep(found))
        {
            options.Log(new AgentLogLine(resource, "monitor", false, $"took over balancer process {found.Pid}"));
            Adopt(found);
            Started = found;
        }

        string[] lists = isFirst ? [WorkersFile] : [];
        foreach (var left in launcher.Adopt(resource, p, lists).Where(Keep))
        {
            _neededAt = EventLoop.Now;
            if (_current is null && BalancerLauncher.Listens(left.Pid))
            {
                Adopt(left);
            }
            else
            {
                left.Attach();
                Retire(left);
            }
        }

        loop.Post(Reconcile);
        _watch ??= new ListenerWatch(loop,
            () => _current is null || _launching is not null ? [] : [.. Processes.Select(static o => o.Pid)],
            () => Listeners, text => options.Log(new AgentLogLine(resource, "monitor", true, text)));
        if (isFirst || request.Task == "monitor")
        {
            _watch.Poll();
        }

        bool Keep(BalancerProcess process)
        {
            bool isNew = _current?.Pid != process.Pid && !_older.Exists(o => o.Pid == process.Pid);
            if (!isNew)
            {
                process.Dispose();
            }

            return isNew;
        }
    }

    public void Tune(BalancerTuning tuning)
    {
        if (tuning == _tuning)
        {
            return;
        }

        if (tuning.Problem is { } problem)
        {
            options.Log(new AgentLogLine(resource, "monitor", true, $"{problem}; the default applies"));
        }

        _tuning = tuning;
        _links?.SetSharing(tuning.SharesState);
        InformProcesses();
    }

    /// <summary>
    /// Starts the resource with the current files. A process that already listens with these files is reused.
    /// </summary>
    /// <param name="again">Whether to replace a running process in any case, as for a reload.</param>
    public IRunningOperation? Start(AgentRequest request, HaproxyParameters p, bool again, Action<Outcome> end)
    {
        var step = new OperationStep();
        AfterLaunch(step, end, () =>
        {
            if (!again && !_isOutdated && _current is { HangsForMs: null } && _identity.IsCurrent(_files, p))
            {
                Done(new Outcome(Ocf.Ok));
            }
            else
            {
                // If the files do not load but an older process still runs, a start succeeds with it. The outcome keeps
                // the reason.
                Launch(request with { TimeoutMs = StartLimitMs(request) }, p, isStandby: false, isReload: again, step,
                    o => Done(again || !HasProcess || o.Status == OperationStatus.Cancelled
                        ? o : new Outcome(Ocf.Ok, o.Reason)));
            }
        });
        return step;

        void Done(Outcome outcome)
        {
            if (outcome is { Rc: Ocf.Ok, Status: OperationStatus.Done })
            {
                Started = _current;
                launcher.WritePidFile(resource, p, _current!.Pid);
                Reconcile();
            }

            end(outcome);
        }
    }

    /// <summary>
    /// Requests that a started process without heartbeats be replaced. The next process gets the listeners and the
    /// runtime state, and the old one finishes its connections.
    /// </summary>
    public void ReplaceIfUnwatched() => _replaces = Started is { IsAttached: false };

    /// <summary>Called after a reload. A standby is started again, and a started process goes on.</summary>
    private void Renew()
    {
        _isOutdated = true;
        _standby.EndPause();
        Reconcile();
    }

    /// <summary>
    /// Handles a reload on a node where the resource is not started. It finishes when a standby balancer has tried to
    /// load the files.
    /// </summary>
    /// <param name="end">Receives the outcome. Its reason explains why the standby failed, if it did.</param>
    public IRunningOperation ReloadStandby(Action<Outcome> end)
    {
        var step = new OperationStep();
        AfterLaunch(step, end, () =>
        {
            ReloadStandby();
            bool isTried = _launching is not null;
            AfterLaunch(step, end, () => end(new Outcome(Ocf.NotRunning, isTried ? _standby.Problem ?? "" : "")));
        });
        return step;
    }

    /// <summary>
    /// Calls back once no keep-alive client can send a request to a previous process, with its old rules.
    /// </summary>
    public void AfterClientsLeft(Action then) => AfterClientsLeftAll([.. _older], then);

    /// <summary>The list is a copy, so that later reloads do not extend the wait.</summary>
    private void AfterClientsLeftAll(List<BalancerProcess> previous, Action then)
    {
        if (previous.Find(o => o.HasKeptClients && _older.Contains(o)) is not { } process)
        {
            then();
            return;
        }

        process.ClientsLeft += OnLeft;

        void OnLeft()
        {
            process.ClientsLeft -= OnLeft;
            AfterClientsLeftAll(previous, then);
        }
    }

    private void ReloadStandby()
    {
        Processes.ToList().ForEach(static o => o.Supersede());
        Renew();
    }

    /// <param name="keeps">Whether a floating IP is moving away and needs the process until it has drained.</param>
    public IRunningOperation? Stop(AgentRequest request, HaproxyParameters p, bool keeps, Action<Outcome> end)
    {
        if (Started is not { } process)
        {
            end(new Outcome(Ocf.Ok));
            return null;
        }

        Started = null;
        if (keeps && process.HangsForMs is null)
        {
            _neededAt = EventLoop.Now;
            launcher.DeletePidFile(p);
            Reconcile();
            end(new Outcome(Ocf.Ok));
            return null;
        }

        // A hung process will be restarted, so its sockets stay open to queue clients until then.
        bool hangs = process.HangsForMs is not null;
        if (hangs)
        {
            _listeners.CloseSoon();
        }
        else
        {
            _listeners.Close();
        }

        _current = null;
        _older.ForEach(static o => o.Signal(ProcessControl.SigTerm));
        var kill = loop.Schedule(hangs ? 0 : request.TimeoutMs - Math.Min(2000, request.TimeoutMs / 2),
            () => process.Signal(ProcessControl.SigKill));
        process.Ended += _ =>
        {
            kill.Cancel();
            launcher.DeletePidFile(p);
            end(new Outcome(Ocf.Ok));
        };
        process.Signal(ProcessControl.SigTerm);
        return new OperationStep { OnAbort = () => process.Signal(ProcessControl.SigKill) };
    }

    /// <summary>
    /// Called when the daemon exits. Returns the PIDs of the processes with draining connections, which a
    /// <see cref="DrainKeeper"/> takes over.
    /// </summary>
    public IEnumerable<int> Leave()
    {
        InformProcesses();
        _isLeft = Started is null && (_isLeft || Needs.Demand.HasFlag(BalancerDemand.Keep));
        return _isLeft ? Processes.Select(static p => p.Pid) : [];
    }

    /// <summary>
    /// Stops an unneeded process without the usual delay. It gets no commits any more, and would share the clients of a
    /// successor on its ports.
    /// </summary>
    public void Dismiss()
    {
        if (_current is not null && !_isNeeded)
        {
            _neededAt = EventLoop.Now - options.DrainPollMs;
            Reconcile();
        }
    }

    /// <summary>
    /// Starts or stops the process that only the floating IPs need, and informs it whether it serves.
    /// </summary>
    public void Reconcile()
    {
        if (_isDisposed || _known is not var (request, p))
        {
            return;
        }

        if (_launching is null && OnlyDrains && _links?.TakeOutdated() == true)
        {
            ReloadStandby();
            return;
        }

        InformProcesses();
        _links?.SetLeading(IsActive);
        _timer?.Cancel();
        // The nodes act as one balancer, so a reload on one active node is a reload on all.
        if (Started is not null && _launching is null && _links?.TakeOutdated() == true)
        {
            Launch(request, p, isStandby: false, isReload: false, new OperationStep(), o =>
                OnReplaced(p, o, "another node has reloaded", "follow the reload of another node"));
        }

        if (_replaces && Started is { IsAttached: false } && _launching is null)
        {
            _replaces = false;
            Launch(request, p, isStandby: false, isReload: false, new OperationStep(), o =>
                OnReplaced(p, o, "the adopted balancer sends no heartbeat", "replace the adopted balancer"));
        }

        if (Started is not null || _launching is not null)
        {
            return;
        }

        var requirement = Needs.Demand;
        long now = EventLoop.Now;
        if (_isNeeded)
        {
            _neededAt = now;
        }

        _isNeeded = requirement != BalancerDemand.None;

        bool drainsWithOldFiles = _isOutdated && _current is not null && OnlyDrains;
        bool isUnfit = _current is not { HangsForMs: null } || drainsWithOldFiles
            || ((_isOutdated || _files.Length == 0) && requirement == BalancerDemand.Standby);
        bool needsNext = drainsWithOldFiles || (requirement.HasFlag(BalancerDemand.Standby) && isUnfit);
        if (needsNext && p.BinPath is null && now >= _standby.NotBefore)
        {
            Launch(request, p, isStandby: true, isReload: false, new OperationStep(), OnStandbyLaunched);
        }
        else if (requirement == BalancerDemand.None && _current is { } unneeded
            && now - _neededAt >= options.DrainPollMs)
        {
            _listeners.Close();
            _current = null;
            Retire(unneeded);
            _older.ForEach(o => loop.Schedule(SoftMs, () => o.Signal(ProcessControl.SigTerm)));
        }
        else
        {
            // A healthy standby needs no timer, because an event reports when it is no longer needed. Between two
            // decisions of the cluster the process is unneeded for a moment, so it is stopped only after a delay.
            bool needsTimer = requirement == BalancerDemand.Standby ? isUnfit : _current is not null || _isNeeded;
            if (needsTimer)
            {
                long pauseMs = _standby.NotBefore - now;
                long delayMs = isUnfit && pauseMs > 0 ? pauseMs : options.DrainPollMs / 10;
                _timer = loop.Schedule(delayMs, Reconcile);
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _isDisposed = true;
        _links?.Dispose();
        _watch?.Dispose();
        _timer?.Cancel();
        _listeners.Close();
        bool ends = Started is null && !_isLeft;
        foreach (var process in Processes.Concat(_launching is null ? [] : [_launching]))
        {
            if (ends || process == _launching)
            {
                _ = process.Signal(ProcessControl.SigTerm);
            }

            process.Dispose();
        }

        if (ends)
        {
            launcher.WriteList(resource, WorkersFile, []);
        }
    }

    private IEnumerable<BalancerProcess> Processes => _current is null ? _older : _older.Prepend(_current);

    private void InformProcesses()
    {
        _current?.SetServing(Started is not null || options.Addresses?.IsReached(resource) == true);
        string draining = string.Join(' ', (options.Addresses?.Hosts ?? [])
            .Where(static h => h.Machine is { Drains: true }).Select(static h => h.Kernel?.Address));
        foreach (var process in Processes)
        {
            process.SetDraining(draining);
            process.SetHangTimeout(_tuning.HangTimeoutMs);
        }
    }

    /// <summary>
    /// A restarted daemon also receives reloads that happened long ago. So a draining process is not replaced here: it
    /// reports itself as outdated if it has not seen the reload.
    /// </summary>
    private void OnReloadedElsewhere()
    {
        if (!OnlyDrains)
        {
            Renew();
        }
    }

    private void OnReplaced(HaproxyParameters p, Outcome outcome, string reason, string attempt)
    {
        bool succeeded = outcome is { Rc: Ocf.Ok, Status: OperationStatus.Done };
        options.Log(new AgentLogLine(resource, "reload", !succeeded, succeeded ? $"reloaded, because {reason}"
            : $"cannot {attempt}: {outcome.Reason}"));
        if (Started is { } process)
        {
            launcher.WritePidFile(resource, p, process.Pid);
        }
    }

    private void OnStandbyLaunched(Outcome outcome)
    {
        bool succeeded = outcome is { Rc: Ocf.Ok, Status: OperationStatus.Done };
        string? problem = succeeded ? null : outcome.Reason;
        if (problem is not null && problem != _standby.Problem)
        {
            options.Log(new AgentLogLine(resource, "standby", true, $"the standby balancer does not start: {problem}"));
        }

        _standby.NoteStart(problem);
        if (succeeded)
        {
            StandbyStarted();
        }
    }

    /// <summary>
    /// After a failure nobody is served until the next balancer listens. If that takes far longer than it did before,
    /// the start fails in favour of a standby that is ready.
    /// </summary>
    private int StartLimitMs(AgentRequest request)
    {
        bool hasJustFailed = EventLoop.Now - _failedAt < HeldListeners.HoldMs;
        bool isStartWithoutProcess = _current is null && request.Task == "start";
        if (hasJustFailed && isStartWithoutProcess && _launchMs is { } before && Needs.HasReadyPeer)
        {
            return (int)Math.Min(request.TimeoutMs, HeldListeners.HoldMs + (5 * before));
        }

        return request.TimeoutMs;
    }

    private void AfterLaunch(OperationStep step, Action<Outcome> end, Action action)
    {
        if (_launching is null)
        {
            action();
            return;
        }

        _afterLaunch.Add(action);
        step.OnAbort = () =>
        {
            if (_afterLaunch.Remove(action))
            {
                end(new Outcome(Ocf.Error, "", OperationStatus.Cancelled));
            }
        };
    }

    private void Launch(
        AgentRequest request, HaproxyParameters p, bool isStandby, bool isReload, OperationStep step,
        Action<Outcome> end)
    {
        string files = _identity.Of(p);
        long began = EventLoop.Now;
        bool inherits = _current is { HangsForMs: null } && !RunsOutside;
        bool wasOutdated = _isOutdated;
        _isOutdated = false;
        IReadOnlyList<int> listeners = inherits ? [] : Listeners;
        int? replica = p.BinPath is null ? _links?.Open(isReload) : null;
        var settings = new LaunchSettings(isStandby, inherits, listeners, replica);
        _launching = launcher.Launch(request, p, settings, step, outcome =>
        {
            var process = _launching;
            _launching = null;
            bool succeeded = outcome is { Rc: Ocf.Ok, Status: OperationStatus.Done };
            _isOutdated |= wasOutdated && !succeeded;
            _links?.EndLaunch(succeeded);
            if (succeeded)
            {
                bool wasStarted = Started is not null;
                _launchMs = EventLoop.Now - began;
                MakeCurrent(process!, files);
                Started = wasStarted ? process : null;
                if (wasStarted)
                {
                    _older.ForEach(static o => o.Supersede());
                }
            }
            else if (_current is null)
            {
                _listeners.Close();
            }

            end(outcome);
            Action[] waiting = [.. _afterLaunch];
            _afterLaunch.Clear();
            Array.ForEach(waiting, static action => action());
            loop.Post(Reconcile);
            options.Addresses?.Turn();
        });
        if (settings.Replica is { } given)
        {
            ProcessControl.Close(given);
        }
    }

    private void Adopt(BalancerProcess process)
    {
        process.Attach();
        MakeCurrent(process, "");
    }

    /// <summary>Called when an adopted process, or a master's new worker, has responded.</summary>
    private void OnAttached(BalancerProcess process)
    {
        if (process == _current)
        {
            _listeners.TakeFrom(process);
            _links?.Adopt(process.Replicate);
            Reconcile();
        }
    }

    /// <summary>Makes a listening process the current one, and retires the previous one.</summary>
    private void MakeCurrent(BalancerProcess process, string files)
    {
        var former = _current;
        _current = process;
        _files = files;
        _standby.NoteListening();
        _listeners.TakeFrom(process);
        process.BecameReady += () => OnAttached(process);
        process.ReloadRequested += () =>
        {
            if (process == Started)
            {
                ReloadRequested?.Invoke();
            }
        };
        process.HangChanged += hangs => OnHang(process, hangs);
        process.StoppedListening += () =>
        {
            if (process == _current)
            {
                _listeners.Close();
            }
        };
        process.Ended += words => OnEnded(process, words);
        if (former is not null)
        {
            Retire(former);
        }

        WriteList();
    }

    private void Retire(BalancerProcess process)
    {
        _older.Add(process);
        // Close the copies of its listeners, or clients would be queued in sockets that nobody accepts from.
        process.BecameReady += () => process.TakeListeners().ToList().ForEach(ProcessControl.Close);
        process.Ended += _ =>
        {
            _older.Remove(process);
            WriteList();
        };
        process.Retire();
    }

    private void OnEnded(BalancerProcess process, string words)
    {
        bool wasStarted = Started == process;
        if (process == _current)
        {
            _current = null;
            _listeners.CloseSoon();
            if (wasStarted)
            {
                _failedAt = EventLoop.Now;
                report(new Outcome(Ocf.NotRunning, words));
                launcher.DeletePidFile(_known!.Value.Parameters);
            }
            else
            {
                options.Log(new AgentLogLine(resource, "standby", true, words));
            }
        }
        else if (process.HasCrashed)
        {
            // No monitor covers a process that drains or stops, but the crash has broken its connections.
            options.Log(new AgentLogLine(resource, "stop", true, words));
        }

        WriteList();
        Reconcile();
    }

    private void OnHang(BalancerProcess process, bool hangs)
    {
        if (Started == process)
        {
            _failedAt = EventLoop.Now;
            report(hangs ? Hanging(process) : new Outcome(Ocf.Ok));
        }

        Reconcile();
    }

    public static Outcome Hanging(BalancerProcess process) =>
        new(Ocf.Error, $"balancer hangs (no heartbeat for {process.HangsForMs} ms)");

    private void WriteList() => launcher.WriteList(
        resource, WorkersFile, [.. Processes.Select(static p => p.Pid.ToString(CultureInfo.InvariantCulture))]);
}
