using System.ComponentModel;
using System.Diagnostics;
using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Cib;
using Buoy.Cluster.Migrations;
using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Trees;
using Buoy.Features.Draining;
using Buoy.Features.Floor;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Shell.Terminal;

namespace Buoy.Features.Check;

/// <summary>
/// <c>buoy check --upgrade</c>: does this program accept the files of the running services? Each file is checked with
/// its service's arguments, directory and environment, since all three decide what it means. And no process may be
/// too old to run beside this program.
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
            return refusals.Count == 0 ? 0 : 1;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CibException or Win32Exception)
        {
            error.WriteLine($"buoy check: cannot check the files of the running services: {e.Message}");
            return 1;
        }
    }

    private static IEnumerable<string?> Refusals()
    {
        var balancer = BalancerUnit.IsHandle() ? null : RunningService.Of(Property(Unit, "MainPID"));
        yield return OlderRelease.OnThisNode(balancer?.Pid) ?? OlderRelease.OnOtherNodes();
        if (balancer is not null)
        {
            yield return CheckBalancer(
                Unit, balancer, [.. balancer.Arguments.SkipWhile(static a => !a.StartsWith('-'))]);
        }

        string pidFile = Path.Combine(ControlPaths.RunDirectory, "cluster.pid");
        var daemon = File.Exists(pidFile) ? RunningService.Of(File.ReadAllText(pidFile)) : null;
        if (daemon is { Arguments: ["cluster", ..] })
        {
            // With --engine corosync, corosync.conf belongs to Corosync, and the daemon starts whatever it has.
            if (!daemon.Arguments.Any(static a => a is "corosync" or "--engine=corosync"))
            {
                yield return Check("the cluster daemon", StartInfoLike(daemon, [.. daemon.Arguments, "--test"]));
            }
        }
        else if (Directory.Exists(Path.Combine(ThisProgram.StateDirectory, "cib")))
        {
            daemon = StoppedDaemon();
        }
        else
        {
            yield break;
        }

        yield return StateMigrations.Refusal(StateOf(daemon));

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
            return daemon.Pid == 0 ? EditsOfAStoppedNode(resource.Id, revision) : null;
        }

        if (revision.Index is null)
        {
            return refusal;
        }

        return $"{refusal}\nThese are the files of the current revision, which the balancer loads after the upgrade. "
            + "Apply the correction first. If a file differs by node, name it in the meta attribute local-files";
    }

    /// <summary>
    /// A release without commits has served its disk, and the migration of its store begins with its last revision.
    /// </summary>
    private static string? EditsOfAStoppedNode(string resource, RevisionPreview preview)
    {
        if (preview.Earlier is not { } earlier || DiskEdits.Find(earlier.Builder) is not [_, ..] edits)
        {
            return null;
        }

        return $"After the upgrade {resource} would load its last revision, and not the changes of "
            + $"{ApplyTexts.Name(edits.ConvertAll(static edit => edit.Path))}. Only a running daemon knows whether "
            + $"those have served.\nStart the previous version, and upgrade to {SupportedReleases.Oldest} first.";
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
