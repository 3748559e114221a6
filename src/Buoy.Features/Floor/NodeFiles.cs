using System.Security.Cryptography;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;
using Buoy.Membership.Configuration;

namespace Buoy.Features.Floor;

/// <summary>The files that all nodes share, and how they are written.</summary>
internal static class NodeFiles
{
    public const string Corosync = CorosyncConfig.DefaultPath, Key = "/etc/corosync/authkey",
        Balancer = Catalog.BuiltInAgents.BalancerFile, Environment = "/etc/default/buoy",
        BalancerVariables = UnitVariables.BalancerFile;

    /// <summary>The file in the state directory that has the ring's next key.</summary>
    public const string NextKey = "authkey.next";

    /// <summary>Says why a removed node has no key. It holds that key until the node has deleted its keys.</summary>
    public const string RemovedKey = Key + ".removed";

    public const UnixFileMode Secret = UnixFileMode.UserRead,
        Private = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead,
        Public = Private | UnixFileMode.OtherRead;

    /// <summary>The group that may read a new haproxy.cfg. The console finds the runtime API there.</summary>
    public const string BalancerGroup = "haproxy";

    public const int KeyLength = 256;

    /// <summary>A fresh key, as corosync-keygen makes it.</summary>
    public static byte[] NewKey() => RandomNumberGenerator.GetBytes(KeyLength);

    public static UnixFileMode ModeOf(string path)
    {
        using var file = InputFile.OpenRead(path);
        return File.GetUnixFileMode(file.SafeFileHandle);
    }

    /// <summary>
    /// Writes a file atomically. Nobody can read it half written, and a key is never readable by others.
    /// </summary>
    /// <param name="group">If it is null, or this machine lacks it, the file has this process's group.</param>
    public static void Write(string path, byte[] content, UnixFileMode mode = Public, string? group = null)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        AtomicFile.Write(path, mode: Secret, flush: true, fill: file =>
        {
            if (group is not null && ProcessAccounts.FindGroup(group) is { } id)
            {
                _ = ControlSocket.ChangeOwner(file.Name, -1, id);
            }

            File.SetUnixFileMode(file.SafeFileHandle, mode);
            file.Write(content);
        });
    }
}
