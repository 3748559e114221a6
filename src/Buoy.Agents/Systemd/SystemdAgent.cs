using Buoy.Agents.Balancer;
using Buoy.Linux;
using Tmds.DBus.Protocol;

namespace Buoy.Agents.Systemd;

/// <summary>The agent for systemd units. It uses D-Bus if there is a bus, otherwise systemctl(1).</summary>
internal sealed class SystemdAgent(EventLoop loop, AgentExecutorOptions options) : IAgent, IDisposable
{
    /// <summary>
    /// The recognised unit suffixes. A name with any other ending is a service, even if it contains dots.
    /// </summary>
    private static readonly string[] _unitTypes = [".service", ".socket", ".mount", ".timer", ".path"];

    private readonly SystemdBus? _bus = options.SystemBus is { } address ? new SystemdBus(address) : null;

    public void Dispose() => _bus?.Dispose();

    public IRunningOperation? Start(AgentRequest request, Action<Outcome> end)
    {
        string unit = UnitName(request.Agent.Type);
        if (_bus is not null && request.Task is "start" or "stop" or "monitor" or "status")
        {
            return new BusOperation(loop, _bus!, request, unit, options, end);
        }

        string path = options.Systemctl;
        var environment = AgentEnvironment.Inherited();
        switch (request.Task)
        {
            case "start" or "stop":
                return ProgramRunner.Run(
                    loop, options, request, path,
                    [request.Task == "start" && BalancerUnit.IsHandle(unit) ? "restart" : request.Task, unit],
                    environment,
                    r => Changed(request.Task, unit, r), end);
            case "monitor" or "status":
                return new RepeatedQuery(loop, request.TimeoutMs, (ms, ended) => ProgramRunner.Run(
                    loop, options, request with { TimeoutMs = ms }, path,
                    ["show", "--property=LoadState,ActiveState", unit], environment, r => State(unit, r), ended),
                    end).Start();
            default:
                end(new Outcome(Ocf.Unimplemented, $"systemd units have no action {request.Task}"));
                return null;
        }
    }

    /// <summary>
    /// Keeps a unit's job from waiting for the daemon's exit, until the returned action is called. It is used for a
    /// start or stop by an init script that delegates to systemd.
    /// </summary>
    public Action WatchJobOf(string script)
    {
        if (_bus is null)
        {
            return static () => { };
        }

        var watching = new CancellationTokenSource();
        var token = watching.Token;
        _ = Task.Run(() => _bus.KeepFromWaitingForDaemon(UnitName(script), token), token);
        return () =>
        {
            watching.Cancel();
            watching.Dispose();
        };
    }

    /// <summary>The unit that a resource's type names, as Pacemaker reads it.</summary>
    internal static string UnitName(string type)
    {
        const string instance = "pacemaker";
        string end = _unitTypes.FirstOrDefault(t => type.EndsWith(t, StringComparison.Ordinal)) ?? "";
        string name = type[..^end.Length];
        if (name.EndsWith('@'))
        {
            name += instance;
        }

        return name + (end.Length > 0 ? end : ".service");
    }

    private static Outcome Changed(string task, string unit, ProcessResult r) => r.End.Code switch
    {
        0 => new Outcome(Ocf.Ok),
        5 when task == "stop" => new Outcome(Ocf.Ok),
        5 => NotInstalled(unit),
        _ => new Outcome(Ocf.Error, string.Join("; ", r.Errors)),
    };

    /// <summary>
    /// Interprets the output of systemctl show. No response, or a unit that is starting or stopping, gives an error, on
    /// which <see cref="RepeatedQuery"/> retries.
    /// </summary>
    private static Outcome State(string unit, ProcessResult r)
    {
        string[] lines = r.Output.Split('\n');
        string Value(string name) =>
            lines.FirstOrDefault(l => l.StartsWith(name, StringComparison.Ordinal))?[name.Length..] ?? "";
        string state = Value("ActiveState=");
        if (r.End.Code != 0)
        {
            return new Outcome(Ocf.Error, string.Join("; ", r.Errors), OperationStatus.Error);
        }

        return State(unit, Value("LoadState="), state);
    }

    private static Outcome NotInstalled(string unit) =>
        new(Ocf.NotInstalled, $"systemd unit {unit} is not installed", OperationStatus.NotInstalled,
            Transient: TransientFailure.UntilInstalled(AgentCatalog.UnitFiles(unit)));

    private static Outcome State(string unit, string load, string active) => (load, active) switch
    {
        ("not-found", _) => NotInstalled(unit),
        // The unit is only the handle left by a built-in balancer that this resource replaces. It serves no clients.
        _ when BalancerUnit.IsHandle(unit) => new Outcome(Ocf.NotRunning),
        (_, "active" or "reloading" or "refreshing") => new Outcome(Ocf.Ok),
        // A failed unit counts as not running, so that on a joining node it is not taken for a second instance.
        (_, "inactive" or "failed") =>
            new Outcome(Ocf.NotRunning, active == "failed" ? $"systemd unit {unit} has failed" : ""),
        _ => new Outcome(Ocf.Error, $"systemd unit {unit} is {active}"),
    };

    /// <summary>An operation that runs over D-Bus. Its outcome is delivered on the event loop.</summary>
    private sealed class BusOperation : IRunningOperation
    {
        private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);
        private readonly CancellationTokenSource _stop = new();
        private readonly EventLoop.LoopTimer _limit;
        private bool _timedOut, _mustReload;

        /// <summary>Why the last request got no response.</summary>
        private string? _unanswered;

        public BusOperation(
            EventLoop loop, SystemdBus bus, AgentRequest request, string unit, AgentExecutorOptions options,
            Action<Outcome> end)
        {
            _limit = loop.Schedule(request.TimeoutMs, () =>
            {
                _timedOut = true;
                _stop.Cancel();
            });

            // This runs on another thread, because not even connecting may block the event loop.
            _ = Task.Run(Ask);

            // Writes or removes the unit's drop-in. Returns false if systemd need not reload.
            bool Drop(bool write)
            {
                try
                {
                    var managed = new ManagedUnit(options.SystemdRunDirectory, unit);
                    return write ? managed.Write() : managed.Remove();
                }
                catch (Exception e) when (e is IOException or UnauthorizedAccessException)
                {
                    // The unit still runs without the drop-in, but systemd may then restart or stop it on its own.
                    loop.Post(() => options.Log(new AgentLogLine(
                        request.ResourceId, request.Task, true, $"drop-in of {unit}: {e.Message}")));
                    return false;
                }
            }

            async Task Ask()
            {
                Outcome outcome;
                try
                {
                    outcome = await RequestWithRetry(bus, request.Task, unit, Drop).ConfigureAwait(false);
                }
                catch (OperationCanceledException)
                {
                    outcome = new Outcome(Ocf.Error, "", OperationStatus.Cancelled);
                }
                catch (DBusErrorReplyException e) when (e.ErrorName.EndsWith(".NoSuchUnit", StringComparison.Ordinal))
                {
                    outcome = request.Task == "stop" ? new Outcome(Ocf.Ok) : NotInstalled(unit);
                }
                catch (Exception e)
                {
                    // The operation must finish, whatever the exception was.
                    outcome = CannotQuery(e.Message);
                }

                loop.Post(() =>
                {
                    _limit.Cancel();

                    // This also ends the watch on the unit's job.
                    _stop.Cancel();
                    _stop.Dispose();
                    if (_timedOut)
                    {
                        outcome = _unanswered is { } why ? CannotQuery(why) : ProgramRunner.TimedOut(request.TimeoutMs);
                    }

                    end(outcome);
                });
            }
        }

        public void Abort() => _stop.Cancel();

        private static Outcome CannotQuery(string why) => new(
            Ocf.Error, $"cannot query systemd: {why}", OperationStatus.Error, Transient: TransientFailure.Unknown);

        /// <summary>
        /// A missing response reveals nothing about the unit, so the request is repeated until the timeout.
        /// </summary>
        private async Task<Outcome> RequestWithRetry(SystemdBus bus, string task, string unit, Func<bool, bool> drop)
        {
            var stop = _stop.Token;
            if (task is "start" or "stop")
            {
                // The drop-in is removed before the stop, because it orders the unit before the daemon.
                _mustReload = drop(task == "start");
                _ = bus.KeepFromWaitingForDaemon(unit, stop);
            }

            while (true)
            {
                try
                {
                    return await RunTask(bus, task, unit, stop).ConfigureAwait(false);
                }
                catch (Exception e) when (SystemdBus.IsUnanswered(e))
                {
                    _unanswered = e.Message;
                    await Task.Delay(RetryPause, stop).ConfigureAwait(false);
                    _unanswered = null;
                }
            }
        }

        private async Task<Outcome> RunTask(SystemdBus bus, string task, string unit, CancellationToken stop)
        {
            if (task is "monitor" or "status")
            {
                (string load, string active) = await bus.State(unit, stop).ConfigureAwait(false);
                return State(unit, load, active);
            }

            if (_mustReload)
            {
                await bus.Reload(stop).ConfigureAwait(false);
                _mustReload = false;
            }

            string method = "StopUnit";
            if (task == "start")
            {
                method = BalancerUnit.IsHandle(unit) ? "RestartUnit" : "StartUnit";
            }

            string result = await bus.Do(method, unit, stop).ConfigureAwait(false);
            if (result == "done")
            {
                return new Outcome(Ocf.Ok);
            }

            return new Outcome(Ocf.Error, $"systemd unit {unit}: {task} ended as {result}");
        }
    }
}
