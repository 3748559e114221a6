using System.CommandLine;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Backups;

/// <summary><c>buoy backup</c>.</summary>
internal static class BackupCommand
{
    public const string StandardStream = "-";
    private const int OutputDescriptor = 1;

    public static Command Create()
    {
        var file = new Argument<string?>("file")
        {
            Description = "the archive, or - for standard output (default: buoy-backup-NODE-TIME.tar.gz)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var command = Describe("backup", "Writes one private archive with the resources, the keys, the configuration "
            + "and the files that it names. If scripts or local-files differ between the nodes, make one on each. "
            + ExitCodes, "backup buoy-backup.tar.gz");
        command.Add(file);
        command.SetAction(p => Run("backup", task => Write(task,
            p.GetValue(file) ?? $"buoy-backup-{HostName.Full}-{DateTime.Now:yyyyMMdd-HHmmss}.tar.gz")));
        return command;
    }

    private static void Write(DailyTask task, string path)
    {
        if (ProcessControl.EffectiveUser != 0 || !File.Exists(NodeFiles.Corosync)
            || NodeDescription.StoredCib() is not { } cib)
        {
            throw Refusal("run this as root, on a node of a cluster");
        }

        CheckTarget(path);
        bool isPiped = path == StandardStream;
        var target = isPiped ? FileIdentity.Of(OutputDescriptor) : FileIdentity.Of(path);
        var survey = new BackupSurvey(ThisProgram.StateDirectory, cib);

        // A new archive has no identity yet, and neither has a link whose target is missing.
        var items = survey.Files.Items.Where(i => target is null || FileIdentity.Of(i.Path) != target);
        var backup = new Backup([.. items], survey.Files.Packages) { Origin = BackupOrigin.OfThisNode() };
        if (isPiped)
        {
            Console.SetOut(Console.Error);
            Pipe(backup);
        }
        else
        {
            Save(backup, Path.GetFullPath(path));
        }

        survey.Warnings.AddRange(Offer(DifferingFiles));
        survey.Warnings.ForEach(static warning => Console.Error.WriteLine($"WARNING: {warning}"));
        int count = backup.Items.Count(static i => i.Content is not null);
        Console.WriteLine($"{(isPiped ? "The backup" : path)} has {count} files, with private keys. "
            + "Keep it on another machine");
        if (ControlPaths.IsPod && !isPiped)
        {
            Console.WriteLine("That file is in the container. To get one out: kubectl exec POD -- buoy backup - >FILE");
        }

        survey.Notes().ToList().ForEach(Console.WriteLine);
        foreach (var own in backup.NodeLocal.Items)
        {
            Console.WriteLine($"This node's own: {own.Path}");
        }

        if (backup.NodeLocal.Items.Count > 0)
        {
            Console.WriteLine("If another node has other versions of those, make a backup there too");
        }

        task.Finish(settles: false);
    }

    private static IEnumerable<string> DifferingFiles(DailyTask task) =>
        from difference in task.Daemon.Membership().Sharing?.Differences ?? []
        select $"{difference.File} differs between the nodes, and the backup has this node's. buoy diff shows how";

    private static void CheckTarget(string path)
    {
        if (path == "")
        {
            throw Refusal("the file's name is empty");
        }

        if (path == StandardStream && !Console.IsOutputRedirected)
        {
            throw Refusal("standard output is a terminal, expected a file or a pipe");
        }

        // An empty file may be overwritten, because mktemp creates one.
        bool isEmpty = FileIdentity.IsRegular(path) && new FileInfo(path) is { LinkTarget: null, Length: 0 };
        if (path != StandardStream && Path.Exists(path) && !isEmpty && !BackupArchive.IsBackup(path))
        {
            throw Refusal($"{path} exists, expected a new file, an earlier backup, or - for standard output");
        }
    }

    private static void Pipe(Backup backup)
    {
        using var bytes = new MemoryStream();
        BackupArchive.Write(bytes, backup);
        bytes.Position = 0;
        _ = BackupArchive.Read(bytes).Cib();

        // The console's own stream hides a broken pipe, and a FileStream would not move a file's shared offset.
        using var descriptor = new Microsoft.Win32.SafeHandles.SafeFileHandle(OutputDescriptor, ownsHandle: false);
        using var direct = new FileStream(descriptor, FileAccess.Write, bufferSize: 0);
        using var output = direct.CanSeek ? Console.OpenStandardOutput() : direct;
        bytes.WriteTo(output);
    }

    private static void Save(Backup backup, string path)
    {
        AtomicFile.Write(path, mode: AtomicFile.OwnerOnly, fill: file =>
        {
            BackupArchive.Write(file, backup);
            file.Flush(flushToDisk: true);
            using var written = File.Open(file.Name, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            _ = BackupArchive.Read(written).Cib();
        });
        DirectorySync.Sync(Path.GetDirectoryName(path)!);
    }
}
