using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply.Trees;

/// <summary>
/// Makes the tree for a commit that this node has not staged, because it was away or is new. It is made on the loop,
/// runs on <see cref="FileWorker"/>'s thread, and throws <see cref="IOException"/>.
/// </summary>
internal sealed class TreeChoice(Commit head)
{
    private const int MaxTries = 3;

    /// <summary>The commit that this node has installed last, or 0.</summary>
    public required long Installed { get; init; }

    /// <summary>What this node has, or has on its disk, are the files of its first start.</summary>
    public required bool IsFirstStart { get; init; }

    /// <summary>No other node's files replace those of this node's first start.</summary>
    public required bool KeepsFirstFiles { get; init; }

    /// <summary>The files that differ by node in this cluster.</summary>
    public required IReadOnlyCollection<string> PerNode { get; init; }

    /// <summary>This node has yet to get an apply, which ends all undeclared differences.</summary>
    public bool IsWhole => head.History.WholeAt > Installed && !(IsFirstStart && KeepsFirstFiles);

    /// <summary>By path: the digest that a file had before the commits that have changed it.</summary>
    public Dictionary<string, string?> Began =>
        head.History.InEffect().ToDictionary(static mark => mark.Path, static mark => mark.Was);

    /// <summary>After <see cref="Make"/> of a node's first tree: what its balancer has loaded from the disk.</summary>
    public FileList? FirstLoad { get; private set; }

    public StoredTree Make(TreeBuilder builder, FileSet version)
    {
        var basis = builder.Served?.Files ?? (IsFirstStart ? FirstFiles(builder, version) : null);
        FirstLoad = IsFirstStart && builder.Served is null ? FileList.Read(builder.Setup.LoadedList) : null;
        bool keepsAll = head.IsFirst() || (KeepsFirstFiles && (IsFirstStart || head.IsStart));
        if (basis is not null && keepsAll)
        {
            return builder.Save(basis, head.Version, version);
        }

        var rules = Rules(basis) with { CommittedAt = head.Revisions[0].Id };
        var plan = builder.Plan(version, basis ?? FileTree.Empty, rules);
        return builder.Save(builder.Load(plan, CheckTerms.Lenient).Tree, head.Version, version);
    }

    /// <summary>Returns null if the disk has nothing that a balancer could start with.</summary>
    private FileTree? FirstFiles(TreeBuilder builder, FileSet version, int tries = MaxTries)
    {
        if (Loaded(builder, version) is { } loaded)
        {
            return loaded;
        }

        // The check takes time. If the first start ends meanwhile, the check may have read a later edit.
        try
        {
            var tree = builder.Load(FileTree.Empty, CheckTerms.Lenient).Tree;
            return Loaded(builder, version) ?? tree;
        }
        catch (FileChangedException) when (tries > 1)
        {
            // Not later: until this node has a tree, its next start would load the edit.
            return FirstFiles(builder, version, tries - 1);
        }
        catch (InvalidFilesException)
        {
            return Loaded(builder, version);
        }
    }

    /// <summary>What was edited since the first start is a draft. Returns null if that start's files are unknown.
    /// </summary>
    private FileTree? Loaded(TreeBuilder builder, FileSet version)
    {
        if (FileList.Read(builder.Setup.LoadedList) is not { } list || (KeepsFirstFiles && !list.HasSameContent()))
        {
            return null;
        }

        try
        {
            var loaded = builder.CaptureLoaded(list);
            return list.HasSameContent() ? loaded : WithCorrections(builder, loaded, version);
        }
        catch (IOException e) when (e is FileChangedException or InvalidFilesException)
        {
            return null;
        }
    }

    /// <summary>
    /// A standby may have loaded files that were corrected on all nodes before the first one served. A file that the
    /// disk has as the version does is no draft.
    /// </summary>
    private static FileTree WithCorrections(TreeBuilder builder, FileTree loaded, FileSet version)
    {
        var shared = builder.Plan(version, FileTree.Empty, OwnFileRules.KeepDeclared);
        var entries = loaded.Entries.ToDictionary();
        foreach (string path in shared.ChangedSince(loaded).Where(path => !builder.Local.Contains(path)))
        {
            var entry = shared[path] ?? new(TreeKind.Absent);
            if (FileList.Checksum(path) == entry.Checksum)
            {
                entries[path] = entry;
            }
        }

        var corrected = new FileTree(entries);
        return corrected.ChangedSince(loaded).Any() ? builder.Load(corrected, CheckTerms.Lenient).Tree : loaded;
    }

    private OwnFileRules Rules(FileTree? basis)
    {
        if (basis is null)
        {
            return OwnFileRules.KeepDeclared with { ReadsLocal = true, FromDisk = PerNode };
        }

        if (IsWhole)
        {
            return OwnFileRules.KeepDeclared;
        }

        if (!IsFirstStart)
        {
            return OwnFileRules.KeepAll;
        }

        // A file that the other nodes began with too is shared, whatever they have made of it since. So is one that
        // they have tried and taken back.
        var began = Began;
        var takenBack = head.History.Marks.Where(static mark => mark.IsTakenBack).ToList();
        return new((path, entry) => began.GetValueOrDefault(path) != entry.Source
            && !takenBack.Exists(mark => mark.Path == path && mark.Digest == entry.Source));
    }
}
