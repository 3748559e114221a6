using Buoy.Balancer.Configuration;
using Buoy.Linux;

namespace Buoy.Balancer.Host;

/// <summary>
/// Folders below /run, which is empty after each boot. Debian's haproxy package has /run/haproxy made at boot
/// (tmpfiles.d); here the process that needs a folder makes it, as long as it is root, with the same owner and mode.
/// </summary>
internal static class RuntimeDirectories
{
    /// <summary>drwxrwsr-x haproxy haproxy.</summary>
    private const int Mode = 0x5FD;
    private const string Account = "haproxy";

    /// <summary>The files and sockets that a configuration has this process make.</summary>
    public static IEnumerable<string?> FilesOf(BalancerConfig config) =>
        config.Global.StatsSockets.Concat(config.Binds).Select(static b => b.UnixPath);

    /// <summary>The path in the address of a Unix socket; null: the address is of another kind.</summary>
    public static string? PathOf(string address)
    {
        if (address.StartsWith("unix@", StringComparison.Ordinal))
        {
            return address[5..];
        }

        if (address.StartsWith('/'))
        {
            return address;
        }

        return null;
    }

    /// <summary>Would a start make this folder?</summary>
    public static bool Covers(string path)
    {
        string full = Path.GetFullPath(path);
        return full.StartsWith("/run/", StringComparison.Ordinal)
            || full.StartsWith("/var/run/", StringComparison.Ordinal);
    }

    /// <summary>
    /// Makes the missing folders of these files. Where that fails nothing is said: opening the file says it with its
    /// place.
    /// </summary>
    /// <param name="files">Paths; null and abstract names are left out.</param>
    /// <param name="global">Its user and group own the folders on a machine that has no account haproxy.</param>
    public static void MakeFor(IEnumerable<string?> files, GlobalConfig global)
    {
        foreach (string? file in files)
        {
            if (file?.StartsWith('/') == true && Covers(file))
            {
                Make(Path.GetDirectoryName(Path.GetFullPath(file))!, global);
            }
        }
    }

    /// <summary>Makes a missing <c>chroot</c> folder below /run: root's, and nobody else writes there.</summary>
    public static void MakeRoot(string? chroot)
    {
        const int OwnerWrites = 0x1ED;
        if (chroot is null || !Covers(chroot) || Directory.Exists(chroot))
        {
            return;
        }

        try
        {
            Directory.CreateDirectory(chroot);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // chroot(2) says it.
            return;
        }

        // A folder above it may have given it a group.
        _ = ControlSocket.ChangeOwner(chroot, 0, 0);
        _ = ControlSocket.ChangeMode(chroot, OwnerWrites);
    }

    private static void Make(string directory, GlobalConfig global)
    {
        if (Directory.Exists(directory) || !Covers(directory))
        {
            return;
        }

        Make(Path.GetDirectoryName(directory)!, global);
        try
        {
            Directory.CreateDirectory(directory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return;
        }

        _ = ControlSocket.ChangeOwner(
            directory, ProcessAccounts.FindUser(Account) ?? global.Uid ?? -1,
            ProcessAccounts.FindGroup(Account) ?? global.Gid ?? -1);
        _ = ControlSocket.ChangeMode(directory, Mode);
    }
}
