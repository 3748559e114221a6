using System.Text;
using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Control;
using Buoy.Features.Apply.Sharing;
using Buoy.Linux.Files;
using Buoy.Replication;
using static Buoy.Features.Apply.Sharing.FilePaths;

namespace Buoy.Features.Apply;

/// <summary>
/// Compares this node's files with a version from another node, and installs it. It writes only where this node's own
/// settings allow, whatever the version names. For <see cref="FileWorker"/>'s thread; throws <see cref="IOException"/>.
/// </summary>
/// <param name="writable">Files and directories.</param>
/// <param name="setup">Whose files they are; null: they are no resource's.</param>
internal sealed class FileInstaller(
    FileSet set, BalancerSetup? setup, IReadOnlyList<string> writable, LocalFiles local, FileStore store,
    FileTools tools)
{
    private const int MaxDifference = 256 << 10;
    private const string Hidden = ".buoy-apply";

    private readonly FilePlan _plan =
        new(set with { Items = [.. set.Items.Where(i => !local.Contains(i.Path))] }, writable);

    /// <summary>Gets a line for each change on the disk.</summary>
    public Action<string> Log { get; init; } = static _ => { };

    /// <summary>What this node's configuration names now.</summary>
    public FileList Present => field ??= setup is null ? new FileList() : tools.Check(setup).Files;

    /// <summary>
    /// An edit went with a runtime command. If that edit was taken back, the file is as it was loaded, but only a
    /// reload takes the command back. So a file that was written again counts as changed.
    /// </summary>
    public bool CountsRewrites { get; init; }

    /// <summary>The files that have changed since this node's newest balancer loaded them.</summary>
    public IReadOnlyList<string> Unloaded => field ??=
        setup is null ? [] : Present.ChangedSince(FileList.Read(setup.LoadedList) ?? new FileList(), CountsRewrites);

    public FileSet Files => set;

    /// <summary>The version has served before, so stored copies stand in for files that may not be written.</summary>
    public bool Restores { get; init; }

    /// <summary>What is changed on the disk.</summary>
    public IReadOnlyList<FileChange> Changes => field ??= [.. Differing.Where(change => !IsCopied(change))];

    /// <summary>What the balancer loads from <see cref="StoredCopies"/>, while the disk stays as it is.</summary>
    public IReadOnlyList<FileChange> Copied => field ??= [.. Differing.Where(IsCopied)];

    private IReadOnlyList<FileChange> Differing =>
        field ??= _plan.Changes(Present.Paths.Where(p => !local.Contains(p)));

    /// <summary>The paths whose content changes, and not only their mode or owner.</summary>
    public IReadOnlyList<string> Replaced => field ??=
        [.. Changes.Where(static c => !FilePlan.HasContent(c.Item.Path, c.Item)).Select(static c => c.Item.Path)];

    /// <summary>Before the installation. A reload costs the runtime state, so none is made without a need.</summary>
    public bool NeedsReload => Replaced.Count > 0 || Copied.Count > 0 || Unloaded.Count > 0;

    /// <summary>After the installation: the files on the disk have just passed the check of a start.</summary>
    public bool IsChecked { get; private set; }

    private string ChangesKey =>
        string.Concat(Differing.Select(static c => $"{c.Item.Kind} {c.Item.Digest} {c.Item.Path}\0"));

    /// <summary>The variables with which the stage of an apply checks a version.</summary>
    public static string[] StageVariables(FileRequest request)
    {
        string[] addresses = request.ExpectedAddresses is { } all ? [$"BUOY_FLOATING_IPS={string.Join(',', all)}"] : [];
        return [$"{DamagedPemSetting.Variable}={DamagedPemSetting.Refuse}", .. addresses];
    }

    /// <summary>The file or directory of each <c>-f</c>.</summary>
    public static IEnumerable<string> ConfigurationOf(BalancerSetup setup) =>
        setup.Arguments.Where((_, i) => i > 0 && setup.Arguments[i - 1] == "-f").Select(Path.GetFullPath);

    /// <summary>The directory of each <c>-f</c>. In one that the whole machine shares, only the file.</summary>
    public static IEnumerable<string> DirectoriesOf(BalancerSetup setup) => ConfigurationOf(setup)
        .Select(static f => Directory.Exists(f) || Path.GetDirectoryName(f) is "/" or "/etc" ? f
            : Path.GetDirectoryName(f)!);

    /// <summary>For people. Keys are never shown, nor is a file that others may not write.</summary>
    public string Difference(string node) => Staged(() =>
    {
        var text = new StringBuilder();
        foreach (var change in Changes)
        {
            var item = change.Item;
            text.Append(Remarks(change, node));
            if (FilePlan.HasContent(item.Path, item))
            {
                continue;
            }

            bool isHere = File.Exists(Real(item.Path));
            bool shows = text.Length < MaxDifference && item is { Kind: FileKind.File, IsSecret: false }
                && _plan.IsWritable(item.Path) && !(isHere && FileItem.HoldsKeys(File.ReadAllBytes(item.Path)));
            string staged = store.Staging + item.Path;
            string? diff = shows ? tools.Diff(item.Path, $"{node}:{item.Path}", staged, item.Path) : null;
            text.Append(diff ?? Summary(item, isHere, node));
        }

        return text.ToString();
    });

    /// <summary>
    /// The files that would be replaced or removed, and have changed here after a time. A change in the future was
    /// made before the clock was set back, and must not block every apply.
    /// </summary>
    public IEnumerable<string> NewerThan(Func<string, long> time) => Replaced.Where(path =>
        ChangedAt(path) is var changed && changed > time(path) && changed <= Journal.StampOf(DateTimeOffset.UtcNow));

    /// <summary>Throws unless the version could be installed and loaded here. Changes no file.</summary>
    /// <returns>What the check has written.</returns>
    public string[] Rehearse(FileRequest request)
    {
        RequireWritable();
        if (!request.IsDryRun)
        {
            // This touches directories, so a check before it would not count for the installation.
            WriteBeside(static _ => { });
        }

        return Check(StageVariables(request));
    }

    /// <summary>After <see cref="Rehearse"/> has failed: whether only an address of a bind line was missing.</summary>
    public bool LacksAddress(FileRequest request) => request.ExpectedAddresses is not null
        && !Passes(StageVariables(request)) && Passes(StageVariables(request with { ExpectedAddresses = null }));

    private bool Passes(string[] variables)
    {
        try
        {
            Check(variables);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Copies the files that will be replaced, unless an undo brings them back.</summary>
    /// <param name="previous">The version that an undo returns to.</param>
    /// <returns>For people; null: there are none.</returns>
    public string? KeepEdits(string? previous)
    {
        var replaced = Replaced.Select(FileItem.Of).Where(static i => i.Kind == FileKind.File).ToList();
        var safe = replaced.Count > 0 && previous is not null && store.Has(previous)
            ? store.Outline(previous).Items : [];
        List<string> edits = [.. replaced
            .ExceptBy(safe.Select(static i => (i.Path, i.Digest)), static i => (i.Path, i.Digest))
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
        IsChecked = setup is not null && tools.HasPassedStart(setup, ChangesKey);
        if (Differing.Count == 0)
        {
            StoreCopies();
            return 0;
        }

        RequireWritable();
        if (!IsChecked)
        {
            _ = Check([]);
            IsChecked = true;
        }

        WriteBeside(written =>
        {
            StoreCopies();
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

    private static string Summary(FileItem item, bool isHere, string node)
    {
        if (item.Kind == FileKind.Absent)
        {
            return $"{item.Path} is only on {node}\n";
        }

        string hidden = item.IsSecret ? " (keys are not shown)" : "";
        return isHere ? $"{item.Path} differs on {node}{hidden}\n" : $"{item.Path} is missing on {node}\n";
    }

    private bool IsCopied(FileChange change) =>
        Restores && setup?.StoredCopies is not null && _plan.Obstacle(change.Item.Path) is not null;

    /// <summary>Replaces the stored copies of the apply before. Usually there are none, before or after.</summary>
    private void StoreCopies()
    {
        if (setup?.StoredCopies is not { } tree)
        {
            return;
        }

        if (Copied.Count == 0)
        {
            StoredCopies.Remove(tree);
            return;
        }

        Remove(store.Staging);
        LayOut(Copied, store.Staging, flush: true);
        Directory.CreateDirectory(Parent(tree), FilePermissions.UserBits);
        StoredCopies.Remove(tree);
        Directory.Move(store.Staging, tree);
        DirectorySync.Sync(Parent(tree));
        foreach (var change in Copied)
        {
            Log($"loads a stored copy in place of {change.Item.Path}");
        }
    }

    /// <summary>Writes files into a tree, where they stand in for the real ones.</summary>
    public static void LayOut(IEnumerable<FileChange> changes, string tree, bool flush)
    {
        foreach (var (item, _, _) in changes)
        {
            string staged = tree + item.Path;
            Directory.CreateDirectory(item.Kind == FileKind.Directory ? staged : Parent(staged));
            if (item.Kind != FileKind.Directory)
            {
                using var file = File.Create(item.Kind == FileKind.File ? staged : staged + ReferencedFiles.Absent);
                file.Write(item.Content);
                file.Flush(flush);
            }
        }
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
        foreach (var change in Differing)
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
        if (!IsCopied(change) && _plan.Obstacle(item.Path) is { } obstacle)
        {
            return obstacle;
        }

        if (Ancestors(Real(item.Path)).FirstOrDefault(File.Exists) is { } file)
        {
            return $"{file} is no directory here";
        }

        if (item is { Kind: FileKind.File, Content: null })
        {
            return "holds keys, and the ring is not encrypted; copy it yourself, or set crypto_cipher";
        }

        bool isOtherKind = Path.Exists(item.Path) && Directory.Exists(item.Path) != (item.Kind == FileKind.Directory);
        return isOtherKind ? "is a file on one node and a directory on the other" : null;
    }

    private string[] Check(string[] variables) =>
        setup is null ? [] : Staged(() => tools.CheckStart(setup, store.Staging, ChangesKey, variables));

    private T Staged<T>(Func<T> look)
    {
        Remove(store.Staging);
        try
        {
            LayOut(Differing, store.Staging, flush: false);
            return look();
        }
        finally
        {
            Remove(store.Staging);
        }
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
