using Buoy.Agents;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Linux.Files;
using Buoy.Replication;

namespace Buoy.Features.Apply.Trees;

/// <summary>The balancer's check has refused some files.</summary>
internal sealed class InvalidFilesException(string message) : IOException(message)
{
    /// <summary>The files that the check has looked for on the disk in vain. It may not need all of them.</summary>
    public IReadOnlyList<string> Missing { get; init; } = [];
}

/// <summary>What a node keeps of its own when it takes a version.</summary>
/// <param name="KeepsOwn">
/// Whether a file stays that differs from the version, and that nobody has declared local.
/// </param>
internal sealed record OwnFileRules(Func<string, TreeEntry, bool> KeepsOwn)
{
    public static OwnFileRules KeepAll { get; } = new(static (_, entry) => entry.IsOwn);

    public static OwnFileRules KeepDeclared { get; } = new(static (_, _) => false);

    /// <summary>The files of <see cref="LocalFiles"/> come from the disk, and not from the present tree.</summary>
    public bool ReadsLocal { get; init; }

    /// <summary>Further files that come from the disk if it has them.</summary>
    public IReadOnlyCollection<string> FromDisk { get; init; } = [];

    /// <summary>A key that has not come is an error. Otherwise the node keeps the one that it has.</summary>
    public bool NeedsKeys { get; init; }

    /// <summary>When the version was committed, if not now. Runtime commands since then must not lose to it.</summary>
    public long? CommittedAt { get; init; }
}

/// <summary>
/// Makes this node's trees of one resource. Which files a tree has is asked of the balancer's loader, so a tree has all
/// that a start reads, and nothing else. For <see cref="FileWorker"/>'s thread; throws <see cref="IOException"/>.
/// </summary>
internal sealed class TreeBuilder(BalancerSetup setup, LocalFiles local, TreeStore trees, FileTools tools)
{
    private readonly long _now = Journal.StampOf(DateTimeOffset.UtcNow);

    public BalancerSetup Setup => setup;

    public LocalFiles Local => local;

    public TreeStore Trees => trees;

    /// <summary>Null if this node's balancers load the disk.</summary>
    public StoredTree? Served { get; } = trees.Served(setup.Name);

    /// <summary>The files whose new keys have not come, because the ring is not encrypted.</summary>
    public List<string> KeptKeys { get; } = [];

    public bool IsConfiguration(string path) => setup.Configuration
        .Any(given => given == path || (given == FilePaths.Parent(path) && Path.GetExtension(path) == ".cfg"));

    /// <summary>Runs the check of a start with these files over the disk.</summary>
    public CheckResult Check(FileTree overlay, CheckTerms terms)
    {
        string? served = Served is null ? null : trees.Pointers.IndexOf(setup.Name, Served.Name);
        return tools.CheckStart(setup, trees.Scratch(overlay), served, terms);
    }

    /// <summary>Returns what the loader reads with these files over the disk, and the lines of its check.</summary>
    public (FileTree Tree, string[] Lines) Load(FileTree overlay, CheckTerms terms)
    {
        var result = Check(overlay, terms);

        // A directory of certificates may have one of ACME, which the first check could not find there.
        var hidden = result.Files.Live.Where(path => overlay[path]?.Kind != TreeKind.Live
            && overlay[FilePaths.Parent(path)]?.Kind == TreeKind.Directory).ToList();
        if (hidden.Count > 0)
        {
            var entries = overlay.Entries.ToDictionary();
            hidden.ForEach(path => entries[path] = new(TreeKind.Live));
            overlay = new(entries);
            result = Check(overlay, terms);
        }

        if (result.Problem is { } problem)
        {
            var onDisk = result.Files.Paths.Where(path => overlay[path] is null or { Kind: TreeKind.Live });
            throw new InvalidFilesException(problem) { Missing = [.. onDisk.Where(static path => !Path.Exists(path))] };
        }

        return (Capture(result.Files, overlay, path => FromDisk(path, result.Files.ChecksumOf(path))), result.Lines);
    }

    /// <summary>Returns the files that this node's balancer has loaded, whatever was edited since.</summary>
    public FileTree CaptureLoaded(FileList loaded) => Capture(loaded, Served?.Files ?? FileTree.Empty,
        path => FromCopies(path, loaded) ?? FromDisk(path, loaded.ChecksumOf(path)));

    /// <summary>Returns a version's files together with this node's own. The loader has not seen them yet.</summary>
    /// <param name="basis">Has the node's own files.</param>
    public FileTree Plan(FileSet version, FileTree basis, OwnFileRules rules)
    {
        var listed = version.Items.Where(static i => i.Kind == FileKind.Directory).Select(static i => i.Path)
            .ToHashSet();
        Dictionary<string, TreeEntry> entries = [];
        foreach (var (path, entry) in basis.Entries.Where(own => IsKept(own.Key, own.Value, rules)))
        {
            entries[path] = rules.ReadsLocal && local.Contains(path) ? new(TreeKind.Live) : entry;
        }

        var localNames = rules.ReadsLocal ? listed.Where(Directory.Exists).SelectMany(Directory.GetFiles) : [];
        foreach (string path in localNames.Where(local.Contains).Concat(rules.FromDisk.Where(File.Exists)))
        {
            entries[path] = new(TreeKind.Live);
        }

        foreach (var item in version.Items.Where(item => !entries.ContainsKey(item.Path) && !local.Contains(item.Path)))
        {
            entries[item.Path] = EntryOf(item, basis[item.Path], rules);
        }

        // A file of this node's own may still name one that the version has dropped. The loader leaves out the others.
        foreach (var (path, entry) in basis.Entries)
        {
            if (entry.Kind == TreeKind.Live || !listed.Contains(FilePaths.Parent(path)))
            {
                entries.TryAdd(path, entry);
            }
        }

        return new(entries);
    }

    /// <summary>Stores a tree as this node's form of a version. What differs from that is the node's own.</summary>
    public StoredTree Save(FileTree tree, string version, FileSet files)
    {
        var digests = files.Digests();
        var entries = tree.Entries.ToDictionary(static entry => entry.Key, entry => entry.Value with
        {
            IsOwn = entry.Value.Kind is TreeKind.File or TreeKind.Absent
                && entry.Value.Source != digests.GetValueOrDefault(entry.Key, ""),
        });
        return trees.Save(setup.Name, new(entries) { Version = version, Content = files.ContentDigest() });
    }

    /// <summary>
    /// Returns the files in which a tree differs from its version, although nobody has declared that.
    /// </summary>
    public IEnumerable<string> Undeclared(FileTree tree) =>
        tree.Entries.Where(entry => entry.Value.IsOwn && !local.Contains(entry.Key)).Select(static entry => entry.Key);

    /// <param name="read">Returns the entry for a file that the overlay lacks.</param>
    private static FileTree Capture(FileList list, FileTree overlay, Func<string, TreeEntry> read)
    {
        var entries = list.Paths.ToDictionary(static path => path, path => overlay[path] switch
        {
            null or { Kind: TreeKind.Live } => read(path),
            var entry => entry,
        });
        foreach (string path in list.Live)
        {
            entries[path] = new(TreeKind.Live);
        }

        return new(entries);
    }

    private bool IsKept(string path, TreeEntry entry, OwnFileRules rules) =>
        local.Contains(path) || (entry.Kind is TreeKind.File or TreeKind.Absent && rules.KeepsOwn(path, entry));

    private TreeEntry EntryOf(FileItem item, TreeEntry? present, OwnFileRules rules)
    {
        if (item.Kind != FileKind.File)
        {
            return new(item.Kind == FileKind.Directory ? TreeKind.Directory : TreeKind.Absent);
        }

        if (present?.Source == item.Digest)
        {
            return present;
        }

        byte[]? content = item.Content ?? (FilePlan.HasContent(item.Path, item) ? File.ReadAllBytes(item.Path) : null);
        if (content is not null)
        {
            return trees.Add(content, rules.CommittedAt ?? _now);
        }

        if (rules.NeedsKeys)
        {
            throw new InvalidFilesException($"{item.Path} differs, but {FileInstaller.KeysStayText}");
        }

        KeptKeys.Add(item.Path);
        return present ?? new(TreeKind.Live);
    }

    /// <summary>Returns null if the balancer has kept no copy of what it has loaded.</summary>
    private TreeEntry? FromCopies(string path, FileList loaded)
    {
        if (loaded.WasMissing(path) && loaded.ChecksumOf(path) == 0)
        {
            return new(TreeKind.Absent);
        }

        string copy = setup.Copies.PathOf(path);
        if (Directory.Exists(copy))
        {
            return new(TreeKind.Directory);
        }

        // A later start may have replaced the copies since the list was read.
        var entry = File.Exists(copy) ? Copy(copy) : null;
        return entry?.Checksum == loaded.ChecksumOf(path) ? entry : null;
    }

    /// <param name="checksum">Of what the loader has read.</param>
    private TreeEntry FromDisk(string path, ulong checksum)
    {
        if (Served?.Files[path] is { Kind: TreeKind.File } same && same.Checksum == checksum && checksum != 0)
        {
            return same;
        }

        if (Directory.Exists(path))
        {
            return new(TreeKind.Directory);
        }

        var entry = Path.Exists(FilePaths.Real(path)) ? Copy(path) : new(TreeKind.Absent);
        if (entry.Kind != TreeKind.Live && entry.Checksum != checksum)
        {
            throw new FileChangedException(path);
        }

        return entry.HasSameContent(Served?.Files[path]) && Served?.Files[path]?.Kind == entry.Kind
            ? Served.Files[path]! : entry;
    }

    /// <summary>A pipe or a device has no content to keep.</summary>
    private TreeEntry Copy(string path) =>
        FileIdentity.IsRegular(path) ? trees.Add(InputFile.ReadBytes(path), _now) : new(TreeKind.Live);
}

internal sealed class FileChangedException(string path) : IOException($"{path} has changed while it was read");
