using Buoy.Linux.Files;
using static Buoy.Features.Floor.FilePaths;
using static Buoy.Linux.Files.FilePermissions;

namespace Buoy.Features.Apply.Sharing;

/// <summary>
/// Decides the mode and owner that a version's files and directories get on this node. A user who cannot read a file on
/// the node that packed it must not be able to here, whatever this node's directories allow. All paths of this node
/// have their symbolic links resolved.
/// </summary>
internal sealed class PermissionRules(FileSet set, Func<string, bool> mayChange)
{
    private readonly ILookup<string, KeyValuePair<string, PathFacts>> _sources =
        (set.Layout ?? []).ToLookup(static p => Real(p.Key));

    private readonly Dictionary<string, FilePermissions> _directories = [];

    /// <summary>
    /// Returns a directory's permissions. A new directory gets those of its source, or else is private. An existing one
    /// that the configuration names is restricted like its source. It never gets wider permissions, because it may hold
    /// other files.
    /// </summary>
    public FilePermissions OfDirectory(string path)
    {
        if (_directories.TryGetValue(path, out var known))
        {
            return known;
        }

        var sources = _sources[path];
        if (!Directory.Exists(path))
        {
            var created = sources.FirstOrDefault().Value?.Permissions.OnThisMachine() ?? Own(UserBits);
            _directories[path] = created;
            return created;
        }

        var own = Of(path);
        var named = sources.FirstOrDefault(s => s.Value.Entries is not null && mayChange(s.Key)).Value?.Permissions;
        if ((named?.User, named?.Group) == (own.User, own.Group))
        {
            own = own with { Mode = own.Mode & (named!.Mode | ~(GroupBits | OtherBits)) };
        }

        _directories[path] = own;
        return own;
    }

    /// <param name="place">The path at which the content will be written.</param>
    public FilePermissions OfFile(FileItem item, string place)
    {
        string now = Real(item.Path);
        var own = File.Exists(now) ? Of(now) : null;
        var wanted = set.Layout?.GetValueOrDefault(item.Path)?.Permissions.OnThisMachine()
            ?? (own ?? Own(0)) with { Mode = item.Mode };

        // A version in format 1 has no layout, so it does not say which directories protect a private key.
        var mode = wanted.Mode & AllBits;
        bool assumesPrivateDirectory = set.Layout is null && item.IsSecret;
        var closedDirectories = assumesPrivateDirectory ? [Own(UserBits)] : set.ClosedAbove(item.Path);
        foreach (var closed in closedDirectories)
        {
            if (!Ancestors(place).Any(above => IsAsClosed(OfDirectory(above), closed)))
            {
                mode &= UserBits | (Admits(closed, wanted.Group) ? GroupBits : 0);
            }
        }

        // A key that is private here stays so, also where it moves out of a private directory.
        bool exposes = item.IsSecret && own is not null && IsPublic(mode, place) && !IsPublic(own.Mode, now);
        if (exposes)
        {
            return own! with { Mode = own.Mode & (UserBits | (now == place ? GroupBits : 0)) };
        }

        return wanted with { Mode = mode };
    }

    private static bool Admits(FilePermissions directory, string group) =>
        directory.Group == group && directory.Mode.HasFlag(UnixFileMode.GroupExecute);

    private static bool IsAsClosed(FilePermissions own, FilePermissions source) =>
        !own.Mode.HasFlag(UnixFileMode.OtherExecute) && (own.User == source.User || own.User == "root")
        && (!Admits(own, own.Group) || Admits(source, own.Group));

    private bool IsPublic(UnixFileMode mode, string path) => mode.HasFlag(UnixFileMode.OtherRead)
        && Ancestors(path).All(above => OfDirectory(above).Mode.HasFlag(UnixFileMode.OtherExecute));
}
