using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Cib;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Replication;

namespace Buoy.Features.Apply.Trees;

/// <summary>
/// What a resource's balancer would load if this program's daemon started now. It changes nothing in the state
/// directory, which another release's daemon may be using.
/// </summary>
internal sealed class RevisionPreview : IDisposable
{
    private readonly DirectoryInfo _scratch = Directory.CreateTempSubdirectory("buoy-revision-");

    public RevisionPreview(string state, CibPrimitive balancer, string[] arguments)
    {
        var journal = ClusterJournal.ReadOnly(new ReplicaHub(0), Path.Combine(state, "journal"));
        var store = new FileStore(Path.Combine(state, "files"));
        var revision = new CommitLog(journal, balancer.Id, static node => $"{node}").Unadopted;
        if (revision?.Version is not { } version || !store.Has(version))
        {
            Index = ServedTrees.In(state).IndexOf(balancer.Id);
            return;
        }

        try
        {
            string directory = _scratch.FullName;
            var trees = new TreeStore(ServedTrees.In(directory), new FileStore(directory), directory);
            var local = new LocalFiles(balancer.Meta(LocalFiles.Attribute) ?? "", FilePaths.Parent(arguments[1]));
            var setup = new BalancerSetup(balancer.Id, [CurrentProgram.Path, "balancer"], arguments, "");
            TreeBuilder NewBuilder() => new(setup, local, trees, new(directory));
            var files = store.Open(version);
            var tree = trees.Save(balancer.Id, EarlierStore.Lay(NewBuilder(), files));
            trees.Pointers[balancer.Id] = new ServedPointer(0, tree.Name);
            Index = trees.Pointers.IndexOf(balancer.Id);
            Earlier = (NewBuilder(), files);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException)
        {
            // The daemon would fail in the same way, and its balancer would load the disk.
        }
    }

    /// <summary>The index of a tree. Null if the balancer would load the disk.</summary>
    public string? Index { get; }

    /// <summary>
    /// The last revision of a release without commits, and a builder that serves it. Null once a node has adopted it.
    /// </summary>
    public (TreeBuilder Builder, FileSet Files)? Earlier { get; }

    public void Dispose() => _scratch.Delete(recursive: true);
}
