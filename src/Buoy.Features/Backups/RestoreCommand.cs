using System.CommandLine;
using System.Text;
using System.Xml.Linq;
using Buoy.Cluster.Migrations;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Features.Setup;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Service;
using Buoy.Service.Verdicts;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Backups;

/// <summary><c>buoy restore</c>.</summary>
internal static class RestoreCommand
{
    public static Command Create()
    {
        var file = new Argument<string>("file") { Description = "an archive of buoy backup, or - for standard input" };
        var force = Force("also on a machine that has another address or lacks a package, and on a node, whose "
            + "scripts and local-files it replaces");
        var command = Describe("restore", "Makes a new machine a node again, and starts it. Run it on each node after "
            + $"all were lost. If one still runs, use buoy invite there. {ExitCodes}", "restore buoy-backup.tar.gz");
        command.Add(file);
        command.Add(force);
        var print = new Option<bool>("--print-cib") { Description = "only print the backup's CIB" };
        command.Add(print);
        command.SetAction(p =>
        {
            if (p.GetValue(print))
            {
                return Run("restore", _ => PrintCib(p.GetValue(file)!));
            }

            return Run("restore", task => Restore(task, p.GetValue(file)!, p.GetValue(force)));
        });
        return command;
    }

    private static Backup Read(string path)
    {
        if (path == "" || Directory.Exists(path))
        {
            throw Refusal($"'{path}' is no file, expected an archive of buoy backup");
        }

        using var file = path == BackupCommand.StandardStream ? Console.OpenStandardInput() : InputFile.OpenRead(path);
        return BackupArchive.Read(file);
    }

    private static void PrintCib(string path) =>
        Console.Write(Encoding.UTF8.GetString(Read(path).CibFile.Content ?? []));

    private static void Warn(string text) => Console.Error.WriteLine($"WARNING: {text}");

    private static void Restore(DailyTask task, string path, bool force)
    {
        if (ControlPaths.IsPod && ControlClient.Absence() is null)
        {
            throw Refusal("a pod's files come from its manifest. For the backup's resources, pass the output of buoy "
                + "restore --print-cib to: buoy cibadmin --replace --scope configuration --xml-pipe");
        }

        if (ProcessControl.EffectiveUser != 0)
        {
            throw Refusal("only root can write /etc");
        }

        var backup = Read(path);
        if (backup.Format is { } format && StateMigrations.Refusal("the backup", format) is { } tooNew)
        {
            throw Refusal(tooNew);
        }

        var cib = backup.Cib();
        backup = KeylessBackup.WithKey(backup, Warn);
        var guards = new RestoreGuards(backup, path, task.Daemon);

        // The key and corosync.conf are written last, so a second run knows that a machine with both has all files.
        var last = new[] { NodeFiles.Key, NodeFiles.Corosync }.Select(backup.Find).OfType<BackupItem>().ToList();
        var kept = KeptFiles(backup, force);
        var plan = new RestorePlan(backup.Items.Except(last).Except(kept).Concat(last)
            .Where(static i => i.Path != NodeFiles.BalancerVariables || !HasOwnVariables()));
        if (!force && last.TrueForAll(RestorePlan.IsThere) && NodeDescription.StoredCib() is { } stored)
        {
            List<string> changes = NodeDescription.Digest(stored) == NodeDescription.Digest(cib) ? [] : ["the CIB"];
            changes.AddRange(plan.Changes.Where(IsSameAfterRestore));
            if (changes.Count > 0)
            {
                throw Refusal("this machine is a node of that cluster already, and differs from the backup in "
                    + $"{RestoreGuards.Few(changes)}. Nothing was changed.\n{UndoAdvice.For(backup, path, changes)}");
            }

            Warn("this machine is a node of that cluster already, so no file was changed. "
                + "To replace its files: --force");
        }
        else
        {
            if (!force && guards.Doubt() is { } doubt)
            {
                throw Refusal($"{doubt}. To go on all the same: --force");
            }

            if (guards.Obstacle() is { } obstacle)
            {
                throw Refusal(obstacle);
            }

            task.HasBegun = true;
            var warnings = OwnFileWarnings(backup, kept);
            Unpack(backup, plan, cib);
            warnings.ForEach(Warn);
            AdaptToThisMachine(backup);
            WarnOfErrors(cib);
        }

        task.HasBegun = true;
        if (!ClusterStart.Service("restore"))
        {
            throw Refusal("the daemon does not start; journalctl -u buoy says why");
        }

        task.Finish(settles: MachineSetup.HasSystemd);
        if (ControlClient.Absence() is null && ServiceFailure(task.ReadOverview()) is { } failure)
        {
            throw Refusal(failure);
        }
    }

    /// <summary>
    /// Returns why the service fails on this node, or null. Two cases do not count: a node that waits for quorum has
    /// started nothing, and servers that do not respond may still be under repair themselves.
    /// </summary>
    internal static string? ServiceFailure(ClusterOverview o)
    {
        if (!o.View.Status.HasQuorum)
        {
            return null;
        }

        string node = o.Facts.Membership.NodeName;
        var impairments = from impairment in o.Model.Impairments
                    where impairment.Node == node && impairment.Kind is NodeImpairment.Start or NodeImpairment.Service
                    where !impairment.IsPresumed || MachineFindings.ShouldRunService(o, node)
                    select impairment.Reason;
        var units = from finding in MachineFindings.StoppedServices(o, node)
                    where finding.Impact == Impact.Outage
                    select finding.Title;
        var failures = from failure in o.View.Failures
                       where failure.Node == node && failure.Task == "start"
                       select $"{failure.Resource} does not start. {failure.ExitReason}".TrimEnd();
        string? reason = impairments.Concat(failures).Concat(units).FirstOrDefault()?.TrimEnd('.');
        if (reason is null)
        {
            return null;
        }

        return $"the files are in place, but the service fails on {node}: {reason}. buoy status says what to do";
    }

    /// <summary>
    /// Returns the node-local files that stay as this machine has them, because another node made the backup. If the
    /// backup does not name its node, <c>--force</c> decides. On a machine that is a
    /// node already, <c>--force</c> asks for the whole backup.
    /// </summary>
    private static List<BackupItem> KeptFiles(Backup backup, bool force)
    {
        bool isOwnBackup = backup.Origin?.IsThisMachine() ?? force;
        bool replacesNode = force && NodeDescription.StoredCib() is not null;
        return isOwnBackup || replacesNode ? [] : backup.NodeLocal.DifferingHere();
    }

    private static List<string> OwnFileWarnings(Backup backup, List<BackupItem> kept)
    {
        if (backup.Origin?.IsThisMachine() == true)
        {
            return [];
        }

        string origin = backup.Origin?.Name ?? "the node that made the backup";
        var written = backup.NodeLocal.Items.Except(kept).Where(static item => !RestorePlan.IsThere(item));
        return
        [
            .. kept.Select(item => $"{item.Path} stays as this machine has it. The backup has that of {origin}"),
            .. written.Select(item => $"{item.Path} is now that of {origin}. Correct what must differ on this node"),
        ];
    }

    /// <summary>
    /// Returns whether this machine sets balancer variables. They hold values that differ between the nodes, such as a
    /// node's own address.
    /// </summary>
    private static bool HasOwnVariables() => UnitVariables.Read([NodeFiles.BalancerVariables]).Count > 0;

    /// <summary>State and logs change as soon as the node runs, and BIRD's file is made for each node.</summary>
    private static bool IsSameAfterRestore(string path) => path != BirdFile.Path && !LinkPath.IsWithin(path, "/var")
        && !LinkPath.IsWithin(path, LinkPath.Resolve(ThisProgram.StateDirectory));

    private static void Unpack(Backup backup, RestorePlan plan, XElement cib)
    {
        bool wasNode = NodeDescription.StoredCib() is not null;
        if (FormerCluster.SetAside("restore") is { } left)
        {
            throw Refusal(left);
        }

        if (backup.Find(NodeFiles.BalancerVariables) is { } variables && !RestorePlan.IsThere(variables))
        {
            if (HasOwnVariables())
            {
                Warn($"{variables.Path} "
                    + "has this machine's own variables, and stays. For the backup's, delete it and use --force");
            }
            else
            {
                Warn($"{variables.Path} is that of the node that made the backup. Correct the values that differ here");
            }
        }

        string aside = $"{ThisProgram.StateDirectory}/before-restore-{DateTime.Now:yyyyMMdd-HHmmss}";
        plan.Run(aside, Warn);
        if (wasNode)
        {
            foreach (string later in LaterFiles(backup, cib))
            {
                NodeFiles.Write(aside + later, File.ReadAllBytes(later), NodeFiles.Secret);
                File.Delete(later);
                Warn($"the balancer would load {later}, which the backup lacks. It is now in {aside}");
            }
        }

        Console.WriteLine($"restored {backup.Items.Count(static i => i.Content is not null)} files"
            + (Path.Exists(aside) ? $", and kept those that they replace in {aside}" : ""));
        if (wasNode)
        {
            Console.WriteLine("Restore each other node before its daemon starts, or it brings the later changes back");
        }
    }

    /// <summary>
    /// Returns the files that are not in the backup but would be loaded, because they are in a directory under
    /// /etc/haproxy that the balancer reads completely.
    /// </summary>
    private static List<string> LaterFiles(Backup backup, XElement cib)
    {
        var read = NamedPaths.Balancers(cib).SelectMany(static f => NamedPaths.OfBalancer(f).Read.Paths).ToHashSet();
        var later = read.Where(path => read.Contains(Path.GetDirectoryName(path) ?? "") && FileIdentity.IsRegular(path)
            && LinkPath.IsWithin(LinkPath.Resolve(path), "/etc/haproxy") && backup.Find(path) is null).ToList();
        if (backup.Origin?.IsThisMachine() == false)
        {
            later.RemoveAll(backup.NodeLocal.IsLocal);
        }

        return [.. later.Except(PackageDatabase.Find(later).Keys)];
    }

    /// <summary>
    /// Names the lines of the restored files that an apply or a reload would refuse. They do not end the restore,
    /// because the balancer may still start with them.
    /// </summary>
    private static void WarnOfErrors(XElement cib)
    {
        foreach (var files in NamedPaths.Balancers(cib).Where(static files => files.TrueForAll(Path.Exists)))
        {
            if (Check.CheckCommand.ErrorsOfBalancer(files) is [_, ..] errors)
            {
                Warn($"this version refuses {files[0]}. Correct it before the next apply or reload:\n"
                    + string.Join('\n', errors));
            }
        }
    }

    private static void AdaptToThisMachine(Backup backup)
    {
        var own = ExistingCluster.Find().NodeAddresses.FirstOrDefault(static a => !LocalAddress.IsMissing(a));
        if (own is not null && backup.Find(BirdFile.Path) is not null && BirdFile.For(own) is { } bird)
        {
            File.Delete(BirdFile.Path);
            _ = BirdFile.Install("restore", bird);
        }

        if (ExternalService.Units is [_, ..] units)
        {
            _ = ExternalService.Install("restore", units);
        }
    }
}
