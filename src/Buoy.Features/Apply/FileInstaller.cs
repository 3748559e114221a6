using System.Text;
using Buoy.Agents;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Linux.Files;
using static Buoy.Features.Floor.FilePaths;

namespace Buoy.Features.Apply;

/// <summary>
/// Compares this node's disk with a version from another node, and writes it. It writes only where this node's own
/// settings allow, whatever the version names. For <see cref="FileWorker"/>'s thread; throws <see cref="IOException"/>.
/// </summary>
/// <param name="writable">Files and directories.</param>
internal sealed class FileInstaller(
    FileSet set, IReadOnlyList<string> writable, LocalFiles local, FileStore store, FileTools tools)
{
    public const string KeysStayText =
        "holds keys, and the ring is not encrypted; copy it yourself, or set crypto_cipher";

    private const int MaxDifference = 256 << 10;
    private const string Hidden = ".buoy-apply";

    private readonly FilePlan _plan =
        new(set with { Items = [.. set.Items.Where(i => !local.Contains(i.Path))] }, writable);

    /// <summary>Gets a line for each change on the disk.</summary>
    public Action<string> Log { get; init; } = static _ => { };

    /// <summary>What the configuration on this node's disk names. Set it before anything else is asked.</summary>
    public IEnumerable<string> Present { get; set; } = [];

    /// <summary>What is changed on the disk.</summary>
    public IReadOnlyList<FileChange> Changes => field ??= _plan.Changes(Present.Where(path => !local.Contains(path)));

    /// <summary>The paths whose content changes, and not only their mode or owner.</summary>
    public IReadOnlyList<string> Replaced => field ??=
        [.. Changes.Where(static c => !FilePlan.HasContent(c.Item.Path, c.Item)).Select(static c => c.Item.Path)];

    /// <summary>The directory of each <c>-f</c>. In one that the whole machine shares, only the file.</summary>
    public static IEnumerable<string> DirectoriesOf(BalancerSetup setup) => setup.Configuration
        .Select(static f => Directory.Exists(f) || Path.GetDirectoryName(f) is "/" or "/etc" ? f
            : Path.GetDirectoryName(f)!);

    /// <summary>Why nothing may be written at a path. Null if it may.</summary>
    public string? ObstacleOf(string path) => _plan.Obstacle(path);

    /// <summary>For people. Keys are never shown, nor is a file that others may not write.</summary>
    public string Difference(string node)
    {
        var text = new StringBuilder();
        foreach (var change in Changes)
        {
            var item = change.Item;
            text.Append(Remarks(change, node));
            if (!FilePlan.HasContent(item.Path, item))
            {
                bool isHere = File.Exists(Real(item.Path));
                string? diff = text.Length < MaxDifference ? Diff(item.Path, $"{node}:{item.Path}", item) : null;
                text.Append(diff ?? Summary(item, isHere, node));
            }
        }

        return text.ToString();
    }

    /// <summary>The same for the files that this node's balancer loads.</summary>
    public string DifferenceFromServed(FileTree served)
    {
        var text = new StringBuilder();
        var changed = set.Items.Where(item => item.Kind == FileKind.File && !local.Contains(item.Path)
            && served[item.Path]?.Source != item.Digest);
        foreach (var item in changed.TakeWhile(_ => text.Length < MaxDifference))
        {
            string source = served[item.Path]?.Kind == TreeKind.File ? served.SourceOf(item.Path)! : "/dev/null";
            text.Append(Diff(source, $"served:{item.Path}", item) ?? $"{item.Path} differs from the served one\n");
        }

        return text.ToString();
    }

    /// <summary>Throws unless the version could be written here. Changes no file.</summary>
    public void Rehearse()
    {
        RequireWritable();
        WriteBeside(static _ => { });
    }

    /// <summary>Copies the files that will be replaced.</summary>
    /// <param name="isStored">Whether a revision has that file, which then needs no copy.</param>
    /// <returns>For people; null: there are none.</returns>
    public string? KeepEdits(Func<FileItem, bool> isStored)
    {
        List<string> edits = [.. Replaced.Select(FileItem.Of).Where(i => i.Kind == FileKind.File && !isStored(i))
            .Select(static i => i.Path)];
        if (edits.Count == 0)
        {
            return null;
        }

        string text = $"kept the replaced file as {store.KeepCopies(edits)}{edits[0]}"
            + (edits.Count > 1 ? $", and {edits.Count - 1} more beside it" : "");
        Log(text);
        return text;
    }

    /// <summary>All files are on the disk before the first one takes its place.</summary>
    /// <returns>How many files have changed.</returns>
    public int Install()
    {
        RequireWritable();
        WriteBeside(written =>
        {
            var places = Changes.Where(static c => c.Place is not null)
                .ToLookup(static c => c.Item.Kind, static c => c.Place!);
            foreach (string directory in places[FileKind.Directory].Union(written.Keys.Select(Parent)))
            {
                Prepare(directory);
            }

            foreach (var (place, beside) in written)
            {
                File.Move(beside, place, overwrite: true);
                Log(LinkOf(place) is { } target ? $"linked {place} to {target}" : $"wrote {place}");
            }

            foreach (string place in places[FileKind.Absent])
            {
                File.Delete(place);
                Log($"removed {place}");
            }

            written.Keys.Concat(places[FileKind.Absent]).Select(Parent).Distinct().ToList().ForEach(DirectorySync.Sync);
        });
        return Changes.Count;
    }

    /// <summary>Returns null if the contents may not be shown.</summary>
    private string? Diff(string file, string label, FileItem item)
    {
        bool shows = item is { Kind: FileKind.File, IsSecret: false } && _plan.IsWritable(item.Path)
            && !(File.Exists(Real(file)) && FileItem.HoldsKeys(File.ReadAllBytes(file)));
        return shows ? tools.Diff(file, label, item.Content!, item.Path) : null;
    }

    private static string Summary(FileItem item, bool isHere, string node)
    {
        if (item.Kind == FileKind.Absent)
        {
            return $"{item.Path} is only on {node}\n";
        }

        string hidden = item.IsSecret ? " (keys are not shown)" : "";
        return isHere ? $"{item.Path} differs on {node}{hidden}\n" : $"{item.Path} is missing on {node}\n";
    }

    /// <summary>What changes besides the content.</summary>
    private string Remarks(FileChange change, string node)
    {
        var (item, place, link) = change;
        if (item.Kind == FileKind.Absent || _plan.Obstacle(item.Path) is not null)
        {
            return "";
        }

        var now = Path.Exists(Real(item.Path)) ? FilePermissions.Of(item.Path) : null;
        var next = now;
        if (place is not null)
        {
            var rules = _plan.Permissions;
            next = item.Kind == FileKind.File ? rules.OfFile(item, place) : rules.OfDirectory(place);
        }

        string mode = now is null || now == next ? "" : $"{item.Path} on {node} has mode {now}, and gets {next}\n";
        if (link is not null)
        {
            return $"{item.Path} on {node} becomes a link to {link}\n{mode}";
        }

        return LinkOf(place!) is { } old
            ? $"{item.Path} on {node} is a link to {old}, and becomes a file\n{mode}" : mode;
    }

    /// <summary>A directory has its mode before a file is put into it.</summary>
    private void Prepare(string directory)
    {
        var wanted = _plan.Permissions.OfDirectory(directory);
        if (!Directory.Exists(directory))
        {
            Prepare(Parent(directory));
            Directory.CreateDirectory(directory, FilePermissions.UserBits);
            DirectorySync.Sync(Parent(directory));
            Log($"created {directory}");
        }

        if (FilePermissions.Of(directory) != wanted)
        {
            wanted.SetOn(directory);
            Log($"set the mode of {directory} to {wanted}");
        }
    }

    private void RequireWritable()
    {
        foreach (var change in Changes)
        {
            if (ProblemOf(change) is { } problem)
            {
                throw new IOException($"{change.Item.Path} differs, but {problem}");
            }
        }
    }

    private string? ProblemOf(FileChange change)
    {
        var item = change.Item;
        if (_plan.Obstacle(item.Path) is { } obstacle)
        {
            return obstacle;
        }

        if (Ancestors(Real(item.Path)).FirstOrDefault(File.Exists) is { } file)
        {
            return $"{file} is no directory here";
        }

        if (item is { Kind: FileKind.File, Content: null })
        {
            return KeysStayText;
        }

        bool isOtherKind = Path.Exists(item.Path) && Directory.Exists(item.Path) != (item.Kind == FileKind.Directory);
        return isOtherKind ? "is a file on one node and a directory on the other" : null;
    }

    /// <summary>
    /// Writes each file and link on its target's file system, in a private directory: the one that will protect a key
    /// may not exist yet. A rename then replaces one name, and leaves other hard links as they are.
    /// </summary>
    /// <param name="then">Gets what was written, by its place; files before links.</param>
    private void WriteBeside(Action<OrderedDictionary<string, string>> then)
    {
        OrderedDictionary<string, string> written = [];
        HashSet<string> directories = [];
        try
        {
            foreach (var (item, place, _) in Changes.Where(static c => c is { Item.Kind: FileKind.File, Place: { } })
                .DistinctBy(static c => c.Place))
            {
                FileWorker.NoteProgress();
                string beside = Beside(place!);
                AtomicFile.Write(beside, file => file.Write(item.Content), AtomicFile.OwnerOnly, flush: true);
                _plan.Permissions.OfFile(item, place!).SetOn(beside);
            }

            foreach (var (item, _, link) in Changes.Where(static c => c.Link is not null)
                .DistinctBy(static c => Entry(c.Item.Path)))
            {
                File.CreateSymbolicLink(Beside(Entry(item.Path)), link!);
            }

            then(written);
        }
        finally
        {
            directories.ToList().ForEach(Remove);
        }

        string Beside(string place)
        {
            string directory = Path.Combine(Ancestors(place).First(Directory.Exists), Hidden);
            if (directories.Add(directory))
            {
                Remove(directory);
                Directory.CreateDirectory(directory, FilePermissions.UserBits);
            }

            return written[place] = Path.Combine(directory, $"{written.Count}");
        }
    }

    private static void Remove(string directory)
    {
        if (Directory.Exists(directory))
        {
            Directory.Delete(directory, recursive: true);
        }
    }
}
