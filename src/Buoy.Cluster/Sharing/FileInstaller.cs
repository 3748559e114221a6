using System.Text;
using Buoy.Agents;
using Buoy.Linux;

namespace Buoy.Cluster.Sharing;

/// <summary>
/// Compares this node's files with a version from another node, and installs it. It writes only where this node's own
/// settings allow, whatever the version names. For <see cref="FileWorker"/>'s thread; throws <see cref="IOException"/>.
/// </summary>
/// <param name="writable">Files and directories.</param>
/// <param name="setup">Whose files they are; null: they are no resource's.</param>
internal sealed class FileInstaller(
    FileSet set, BalancerSetup? setup, IReadOnlyList<string> writable, FileStore store, FileTools tools)
{
    private const int MaxDifference = 256 << 10, MaxLinks = 40;

    /// <summary>What this node's configuration names now.</summary>
    public IReadOnlyCollection<string> Own => field ??= setup is null ? [] : tools.Check(setup).Files.Paths;

    /// <summary>The files to write, and as absent ones those to remove.</summary>
    public IReadOnlyList<FileItem> Changes => field ??=
    [
        .. set.Items.Where(static i => FileItem.Of(i.Path) is var own && (own.Kind, own.Digest) != (i.Kind, i.Digest)),

        // All files of a directory of certificates are served, so one that the version lacks must go.
        .. Own.Except(set.Items.Select(static i => i.Path)).Where(File.Exists)
            .Where(path => set.Items.Contains(new FileItem(Parent(path), FileKind.Directory)))
            .Select(static path => new FileItem(path, FileKind.Absent)),
    ];

    /// <summary>The directory of each <c>-f</c>. In one that the whole machine shares, only the file.</summary>
    public static IEnumerable<string> DirectoriesOf(BalancerSetup setup) => setup.Arguments
        .Where((_, i) => i > 0 && setup.Arguments[i - 1] == "-f").Select(Path.GetFullPath)
        .Select(static f => Directory.Exists(f) || Path.GetDirectoryName(f) is "/" or "/etc" ? f
            : Path.GetDirectoryName(f)!);

    /// <summary>For people. Keys are never shown, nor is a file that others may not write.</summary>
    public string Difference(string node) => Staged(() =>
    {
        var text = new StringBuilder();
        foreach (var item in Changes)
        {
            bool isHere = File.Exists(item.Path);
            bool shows = text.Length < MaxDifference && item is { Kind: FileKind.File, IsSecret: false }
                && IsWritable(item.Path) && !(isHere && FileItem.HoldsKeys(File.ReadAllBytes(item.Path)));
            string staged = store.Staging + item.Path;
            text.Append((shows ? tools.Diff(item.Path, $"{node}:{item.Path}", staged, item.Path) : null)
                ?? (item.Kind == FileKind.Absent ? $"{item.Path} is only on {node}\n"
                    : isHere ? $"{item.Path} differs on {node}{(item.IsSecret ? " (keys are not shown)" : "")}\n"
                    : $"{item.Path} is missing on {node}\n"));
        }

        return text.ToString();
    });

    /// <summary>Throws unless the version could be installed and loaded here. Changes nothing.</summary>
    public void Rehearse()
    {
        Check();
        WriteBeside(static _ => { });
    }

    /// <summary>All files are on the disk before the first one takes its place.</summary>
    /// <returns>How many files have changed.</returns>
    public int Install()
    {
        Check();
        WriteBeside(written =>
        {
            foreach (var item in Changes)
            {
                if (item.Kind == FileKind.Absent)
                {
                    File.Delete(item.Path);
                }
                else
                {
                    Directory.CreateDirectory(item.Kind == FileKind.File ? Parent(Real(item.Path)) : item.Path);
                    if (written.TryGetValue(item.Path, out string? beside))
                    {
                        File.Move(beside, Real(item.Path), overwrite: true);
                    }
                }
            }

            Changes.Select(static i => Parent(Real(i.Path))).Distinct().ToList().ForEach(FolderSync.Sync);
        });
        return Changes.Count;
    }

    private void Check()
    {
        foreach (var item in Changes)
        {
            string? problem = !IsWritable(item.Path)
                ? $"is outside {string.Join(", ", writable)}; copy it yourself, or add its directory to "
                    + "BUOY_APPLY_DIRS on this node"
                : item is { Kind: FileKind.File, Content: null }
                    ? "holds keys, and the ring is not encrypted; copy it yourself, or set crypto_cipher"
                : Path.Exists(item.Path) && Directory.Exists(item.Path) != (item.Kind == FileKind.Directory)
                    ? "is a file on one node and a directory on the other" : null;
            _ = problem is null ? problem : throw new IOException($"{item.Path} differs, but {problem}");
        }

        if (setup is not null && Staged(() => tools.Check(setup, store.Staging).Problem) is { } invalid)
        {
            throw new IOException(invalid);
        }
    }

    private T Staged<T>(Func<T> look)
    {
        Clear();
        try
        {
            foreach (var item in Changes)
            {
                string staged = store.Staging + item.Path;
                Directory.CreateDirectory(item.Kind == FileKind.Directory ? staged : Parent(staged));
                if (item.Kind != FileKind.Directory)
                {
                    File.WriteAllBytes(
                        staged + (item.Kind == FileKind.File ? "" : NamedFiles.Absent), item.Content ?? []);
                }
            }

            return look();
        }
        finally
        {
            Clear();
        }

        void Clear()
        {
            if (Directory.Exists(store.Staging))
            {
                Directory.Delete(store.Staging, recursive: true);
            }
        }
    }

    /// <summary>
    /// Writes each file on its target's file system. The names are hidden, since a balancer reads all other files of
    /// some directories.
    /// </summary>
    private void WriteBeside(Action<IReadOnlyDictionary<string, string>> then)
    {
        Dictionary<string, string> written = [];
        try
        {
            foreach (var item in Changes.Where(static i => i.Kind == FileKind.File))
            {
                string folder = Parent(Real(item.Path));
                while (!Directory.Exists(folder))
                {
                    folder = Parent(folder);
                }

                string beside = written[item.Path] = Path.Combine(folder, $".buoy-{written.Count}");
                AtomicFile.Write(beside, file => file.Write(item.Content), AtomicFile.OwnerOnly, flush: true);
                File.SetUnixFileMode(beside, item.Mode);
            }

            then(written);
        }
        finally
        {
            written.Values.SelectMany(static f => (string[])[f, f + ".new"]).Where(File.Exists).ToList()
                .ForEach(File.Delete);
        }
    }

    /// <summary>Both the name and what it leads to must be inside: a link does not widen a directory.</summary>
    private bool IsWritable(string path) =>
        new[] { Real(path), Path.Join(Real(Parent(path)), Path.GetFileName(path)) }.All(real =>
            writable.Select(static w => Real(w))
                .Any(w => real == w || real.StartsWith(w + '/', StringComparison.Ordinal)));

    private static string Parent(string path) => Path.GetDirectoryName(path) ?? "/";

    /// <summary>The path without links, also where its end does not exist.</summary>
    private static string Real(string path, int links = 0)
    {
        string real = "/";
        foreach (string part in path.Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            string next = Path.GetFullPath(Path.Join(real, part));
            real = new FileInfo(next).LinkTarget is not { } target ? next
                : links < MaxLinks ? Real(Path.Combine(real, target), links + 1)
                : throw new IOException($"{path}: too many levels of symbolic links");
        }

        return real;
    }
}
