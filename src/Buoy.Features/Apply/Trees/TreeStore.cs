using System.Collections.Concurrent;
using Buoy.Agents.Balancer;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply.Trees;

/// <summary>A tree with the name under which it is stored.</summary>
internal sealed record StoredTree(string Name, FileTree Files);

/// <summary>
/// This node's trees: the one in use, the way back, and those of commits under way. Their contents lie with those of
/// the revisions. Only <see cref="Known"/> and <see cref="Pointers"/> are for the loop; the rest waits for the disk.
/// </summary>
internal sealed class TreeStore(ServedTrees pointers, FileStore store, string runDirectory)
{
    private const int NameLength = 32, MaxSpare = 4, MaxSingleFlushes = 20;

    /// <summary>A tree that nothing names stays so long, because its commit may be under way.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMinutes(5);

    private readonly ConcurrentDictionary<(string Resource, string Name), StoredTree> _known = [];

    public ServedTrees Pointers => pointers;

    /// <summary>Returns a tree that this daemon has read or written, or null.</summary>
    public StoredTree? Known(string resource, string? name) =>
        name is null ? null : _known.GetValueOrDefault((resource, name));

    /// <summary>Returns null if the tree is gone or damaged, or lacks a content.</summary>
    public StoredTree? Find(string resource, string? name)
    {
        if (name is null || !File.Exists(pointers.IndexOf(resource, name)))
        {
            return null;
        }

        return Known(resource, name) ?? Read(resource, name);
    }

    /// <summary>Returns what this node's balancers load, or null if they load the disk.</summary>
    public StoredTree? Served(string resource) => Find(resource, pointers[resource]?.Tree);

    public IEnumerable<StoredTree> All(string resource) =>
        Indexes(resource).Select(index => Find(resource, NameOf(index))).OfType<StoredTree>();

    /// <summary>Returns the entry for a file with this content. The content is stored unless it is known.</summary>
    public TreeEntry Add(ReadOnlyMemory<byte> content, long changedAt)
    {
        string digest = store.AddContent(content);
        return new(TreeKind.File, digest)
        {
            Checksum = FileList.Checksum(Path.Combine(store.Contents, digest)),
            ChangedAt = changedAt,
        };
    }

    public byte[] ContentOf(TreeEntry entry) => File.ReadAllBytes(Path.Combine(store.Contents, entry.Source));

    /// <summary>Writes an index that only the next check or candidate needs, and returns its path.</summary>
    public string Scratch(FileTree tree)
    {
        string index = Path.Combine(runDirectory, "files" + ServedTrees.IndexEnd);
        byte[] bytes = (tree with { Contents = store.Contents }).ToBytes(index);
        AtomicFile.Write(index, file => file.Write(bytes), AtomicFile.OwnerOnly);
        return index;
    }

    /// <summary>When this returns, the tree and its contents outlast a power cut.</summary>
    public StoredTree Save(string resource, FileTree tree)
    {
        tree = tree with { Contents = store.Contents };
        byte[] bytes = tree.ToBytes(pointers.IndexOf(resource, ""));
        var saved = new StoredTree(FileStore.VersionOf(bytes)[..NameLength], tree);
        string index = pointers.IndexOf(resource, saved.Name);
        if (File.Exists(index))
        {
            File.SetLastWriteTimeUtc(index, DateTime.UtcNow);
        }
        else
        {
            store.CreateDirectory();
            Directory.CreateDirectory(pointers.DirectoryOf(resource), FilePermissions.UserBits);
            Flush(tree.ChangedSince(Served(resource)?.Files ?? FileTree.Empty).Select(path => tree[path]));
            AtomicFile.Write(index, file => file.Write(bytes), AtomicFile.OwnerOnly, flush: true);
            DirectorySync.Sync(pointers.DirectoryOf(resource));
        }

        _known[(resource, saved.Name)] = saved;
        return saved;
    }

    /// <summary>Removes the trees that nothing needs, and returns the contents of the others.</summary>
    /// <param name="named">The trees that commits name.</param>
    public HashSet<string> Prune(IReadOnlySet<string> named)
    {
        HashSet<string> contents = [];
        foreach (string resource in pointers.Stored())
        {
            var spare = Indexes(resource)
                .Where(index => !named.Contains(NameOf(index)) && NameOf(index) != pointers[resource]?.Tree)
                .OrderByDescending(File.GetLastWriteTimeUtc).ToList();
            var recent = spare.Take(MaxSpare).Where(static i => DateTime.UtcNow - File.GetLastWriteTimeUtc(i) < Grace);
            foreach (string index in spare.Except(recent).ToList())
            {
                _known.TryRemove((resource, NameOf(index)), out _);
                File.Delete(index);
            }

            contents.UnionWith(All(resource).SelectMany(static tree => tree.Files.Entries.Values, (_, e) => e.Source));
        }

        return contents;
    }

    /// <summary>The resource's next start is a first one.</summary>
    public void Drop(string resource)
    {
        pointers[resource] = null;
        pointers.Flush(resource);
        _known.Keys.Where(key => key.Resource == resource).ToList().ForEach(key => _known.TryRemove(key, out _));
        if (Directory.Exists(pointers.DirectoryOf(resource)))
        {
            Directory.Delete(pointers.DirectoryOf(resource), recursive: true);
        }
    }

    private static string NameOf(string index) => Path.GetFileNameWithoutExtension(index);

    private string[] Indexes(string resource) => Directory.Exists(pointers.DirectoryOf(resource))
        ? Directory.GetFiles(pointers.DirectoryOf(resource), "*" + ServedTrees.IndexEnd) : [];

    private StoredTree? Read(string resource, string name)
    {
        try
        {
            var tree = FileTree.Read(pointers.IndexOf(resource, name));
            var files = tree.Entries.Where(static entry => entry.Value.Kind == TreeKind.File);
            if (!files.All(file => File.Exists(tree.SourceOf(file.Key))))
            {
                return null;
            }

            return _known[(resource, name)] = new(name, tree);
        }
        catch (IOException)
        {
            return null;
        }
    }

    private void Flush(IEnumerable<TreeEntry?> entries)
    {
        var sources = entries.Where(static e => e?.Kind == TreeKind.File).Select(static e => e!.Source).ToList();
        if (sources.Count > MaxSingleFlushes)
        {
            DirectorySync.SyncFileSystem(store.Contents);
            return;
        }

        // fsync(2) takes any descriptor of a file.
        sources.ForEach(source => DirectorySync.Sync(Path.Combine(store.Contents, source)));
        if (sources.Count > 0)
        {
            DirectorySync.Sync(store.Contents);
        }
    }
}
