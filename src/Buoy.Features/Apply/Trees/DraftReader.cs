using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply.Trees;

/// <summary>
/// Makes a version and a tree of what this node's disk has. Only commits and first starts come here. For
/// <see cref="FileWorker"/>'s thread; throws <see cref="IOException"/>.
/// </summary>
/// <param name="withKeys">The ring is encrypted.</param>
internal sealed class DraftReader(TreeBuilder builder, DiskNotes notes, FileStore store, bool withKeys)
{
    /// <summary>A job may rewrite its list while the check reads it.</summary>
    private const int MaxTries = 3;

    private readonly FileTree _served = builder.Served?.Files ?? FileTree.Empty;
    private readonly List<string> _warnings = [];

    /// <summary>What the check of the draft has written.</summary>
    public string[] Lines { get; private set; } = [];

    private FileSet? Base => field ??= _served.Version != "" && store.Has(_served.Version)
        ? store.Open(_served.Version) : null;

    public PackedFiles Read(PackFiles order, Func<IReadOnlyList<string>> expectedAddresses)
    {
        for (int tries = 1; ; tries++)
        {
            try
            {
                return ReadOnce(order, expectedAddresses);
            }
            catch (FileChangedException) when (tries < MaxTries)
            {
                _warnings.Clear();
            }
        }
    }

    /// <summary>Makes the first version, of what a balancer has just loaded.</summary>
    public PackedFiles ReadLoaded(FileList loaded)
    {
        var tree = builder.CaptureLoaded(loaded);
        var shared = tree.Entries.Keys.Where(path => !builder.Local.Contains(path));
        return Describe(tree, SetOf(tree, WithinLimits(tree, shared, [])), countsModes: false);
    }

    private PackedFiles ReadOnce(PackFiles order, Func<IReadOnlyList<string>> expectedAddresses)
    {
        var request = order.Request;
        bool isApply = request.Cause() == RevisionCause.Apply;
        var edits = DiskEdits.Find(builder);
        var overtaken = edits.Find(edit => NoteOf(edit) == DiskNoteKind.Overtaken);
        if (isApply && !request.IsForced && overtaken is not null)
        {
            return new($"{ApplyTexts.Overtaken(overtaken.Path)}\n{ApplyTexts.Unchanged}");
        }

        if (request.OnlyEdits is { } own && edits.Find(edit => IsForeign(edit, own)) is { } foreign)
        {
            return new($"{foreign.Path} has changes that this command has not made\n{ApplyTexts.Unchanged}");
        }

        var refused = order.Refusals.Of(edits);
        var heldBack = edits.FindAll(edit => IsHeldBack(edit, order, refused.GetValueOrDefault(edit.Path)));
        var carried = edits.Except(heldBack).ToList();
        int invalid = isApply ? 0 : carried.Count(edit => refused.ContainsKey(edit.Path));
        var draft = new PackedFiles
        {
            Edits = carried,
            Skipped = request.IsReload
                ? [.. heldBack.Where(edit => NoteOf(edit) != DiskNoteKind.Outdated).Select(static edit => edit.Path)]
                : [],
            RetriesInvalid = invalid > 0 && invalid < carried.Count,
        };
        if (!isApply && carried.Count == 0)
        {
            return draft;
        }

        draft = draft with { ExpectedAddresses = request.IsForced ? null : expectedAddresses() };
        var overlay = heldBack.ToDictionary(static e => e.Path, e => _served[e.Path] ?? new(TreeKind.Absent));
        try
        {
            var (tree, lines) = builder.Load(new(overlay), CheckTerms.Strict(draft.ExpectedAddresses));
            Lines = lines;
            var files = isApply ? WholeSet(tree, overlay.Keys) : ChangedSet(tree, overlay.Keys, carried);
            return Describe(tree, files, countsModes: isApply) with
            {
                Edits = draft.Edits,
                Skipped = draft.Skipped,
                RetriesInvalid = draft.RetriesInvalid,
                ExpectedAddresses = draft.ExpectedAddresses,
            };
        }
        catch (InvalidFilesException e)
        {
            bool lacksAddress = draft.ExpectedAddresses is not null
                && builder.Check(new(overlay), CheckTerms.Strict(null)).Problem is null;
            string advice = lacksAddress ? $"\n{ApplyTexts.LacksAddress}" : "";
            return draft with { Error = $"{e.Message}{advice}\n{ApplyTexts.Unchanged}", IsInvalid = true };
        }
    }

    private DiskNoteKind? NoteOf(ChangedFile edit) =>
        builder.Local.Contains(edit.Path) ? null : notes.Of(edit.Path, edit.Digest);

    /// <summary>An edit of an outdated file is foreign too, because it would take a later commit back.</summary>
    private bool IsForeign(ChangedFile edit, IReadOnlyList<OwnEdit> own) =>
        NoteOf(edit) != DiskNoteKind.Outdated && !own.Contains(new(edit.Path, edit.Was ?? "", edit.Digest));

    private bool IsHeldBack(ChangedFile edit, PackFiles order, Refusal? refusal)
    {
        var request = order.Request;
        if (request.Cause() == RevisionCause.Apply)
        {
            return NoteOf(edit) == DiskNoteKind.Outdated;
        }

        bool isUnmatched = request.Records is { } matched && matched.GetValueOrDefault(edit.Path) != edit.Digest;
        if (isUnmatched || NoteOf(edit) is not null)
        {
            return true;
        }

        return refusal is not null && (refusal.Kind != RefusalCause.Invalid || order.SkipsInvalid);
    }

    /// <summary>An apply makes all files of this node those of the others, but for the declared ones.</summary>
    private FileSet WholeSet(FileTree tree, IEnumerable<string> heldBack)
    {
        var files = SetOf(tree, tree.Entries.Keys.Where(path => !builder.Local.Contains(path)));
        return Base is null ? files : files.With(Base, heldBack.Where(path => tree[path] is { IsOwn: false }));
    }

    /// <summary>A reload leaves each node the files that it has had for itself.</summary>
    private FileSet ChangedSet(FileTree tree, IEnumerable<string> heldBack, List<ChangedFile> carried)
    {
        var digests = Base?.Digests() ?? [];
        bool IsOwn(string path) => _served[path] is { } before ? before.IsOwn && _served.Version != ""
            : digests.TryGetValue(path, out string? digest) && digest != tree[path]!.Source;
        var shared = tree.Entries.Keys.Where(path => !builder.Local.Contains(path) && !IsOwn(path));
        var kept = WithinLimits(tree, shared, carried);
        var files = SetOf(tree, kept);
        if (Base is null)
        {
            return files;
        }

        // Another node may load what this one has in its own form, or does not load at all.
        var ofOthers = digests.Keys.Where(path => tree[path] is null ? _served[path] is null : IsOwn(path));
        return files.With(Base, ofOthers.Union(heldBack.Intersect(kept)).Where(path => !builder.Local.Contains(path)));
    }

    /// <summary>Leaves the largest files out until the rest fits into a version. Each node keeps its own of those.
    /// </summary>
    private HashSet<string> WithinLimits(FileTree tree, IEnumerable<string> paths, List<ChangedFile> edits)
    {
        var kept = paths.ToHashSet();
        var sizes = kept.Where(path => tree[path]!.Kind == TreeKind.File)
            .ToDictionary(static path => path, path => SizeOf(tree[path]!));
        long bytes = sizes.Values.Sum();
        int count = sizes.Count;
        foreach (var (path, size) in sizes.OrderBy(file => (builder.IsConfiguration(file.Key), -file.Value)))
        {
            if (bytes <= FileSet.MaxBytes && count <= FileSet.MaxFiles)
            {
                break;
            }

            kept.Remove(path);
            bytes -= size;
            count--;
        }

        if (edits.Select(static edit => edit.Path).Intersect(sizes.Keys).Except(kept).ToList() is [_, ..] unshared)
        {
            _warnings.Add($"the files are too large to be shared, so only this node loads {ApplyTexts.Name(unshared)}");
        }

        return kept;
    }

    private long SizeOf(TreeEntry entry) => (long)FileIdentity.SizeOf(Path.Combine(store.Contents, entry.Source));

    private FileSet SetOf(FileTree tree, IEnumerable<string> paths)
    {
        var found = from path in paths.Order(StringComparer.Ordinal)
                    let entry = tree[path]!
                    where entry.Kind != TreeKind.Live
                    select (ItemOf(path, entry), entry.Kind == TreeKind.File ? SizeOf(entry) : 0);
        return FileSet.Pack([.. found], item => builder.Trees.ContentOf(tree[item.Path]!), withKeys);
    }

    private static FileItem ItemOf(string path, TreeEntry entry)
    {
        if (entry.Kind != TreeKind.File)
        {
            return new(path, entry.Kind == TreeKind.Directory ? FileKind.Directory : FileKind.Absent);
        }

        var (onDisk, _) = FileItem.Stat(path);
        return onDisk.Kind == FileKind.File ? onDisk : new(path, FileKind.File, Mode: AtomicFile.OwnerOnly);
    }

    private PackedFiles Describe(FileTree tree, FileSet files, bool countsModes)
    {
        bool isSame = Base?.ContentDigest() == files.ContentDigest()
            && (!countsModes || Base.PermissionsDigest() == files.PermissionsDigest());
        files = isSame ? Base! : files;
        string version = isSame ? _served.Version : store.Save(files.WithoutKeysUnless(withKeys).ToBytes());
        return VersionFacts.Of(files, version, Base, builder) with
        {
            Base = _served.Version == "" ? null : _served.Version,
            Tree = builder.Save(tree, version, files).Name,
            Configuration = builder.Setup.ConfigurationKey,
            Warnings = _warnings,
        };
    }
}
