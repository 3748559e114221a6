using System.Security.Cryptography;
using System.Text;
using Buoy.Features.Floor;
using Buoy.Features.Setup;
using Buoy.Linux.Files;

namespace Buoy.Features.Backups;

/// <summary>Gives a key to the backup of a ring that ran without one, and that would not start so.</summary>
internal static class KeylessBackup
{
    /// <summary>Returns the backup with the files that its ring needs, and reports each change.</summary>
    public static Backup WithKey(Backup backup, Action<string> warn)
    {
        var ring = backup.ReadCorosyncConfig();
        if (!ring.IsKeyImplied && !ring.AdmitsAnyone)
        {
            return backup;
        }

        List<BackupItem> items = [.. backup.Items];
        if (ring.AdmitsAnyone)
        {
            var conf = backup.Find(NodeFiles.Corosync)!;
            items[items.IndexOf(conf)] = conf with { Content = RingKeySetup.WithCipher(conf.Content!) };
            warn(RingKeySetup.CipherNotice("the backup's corosync.conf"));
        }

        string path = ring.KeyFile ?? NodeFiles.Key;
        if (ring is not { Key: not null, KeyFile: null } && backup.Find(path) is null)
        {
            items.Add(new BackupItem(path, new FilePermissions(NodeFiles.Secret, "root", "root"), Derive(backup)));
            warn($"the backup has no key, so {path} is derived from its files. Restore the same backup on each node. "
                + "Whoever knows those files knows the key, so then replace it as docs/security.md says");
        }

        return new Backup(items, backup.Packages) { Origin = backup.Origin };
    }

    /// <summary>Each node restores by itself, and all must arrive at the same key.</summary>
    private static byte[] Derive(Backup backup)
    {
        using var digest = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var item in backup.Items)
        {
            digest.AppendData(Encoding.UTF8.GetBytes(item.Path));
            digest.AppendData(item.Content ?? []);
        }

        return HKDF.DeriveKey(
            HashAlgorithmName.SHA256, digest.GetHashAndReset(), NodeFiles.KeyLength, info: [.. "buoy authkey"u8]);
    }
}
