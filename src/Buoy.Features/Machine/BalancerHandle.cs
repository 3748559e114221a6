using Buoy.Agents.Balancer;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Shell.Cluster;
using Buoy.Shell.Terminal;

namespace Buoy.Features.Machine;

/// <summary>
/// Implements the commands of the systemd unit <see cref="BalancerUnit"/>. If the cluster runs the balancer, the unit
/// is only a handle: a placeholder process that sleeps, so that systemctl start and reload can reload the cluster's
/// balancer.
/// </summary>
internal static class BalancerHandle
{
    /// <summary>
    /// An environment variable that the unit sets. Unlike an argument, it also reaches an ExecStart that the
    /// administrator has overridden.
    /// </summary>
    public const string Variable = "BUOY_BALANCER_UNIT";

    /// <summary>Exists while the daemon starts the unit. Such a start must not cause a reload.</summary>
    private const string ActivationFile = "/run/buoy-balancer.activate";

    /// <summary>Exists once the unit has been started since the boot.</summary>
    private const string StartedFile = "/run/buoy-balancer.started";

    private const string StoredCib = "/var/lib/buoy/cib/cib.xml";
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(85);

    /// <summary>
    /// Returns whether the placeholder must run in place of a balancer: this is the unit's main process, and the
    /// cluster already runs the balancer. A start with -sf is exempt, because it takes over from a running process.
    /// </summary>
    public static bool Replaces(string[] args)
    {
        if (Environment.GetEnvironmentVariable(Variable) != "1" || !args.Contains("-Ws") || args.Contains("-c"))
        {
            return false;
        }

        bool isChildOfInit = File.ReadLines("/proc/self/status").Contains("PPid:\t1");
        if (!isChildOfInit || args.Contains("-sf"))
        {
            return false;
        }

        return File.Exists(ActivationFile) || ClusterRuns(FilesIn(args));
    }

    /// <summary>
    /// Returns whether this is the unit's own check of the files, on a node whose cluster runs the balancer. The commit
    /// checks them then. It reports a refusal, and an invalid edit blocks neither the unit nor a renewal.
    /// </summary>
    public static bool SkipsCheck(string[] args)
    {
        bool isOfUnit = Environment.GetEnvironmentVariable(Variable) == "1" && args is ["-c", "-f", ..]
            && Environment.GetEnvironmentVariable("SYSTEMD_EXEC_PID") == $"{Environment.ProcessId}";
        if (!isOfUnit || File.Exists(ServiceUnits.TakeoverFile))
        {
            return false;
        }

        bool isReload = Environment.GetEnvironmentVariable("MAINPID") is not null;
        return isReload ? BalancerUnit.IsHandle() : ClusterRuns(FilesIn(args));
    }

    /// <summary>Reloads the cluster's balancer, and keeps the unit active.</summary>
    public static int Start()
    {
        File.WriteAllText(BalancerUnit.HandleFile, "");
        bool isActivation = File.Exists(ActivationFile);
        File.Delete(ActivationFile);
        bool isBoot = !File.Exists(StartedFile) && IsBooting();
        File.WriteAllText(StartedFile, "");
        if (!isActivation && !isBoot && ControlClient.Absence() is null && Reload() is not 0 and var status)
        {
            // systemd starts the unit again, and it must then stay for the next reload.
            File.WriteAllText(ActivationFile, "");
            return status;
        }

        _ = SystemdNotifier.Send("READY=1\nSTATUS=The cluster runs the balancer (buoy status). "
            + "Reload and restart commit its files; stop does not stop it.\n");
        ProcessControl.Execute(["sleep", "infinity"], []);
        return 0;
    }

    public static int Run(string[] args) => args switch
    {
        ["activate"] => Activate(),
        ["reload", _] when BalancerUnit.IsHandle() => ReloadIfClusterRunsBalancer(),
        ["reload", var text] when int.TryParse(text, out int pid) => Signal(pid),
        // If this start takes over from a running HAProxy, move that HAProxy out of the unit's control group. systemd
        // would otherwise kill it in mid-drain when the unit's own balancer exits in favour of the cluster's balancer.
        ["prepare"] => File.Exists(ServiceUnits.TakeoverFile) ? DrainScope.MoveOthers() : 0,
        _ => Fail($"found '{string.Join(' ', args)}', expected activate, prepare or reload PID"),
    };

    private static List<string> FilesIn(string[] args) => [.. args.Skip(1).Where((_, i) => args[i] == "-f")];

    /// <summary>A reboot must not commit an edit.</summary>
    private static bool IsBooting() =>
        ShortCommand.Run(["systemctl", "is-system-running"]).Output.Trim() is "initializing" or "starting";

    private static int Activate()
    {
        if (!ClusterRuns(InstalledBalancer.Files()) || Systemctl("is-active").Status == 0)
        {
            return 0;
        }

        File.WriteAllText(ActivationFile, "");
        var started = Systemctl("start");
        File.Delete(ActivationFile);
        if (started.Status == 0)
        {
            return 0;
        }

        return Fail($"systemctl reload haproxy will not work: {started.Errors.Trim()}");
    }

    private static int ReloadIfClusterRunsBalancer()
    {
        if (Resources().Any(static r => r.IsBalancer))
        {
            return Reload();
        }

        return Fail("the cluster no longer runs the balancer; to start one here: systemctl restart haproxy");
    }

    private static int Reload()
    {
        using var daemon = new ControlConnection(null, WaitTimeout);
        try
        {
            if (!daemon.IsUp)
            {
                return Fail("the cluster daemon does not run, so nothing was committed. Reload again when it does");
            }

            Console.Write(TerminalSecrets.ForOutput(daemon.Call(ControlCommand.ReloadResource, null, ("local", "1"))));
            return 0;
        }
        catch (CibException e)
        {
            return Fail(e.Message);
        }
    }

    private static int Signal(int pid)
    {
        using var master = PidFd.Open(pid);
        if (master?.Signal(ProcessControl.SigUsr2) == true)
        {
            return 0;
        }

        return Fail($"cannot signal process {pid}");
    }

    /// <summary>
    /// Returns whether the cluster runs a built-in balancer with these files. It is false if the unit itself is a
    /// resource, because the unit must then run a real balancer.
    /// </summary>
    private static bool ClusterRuns(List<string> files)
    {
        var resources = Resources();
        if (resources.Any(static r => r.IsBalancerService))
        {
            return false;
        }

        return resources.Where(static r => r.IsBalancer)
            .SelectMany(static r => r.Values("conffile").Select(static v => v.Value).DefaultIfEmpty(NodeFiles.Balancer))
            .Any(file => files.Exists(f => f == file || f.TrimEnd('/') == Path.GetDirectoryName(file)));
    }

    /// <summary>
    /// Returns the cluster's resources. At boot this unit can start before the daemon, so the stored CIB is the
    /// fallback.
    /// </summary>
    private static IReadOnlyList<CibPrimitive> Resources()
    {
        using var daemon = new ControlConnection(null, WaitTimeout);
        try
        {
            string? xml = null;
            if (daemon.IsUp)
            {
                xml = daemon.Call(ControlCommand.CibQuery);
            }
            else if (File.Exists(StoredCib) && Systemctl("is-enabled", "buoy.service").Status == 0)
            {
                xml = File.ReadAllText(StoredCib);
            }

            if (xml is null)
            {
                return [];
            }

            return new CibResources(CibDocument.Parse(xml).Root).Primitives;
        }
        catch (Exception e) when (e is CibException or IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine($"cannot find out whether the cluster runs the balancer: {e.Message}");
            return [];
        }
    }

    private static CommandResult Systemctl(string verb, string unit = BalancerUnit.Name) =>
        ShortCommand.Run(["systemctl", verb, unit]);

    private static int Fail(string message)
    {
        Console.Error.WriteLine($"{BalancerUnit.Alias}: {message}");
        return 1;
    }
}
