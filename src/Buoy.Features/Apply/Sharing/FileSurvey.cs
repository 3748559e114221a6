using Buoy.Agents;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Trees;
using Buoy.Features.Floor;
using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply.Sharing;

/// <summary>
/// Follows the edits on this node's disk. It asks the file system once a second: that also sees a link's new target and
/// a file on another machine's disk. For <see cref="FileWorker"/>'s thread.
/// </summary>
internal sealed class FileSurvey(BalancerSetup setup, FileTools tools)
{
    /// <summary>A balancer that starts lists its files sooner than a check would.</summary>
    private const int FirstCheckMs = 2000;

    /// <summary>The pause after a comparison, in times its duration: files may change all the time.</summary>
    private const int RestFactor = 4;

    /// <summary>Time for the reload after an edit.</summary>
    private const int LastingMs = 1500;

    private readonly long _firstCheckAt = EventLoop.Now + FirstCheckMs;
    private List<string> _uncommitted = [];
    private long _uncommittedSince, _notBefore;
    private FileList? _loaded, _loadedList;
    private FilePoll? _poll;
    private string? _tree;

    public BalancerSetup Setup => setup;

    /// <summary>How the disk differed from the served tree at the last look.</summary>
    public List<ChangedFile> Edits { get; private set; } = [];

    /// <summary>The edits that are not committed, if that has lasted.</summary>
    public IReadOnlyList<string> Lasting => EventLoop.Now - _uncommittedSince >= LastingMs ? _uncommitted : [];

    /// <summary>Lines NAME=DIGEST of the variables that the newest balancer has used. After a look.</summary>
    public string LoadedVariables =>
        string.Join('\n', _loaded?.Variables.Select(static v => $"{v.Key}={v.Value}") ?? []);

    /// <summary>What follows a node's name in a report of its edits; null: there are none.</summary>
    public static string? Describe(IReadOnlyList<string> edits) =>
        edits.Count == 0 ? null : $"has not committed the changes of {ApplyTexts.Name(edits)}";

    /// <summary>A file that a commit could not write here is no edit.</summary>
    public static List<string> Uncommitted(List<ChangedFile> edits, DiskNotes notes) =>
        [.. edits.Where(edit => notes.Of(edit.Path, edit.Digest) != DiskNoteKind.Outdated).Select(static e => e.Path)];

    /// <returns>A <see cref="FileSet"/> with the digests of what a start would load, if those have changed.</returns>
    public byte[]? Look(TreeBuilder builder, DiskNotes notes)
    {
        if (_loadedList?.IsCurrent != true)
        {
            _loadedList = new FileList();
            _loadedList.Add(setup.LoadedList);
            _loaded = FileList.Read(setup.LoadedList);
        }

        bool hasNewTree = builder.Served?.Name != _tree;
        long began = EventLoop.Now;
        bool isDue = hasNewTree || (began >= _notBefore && _poll?.HasChanged() != false);
        if (!isDue || (builder.Served is null && began < _firstCheckAt))
        {
            return null;
        }

        _tree = builder.Served?.Name;
        var digests =
            builder.Served is { } served ? LookBeside(served.Files, builder, notes, hasNewTree) : LookAtDisk();
        _notBefore = EventLoop.Now + (RestFactor * (EventLoop.Now - began));
        return digests?.ToBytes();
    }

    private FileSet? LookBeside(FileTree served, TreeBuilder builder, DiskNotes notes, bool hasNewTree)
    {
        var entries = served.Entries.Where(static entry => entry.Value.Kind != TreeKind.Live).ToList();
        var watched = new FileList();
        entries.ForEach(entry => watched.Add(entry.Key, "/dev/null"));
        _poll = new FilePoll(watched, setup.Configuration);
        Edits = DiskEdits.Find(builder);

        // The same content is an edit when it comes back later.
        var noted = Edits.Where(edit => notes.Of(edit.Path, edit.Digest) is not null).Select(static edit => edit.Path);
        notes.Paths.Except(noted).ToList().ForEach(notes.Remove);
        notes.Save();
        NoteUncommitted(Uncommitted(Edits, notes), hasNewTree);
        var files = from entry in entries
                    where entry.Value.Kind == TreeKind.File
                    select new FileItem(entry.Key, FileKind.File, entry.Value.Source);
        return hasNewTree ? new FileSet([.. files]) : null;
    }

    /// <summary>Before its first start a balancer loads the disk.</summary>
    private FileSet LookAtDisk()
    {
        var (present, _) = tools.Check(setup);
        _poll = new FilePoll(present, setup.Configuration);
        Edits = [];
        NoteUncommitted(_loaded is null ? [] : present.ChangedSince(_loaded), isNew: false);
        return new FileSet([.. present.Paths.Select(FileItem.Of).Where(static item => item.Kind == FileKind.File)]);
    }

    private void NoteUncommitted(List<string> paths, bool isNew)
    {
        bool goesOn = paths.Intersect(_uncommitted).Any();
        if (!goesOn || (isNew && Lasting.Count == 0))
        {
            _uncommittedSince = EventLoop.Now;
        }

        _uncommitted = paths;
    }
}
