using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text.Json;
using Buoy.Features.Floor;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply.Sharing;

/// <summary>What is at a path that a configuration names.</summary>
internal enum FileKind : byte
{
    File,
    Directory,

    /// <summary>It was looked for, as the .key beside a certificate is, and is not there.</summary>
    Absent,
}

/// <param name="Digest">SHA-256 of a file; else empty.</param>
/// <param name="IsSecret">It holds a private key or ticket keys.</param>
/// <param name="Content">Null: it was left out.</param>
internal sealed record FileItem(
    string Path, FileKind Kind, string Digest = "", UnixFileMode Mode = 0, bool IsSecret = false,
    byte[]? Content = null)
{
    /// <summary>Its digest and mode, without its content.</summary>
    public static FileItem Of(string path)
    {
        FileWorker.NoteProgress();
        var (item, bytes) = Stat(path);
        if (item.Kind != FileKind.File)
        {
            return item;
        }

        // Devices and pipes have no length, and no end either.
        using var file = bytes > 0 ? File.OpenRead(path) : Stream.Null;
        return item with { Digest = Convert.ToHexStringLower(SHA256.HashData(file)) };
    }

    /// <summary>Its kind, mode and length. Most paths that a loader looks for are absent.</summary>
    public static (FileItem Item, long Bytes) Stat(string path)
    {
        if (!System.IO.Path.Exists(path))
        {
            return (new FileItem(path, FileKind.Absent), 0);
        }

        if (Directory.Exists(path))
        {
            return (new FileItem(path, FileKind.Directory), 0);
        }

        var target = new FileInfo(FilePaths.LinkOf(path) is null ? path : FilePaths.Real(path));
        return target.Exists ? (new FileItem(path, FileKind.File, Mode: target.UnixFileMode), target.Length)
            : (new FileItem(path, FileKind.Absent), 0);
    }

    public static bool HoldsKeys(ReadOnlySpan<byte> content) => content.IndexOf("PRIVATE KEY"u8) >= 0
        || (content.IndexOf((byte)'\n') is > 0 and var end
            && Base64.IsValid(content[..end], out int bytes) && bytes is 48 or 80);
}

/// <summary>One version of a balancer's files, as it is stored and sent.</summary>
internal sealed record FileSet(IReadOnlyList<FileItem> Items)
{
    /// <summary>Limits of a version that is sent to other nodes.</summary>
    public const int MaxBytes = 32 << 20, MaxFiles = 10_000;

    private const int Format = 1;

    /// <summary>
    /// Format 2 is format 1 with a last item of this name, which holds the <see cref="Layout"/>. No file can exist
    /// there. Format 1 is still read, because the digest of a stored version is its name.
    /// </summary>
    private const string Format2 = "/dev/null/format-2";

    /// <summary>Modes, owners and links, by path. Null: format 1, which does not tell.</summary>
    public Dictionary<string, PathFacts>? Layout { get; init; }

    public bool HasKeys => Items.Any(static i => i is { IsSecret: true, Content: not null });

    /// <summary>Reads the files. Throws <see cref="IOException"/>, at once if they exceed a limit.</summary>
    public static FileSet Pack(IReadOnlyCollection<string> paths, bool withKeys) =>
        Pack([.. paths.Select(FileItem.Stat)], static item => File.ReadAllBytes(item.Path), withKeys);

    /// <summary>The same for contents that lie elsewhere. Modes, owners and links are those of the disk.</summary>
    public static FileSet Pack(List<(FileItem Item, long Bytes)> stats, Func<FileItem, byte[]> read, bool withKeys)
    {
        var sizes = stats.Where(static s => s.Item.Kind == FileKind.File).Select(static s => (s.Item.Path, s.Bytes))
            .ToList();
        if (sizes.Count > MaxFiles || sizes.Sum(static s => s.Bytes) > MaxBytes)
        {
            throw new IOException($"{sizes.Count} files with {sizes.Sum(static s => s.Bytes) >> 20} MiB, the largest "
                + $"{sizes.MaxBy(static s => s.Bytes).Path}; "
                + $"expected at most {MaxFiles} files and {MaxBytes >> 20} MiB");
        }

        var filled = sizes.Where(static s => s.Bytes > 0).Select(static s => s.Path).ToHashSet();
        var found = stats.ConvertAll(static s => s.Item);
        var set = new FileSet(found) { Layout = PathFacts.Of(found.Where(IsOnDisk)) };
        return set with { Items = found.ConvertAll(Filled) };

        FileItem Filled(FileItem item)
        {
            if (item.Kind != FileKind.File)
            {
                return item;
            }

            byte[] content = filled.Contains(item.Path) ? read(item) : [];
            bool isSecret = FileItem.HoldsKeys(content);
            return item with
            {
                Digest = Convert.ToHexStringLower(SHA256.HashData(content)), IsSecret = isSecret,
                Content = isSecret && !withKeys ? null : content,

                // For readers of format 1, who leave their directories open.
                Mode = isSecret && set.ClosedAbove(item.Path).Any() ? item.Mode & FilePermissions.UserBits : item.Mode,
            };
        }
    }

    /// <summary>Returns these files, with some paths as another version has them or lacks them.</summary>
    public FileSet With(FileSet other, IEnumerable<string> paths)
    {
        var taken = paths.ToHashSet();
        var items = other.Items.Where(item => taken.Contains(item.Path))
            .Concat(Items.Where(item => !taken.Contains(item.Path)))
            .Concat(other.Items.Where(static item => item.Kind != FileKind.File))
            .DistinctBy(static item => item.Path).OrderBy(static item => item.Path, StringComparer.Ordinal).ToList();
        var present = items.Where(static item => item.Kind != FileKind.Absent).Select(static item => item.Path)
            .ToHashSet();
        var theirs = other.Layout ?? [];

        // The facts of the directories above the files are needed too. Those of a dropped file would bring it back.
        var facts = theirs.Where(path => taken.Contains(path.Key)).Concat(Layout ?? []).Concat(theirs)
            .Where(path => present.Contains(path.Key) || !taken.Contains(path.Key)).DistinctBy(static path => path.Key);
        var dropped = taken.Except(present).ToLookup(FilePaths.Parent, static path => Path.GetFileName(path));
        var layout = facts.ToDictionary(static path => path.Key, path => path.Value.Entries is { } names
            ? path.Value with { Entries = [.. names.Except(dropped[path.Key])] } : path.Value);
        return new(items) { Layout = Layout is null && other.Layout is null ? null : layout };
    }

    /// <summary>Keys travel only over an encrypted ring.</summary>
    public FileSet WithoutKeysUnless(bool isEncrypted) => isEncrypted ? this
        : this with { Items = [.. Items.Select(static item => item.IsSecret ? item with { Content = null } : item)] };

    /// <summary>Returns the digest of each file, by its path.</summary>
    public Dictionary<string, string> Digests() =>
        Files.DistinctBy(static item => item.Path).ToDictionary(static item => item.Path, static item => item.Digest);

    private static bool IsOnDisk(FileItem item) =>
        item.Kind == FileKind.Absent || FileItem.Stat(item.Path).Item.Kind == item.Kind;

    /// <summary>The directories that keep other users from a file on the node that packed it.</summary>
    public IEnumerable<FilePermissions> ClosedAbove(string path) => Layout?.GetValueOrDefault(path) is not { } facts
        ? [] : FilePaths.Ancestors(facts.Real).Select(p => Layout[p].Permissions)
            .Where(static p => !p.Mode.HasFlag(UnixFileMode.OtherExecute));

    /// <summary>Throws <see cref="IOException"/> unless each path is absolute and leads nowhere else.</summary>
    public static FileSet Read(byte[] bytes)
    {
        using var r = new BinaryReader(new MemoryStream(bytes));
        if (r.ReadInt32() is not Format and var format)
        {
            throw new IOException($"the files are in format {format}, expected {Format}");
        }

        List<FileItem> items = [];
        while (r.BaseStream.Position < bytes.Length)
        {
            var item = ReadItem(r);
            int length = r.ReadInt32();
            items.Add(Checked(item with { Content = length is >= 0 and <= MaxBytes ? r.ReadBytes(length) : null }));
        }

        if (items is not [.., { Path: Format2, Content: { } json }])
        {
            return new FileSet(items);
        }

        var layout = JsonSerializer.Deserialize(json, SharingJson.Default.DictionaryStringPathFacts) ?? [];
        var directories = layout.Where(static p => p.Value.Entries is not null)
            .Select(static p => Checked(new FileItem(p.Key, FileKind.Directory)));
        return new FileSet([.. items[..^1].Union(directories)]) { Layout = layout };

        static FileItem Checked(FileItem item) =>
            item.Path.StartsWith('/') && !item.Path.Contains('\0') && Path.GetFullPath(item.Path) == item.Path
                ? item : throw new IOException($"the path is '{item.Path}', expected an absolute one without '..'");
    }

    /// <summary>The same for the same paths and contents, on any node.</summary>
    public string ContentDigest() => DigestOf(static item => item.Digest);

    public string PermissionsDigest() => DigestOf(item => $"{Layout?.GetValueOrDefault(item.Path)?.Permissions}");

    /// <summary>The paths of the files that are new, gone or different, in order.</summary>
    public List<string> ChangedSince(FileSet earlier)
    {
        var differing = Files.Select(static item => (item.Path, item.Digest)).ToHashSet();
        differing.SymmetricExceptWith(earlier.Files.Select(static item => (item.Path, item.Digest)));
        return [.. differing.Select(static item => item.Path).Distinct().Order(StringComparer.Ordinal)];
    }

    /// <summary>Finds each file's content in the bytes of a version.</summary>
    public static IEnumerable<(int Start, int Length)> ContentRanges(byte[] bytes)
    {
        using var r = new BinaryReader(new MemoryStream(bytes));
        r.ReadInt32();
        while (r.BaseStream.Position < bytes.Length)
        {
            ReadItem(r);
            int length = r.ReadInt32();
            if (length > 0)
            {
                yield return ((int)r.BaseStream.Position, length);
                r.BaseStream.Position += length;
            }
        }
    }

    /// <summary>Reads an item up to the length of its content.</summary>
    private static FileItem ReadItem(BinaryReader r) => new(r.ReadString(), (FileKind)r.ReadByte(), r.ReadString(),
        (UnixFileMode)r.ReadInt32() & FilePermissions.AllBits, r.ReadBoolean());

    private IEnumerable<FileItem> Files => Items.Where(static item => item.Kind == FileKind.File);

    private string DigestOf(Func<FileItem, string> detail)
    {
        var lines = Files.Select(item => $"{item.Path}\0{detail(item)}\0").Order(StringComparer.Ordinal);
        return Convert.ToHexStringLower(SHA256.HashData(System.Text.Encoding.UTF8.GetBytes(string.Concat(lines))));
    }

    public byte[] ToBytes()
    {
        using var bytes = new MemoryStream();
        using var w = new BinaryWriter(bytes);
        w.Write(Format);
        foreach (var item in Layout is null ? Items : Items.Append(new FileItem(Format2, FileKind.Absent,
            Content: JsonSerializer.SerializeToUtf8Bytes(Layout, SharingJson.Default.DictionaryStringPathFacts))))
        {
            w.Write(item.Path);
            w.Write((byte)item.Kind);
            w.Write(item.Digest);
            w.Write((int)item.Mode);
            w.Write(item.IsSecret);
            w.Write(item.Content?.Length ?? -1);
            w.Write(item.Content ?? []);
        }

        return bytes.ToArray();
    }
}
