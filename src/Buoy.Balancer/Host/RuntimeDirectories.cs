using Buoy.Balancer.Configuration;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Host;

/// <summary>
/// Creates directories below /run, which is empty after each boot. Debian's haproxy package creates /run/haproxy at
/// boot (tmpfiles.d). Here the process that needs a directory creates it while it is still root, with the same owner
/// and mode.
/// </summary>
internal static class RuntimeDirectories
{
    /// <summary>drwxrwsr-x haproxy haproxy.</summary>
    private const int Mode = 0x5FD;
    private const string Account = "haproxy";

    /// <summary>Returns the paths of the Unix sockets that the process creates for a configuration.</summary>
    public static IEnumerable<string?> FilesOf(BalancerConfig config) =>
        config.Global.StatsSockets.Concat(config.Binds).Select(static b => b.UnixPath);

    /// <summary>Returns the path in a Unix socket's address, or null for any other kind of address.</summary>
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

    /// <summary>Returns true if the path is below /run, where a start creates missing directories.</summary>
    public static bool Covers(string path)
    {
        string full = Path.GetFullPath(path);
        return full.StartsWith("/run/", StringComparison.Ordinal)
            || full.StartsWith("/var/run/", StringComparison.Ordinal);
    }

    /// <summary>
    /// Creates the missing directories of these files. A failure is not reported here: opening the file fails later,
    /// with a message that names the configuration line.
    /// </summary>
    /// <param name="files">The paths. Nulls and abstract socket names are skipped.</param>
    /// <param name="global">Its user and group own the directories if the machine has no haproxy account.</param>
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

    /// <summary>
    /// Creates a missing <c>chroot</c> directory below /run, owned by root and writable by nobody else.
    /// </summary>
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
            // chroot(2) reports the error later.
            return;
        }

        // It may have inherited its group from a setgid parent directory.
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
