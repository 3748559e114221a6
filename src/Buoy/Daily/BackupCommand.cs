using System.CommandLine;
using System.Text;
using Buoy.Cluster.Evidence;
using Buoy.Composition;
using Buoy.Install;
using Buoy.Linux;
using Buoy.Membership.Configuration;
using Buoy.Setup;
using static Buoy.Daily.DailyTask;

namespace Buoy.Daily;

/// <summary><c>buoy backup</c> and <c>buoy restore</c>.</summary>
internal static class BackupCommand
{
    public static Command Backup()
    {
        var file = new Argument<string?>("file")
        {
            Description = "the archive (default: buoy-backup-NODE-TIME.tar.gz)", Arity = ArgumentArity.ZeroOrOne,
        };
        var command = Describe("backup", "Writes one private archive with the resources, the keys, the configuration "
            + $"and the files that it names. One node's backup restores all. {ExitCodes}", "backup buoy-backup.tar.gz");
        command.Add(file);
        command.SetAction(p => Run("backup", task => Write(task,
            p.GetValue(file) ?? $"buoy-backup-{HostName.Full}-{DateTime.Now:yyyyMMdd-HHmmss}.tar.gz")));
        return command;
    }

    public static Command Restore()
    {
        var file = new Argument<string>("file") { Description = "an archive of buoy backup" };
        var force = Force("also on a machine that is a node already, or has another address");
        var command = Describe("restore", "Makes a new machine a node again, and starts it. Run it on each node after "
            + $"all were lost. If one still runs, use buoy invite there. {ExitCodes}", "restore buoy-backup.tar.gz");
        command.Add(file);
        command.Add(force);
        var print = new Option<bool>("--print-cib") { Description = "only print the backup's CIB" };
        command.Add(print);
        command.SetAction(p => p.GetValue(print) ? Run("restore", _ => PrintCib(p.GetValue(file)!))
            : Run("restore", task => Restore(task, p.GetValue(file)!, p.GetValue(force))));
        return command;
    }

    private static List<BackupItem> Read(string path)
    {
        using var file = File.OpenRead(path);
        var items = BackupArchive.Read(file);
        string? missing = Array.Find([NodeFiles.Corosync, "/cib.xml"],
            name => !items.Exists(i => i.Path.EndsWith(name, StringComparison.Ordinal)));
        return missing is null ? items
            : throw new FormatException($"{path} is no backup of Buoy: it has no {Path.GetFileName(missing)}");
    }

    private static void PrintCib(string path) => Console.Write(Encoding.UTF8.GetString(
        Read(path).Last(static i => Path.GetFileName(i.Path) == "cib.xml").Content ?? []));

    private static void Write(DailyTask task, string path)
    {
        if (ProcessControl.EffectiveUser != 0 || !File.Exists(NodeFiles.Corosync))
        {
            throw Refusal("run this as root, on a node of a cluster");
        }

        if (Path.Exists(path) && (Directory.Exists(path) || Path.GetExtension(path) is not (".gz" or ".tgz")))
        {
            throw Refusal($"{path} exists, expected a new file or an earlier NAME.tar.gz");
        }

        var files = BackupFiles.Of(ClusterCommand.StateDirectory);
        var items = files.Items.Where(i => i.Path != Path.GetFullPath(path)).ToList();
        AtomicFile.Write(path, file => BackupArchive.Write(file, items), AtomicFile.OwnerOnly, flush: true);
        files.Warnings.ForEach(static warning => Console.Error.WriteLine($"WARNING: {warning}"));
        Console.WriteLine($"{path} has {Read(path).Count(static i => i.Content is not null)} files, with private keys. "
            + "Keep it on another machine");
        task.Finish(settles: false);
    }

    private static void Restore(DailyTask task, string path, bool force)
    {
        var items = ProcessControl.EffectiveUser == 0 ? Read(path) : throw Refusal("only root can write /etc");

        // The key and corosync.conf come last, so a machine that has both has all, and a second run can tell.
        var last = items.FindAll(static i => i.Path is NodeFiles.Key or NodeFiles.Corosync);
        bool IsThere(BackupItem item) => item.Content is null ? Path.Exists(item.Path) : !Differs(item);
        if (!force && last.TrueForAll(IsThere) && File.Exists($"{ClusterCommand.StateDirectory}/cib/cib.xml"))
        {
            Console.Error.WriteLine("WARNING: this machine is a node of that cluster already, so no file was changed. "
                + "To replace its files: --force");
        }
        else
        {
            bool hasOtherKey = File.Exists(NodeFiles.Key) && !last.Exists(i => i.Path == NodeFiles.Key && IsThere(i));
            string? obstacle = hasOtherKey || Control.ControlClient.Absence() is null
                ? "this machine belongs to a cluster, and a restore would stop its daemon" : OtherAddress(last);
            if (obstacle is not null && !force)
            {
                throw Refusal($"{obstacle}. To go on all the same: --force");
            }

            task.HasBegun = true;
            Unpack([.. items.Except(last), .. last]);
        }

        task.HasBegun = true;
        if (!ClusterStart.Service("restore"))
        {
            throw Refusal("the daemon does not start; journalctl -u buoy says why");
        }

        task.Finish(settles: MachineSetup.HasSystemd);
    }

    private static bool Differs(BackupItem item) =>
        !File.Exists(item.Path) || !File.ReadAllBytes(item.Path).AsSpan().SequenceEqual(item.Content);

    private static string? OtherAddress(List<BackupItem> items)
    {
        if (items.Find(static i => i.Path == NodeFiles.Corosync)?.Content is not { } text)
        {
            return null;
        }

        try
        {
            var listed = CorosyncConfig.Parse(Encoding.UTF8.GetString(text), NodeFiles.Corosync).Nodes
                .Select(static n => n.Addresses[0]).ToList();
            return listed.Count > 0 && listed.SelectMany(ExistingCluster.Resolve).All(LocalAddress.IsMissing)
                ? $"this machine has none of the nodes' addresses, which are {string.Join(", ", listed)}" : null;
        }
        catch (CorosyncConfigException e)
        {
            return $"in the backup, {e.Message}";
        }
    }

    private static void Unpack(List<BackupItem> items)
    {
        if (FormerCluster.SetAside("restore") is { } left)
        {
            throw Refusal(left);
        }

        string aside = $"{ClusterCommand.StateDirectory}/before-restore-{DateTime.Now:yyyyMMdd-HHmmss}";
        bool hasOwnVariables = UnitVariables.Read([NodeFiles.BalancerVariables]).Count > 0;
        if (items.Find(static i => i.Path == NodeFiles.BalancerVariables) is { } variables && Differs(variables))
        {
            // They hold what differs between the nodes, such as a node's own address.
            Console.Error.WriteLine($"WARNING: {variables.Path} " + (hasOwnVariables
                ? "has this machine's own variables, and stays. For the backup's, delete it and use --force"
                : "is that of the node that made the backup. Correct the values that differ here"));
            items.RemoveAll(i => hasOwnVariables && i == variables);
        }

        foreach (var item in items)
        {
            bool isPlainFile = new FileInfo(item.Path) is { Exists: true, LinkTarget: null };
            if (isPlainFile && Differs(item))
            {
                NodeFiles.Write(aside + item.Path, File.ReadAllBytes(item.Path), NodeFiles.Secret);
            }

            Put(item);
        }

        Console.WriteLine($"restored {items.Count(static i => i.Content is not null)} files"
            + (Path.Exists(aside) ? $", and kept those that they replace in {aside}" : ""));
        var own = ExistingCluster.Find().NodeAddresses.FirstOrDefault(static a => !LocalAddress.IsMissing(a));
        if (own is not null && items.Exists(static i => i.Path == BirdFile.Path) && BirdFile.For(own) is { } bird)
        {
            File.Delete(BirdFile.Path);
            _ = BirdFile.Install("restore", bird);
        }

        if (OwnService.Units is [_, ..] units)
        {
            _ = OwnService.Install("restore", units);
        }
    }

    private static void Put(BackupItem item)
    {
        var permissions = item.Permissions.OnThisMachine();
        if (item.Content is not null)
        {
            NodeFiles.Write(item.Path, item.Content, NodeFiles.Secret);
            permissions.SetOn(item.Path);
        }
        else if (item.Link is not null)
        {
            // A package may have made an empty directory where the backup has a link.
            if (new DirectoryInfo(item.Path) is { Exists: true, LinkTarget: null })
            {
                Directory.Move(item.Path, $"{item.Path}.before-restore");
            }

            Directory.CreateDirectory(Path.GetDirectoryName(item.Path)!);
            File.Delete(item.Path);
            File.CreateSymbolicLink(item.Path, item.Link);
        }
        else if (!Directory.Exists(item.Path) || !permissions.Mode.HasFlag(UnixFileMode.OtherExecute))
        {
            // A directory that exists keeps its mode, unless it has protected keys.
            Directory.CreateDirectory(item.Path);
            permissions.SetOn(item.Path);
        }
    }
}
