using System.Globalization;
using Buoy.Agents.Balancer;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Network;

namespace Buoy.Agents;

/// <summary>An operation with several steps. Each step sets the action that aborts it.</summary>
internal sealed class OperationStep : IRunningOperation
{
    public Action? OnAbort { get; set; }

    public void Abort() => OnAbort?.Invoke();
}

/// <summary>The settings with which a balancer process is started.</summary>
/// <param name="IsStandby">Whether it runs as a standby, because the resource is not started here.</param>
/// <param name="Inherits">Whether it fetches the listening sockets from the previous process.</param>
/// <param name="Listeners">Listening sockets to pass to it. Clients may already be queued in them.</param>
/// <param name="Replica">Its socket for replicating the runtime state, or null if it gets none.</param>
internal readonly record struct LaunchSettings(
    bool IsStandby, bool Inherits, IReadOnlyList<int> Listeners, int? Replica);

/// <summary>
/// Starts balancer processes, finds those that a previous daemon started, and maintains their PID files.
/// </summary>
internal sealed class BalancerLauncher(EventLoop loop, AgentExecutorOptions options)
{
    /// <summary>The suffix of the file in which a balancer lists the files that it has read.</summary>
    public const string LoadedSuffix = ".loaded";

    /// <summary>
    /// The suffix of that list until the process listens. If the start fails, the previous process and its list remain.
    /// </summary>
    private const string LoadingSuffix = ".loading";

    /// <summary>
    /// HAProxy does not report when it listens, so its sockets are polled. A process without a TCP listener counts as
    /// started after one second.
    /// </summary>
    private const int ListenPollMs = 10, AliveMs = 1000;

    private IEnumerable<string> FirstArguments => options.BalancerName is null ? options.BalancerCommand.Skip(1) : [];

    /// <summary>Returns the path of a resource's file in the run directory.</summary>
    public string PathOf(string resource, string end) =>
        Path.Combine(options.StateDirectory, "balancer-" + resource.Replace('/', '-') + end);

    /// <summary>Starts a process. <paramref name="end"/> is called when it listens, or has failed to.</summary>
    /// <returns>
    /// Null if the process could not be started. <paramref name="end"/> has then already been called.
    /// </returns>
    public BalancerProcess? Launch(
        AgentRequest request, HaproxyParameters p, LaunchSettings settings, OperationStep step, Action<Outcome> end)
    {
        BalancerProcess process;
        try
        {
            process = Spawn(request.ResourceId, p, settings);
        }
        catch (Exception e) when (e is LinuxException or IOException or UnauthorizedAccessException)
        {
            if (e is LinuxException { Errno: 2 })
            {
                end(ProgramRunner.NotInstalled(p.BinPath ?? options.BalancerCommand[0]));
            }
            else
            {
                end(new Outcome(Ocf.Error, e.Message));
            }

            return null;
        }

        Outcome? killed = null;
        bool isOver = false;
        var limit = loop.Schedule(request.TimeoutMs, () => Kill(ProgramRunner.TimedOut(request.TimeoutMs)));
        step.OnAbort = () => Kill(new Outcome(Ocf.Error, "", OperationStatus.Cancelled));
        process.BecameReady += () => End(killed is null ? new Outcome(Ocf.Ok) : null);
        process.Ended += words =>
            End(killed ?? new Outcome(Ocf.Error, process.LastOutput.Length > 0 ? process.LastOutput : words));
        if (p.BinPath is not null)
        {
            PollForListener(EventLoop.Now + AliveMs);
        }

        return process;

        void End(Outcome? outcome)
        {
            if (!isOver && outcome is { } result)
            {
                isOver = true;
                limit.Cancel();
                if (result.Rc == Ocf.Ok && p.BinPath is null)
                {
                    KeepFileList(request.ResourceId);
                }

                LoadingCopies(request.ResourceId).Clear();
                end(result);
            }
        }

        void Kill(Outcome why)
        {
            killed = why;
            if (!isOver)
            {
                _ = process.Signal(ProcessControl.SigKill);
            }
        }

        void PollForListener(long until) => loop.Schedule(ListenPollMs, () =>
        {
            if (isOver || killed is not null || !process.Signal(0))
            {
                return;
            }

            if (Listens(process.Pid) || EventLoop.Now >= until)
            {
                End(new Outcome(Ocf.Ok));
            }
            else
            {
                PollForListener(until);
            }
        });
    }

    /// <summary>Adopts the processes whose PIDs are in these files and that run with these parameters.</summary>
    public List<BalancerProcess> Adopt(string resource, HaproxyParameters p, IEnumerable<string> files)
    {
        List<string> part = [.. p.BinPath is { } program ? [program] : FirstArguments, .. p.FileArguments()];
        return [.. files.SelectMany(static file => DetachedDrain.TextOf(file).Split('\n'))
            .Select(static line => int.TryParse(line, CultureInfo.InvariantCulture, out int pid) ? pid : 0).Distinct()
            .Select(pid => BalancerProcess.Adopt(loop, options, pid, part, new BalancerOutput(options, resource)))
            .OfType<BalancerProcess>()];
    }

    /// <summary>
    /// Finds a running process through the PID file. A probe also reads the PID files of a script agent, ignoring
    /// extraconf, because that agent orders those arguments differently.
    /// </summary>
    public BalancerProcess? Find(string resource, AgentRequest request, HaproxyParameters p)
    {
        var named = Adopt(resource, p, [p.PidFile]);
        bool isProbe = request is { Task: "monitor", IntervalMs: 0 };
        List<BalancerProcess> outside = [];
        if (named.Count == 0 && isProbe)
        {
            outside = Adopt(resource, p with { Extra = [] }, ExternalBalancer.PidFiles(resource, p.ConfFile));
        }

        BalancerProcess? found;
        if (named is [var only])
        {
            found = only;
        }
        else
        {
            found = outside.Find(static o => ExternalBalancer.Is(o.Pid)
                && ListenerWatch.WithWorkers(o.Pid).Any(Listens));
        }

        named.Concat(outside).Where(o => o != found).ToList().ForEach(static o => o.Dispose());
        return found;
    }

    /// <summary>Whether a process has a TCP socket that listens.</summary>
    public static bool Listens(int pid)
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

    public void WritePidFile(string resource, HaproxyParameters p, int pid) =>
        WriteList(resource, p.PidFile, [pid.ToString(CultureInfo.InvariantCulture)]);

    public void DeletePidFile(HaproxyParameters p) => WriteList("", p.PidFile, []);

    /// <summary>
    /// Writes a PID file. An error is only logged, because it is no reason to stop a balancer that serves.
    /// </summary>
    /// <param name="lines">The lines to write. If there are none, the file is deleted.</param>
    public void WriteList(string resource, string file, IReadOnlyList<string> lines)
    {
        try
        {
            if (lines.Count > 0)
            {
                // The write is atomic, so a reader during a reload sees either the old PID or the new one.
                Directory.CreateDirectory(Path.GetDirectoryName(file) ?? "/");
                AtomicFile.Write(file, string.Join('\n', lines) + '\n');
            }
            else if (File.Exists(file))
            {
                File.Delete(file);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            options.Log(new AgentLogLine(resource, lines.Count > 0 ? "start" : "stop", true,
                $"pidfile {file}: {e.Message}"));
        }
    }

    private BalancerProcess Spawn(string resource, HaproxyParameters p, LaunchSettings settings)
    {
        var environment = AgentEnvironment.ForBalancer();
        var log = new BalancerOutput(options, resource);
        if (p.BinPath is { } program)
        {
            return BalancerProcess.Start(
                loop, options, program, [.. p.FileArguments(), "-db", "-p", p.PidFile], environment, null, log);
        }

        // The next process fetches the listening sockets from this socket of the runtime API.
        string socket = PathOf(resource, ".sock");
        environment["BUOY_BALANCER_SOCKET"] = socket;
        environment[ReferencedFiles.ListVariable] = PathOf(resource, LoadingSuffix);
        if (options.Balancers?.Served is { } served)
        {
            served.Use(resource, environment);
            environment[LoadedCopies.Variable] = "1";
            LoadingCopies(resource).Clear();
        }

        environment["BUOY_STANDBY"] = settings.IsStandby ? "1" : "0";
        environment["BUOY_FLOATING_IPS"] = string.Join(',',
            options.Addresses?.Hosts.Select(static h => h.Kernel?.Address).OfType<System.Net.IPAddress>() ?? []);
        Directory.CreateDirectory(options.StateDirectory);
        AddQuicSettings(environment, log.Warn);
        return BalancerProcess.Start(
            loop, options, options.BalancerCommand[0],
            [.. FirstArguments, .. p.FileArguments(), "-db", .. settings.Inherits ? (string[])["-x", socket] : []],
            environment, settings, log);
    }

    /// <summary>The key is in a file, because the runtime API and external checks can show the environment.</summary>
    private void AddQuicSettings(IDictionary<string, string> environment, Action<string> log)
    {
        environment["BUOY_NODE_ID"] = $"{options.Addresses?.Node ?? 0}";
        string path = Path.Combine(options.StateDirectory, "quic.key");
        try
        {
            if (options.Balancers?.QuicKey is { } key)
            {
                AtomicFile.Write(path, key, AtomicFile.OwnerOnly);
                environment["BUOY_QUIC_KEY_FILE"] = path;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log($"it gets no key for QUIC: {e.Message}");
        }
    }

    private LoadedCopies LoadingCopies(string resource) => new(PathOf(resource, LoadingSuffix));

    private void KeepFileList(string resource)
    {
        // A standby may have got its first tree while it was loading.
        if (options.Balancers?.Served is { } served && served[resource] is null)
        {
            LoadingCopies(resource).Replace(new(PathOf(resource, LoadedSuffix)));
        }

        try
        {
            File.Move(PathOf(resource, LoadingSuffix), PathOf(resource, LoadedSuffix), overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The new process could not write a list, and the previous process's list no longer applies.
            WriteList(resource, PathOf(resource, LoadedSuffix), []);
        }

        loop.Post(() => options.Balancers?.OnLoaded(resource));
    }
}
