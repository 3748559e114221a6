using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Host;

/// <summary>
/// The balancer as a program with HAProxy's command line. A full start has these steps: 1 parse the command line, 2
/// load the configuration, 3 resolve names, 4 create the state, the shards and the control plane, 5 bind the listeners,
/// 6 open the control thread's sockets, 7 write the pid file and signal the old processes, 8 chroot and change group
/// and user, 9 run until a signal stops it. To run as a daemon, the program starts itself again in a new session
/// (<see cref="Daemon"/>).
/// </summary>
public static class BalancerProgram
{
    private const int NotStartable = 2;

    /// <summary>Whether a cluster's daemon starts this balancer, or asks what a start would need.</summary>
    private static bool IsRunByCluster => ClusterSocket.IsReplicated || StartCheck.Wanted
        || Environment.GetEnvironmentVariable(ReferencedFiles.ListVariable) is not null;

    /// <summary>
    /// Runs the program and returns its exit code. After a hard stop by a signal, the process dies by that signal
    /// instead.
    /// </summary>
    /// <param name="args">Arguments after the program's (or the command's) name.</param>
    /// <param name="parts">Makes the data plane and the control thread.</param>
    /// <param name="prefix">
    /// argv of this process up to where <paramref name="args"/> begin, e.g. <c>["buoy", "balancer"]</c> or
    /// <c>["/usr/sbin/haproxy"]</c>: daemons and workers are started with it again, and the process takes its name from
    /// it.
    /// </param>
    public static int Run(string[] args, IBalancerParts parts, IReadOnlyList<string> prefix) =>
        Run(args, parts, prefix, new DescriptorWriter(1), new DescriptorWriter(2));

    /// <summary>Runs the program with the given streams for its output and errors.</summary>
    public static int Run(
        string[] args, IBalancerParts parts, IReadOnlyList<string> prefix, TextWriter output, TextWriter error)
    {
        if (prefix.Count > 0)
        {
            CurrentProgram.TakeName(prefix[0]);
        }

        if (Master.ProgramStart.Execute(args, new Messages(error, quiet: false)) is { } failed)
        {
            return failed;
        }

        if (CommandLine.Parse(args) is not { } line)
        {
            output.WriteLine(BalancerVersion.Text);
            error.WriteLine(BalancerVersion.Usage);
            return 1;
        }

        if (line.Version)
        {
            output.WriteLine(BalancerVersion.Text);
            if (line.BuildOptions)
            {
                output.WriteLine(BalancerVersion.BuildOptions);
            }

            return 0;
        }

        var messages = new Messages(error, line.Quiet);
        if (line.Refused is not null)
        {
            messages.Write(Severity.Alert, $"option '{line.Refused}' is not supported yet.");
            return 1;
        }

        if (line.Condition is not null)
        {
            return Condition(line.Condition, messages);
        }

        try
        {
            if (line.Directory is not null)
            {
                Environment.CurrentDirectory = line.Directory;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            messages.Write(Severity.Alert, $"Could not change to directory {line.Directory} : {e.Message}");
            return 1;
        }

        WorkerRole? role = null;
        try
        {
            role = WorkerRole.Read();
            return Start(line, args, role, parts, prefix, messages, output);
        }
        catch (Exception e)
        {
            // Whatever went wrong, the caller gets a one-line message and exit code 1.
            messages.Write(Severity.Alert, $"[haproxy.main()] {e.GetType().Name}: {e.Message}");
            return 1;
        }
        finally
        {
            role?.ReportFailed(messages.Written);
        }
    }

    private static int Condition(string condition, Messages messages)
    {
        try
        {
            string words = ConditionEvaluator.Words(condition, Environment.GetEnvironmentVariable);
            if (ConditionEvaluator.Evaluate(words, Environment.GetEnvironmentVariable))
            {
                return 0;
            }

            return 1;
        }
        catch (ConditionException e)
        {
            messages.Write(Severity.Alert, $"config : Failed to evaluate condition: {e.Message}");
            return NotStartable;
        }
    }

    private static int Start(
        CommandLine line, string[] args, WorkerRole? role, IBalancerParts parts, IReadOnlyList<string> prefix,
        Messages messages, TextWriter output)
    {
        messages.ProcessId = role?.Master ?? messages.ProcessId;

        // The daemon reads the files and reports their errors. Reading them here too would run Lua scripts twice.
        bool mayDetach = !line.Check && !line.Foreground && !line.Notify && !Daemon.IsChild && role is null;
        if (mayDetach && line.Daemon)
        {
            return Daemon.Spawn(prefix, args, messages);
        }

        var tolerance = ToleranceOf(line, role);
        var loaded = tolerance.Judge(FileListingLoader.Run(line.Files, tolerance.Options));
        if (loaded.Config is not { } config)
        {
            messages.Write(loaded.Diagnostics);
            return 1;
        }

        bool managed = role is not null || line.MasterWorker || config.Global.MasterWorker;
        if (mayDetach && config.Global.Daemon)
        {
            return Daemon.Spawn(prefix, args, messages);
        }

        if (managed && role is null && !line.Check)
        {
            string? socket = line.MasterSocket?.Split(',')[0];
            RuntimeDirectories.MakeFor(
                [line.PidFile ?? config.Global.PidFile, socket is null ? null : RuntimeDirectories.PathOf(socket)],
                config.Global);
            return Manage(line, args, config.Global.PidFile, prefix, messages);
        }

        messages.Write([.. line.Ignored, .. loaded.Diagnostics]);
        if (IsRunByCluster)
        {
            config = config with { SavedServers = ServerStateFile.YieldToLines(config) };
        }

        var addresses = tolerance.Resolve(config, () => line.Check ? null : ClusterSocket.AskForServers());
        config = config with { UnresolvedServers = addresses.Unresolved };
        messages.Write(line.IgnoreUnresolved
            ? addresses.Diagnostics.Where(d => d.Severity != Severity.Alert) : addresses.Diagnostics);
        if (addresses.Failed && !line.IgnoreUnresolved)
        {
            return 1;
        }

        if ((line.WarningsFail || config.Global.Kept.ContainsKey("zero-warning")) && messages.HasWarnings)
        {
            messages.Write(Severity.Alert, "'zero-warning' makes the warnings above errors, so the balancer does not "
                + "start.");
            return 1;
        }

        if (!config.Proxies.Any(p => p.Binds.Count > 0 && !p.Disabled) && config.Global.StatsSockets.Count == 0
            && !config.UdpBinds.Any() && config.LogForwards.All(f => f.Datagrams.Count + f.Streams.Count == 0))
        {
            if (messages.HasWarnings && line.Check && !line.Quiet)
            {
                output.WriteLine("Warnings were found.");
            }

            if (!line.Quiet)
            {
                output.WriteLine(
                    "The configuration is valid, but nothing in it listens, so the balancer would not start.");
            }

            return NotStartable;
        }

        if (line.Check && StartCheck.Wanted
            && StartCheck.Problems(config, tolerance.MayLack).ToList() is { Count: > 0 } problems)
        {
            problems.ForEach(p => messages.Write(Severity.Alert, p));
            return 1;
        }

        if (line.Check)
        {
            if (StartCheck.Wanted)
            {
                output.WriteLine(Control.Replication.InventoryReporter.PortsOf(config));
                Control.Replication.InventoryReporter.WriteLinesIfAsked(config);
                Control.Replication.TlsOffers.WriteIfAsked(config);
            }

            if (!line.Quiet)
            {
                output.Write(messages.HasWarnings ? "Warnings were found.\n" : "");
                output.WriteLine("Configuration file is valid");
            }

            return 0;
        }

        output.Flush();
        if (Limits.Apply(config, line.MaxConn, line.ProxyMaxConn, messages) is { } limited)
        {
            return Serve(ClusterSocket.AddTo(limited), addresses, line, role, parts, messages);
        }

        return 1;
    }

    private static StartTolerance ToleranceOf(CommandLine line, WorkerRole? role)
    {
        bool replacesWorker = role is { Former: >= 0 };
        var options = new LoadOptions
        {
            LocalPeer = line.LocalPeer, Diagnosing = line.Diagnosing, GlobalLines = line.GlobalLines,
            OnlyIpv4 = line.OnlyIpv4, RefusesDamagedPem = DamagedPemPolicy.Refuses(line, role),
            MasterWorker = line.MasterWorker || role is not null,
            SurvivesMistakes = IsRunByCluster && !replacesWorker,
            KnownNames = Environment.GetEnvironmentVariable(ReferencedFiles.NamesVariable) is { } names
                ? new(names) : null,

            // The master does not apply setenv: all later workers would inherit its variables, even after they are
            // removed from the configuration.
            Export = line.MasterWorker && role is null ? null : Environment.SetEnvironmentVariable,
        };
        string? servedTree = Environment.GetEnvironmentVariable(ReferencedFiles.ServedVariable);
        return new(IsRunByCluster, options.RefusesDamagedPem, servedTree, line.Files, options);
    }

    /// <summary>
    /// Runs this process as the master. It first frees the configuration that it has read, which a master does not
    /// need.
    /// </summary>
    private static int Manage(
        CommandLine line, string[] args, string? pidFile, IReadOnlyList<string> prefix, Messages messages)
    {
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        using var master = new Master.MasterProcess(line, prefix, args, line.PidFile ?? pidFile, messages);
        return master.Run();
    }

    private static int Serve(
        BalancerConfig config, InitialAddresses addresses, CommandLine line, WorkerRole? role, IBalancerParts parts,
        Messages messages)
    {
        var state = BalancerStates.Create(config, addresses);
        bool asksPredecessor = (role is not null || !IsRunByCluster) && config.Servers.Any(static s => s.Check);
        string? previous = asksPredecessor ? Predecessor(line, role) : null;
        state = state with
        {
            FailedServers = previous is null ? [] : SocketTransfer.FetchFailedServers(previous),
            StartupLogs = () => messages.Written,
            RecentRequests = ClusterSocket.OpenSample(config, state.Shards, line.TransferFrom is not null, messages),
            Traffic = config.ClusterSocket is null ? null : new(config, state.Shards),
        };
        using var control = parts.CreateControl(state);
        using var plane = parts.CreateDataPlane(state, control.Logs, control.Local);

        // Requests trigger no garbage collection, so the garbage from loading would stay resident. It takes two
        // collections to promote the configuration to the oldest generation. Otherwise it would be moved once more
        // while clients wait.
        GC.Collect(0);
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        Adopt(plane, config, line, role, messages);
        RuntimeDirectories.MakeFor(RuntimeDirectories.FilesOf(config), config.Global);
        RuntimeDirectories.MakeRoot(config.Global.Chroot);
        var failures = Bind(plane, line.OldPids);
        if (failures.Count > 0)
        {
            foreach (var (proxy, bind, why) in failures)
            {
                messages.Write(Severity.Alert, $"Binding [{bind.Place}] for {TypeName(proxy)} {proxy.Name}: {why}");
            }

            messages.Write(Severity.Alert, "[haproxy.main()] The balancer does not start, because it cannot listen on "
                + "the addresses above.");
            return 1;
        }

        foreach (var (bind, why) in state.Quic.Unbound)
        {
            messages.Write(
                Severity.Warning,
                $"Binding [{bind.Place}]: 'bind {bind.Text}' is ignored: {why}, so clients must use TCP.");
        }

        try
        {
            control.Prepare();
        }
        catch (Exception e) when (e is IOException or SocketException or LinuxException or UnauthorizedAccessException)
        {
            messages.Write(Severity.Alert, $"Binding for frontend GLOBAL: {e.Message}");
            messages.Write(Severity.Alert, "[haproxy.main()] The balancer does not start, because it cannot listen on "
                + "the addresses above.");
            return 1;
        }

        if (role is null)
        {
            // In the foreground HAProxy writes no pid file, so its directory need not exist.
            string? pidFile = Daemon.IsChild ? line.PidFile ?? config.Global.PidFile : null;
            RuntimeDirectories.MakeFor([pidFile], config.Global);
            if (!WritePid(pidFile, messages))
            {
                return 1;
            }
        }

        int nowhere = role is { Detach: true } ? ProcessControl.OpenNull() : -1;
        Daemon.BeforeChroot();
        LateResources.Load(hidesFiles: config.Global.Chroot is not null);
        void StopOlder()
        {
            if (role is not null)
            {
                return;
            }

            foreach (int pid in line.OldPids)
            {
                ProcessControl.Kill(pid, line.OldPidsTerminate ? ProcessControl.SigTerm : ProcessControl.SigUsr1);
            }
        }

        if (!DropPrivileges(config.Global, messages, StopOlder))
        {
            return 1;
        }

        using var process = new BalancerProcess(state, plane, control, messages, line.Notify);
        if (role is not null)
        {
            process.Work(role, nowhere);
        }

        return process.Run();
    }

    /// <summary>Returns where the previous worker, or the process that <c>-x</c> names, can be asked.</summary>
    private static string? Predecessor(CommandLine line, WorkerRole? role) => role switch
    {
        { Former: >= 0 } => FormattableString.Invariant($"sockpair@{role.Former}"),
        { Former: WorkerRole.NoFormer } => null,
        _ => line.TransferFrom,
    };

    /// <summary>
    /// Takes over the listening sockets of the previous worker, or of the process that <c>-x</c> names.
    /// </summary>
    private static void Adopt(
        IDataPlane plane, BalancerConfig config, CommandLine line, WorkerRole? role, Messages messages)
    {
        if (Predecessor(line, role) is { } from)
        {
            plane.Adopt(SocketTransfer.Fetch(from, messages));

            // Take over the TLS ticket keys too, so that clients can resume their sessions after a reload.
            config.Tickets?.Import(SocketTransfer.FetchTickets(from));
        }

        if (role is { Former: >= 0 })
        {
            ProcessControl.Close(role.Former);
        }

        plane.Adopt([.. InheritedSockets()]);
    }

    /// <summary>
    /// Returns the listening sockets that the cluster's daemon has kept open for a balancer that died.
    /// </summary>
    private static IEnumerable<ListeningSocket> InheritedSockets()
    {
        const string Variable = "BUOY_LISTENER_FDS";
        string? given = Environment.GetEnvironmentVariable(Variable);
        Environment.SetEnvironmentVariable(Variable, null);
        foreach (string number in given?.Split(',') ?? [])
        {
            if (int.TryParse(number, CultureInfo.InvariantCulture, out int fd)
                && DescriptorPassing.SetInheritable(fd, false))
            {
                yield return new ListeningSocket(fd, "");
            }
        }
    }

    /// <summary>
    /// Binds the listeners. Some addresses cannot be shared with an older process (abstract names, ports with
    /// <c>noreuseport</c>), so after a failure that process is paused and the bind is retried. If that fails too, the
    /// older process is resumed.
    /// </summary>
    private static IReadOnlyList<(ProxyConfig Proxy, BindConfig Bind, string Error)> Bind(
        IDataPlane plane, IReadOnlyList<int> older)
    {
        const int Tries = 200, PauseMs = 10;
        var failures = plane.Bind();
        if (failures.Count == 0 || older.Count == 0)
        {
            return failures;
        }

        SignalOlder(ProcessControl.SigTtou);
        for (int i = 0; i < Tries && failures.Count > 0; i++)
        {
            // There is no notification when another process closes a socket, so poll.
            Thread.Sleep(PauseMs);
            failures = plane.Bind([.. failures.Select(static f => f.Bind)]);
        }

        if (failures.Count > 0)
        {
            SignalOlder(ProcessControl.SigTtin);
        }

        return failures;

        void SignalOlder(int signal)
        {
            foreach (int pid in older)
            {
                ProcessControl.Kill(pid, signal);
            }
        }
    }

    private static string TypeName(ProxyConfig proxy) => proxy.Kind == ProxyKind.Frontend ? "frontend" : "proxy";

    private static bool WritePid(string? path, Messages messages)
    {
        if (path is null)
        {
            return true;
        }

        try
        {
            File.WriteAllText(path, $"{Environment.ProcessId}\n", Encoding.ASCII);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            messages.Write(Severity.Alert, $"[haproxy.main()] Cannot create pidfile {path}");
            return false;
        }
    }

    /// <summary>
    /// Changes the root, the group and the user, in this order, because each step needs privileges that the next gives
    /// up.
    /// </summary>
    private static bool DropPrivileges(GlobalConfig global, Messages messages, Action stopOlder)
    {
        string step = $"Cannot chroot({global.Chroot}).";
        try
        {
            if (global.Chroot is not null)
            {
                ProcessControl.ChangeRoot(global.Chroot);
            }

            step = $"Cannot set gid {global.Gid}.";
            if (global.Gid is { } gid)
            {
                ProcessControl.SetGroup(gid);
            }

            // Signal the old processes at the last moment that we have the privilege to. If a step above fails, they
            // must go on serving.
            stopOlder();
            step = $"Cannot set uid {global.Uid}.";
            if (global.Uid is { } uid && (uid == 0 || global.Capabilities == 0))
            {
                ProcessControl.SetUser(uid);
            }
            else if (global.Uid is { } user && !ProcessCapabilities.SetUserKeeping(user, global.Capabilities))
            {
                messages.Write(Severity.Warning, "'setcap' names a capability that the process was started without.");
            }

            if (!global.Kept.ContainsKey("insecure-setuid-wanted") && !NoNewPrivileges.Set())
            {
                messages.Write(Severity.Warning, "Cannot set no_new_privs, so setuid programs keep their effect.");
            }

            step = "The kernel refuses 'set-dumpable'.";
            if (global.Tuning.Dumpable)
            {
                ProcessControl.SetDumpable();
            }

            return true;
        }
        catch (LinuxException)
        {
            messages.Write(Severity.Alert, $"[haproxy.main()] {step}");
            return false;
        }
    }
}
