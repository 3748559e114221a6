using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply.Trees;

/// <summary>What a commit may do to this node's disk.</summary>
/// <param name="Time">The commit's, in nanoseconds since 1970.</param>
internal sealed record DiskRules(long Time)
{
    /// <summary>Edits from before this time are replaced. Null leaves all edits.</summary>
    public long? ReplacesBefore { get; init; }

    /// <summary>The node has lost its store, so nothing tells its edits from files that are out of date.</summary>
    public bool HasLostStore { get; init; }

    /// <summary>It returns to an earlier revision.</summary>
    public bool Restores { get; init; }

    /// <summary>This node's changes that have lost in a merge. An apply may bring them again.</summary>
    public IReadOnlyList<FileMark> Lost { get; init; } = [];

    /// <summary>For a node's first tree: the digests that the other nodes began with, which are no edits.</summary>
    public IReadOnlyDictionary<string, string?>? Began { get; init; }

    /// <summary>For a node's first tree: what its first start has loaded. To remove one of those is an edit.</summary>
    public FileList? FirstLoad { get; init; }

    public bool AlignsModes => ReplacesBefore is not null || Restores;

    /// <summary>For a way back: only these files, which the commit itself has written. The edit stays.</summary>
    public IReadOnlySet<string>? Only { get; init; }

    /// <summary>This node's last commit has gone back without it, so what it has served is an edit again.</summary>
    public bool HasRejectedEdit { get; init; }

    /// <summary>The commit has read these from this disk. Any other content is a later edit, even the served one.
    /// </summary>
    public IReadOnlySet<string>? ReadHere { get; init; }

    /// <summary>A file that was written after this time is a later edit, even if it has the served content.</summary>
    public long? KeepsAfter { get; init; }
}

/// <summary>
/// Brings a commit's files to this node's disk, so that the next edit begins with what is served. No balancer depends
/// on that. For <see cref="FileWorker"/>'s thread; throws <see cref="IOException"/>.
/// </summary>
internal sealed class DiskFollower
{
    /// <summary>A job that runs on each node writes its file at about the time of the other node's commit.</summary>
    private const long ConcurrentNs = 60_000_000_000;

    private readonly Dictionary<string, DiskNote> _notes = [];
    private readonly List<string> _written = [], _unwritable = [];

    /// <summary>The files that the disk has already as the commit has them.</summary>
    private readonly List<string> _agreeing = [];

    /// <summary>The files that need no copy when they are replaced.</summary>
    private readonly FileTree _stored;
    private readonly FileTree _before;

    public DiskFollower(
        TreeBuilder builder, FileTree before, FileTree after, FileSet version, DiskRules rules, DiskNotes notes,
        Func<FileSet, FileInstaller> open)
    {
        _before = before;
        _stored = rules.HasRejectedEdit ? FileTree.Empty : before;
        Notes = notes;
        var all = open(version);
        var items = version.Items.DistinctBy(static item => item.Path).ToDictionary(static item => item.Path);
        var changed = after.ChangedSince(before).ToHashSet();
        if (rules.HasLostStore)
        {
            // A further file in a loaded directory may be one that a commit has removed.
            changed.UnionWith(DiskEdits.Find(builder).Select(static edit => edit.Path));
        }

        var paths = changed.Union(notes.Paths).Union(rules.Began?.Keys ?? []);
        if (rules.AlignsModes)
        {
            paths = paths.Union(after.Entries.Keys).Union(DiskEdits.Find(builder).Select(static edit => edit.Path));
        }

        List<FileItem> wanted = [];
        foreach (string path in paths.Where(path => IsShared(path, after, version) && !builder.Local.Contains(path)))
        {
            var item = after[path]?.Kind is TreeKind.File or TreeKind.Directory
                ? items.GetValueOrDefault(path) : new(path, FileKind.Absent);
            if (item is not null && IsWritten(item, rules, all.ObstacleOf(path) is null, changed.Contains(path)))
            {
                bool lacksKey = item is { Kind: FileKind.File, Content: null };
                wanted.Add(lacksKey ? item with { Content = builder.Trees.ContentOf(after[path]!) } : item);
            }
        }

        Installer =
            open(version with { Items = [.. wanted.OrderBy(static item => item.Path, StringComparer.Ordinal)] });
    }

    public FileInstaller Installer { get; }

    /// <summary>The files whose content it replaces.</summary>
    public IReadOnlyList<string> Written => _written;

    /// <summary>For people: the changed files that no commit may write here. Null if there are none.</summary>
    public string? Unwritable => _unwritable.Count == 0 ? null
        : $"loads the committed {ApplyTexts.Name(_unwritable)}, and leaves its disk alone: the file "
            + Installer.ObstacleOf(_unwritable[0]);

    private DiskNotes Notes { get; }

    /// <summary>Call it before the new tree is recorded on the disk, or a crash would turn old files into edits.
    /// </summary>
    public void SaveNotes()
    {
        foreach (var (path, note) in _notes)
        {
            Notes.Set(path, note);
        }

        Notes.Save();
    }

    /// <returns>For people: where the copies of replaced edits are. Null if there are none.</returns>
    public string? Write()
    {
        string? kept = Installer.KeepEdits(item => _stored[item.Path] is { IsOwn: false } served
            && served.Source == item.Digest && _stored.Version != "");
        Installer.Install();
        foreach (string path in _agreeing.Concat(Installer.Changes.Select(static change => change.Item.Path)))
        {
            Notes.NoteCommitted(path);
        }

        _written.ForEach(Notes.Remove);
        Notes.Save();
        return kept;
    }

    /// <summary>A file that is no longer loaded stays, unless it would be loaded again with its directory.</summary>
    private static bool IsShared(string path, FileTree after, FileSet version)
    {
        if (after[path] is { } entry)
        {
            return entry is { IsOwn: false, Kind: not TreeKind.Live };
        }

        // The loader has passed over a name that the committing node still had there.
        string directory = FilePaths.Parent(path);
        var names = version.Layout?.GetValueOrDefault(directory)?.Entries;
        return after[directory]?.Kind == TreeKind.Directory && names?.Contains(Path.GetFileName(path)) != true;
    }

    private static bool IsOld(string path, DiskRules rules) =>
        rules.HasLostStore || FilePaths.ChangedAt(path) < rules.Time - ConcurrentNs;

    private bool IsWritten(FileItem item, DiskRules rules, bool isWritable, bool isChanged)
    {
        string path = item.Path;
        string digest = FileItem.Of(path).Digest;
        if (digest == item.Digest)
        {
            _agreeing.Add(path);
            return rules.AlignsModes && isWritable;
        }

        bool isAsOthersBegan = _before[path] is null && digest == rules.Began?.GetValueOrDefault(path);
        bool isServed = isAsOthersBegan || digest == (_before[path]?.Source ?? "");
        bool wasRemoved = digest == "" && rules.FirstLoad?.ChecksumOf(path) > 0;
        bool isPutBack = isServed && rules.KeepsAfter is { } time && Notes.IsEditedSince(path, time);
        bool isLaterEdit = wasRemoved || isPutBack || rules.ReadHere?.Contains(path) == true;
        if (isLaterEdit || rules.Only?.Contains(path) == false)
        {
            return false;
        }

        bool follows = isServed || Notes.Of(path, digest) == DiskNoteKind.Outdated;
        if (isWritable && (follows || FilePaths.ChangedAt(path) <= rules.ReplacesBefore))
        {
            _notes[path] = new(digest, DiskNoteKind.Outdated);
            _written.Add(path);
            return true;
        }

        if (isServed)
        {
            bool isUndone = rules.Restores || rules.Lost.Any(mark => mark.Path == path && mark.Digest == digest);
            _notes[path] = new(digest, isUndone ? DiskNoteKind.Undone : DiskNoteKind.Outdated);
            _unwritable.Add(path);
        }
        else if (!follows && isChanged && rules.Only is null && IsOld(path, rules))
        {
            _notes[path] = new(digest, DiskNoteKind.Overtaken);
        }

        return false;
    }
}
