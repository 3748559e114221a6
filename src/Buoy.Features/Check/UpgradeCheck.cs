using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Cib;
using Buoy.Cluster.Migrations;
using Buoy.Control;
using Buoy.Features.Apply.Trees;
using Buoy.Features.Draining;
using Buoy.Features.Floor;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Shell.Terminal;

namespace Buoy.Features.Check;

/// <summary>
/// <c>buoy check --upgrade</c>: does this program accept the files of the running services? Each file is checked with
/// its service's arguments, directory and environment, since all three decide what it means. The ring must
/// also take this node back after its restart, and no process may be too old to run beside this program.
/// </summary>
internal static class UpgradeCheck
{
    private const string Unit = BalancerUnit.Name;

    /// <summary>
    /// Returns 0 if all files are accepted or nothing runs. Otherwise it prints the reasons and returns 1.
    /// </summary>
    public static int Run(TextWriter error)
    {
        try
        {
            List<string> refusals = [.. Refusals().OfType<string>().Distinct()];
            refusals.ForEach(refusal => error.WriteLine(TerminalSecrets.ForErrors(refusal)));
            WarnOfConsole(error);
            return refusals.Count == 0 ? 0 : 1;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CibException or Win32Exception)
        {
            error.WriteLine($"buoy check: cannot check the files of the running services: {e.Message}");
            return 1;
        }
    }

    /// <summary>The site does not need the console, so this stops no upgrade.</summary>
    private static void WarnOfConsole(TextWriter error)
    {
        var words = RunningService.Of(Property("buoy-console.service", "MainPID"))?.Arguments ?? [];
        string? listen = words.SkipWhile(static word => word != "--listen").ElementAtOrDefault(1);
        if (IPEndPoint.TryParse(listen ?? "", out var at) && !IPAddress.IsLoopback(at.Address))
        {
            error.WriteLine($"WARNING: the console will not start on {listen}, since it listens only on loopback. "
                + "Remove LISTEN from /etc/default/buoy-console, and use ssh or the site's frontend (docs/console.md)");
        }
    }

    private static IEnumerable<string?> Refusals()
    {
        var balancer = BalancerUnit.IsHandle() ? null : RunningService.Of(Property(Unit, "MainPID"));
        if (balancer is not null)
        {
            if (OutdatedProcess.Of(balancer.Pid, "balancer") is { } old)
            {
                yield return $"This version cannot take over from a release before {SupportedReleases.Oldest}, and "
                    + $"{old.Description}.\nUpgrade to {SupportedReleases.Oldest} first, or stop {Unit}.";
            }

            yield return CheckBalancer(
                Unit, balancer, [.. balancer.Arguments.SkipWhile(static a => !a.StartsWith('-'))]);
        }

        string pidFile = Path.Combine(ControlPaths.RunDirectory, "cluster.pid");
        var daemon = File.Exists(pidFile) ? RunningService.Of(File.ReadAllText(pidFile)) : null;
        if (daemon is { Arguments: ["cluster", ..] })
        {
            yield return ReleaseUpgrade.Obstacle(daemon) ?? OutdatedProcess.RefusalOfLeftovers();
            yield return ReleaseUpgrade.KernelObstacle();

            // With --engine corosync, corosync.conf belongs to Corosync, and the daemon starts whatever it has.
            if (!daemon.Arguments.Any(static a => a is "corosync" or "--engine=corosync"))
            {
                yield return Check("the cluster daemon", StartInfoLike(daemon, [.. daemon.Arguments, "--test"]));
                yield return RingUpgrade.Obstacle(daemon);
            }
        }
        else if (Directory.Exists(Path.Combine(ThisProgram.StateDirectory, "cib")))
        {
            daemon = StoppedDaemon();
            yield return RingUpgrade.ObstacleWhileStopped();
            yield return OutdatedProcess.RefusalOfLeftovers();
        }
        else
        {
            yield break;
        }

        yield return StateMigrations.Refusal(StateOf(daemon));
        yield return SpliceObstacle(daemon.Variables, StateOf(daemon));

        // Resources that run elsewhere are checked too, because the next node's upgrade moves them here.
        foreach (var resource in Resources(StateOf(daemon)))
        {
            if (resource.IsBalancer)
            {
                foreach (string file in Files(resource, daemon))
                {
                    string?[] results = [.. Values(resource, "extraconf").Select(extra =>
                        CheckResource(resource, daemon, BalancerSetup.ArgumentsOf(file, extra)))];
                    yield return results.Contains(null) ? null : results[0];
                }
            }

            if (balancer is null && resource.IsBalancerService && Property(resource.Type, "Id") == Unit)
            {
                yield return Check(Unit, AsStoppedUnit());
            }
        }
    }

    /// <summary>The daemon as its unit would start it.</summary>
    private static RunningService StoppedDaemon()
    {
        var variables = UnitVariables.Read(["/etc/default/buoy"]);
        variables["BUOY_STATE"] = ThisProgram.StateDirectory;
        return new(0, CurrentProgram.Path, [], "/", variables);
    }

    /// <summary>
    /// Checks what a start would load: with the unit's variables, and from the revision if there is one.
    /// </summary>
    private static string? CheckResource(CibPrimitive resource, RunningService daemon, string[] arguments)
    {
        var start = StartInfoLike(daemon, ["balancer", "-c", .. arguments]);
        Dictionary<string, string> variables = UnitVariables.OfBalancer();
        using var revision = new RevisionPreview(StateOf(daemon), resource, arguments);
        if (revision.Index is { } index)
        {
            variables[ReferencedFiles.StagingVariable] = index;
        }

        foreach (var (name, value) in variables)
        {
            _ = start.Environment.TryAdd(name, value);
        }

        string? refusal = Check($"resource {resource.Id}", start);
        if (refusal is null)
        {
            return FilesUpgrade.Obstacle(resource.Id, revision);
        }

        if (revision.Index is null)
        {
            return refusal;
        }

        return $"{refusal}\nThese are the files of the current revision, which the balancer loads after the upgrade. "
            + "Apply the correction first. If a file differs by node, name it in the meta attribute local-files";
    }

    /// <summary>Without a refusal, servers would see other source addresses after the upgrade.</summary>
    private static string? SpliceObstacle(IReadOnlyDictionary<string, string> variables, string state)
    {
        if (variables.GetValueOrDefault("BUOY_SPLICE") != "on")
        {
            return null;
        }

        var commands = Resources(state)
            .Where(static resource => resource.IsBuiltInFloatingIp && resource.Value("protection") is null)
            .Select(static resource => $"\n  crm resource param {resource.Id} set protection on").ToList();
        if (commands.Count == 0)
        {
            return null;
        }

        return "This version ignores BUOY_SPLICE=on, so connections would lose their protection. Set it on each "
            + $"floating IP, and then remove the variable from /etc/default/buoy:{string.Concat(commands)}";
    }

    private static string StateOf(RunningService daemon)
    {
        string state = daemon.Variables.GetValueOrDefault("BUOY_STATE") is { Length: > 0 } s ? s : "/var/lib/buoy";
        return Path.Combine(daemon.Directory, state);
    }

    /// <summary>Reads the resources from the disk, as the upgraded daemon will.</summary>
    private static IReadOnlyList<CibPrimitive> Resources(string state)
    {
        string cib = Path.Combine(state, "cib", "cib.xml");
        if (!File.Exists(cib))
        {
            return [];
        }

        return new CibResources(CibDocument.Parse(File.ReadAllText(cib)).Root).Primitives;
    }

    /// <summary>
    /// Returns the resource's configuration files, or none if HAProxy runs it. Missing files are skipped, because the
    /// node cannot run the resource before the upgrade either.
    /// </summary>
    private static IEnumerable<string> Files(CibPrimitive resource, RunningService daemon)
    {
        if (!Values(resource, "binpath").Any(path => path is null || IsBuoy(path, daemon)))
        {
            return [];
        }

        return Values(resource, "conffile").Select(static f => f ?? NodeFiles.Balancer).Where(Path.Exists);
    }

    private static bool IsBuoy(string path, RunningService daemon)
    {
        if (!File.Exists(path))
        {
            return false;
        }

        string target = File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? path;
        return target == daemon.Program || target == CurrentProgram.Path;
    }

    /// <summary>
    /// Returns each value that the parameter can have under its rules, or a single null if it is not set.
    /// </summary>
    private static IEnumerable<string?> Values(CibPrimitive resource, string name)
    {
        var all = resource.Values(name).ToList();
        return all.Take(all.TakeWhile(static v => v.HasRule).Count() + 1).Select(static v => v.Value).DefaultIfEmpty();
    }

    private static string? CheckBalancer(string owner, RunningService service, string[] arguments) =>
        Check(owner, StartInfoLike(service, ["balancer", "-c", .. arguments]));

    private static ProcessStartInfo StartInfoLike(RunningService service, string[] arguments)
    {
        var start = new ProcessStartInfo(CurrentProgram.Path, arguments) { WorkingDirectory = service.Directory };
        start.Environment.Clear();

        // These variables are left out, because they name the service's own descriptors and sockets.
        foreach (var variable in service.Variables
            .Where(static v => v.Key != "NOTIFY_SOCKET" && !v.Key.StartsWith("BUOY_", StringComparison.Ordinal)))
        {
            start.Environment[variable.Key] = variable.Value;
        }

        start.Environment[DamagedPemSetting.Variable] = DamagedPemSetting.Accept;
        return start;
    }

    /// <summary>systemd reads the unit's environment files and expands the variables, as for a start.</summary>
    private static ProcessStartInfo AsStoppedUnit() => new("systemd-run",
    [
        "--quiet", "--wait", "--pipe", "--collect", $"--property=Environment={Property(Unit, "Environment")}",
        .. Property(Unit, "EnvironmentFiles").Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static line => $"--property=EnvironmentFile=-{line.Split(" (ignore_errors=")[0]}"),
        $"--setenv={DamagedPemSetting.Variable}={DamagedPemSetting.Accept}",
        CurrentProgram.Path, "balancer", "-c", "-f", "$CONFIG", "$EXTRAOPTS",
    ]);

    /// <summary>Returns a property of a systemd unit, or an empty string on a machine without systemd.</summary>
    private static string Property(string unit, string name)
    {
        if (!Directory.Exists("/run/systemd/system"))
        {
            return "";
        }

        return RunToEnd(new ProcessStartInfo("systemctl", ["show", "--value", "--property", name, "--", unit]))
            .Output.Trim();
    }

    private static string? Check(string owner, ProcessStartInfo start)
    {
        if (RunToEnd(start) is (not 0, _, var errors))
        {
            return $"Buoy {ThisProgram.Version} refuses the configuration of {owner}:\n{errors.TrimEnd()}";
        }

        return null;
    }

    private static CommandResult RunToEnd(ProcessStartInfo start) =>
        ShortCommand.Run(start, Timeout.InfiniteTimeSpan, input: "");
}
