using System.Globalization;
using Buoy.Catalog;
using Buoy.Linux;
using Buoy.Network;

namespace Buoy.Agents;

/// <summary>
/// The built-in ocf:heartbeat:haproxy: our balancer as a child of this process, or with <c>binpath</c> a real HAProxy.
/// </summary>
/// <remarks>
/// <code>
/// (none) --start--> starting --ready byte, or 50 ms alive--> running --SIGTERM--> stopping --exit--> (none)
///              \--exit or timeout--> (none), failed          \--exit--> (none), every recurring monitor says 7 at once
/// </code>
/// </remarks>
internal sealed partial class HaproxyAgent(EventLoop loop, AgentExecutorOptions options, Action<string, Outcome> report)
    : IAgent, IDisposable
{
    /// <summary>
    /// A real HAProxy tells nobody when it listens: it is looked for, so often. One that has no TCP listener counts as
    /// started after a second.
    /// </summary>
    private const int ListenLookMs = 10, AliveMs = 1000;

    private readonly Dictionary<string, BalancerProcess> _running = [];
    private readonly StandInListeners _standIns = new(loop);

    /// <summary>
    /// The one balancer of this node hangs. Where there are several nobody knows which address is whose: then none is
    /// at fault.
    /// </summary>
    public string? Fault => _running.Count == 1 && _running.Values.First().HangsForMs is { } ms
        ? $"its balancer hangs (no heartbeat for {ms} ms)" : null;

    private sealed class Step : IRunningOperation
    {
        public Action? OnAbort { get; set; }

        public EventLoop.LoopTimer? Timer { get; set; }

        public void Abort() => OnAbort?.Invoke();
    }

    public IRunningOperation? Start(AgentRequest request, Action<Outcome> end)
    {
        if (request.Task == "meta-data")
        {
            end(new Outcome(Ocf.Ok, Output: BuiltInAgents.Haproxy.MetaData()));
            return null;
        }

        var p = HaproxyParameters.Read(request, options, out var failure);
        if (p is null)
        {
            // With parameters that cannot be read nothing can have been started.
            end(request.Task switch
            {
                "stop" => new Outcome(Ocf.Ok),
                "monitor" or "status" => failure with { Rc = Ocf.NotRunning },
                _ => failure,
            });
            return null;
        }

        p = p.BinPath is { } program && IsOurs(program) ? p with { BinPath = null } : p;
        Marks.EndLeftovers();
        Readiness.Know(request, p);
        switch (request.Task)
        {
            case "start":
                return Up(request, p, o =>
                {
                    bool well = o is { Rc: Ocf.Ok, Status: OperationStatus.Done };
                    Readiness.Started(request.ResourceId, well, o.Reason);
                    end(o);
                });
            case "reload":
                return Reload(request, p, o =>
                {
                    if (o.Rc != Ocf.NotRunning)
                    {
                        Readiness.Reloaded(request.ResourceId, o.Rc == Ocf.Ok ? null : o.Reason);
                    }

                    end(o);
                });
            case "stop":
                return Down(request, p, end);
            case "monitor" or "status":
                return Watched(request, p, end);
            case "validate-all":
                return Check(request, p, end);
            default:
                end(new Outcome(Ocf.Unimplemented, $"haproxy has no action {request.Task}"));
                return null;
        }
    }

    public void Dispose()
    {
        foreach (var process in _running.Values)
        {
            process.Dispose();
        }

        _running.Clear();
        foreach (var kept in _kept)
        {
            kept.Process.Dispose();
        }

        _kept.Clear();
        _standIns.Dispose();
        _standby?.Dispose();
        _readiness?.Dispose();
        _requests?.Dispose();
    }

    private IRunningOperation? Up(AgentRequest request, HaproxyParameters p, Action<Outcome> end)
    {
        foreach (string name in p.Unknown)
        {
            options.Log(new AgentLogLine(request.ResourceId, "start", true, $"parameter {name} is unknown to haproxy"));
        }

        if (Find(request.ResourceId, p) is { } there)
        {
            if (there.HangsForMs is null)
            {
                end(new Outcome(Ocf.Ok));
            }
            else
            {
                end(Hanging(there));
            }

            return null;
        }

        if (Resume(request, p))
        {
            end(new Outcome(Ocf.Ok));
            return null;
        }

        if (_standby?.Take(request.ResourceId) is { } standby)
        {
            return Promote(request, p, standby, end);
        }

        if (!File.Exists(p.ConfFile))
        {
            end(new Outcome(Ocf.NotInstalled, $"parameter conffile=\"{p.ConfFile}\": no such file"));
            return null;
        }

        if (p.BinPath is null)
        {
            // The address may be back already: whoever waits at the kept balancer's sockets would be reset with them.
            var kept = Listening(request.ResourceId)?.Process;
            return Launch(request, p, end, kept?.HangsForMs is null ? kept : null);
        }

        // A real HAProxy checks its file first: its own message is the exit reason.
        var whole = new Step();
        var check = Check(request, p, outcome =>
        {
            if (outcome is { Rc: Ocf.Ok, Status: OperationStatus.Done })
            {
                var launched = Launch(request, p, end);
                whole.OnAbort = () => launched?.Abort();
            }
            else
            {
                end(outcome);
            }
        });
        whole.OnAbort = () => check?.Abort();
        return whole;
    }

    /// <param name="former">
    /// The balancer that serves, and whose listeners the new one takes over; null: there is none.
    /// </param>
    private Step? Launch(AgentRequest request, HaproxyParameters p, Action<Outcome> end, BalancerProcess? former = null)
    {
        bool ours = p.BinPath is null;
        BalancerProcess process;
        try
        {
            process = Spawn(request, p, former, standby: false);
        }
        catch (LinuxException e)
        {
            end(e.Errno == 2 ? ProgramRunner.NotInstalled(PathOf(p)) : new Outcome(Ocf.Error, e.Message));
            return null;
        }

        var step = new Step();
        bool started = false, timedOut = false, aborted = false;
        void Started()
        {
            if (!started && !timedOut && !aborted)
            {
                started = true;
                step.Timer?.Cancel();
                _running[request.ResourceId] = process;
                Replace(request.ResourceId, process, p, former);
                WritePidFile(request, p, process.Pid);
                _standIns.Close(request.ResourceId);
                if (ours)
                {
                    _standIns.Note(request.ResourceId, process.Pid);
                }

                end(new Outcome(Ocf.Ok));
            }
        }

        process.BecameReady += Started;
        process.Ended += words =>
        {
            step.Timer?.Cancel();
            if (!started)
            {
                end(timedOut ? ProgramRunner.TimedOut(request.TimeoutMs)
                    : aborted ? new Outcome(Ocf.Error, "", OperationStatus.Cancelled)
                    : new Outcome(Ocf.Error, process.LastWords.Length > 0 ? process.LastWords : words));
                return;
            }

            OnEnded(request.ResourceId, process, p.PidFile, words);
        };
        step.OnAbort = () =>
        {
            aborted = true;
            process.Signal(PidFd.SigKill);
        };
        step.Timer = loop.Schedule(request.TimeoutMs, () =>
        {
            timedOut = true;
            process.Signal(PidFd.SigKill);
        });
        if (!ours)
        {
            long begun = EventLoop.Now;
            void Look()
            {
                if (!started && !timedOut && !aborted && process.Signal(0))
                {
                    if (Listens(process.Pid) || EventLoop.Now - begun >= AliveMs)
                    {
                        Started();
                    }
                    else
                    {
                        _ = loop.Schedule(ListenLookMs, Look);
                    }
                }
            }

            _ = loop.Schedule(ListenLookMs, Look);
        }

        return step;
    }

    private string PathOf(HaproxyParameters p) => p.BinPath ?? options.BalancerCommand[0];

    /// <param name="standby">It does not listen until it is told to.</param>
    private BalancerProcess Spawn(AgentRequest request, HaproxyParameters p, BalancerProcess? former, bool standby)
    {
        bool ours = p.BinPath is null;
        List<string> arguments = ours ? [.. FirstArguments, .. p.FileArguments(), "-db"]
            : [.. p.FileArguments(), "-db"];
        if (!ours)
        {
            arguments.AddRange(["-p", p.PidFile]);
        }
        else if (former is not null)
        {
            arguments.AddRange(["-x", SocketOf(request.ResourceId)]);
        }

        var environment = AgentEnvironment.Inherited();
        if (standby)
        {
            environment["BUOY_STANDBY"] = "1";
        }

        using var requests = ours ? OpenRequests(request.ResourceId, environment) : null;
        var process = BalancerProcess.Start(
            loop, PathOf(p), arguments, environment, ours ? options.BalancerName : null,
            requests?.DangerousGetHandle().ToInt32(), ours ? options.Splice?.Connect() : null,
            ours && !standby ? _standIns.For(request.ResourceId) : [],
            options.HeartbeatLimitMs,
            line => options.Log(new AgentLogLine(
                request.ResourceId, "balancer", !line.StartsWith("[NOTICE]", StringComparison.Ordinal), line)));
        process.HangChanged += hangs => OnHang(request.ResourceId, process, hangs);
        return process;
    }

    /// <summary>Whether a process has a TCP socket that listens.</summary>
    private static bool Listens(int pid)
    {
        try
        {
            using var sockets = new SocketTable();
            return sockets.ListenersOf(pid).Count > 0;
        }
        catch (LinuxException)
        {
            return false;
        }
    }

    private Step? Down(AgentRequest request, HaproxyParameters p, Action<Outcome> end)
    {
        if (request.Attributes.ContainsKey(AddressMove.Successor))
        {
            _standIns.Close(request.ResourceId);
        }

        if (Find(request.ResourceId, p) is not { } process)
        {
            end(new Outcome(Ocf.Ok));
            return null;
        }

        // Out of the table first: an end that was asked for is no news.
        _running.Remove(request.ResourceId);
        if (request.Attributes.ContainsKey(AddressMove.Successor) && process.HangsForMs is null && MayKeep())
        {
            Keep(request.ResourceId, process, p);
            end(new Outcome(Ocf.Ok));
            return null;
        }

        EndReplaced(request.ResourceId);
        var step = new Step();
        process.Ended += _ =>
        {
            step.Timer?.Cancel();
            Forget(p.PidFile);
            end(new Outcome(Ocf.Ok));
        };
        int margin = Math.Min(2000, request.TimeoutMs / 2);
        if (process.HangsForMs is not null)
        {
            // One that hangs will not hear a polite word.
            margin = request.TimeoutMs;
        }

        step.OnAbort = () => process.Signal(PidFd.SigKill);
        step.Timer = loop.Schedule(request.TimeoutMs - margin, () => process.Signal(PidFd.SigKill));
        process.Signal(PidFd.SigTerm);
        return step;
    }

    private IRunningOperation? Watched(AgentRequest request, HaproxyParameters p, Action<Outcome> end)
    {
        if (Find(request.ResourceId, p) is not { } process)
        {
            end(new Outcome(Ocf.NotRunning));
            return null;
        }

        if (process.HangsForMs is not null)
        {
            end(Hanging(process));
            return null;
        }

        if (p.StatusUrl is { } url)
        {
            return StatusPage.Ask(loop, url, request.TimeoutMs, end);
        }

        end(new Outcome(Ocf.Ok));
        return null;
    }

    private BalancerProcess? Find(string resourceId, HaproxyParameters p)
    {
        if (_running.TryGetValue(resourceId, out var known))
        {
            return known;
        }

        List<string> part = p.BinPath is { } program
            ? [program, .. p.FileArguments()] : [.. FirstArguments, .. p.FileArguments()];
        if (BalancerProcess.Adopt(loop, p.PidFile, part, options.HeartbeatLimitMs) is not { } found)
        {
            return null;
        }

        options.Log(new AgentLogLine(resourceId, "monitor", false, $"took over balancer process {found.Pid}"));
        found.Ended += words => OnEnded(resourceId, found, p.PidFile, words);
        _running[resourceId] = found;
        if (Directory.Exists(options.StateDirectory))
        {
            // A SIGUSR2 may have come while no daemon was here.
            WatchRequests();
            loop.Post(() => OnRequest(Path.Combine(options.StateDirectory, NameOf(resourceId) + RequestEnd)));
        }

        return found;
    }

    private void OnEnded(string resourceId, BalancerProcess process, string pidFile, string words)
    {
        if (_running.TryGetValue(resourceId, out var current) && current == process)
        {
            _running.Remove(resourceId);
            _standIns.Open(resourceId);
            report(resourceId, new Outcome(Ocf.NotRunning, words));
            Forget(pidFile);
        }
    }

    private void OnHang(string resourceId, BalancerProcess process, bool hangs)
    {
        if (_running.TryGetValue(resourceId, out var current) && current == process)
        {
            report(resourceId, hangs ? Hanging(process) : new Outcome(Ocf.Ok));
        }
    }

    private static Outcome Hanging(BalancerProcess process) =>
        new(Ocf.Error, $"balancer hangs (no heartbeat for {process.HangsForMs} ms)");

    /// <summary>A balancer that serves is worth more than its pidfile: an error here is only logged.</summary>
    private void WritePidFile(AgentRequest request, HaproxyParameters p, int pid)
    {
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(p.PidFile) ?? "/");

            // Renamed: whoever reads it during a reload finds one number or the other.
            string fresh = p.PidFile + ".new";
            File.WriteAllText(fresh, pid.ToString(CultureInfo.InvariantCulture) + "\n");
            File.Move(fresh, p.PidFile, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            options.Log(new AgentLogLine(request.ResourceId, "start", true, $"pidfile {p.PidFile}: {e.Message}"));
        }
    }

    private void Forget(string pidFile)
    {
        try
        {
            File.Delete(pidFile);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            options.Log(new AgentLogLine("", "stop", true, $"pidfile {pidFile}: {e.Message}"));
        }
    }
}
