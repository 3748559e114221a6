using System.Collections.Concurrent;
using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Apply.Trees;
using Buoy.Features.Floor;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Features.Apply;

/// <summary>The parts of the daemon that the commits and revisions of all resources work with.</summary>
internal sealed record ApplyServices(
    EventLoop Loop, BalancerContext Context, IBalancerSupervision Agent, ClusterJournal Journal, FileWorker Worker,
    FileStore Store, FileExchange Exchange)
{
    private readonly ConcurrentDictionary<string, DiskNotes> _notes = [];
    private readonly Dictionary<string, CommitLog> _logs = [];

    public required TreeStore Trees { get; init; }

    public required FileTools Tools { get; init; }

    public required Func<uint, string> NameOf { get; init; }

    public required Func<BalancerSetup?, LocalFiles> LocalFilesOf { get; init; }

    /// <summary>Returns the files and directories in which a commit may write on this node.</summary>
    public required Func<List<string>> Writable { get; init; }

    public required Action<string> Warn { get; init; }

    /// <summary>Logs what happens to a file on the disk. Any thread may call it.</summary>
    public required Action<string> LogWrite { get; init; }

    /// <summary>The hub learns this only with its first message, which a node that is alone never gets.</summary>
    public required Func<bool> IsRingEncrypted { get; init; }

    /// <summary>Removes from the store what nothing names any more.</summary>
    public required Action Prune { get; init; }

    /// <summary>A pod gets its files from outside, so each of its starts is a first one.</summary>
    public required bool StartsFromDisk { get; init; }

    public ReplicaHub Hub => Context.Hub;

    public string Self => NameOf(Hub.Self);

    /// <summary>The ids of the online nodes that share their files.</summary>
    public IEnumerable<uint> Online => Hub.Peers.Append(Hub.Self).Order();

    public bool IsStarted(BalancerSetup setup) => Agent.RoleOf(setup.Resource) == BalancerRole.Started;

    public CommitLog LogOf(string name) => _logs.GetValueOrDefault(name) ?? (_logs[name] = new(Journal, name, NameOf));

    /// <summary>For the worker.</summary>
    public DiskNotes NotesOf(string name) => _notes.GetOrAdd(name, _ => new(Trees.Pointers.DirectoryOf(name)));

    /// <summary>For the worker: a renamed resource goes on with what it has served on this node.</summary>
    public void CopyTree(string name, string newName)
    {
        var pointers = Trees.Pointers;
        if (pointers[newName] is not null || pointers[name] is not { } pointer || Trees.Served(name) is not { } served)
        {
            return;
        }

        var copy = Trees.Save(newName, served.Files);
        NotesOf(name).CopyTo(NotesOf(newName));
        pointers[newName] = pointer with { Tree = copy.Name };
        pointers.Flush(newName);
    }

    /// <summary>For the worker: the resource's next start is a first one.</summary>
    public void DropTrees(string name)
    {
        Trees.Drop(name);
        _notes.TryRemove(name, out _);
    }

    /// <summary>Reads on the loop what the worker needs for a builder.</summary>
    public Func<TreeBuilder> Builder(BalancerSetup setup)
    {
        var local = LocalFilesOf(setup);
        return () => new TreeBuilder(setup, local, Trees, Tools);
    }

    /// <summary>Reads on the loop what the worker needs to write a version to the disk.</summary>
    public Func<FileSet, FileInstaller> Installer(BalancerSetup? setup)
    {
        var writable = Writable();
        var local = LocalFilesOf(setup);
        return set => new FileInstaller(set, writable, local, Store, Tools) { Log = LogWrite };
    }
}
