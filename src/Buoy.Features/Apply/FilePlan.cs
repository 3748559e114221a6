using Buoy.Features.Apply.Sharing;
using Buoy.Linux.Files;
using static Buoy.Features.Floor.FilePaths;

namespace Buoy.Features.Apply;

/// <summary>What is done for one item of a version.</summary>
/// <param name="Place">The real path that is written, made or removed; null: only the link is.</param>
/// <param name="Link">The item's own name becomes a symbolic link with this text.</param>
internal sealed record FileChange(FileItem Item, string? Place, string? Link = null);

/// <summary>
/// Decides what a version changes on this node, and reads only. A link is followed only if it leads to the same place
/// on the node that packed the version. Else its target is a file that nobody asked to replace.
/// </summary>
/// <param name="writable">Files and directories.</param>
internal sealed class FilePlan(FileSet set, IReadOnlyList<string> writable)
{
    private readonly string[] _roots = [.. writable.Select(Real)];

    public PermissionRules Permissions => field ??= new(set, path => Obstacle(path) is null);

    public static bool HasContent(string path, FileItem item) =>
        FileItem.Of(path) is var own && (own.Kind, own.Digest) == (item.Kind, item.Digest);

    /// <param name="own">What this node's configuration names now.</param>
    public List<FileChange> Changes(IEnumerable<string> own)
    {
        List<FileItem> same = [.. set.Items, .. Surplus(own)], differing = [];
        Dictionary<string, FileItem> replaced = [];

        // A name that is a link only here keeps its content when something on its way is replaced.
        for (var more = same.FindAll(Differs); more.Count > 0; more = same.FindAll(IsDisturbed))
        {
            differing.AddRange(more);
            same = [.. same.Except(more)];
            more.ForEach(item => replaced[PlaceOf(item)] = item);
        }

        return differing.ConvertAll(item => AsLink(item, replaced) ?? new FileChange(WithContent(item), PlaceOf(item)));

        bool IsDisturbed(FileItem item) => item.Kind == FileKind.File
            && Route(item.Path).Exists(p => replaced.TryGetValue(p, out var other) && other.Digest != item.Digest);
    }

    /// <summary>Both the name and what it leads to must be inside: a link does not widen a directory.</summary>
    public bool IsWritable(string path) => IsInside(Real(path)) && IsInside(Entry(path));

    /// <summary>Why nothing may be changed at a path; null: it may.</summary>
    public string? Obstacle(string path)
    {
        if (!IsWritable(path))
        {
            return $"is outside {string.Join(", ", writable)}; copy it yourself, or add its directory to "
                + "BUOY_APPLY_DIRS on this node";
        }

        if (Ancestors(path).Concat(Directory.Exists(path) ? [path] : []).FirstOrDefault(LeadsAstray) is not { } link)
        {
            return null;
        }

        string here = $"{link} is a link to {Real(link)} here";
        if (set.Layout is null)
        {
            return $"{here}, and this version of the files names no links; apply the files again";
        }

        string there = Facts(link) is { Link: not null } facts ? $"to {facts.Real}" : "no link";
        return $"{here}, and {there} in the applied files; make it the same first";
    }

    private static FileItem WithContent(FileItem item) =>
        item is { Kind: FileKind.File, Content: null } && HasContent(item.Path, item)
            ? item with { Content = File.ReadAllBytes(item.Path) } : item;

    private PathFacts? Facts(string path) => set.Layout?.GetValueOrDefault(path);

    private bool IsInside(string real) =>
        Array.Exists(_roots, root => real == root || real.StartsWith(root + '/', StringComparison.Ordinal));

    /// <summary>All files of a directory of certificates are served, so one that the source lacks must go.</summary>
    private IEnumerable<FileItem> Surplus(IEnumerable<string> own) => own.Except(set.Items.Select(static i => i.Path))
        .Where(path => File.Exists(path) && set.Items.Contains(new FileItem(Parent(path), FileKind.Directory))
            && Facts(Parent(path))?.Entries?.Contains(Path.GetFileName(path)) != true)
        .Select(static path => new FileItem(path, FileKind.Absent));

    private bool Differs(FileItem item) => !HasContent(item.Path, item)
        || (item.Kind != FileKind.Absent && set.Layout is not null && Obstacle(item.Path) is null
            && !HasPermissions(Real(item.Path), item));

    private bool HasPermissions(string real, FileItem item) => FilePermissions.Of(real) is var own
        && (item.Kind == FileKind.Directory ? own == Permissions.OfDirectory(real)
            : own with { Mode = own.Mode & FilePermissions.AllBits } == Permissions.OfFile(item, real));

    private string PlaceOf(FileItem item) =>
        item.Kind == FileKind.Directory || IsSameLink(item.Path) ? Real(item.Path) : Entry(item.Path);

    private bool IsSameLink(string path) => Facts(path) is { Link: not null } source && (source.Real == Real(path)
        || Path.GetRelativePath(Facts(Parent(path))!.Real, source.Real)
            == Path.GetRelativePath(Real(Parent(path)), Real(path)));

    /// <summary>
    /// Replacing a link to a directory would also change files that the version lacks. A link that leads into the
    /// writable directories is this node's own, unless the source has switched it.
    /// </summary>
    private bool LeadsAstray(string directory) => LinkOf(directory) is not null && !IsSameLink(directory)
        && (IsInside(Entry(directory)) || (Facts(directory)?.Link is not null && !writable.Contains(Real(directory))));

    /// <summary>The source's link, if its target here is right or can be made. Null: a plain file does.</summary>
    private FileChange? AsLink(FileItem item, Dictionary<string, FileItem> replaced)
    {
        if (item.Kind != FileKind.File || Facts(item.Path)?.Link is not { } link || IsSameLink(item.Path))
        {
            return null;
        }

        var route = Route(Path.Combine(Real(Parent(item.Path)), link));
        string target = route[^1];
        if (!IsInside(target) || target == Entry(item.Path) || route[..^1].Exists(replaced.ContainsKey)
            || !Directory.Exists(Parent(target)))
        {
            return null;
        }

        bool isRight = replaced.TryGetValue(target, out var other) ? other.Digest == item.Digest
            : HasContent(target, item) && HasPermissions(target, item);
        if (isRight)
        {
            return new FileChange(WithContent(item), null, link);
        }

        bool canBeMade = route.Count == 1 && !Path.Exists(target) && replaced.TryAdd(target, item);
        return canBeMade ? new FileChange(WithContent(item), target, link) : null;
    }
}
