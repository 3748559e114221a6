using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Linux.Files;

/// <summary>
/// The mode and owner of a file or directory. Users and groups are kept by name, since their ids differ between
/// machines; one without a name is kept by its id. Links are followed. Throws <see cref="IOException"/>.
/// </summary>
public sealed record FilePermissions(UnixFileMode Mode, string User, string Group)
{
    public const UnixFileMode UserBits = (UnixFileMode)0b111_000_000, GroupBits = (UnixFileMode)0b111_000,
        OtherBits = (UnixFileMode)0b111, AllBits = UserBits | GroupBits | OtherBits;

    private static readonly LookupCache<uint, string> UserNames =
        new(static id => ProcessAccounts.FindAccount(id)?.Name ?? $"{id}");

    private static readonly LookupCache<uint, string> GroupNames =
        new(static id => ProcessAccounts.GroupName(id) ?? $"{id}");

    private static readonly LookupCache<string, int?> UserIds =
        new(static name => ProcessAccounts.FindUser(name) ?? Number(name));

    private static readonly LookupCache<string, int?> GroupIds =
        new(static name => ProcessAccounts.FindGroup(name) ?? Number(name));

    public static FilePermissions Of(string path)
    {
        if (FileIdentity.OwnerOf(path) is { } owner)
        {
            return new(File.GetUnixFileMode(path), UserNames.Of(owner.User), GroupNames.Of(owner.Group));
        }

        throw new IOException($"cannot read the owner of {path}");
    }

    /// <summary>Returns permissions with this mode, and this process's user and group as the owner.</summary>
    public static FilePermissions Own(UnixFileMode mode) => Of("/proc/self") with { Mode = mode };

    /// <summary>
    /// Replaces a user or group that this machine does not have by this process's own. A replaced group gets no more
    /// access than all others have.
    /// </summary>
    public FilePermissions OnThisMachine()
    {
        var mode = GroupId() is null ? Mode & (~GroupBits | (UnixFileMode)((int)Mode << 3)) : Mode;
        string userName = UserId() is { } user ? UserNames.Of((uint)user) : Own(0).User;
        string groupName = GroupId() is { } group ? GroupNames.Of((uint)group) : Own(0).Group;
        return new(mode, userName, groupName);
    }

    public void SetOn(string path)
    {
        bool hasOtherOwner = Of(path) with { Mode = Mode } != this;
        if (hasOtherOwner)
        {
            int error = ControlSocket.ChangeOwner(path, UserId() ?? -1, GroupId() ?? -1);
            if (error < 0)
            {
                throw new IOException(new LinuxException($"chown {User}:{Group} {path}", -error).Message);
            }
        }

        File.SetUnixFileMode(path, Mode);
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Convert.ToString((int)Mode, 8)} {User}:{Group}";

    private static int? Number(string name) => uint.TryParse(name, out uint id) ? (int)id : null;

    private int? UserId() => UserIds.Of(User);

    private int? GroupId() => GroupIds.Of(Group);

    /// <summary>
    /// Briefly caches the last lookup. Each one reads the account files, and thousands of certificates may have the
    /// same owner.
    /// </summary>
    private sealed class LookupCache<TKey, TValue>(Func<TKey, TValue> lookUp)
        where TKey : IEquatable<TKey>
    {
        private const int ValidMs = 100;
        private volatile CachedLookup? _last;

        public TValue Of(TKey key)
        {
            long now = Environment.TickCount64;
            if (_last is { } last && last.Key.Equals(key) && now - last.At < ValidMs)
            {
                return last.Value;
            }

            var value = lookUp(key);
            _last = new CachedLookup(key, value, now);
            return value;
        }

        private sealed record CachedLookup(TKey Key, TValue Value, long At);
    }
}
