using System.Security.Cryptography;
using Buoy.Linux;
using Buoy.Membership.Configuration;

namespace Buoy.Setup;

/// <summary>The files that all nodes share, and how they are written.</summary>
internal static class NodeFiles
{
    public const string Corosync = CorosyncConfig.DefaultPath, Key = "/etc/corosync/authkey",
        Balancer = Catalog.BuiltInAgents.BalancerFile, Environment = "/etc/default/buoy",
        BalancerVariables = Linux.UnitVariables.BalancerFile;

    public const UnixFileMode Secret = UnixFileMode.UserRead,
        Public = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    public const int KeyLength = 256;

    /// <summary>A fresh key, as corosync-keygen makes it.</summary>
    public static byte[] NewKey() => RandomNumberGenerator.GetBytes(KeyLength);

    public static UnixFileMode ModeOf(string path)
    {
        using var file = File.OpenHandle(path);
        return File.GetUnixFileMode(file);
    }

    /// <summary>
    /// Writes a file atomically. Nobody can read it half written, and a key is never readable by others.
    /// </summary>
    public static void Write(string path, byte[] content, UnixFileMode mode = Public)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        AtomicFile.Write(path, mode: Secret, flush: true, fill: file =>
        {
            File.SetUnixFileMode(file.SafeFileHandle, mode);
            file.Write(content);
        });
    }
}
