using System.Globalization;
using System.Text;

namespace Buoy.Linux.Files;

/// <summary>What a <see cref="FileTree"/> has at a path. The values are stored.</summary>
public enum TreeKind
{
    File = 'f',

    /// <summary>It has only the files that the tree names, whatever the disk has.</summary>
    Directory = 'd',

    Absent = 'a',

    /// <summary>
    /// It is read from the disk, also in a <see cref="Directory"/>. ACME's certificates are such files.
    /// </summary>
    Live = 'l',
}

/// <param name="Source">The file that has the content: an absolute path, or a name among the store's contents.</param>
public sealed record TreeEntry(TreeKind Kind, string Source = "")
{
    /// <summary>As <see cref="FileList.ChecksumOf"/> gives it.</summary>
    public ulong Checksum { get; init; }

    /// <summary>When this content was taken from a disk, in nanoseconds since 1970.</summary>
    public long ChangedAt { get; init; }

    /// <summary>It is this node's alone, and no part of the cluster's revision.</summary>
    public bool IsOwn { get; init; }

    public bool HasSameContent(TreeEntry? other) => Source == (other?.Source ?? "");
}

/// <summary>
/// Files that a balancer reads in place of those on the disk. It is stored as one small index, so a switch to other
/// files is atomic and needs no room. A path that it does not name is read from the disk.
/// </summary>
public sealed record FileTree(IReadOnlyDictionary<string, TreeEntry> Entries)
{
    private const string Format = "buoy tree 1";
    private const int HeaderFields = 4;

    public static FileTree Empty { get; } = new(new Dictionary<string, TreeEntry>());

    /// <summary>The directory of the sources, relative to that of the index or absolute.</summary>
    public string Contents { get; init; } = "";

    /// <summary>The version of the cluster's files that it was made from. Empty if there is none yet.</summary>
    public string Version { get; init; } = "";

    /// <summary>The digest of that version's paths and contents.</summary>
    public string Content { get; init; } = "";

    public TreeEntry? this[string path] => Entries.GetValueOrDefault(path);

    /// <summary>Throws <see cref="IOException"/> if the index is missing or damaged.</summary>
    public static FileTree Read(string index)
    {
        string[] fields = File.ReadAllText(index).Split('\0');
        if (fields is not [Format, var contents, var version, var content, .., ""] || fields.Length % 2 == 0)
        {
            throw new IOException($"{index} is damaged or of a later release");
        }

        var entries = fields[HeaderFields..^1].Chunk(2)
            .ToDictionary(static pair => pair[0], pair => ReadEntry(pair[1], index));
        string directory = Path.GetDirectoryName(Path.GetFullPath(index))!;
        return new(entries) { Contents = Path.GetFullPath(contents, directory), Version = version, Content = content };
    }

    /// <summary>Returns the file to read for a path, or null if the tree says that there is none.</summary>
    public string? SourceOf(string path) => this[path] switch
    {
        { Kind: TreeKind.File } entry => Path.Combine(Contents, entry.Source),
        { Kind: TreeKind.Absent } => null,
        _ => path,
    };

    /// <summary>Whether a process with this list has loaded exactly these files.</summary>
    public bool IsLoadedIn(FileList loaded) =>
        loaded.Paths.Union(Entries.Keys).Where(path => this[path]?.Kind != TreeKind.Live)
            .All(path => loaded.ChecksumOf(path) == (this[path]?.Checksum ?? 0));

    /// <summary>Returns the files that are new, gone or different.</summary>
    public IEnumerable<string> ChangedSince(FileTree earlier) =>
        Entries.Keys.Union(earlier.Entries.Keys)
            .Where(path => (this[path]?.Source ?? "") != (earlier[path]?.Source ?? ""))
            .Order(StringComparer.Ordinal);

    /// <param name="index">The path at which it will be stored.</param>
    public byte[] ToBytes(string index)
    {
        string contents = Contents == "" ? "." : Path.GetRelativePath(Path.GetDirectoryName(index)!, Contents);
        var text = new StringBuilder($"{Format}\0{contents}\0{Version}\0{Content}\0");
        foreach (var (path, entry) in Entries.OrderBy(static entry => entry.Key, StringComparer.Ordinal))
        {
            text.Append(CultureInfo.InvariantCulture,
                $"{path}\0{(char)entry.Kind} {(entry.IsOwn ? 1 : 0)} {entry.Checksum} {entry.ChangedAt} ");
            text.Append(entry.Source).Append('\0');
        }

        return Encoding.UTF8.GetBytes(text.ToString());
    }

    private static TreeEntry ReadEntry(string text, string index)
    {
        if (text.Split(' ', 5) is not [[var kind], var isOwn, var checksumText, var timeText, var source]
            || !Enum.IsDefined((TreeKind)kind)
            || !ulong.TryParse(checksumText, CultureInfo.InvariantCulture, out ulong checksum)
            || !long.TryParse(timeText, CultureInfo.InvariantCulture, out long changedAt))
        {
            throw new IOException($"{index} is damaged");
        }

        return new((TreeKind)kind, source) { IsOwn = isOwn == "1", Checksum = checksum, ChangedAt = changedAt };
    }
}
