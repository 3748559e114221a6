using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using Buoy.Linux.Files;

namespace Buoy.Features.Backups;

/// <param name="Content">The file's bytes, or null for a directory or a link.</param>
internal sealed record BackupItem(string Path, FilePermissions Permissions, byte[]? Content, string? Link = null)
{
    public bool IsDirectory => Content is null && Link is null;
}

/// <summary>
/// Reads and writes a backup as a tar.gz of absolute paths. Format 1 begins with a manifest that holds the format
/// number, the number of other entries, a line "node NAME ADDRESS", and lines "package NAME PATH". An archive without a
/// manifest was made with tar.
/// </summary>
internal static class BackupArchive
{
    private const string Manifest = "buoy-backup", Format = "1";
    public const long MaxBytes = 1L << 30;

    public static void Write(Stream file, Backup backup)
    {
        using var gzip = new GZipStream(file, CompressionLevel.Optimal, leaveOpen: true);
        using var tar = new TarWriter(gzip);
        string node = backup.Origin is { } origin ? $"node {origin.Name} {origin.Address}\n" : "";
        var manifest = new BackupItem(Manifest, FilePermissions.Own(AtomicFile.OwnerOnly),
            Encoding.UTF8.GetBytes($"format {Format}\nentries {backup.Items.Count}\n{node}"
                + string.Concat(backup.Packages.Select(static p => $"package {p.Value} {p.Key}\n"))));
        foreach (var (path, permissions, content, link) in backup.Items.Prepend(manifest))
        {
            var type = (link, content) switch
            {
                (not null, _) => TarEntryType.SymbolicLink,
                (null, null) => TarEntryType.Directory,
                _ => TarEntryType.RegularFile,
            };
            var entry = new PaxTarEntry(type, path.TrimStart('/'))
            {
                Mode = permissions.Mode, UserName = permissions.User, GroupName = permissions.Group,
            };
            if (link is not null)
            {
                entry.LinkName = link;
            }
            else if (content is not null)
            {
                entry.DataStream = new MemoryStream(content);
            }

            tar.WriteEntry(entry);
        }
    }

    /// <summary>Reads the whole archive, so that damage is found before anything is written.</summary>
    /// <exception cref="FormatException">The archive is damaged or has an unsupported format.</exception>
    public static Backup Read(Stream file)
    {
        List<BackupItem> items;
        try
        {
            using var gzip = new GZipStream(file, CompressionMode.Decompress, leaveOpen: true);
            items = Entries(gzip);

            // The checksum is at the end.
            gzip.CopyTo(Stream.Null);
        }
        catch (Exception e) when (IsDamage(e))
        {
            if (e is NotSupportedException)
            {
                throw new FormatException(
                    "the archive has a sparse or unknown entry; pack it again without tar's option -S");
            }

            throw new FormatException("the file is damaged or cut off, or is no tar.gz");
        }

        // In an archive that was packed again, the manifest can be anywhere, and the root has an entry.
        int at = items.FindIndex(static i => i.Path == $"/{Manifest}");
        var lines = Encoding.UTF8.GetString(items.ElementAtOrDefault(at)?.Content ?? []).Split('\n')
            .Select(static line => line.Split(' ', 3)).ToLookup(static words => words[0]);
        items.RemoveAll(static i => i.Path is "/" or $"/{Manifest}");
        if (lines["format"].FirstOrDefault() is [_, var format] && format != Format)
        {
            throw new FormatException(
                $"the backup has format {format}, expected {Format}; install the release that made it");
        }

        bool isComplete = int.TryParse(lines["entries"].FirstOrDefault()?[^1], out int count) && items.Count >= count;
        if (at == 0 && !isComplete)
        {
            throw new FormatException("the backup lacks some of its entries");
        }

        var packages = lines["package"].Where(static w => w.Length == 3).DistinctBy(static w => w[2])
            .ToDictionary(static w => w[2], static w => w[1]);
        return new(items, packages)
        {
            Origin = lines["node"].FirstOrDefault() is [_, var name, var address] ? new(name, address) : null,
        };
    }

    /// <summary>
    /// Decides by its content whether a file is a backup. A truncated backup counts too, so that the next backup can
    /// replace it.
    /// </summary>
    public static bool IsBackup(string path)
    {
        if (!FileIdentity.IsRegular(path) || FileIdentity.SizeOf(path) == 0)
        {
            return false;
        }

        using var file = InputFile.OpenRead(path);
        using var tar = new TarReader(new GZipStream(file, CompressionMode.Decompress));
        try
        {
            while (tar.GetNextEntry() is { } entry)
            {
                if (Path.GetFullPath(entry.Name, "/") is $"/{Manifest}" or "/var/lib/buoy/cib/cib.xml")
                {
                    return true;
                }
            }

            return false;
        }
        catch (Exception e) when (IsDamage(e) || e is FormatException)
        {
            return false;
        }
    }

    private static bool IsDamage(Exception e) => e is InvalidDataException or EndOfStreamException or ArgumentException
        or NotSupportedException or OverflowException or InvalidOperationException;

    private static List<BackupItem> Entries(Stream stream)
    {
        using var tar = new TarReader(stream, leaveOpen: true);
        var items = new List<BackupItem>();
        long bytesLeft = MaxBytes;
        while (tar.GetNextEntry() is PosixTarEntry entry)
        {
            if (entry is PaxTarEntry pax && pax.ExtendedAttributes.Keys.Any(static k => k.Contains("GNU.sparse")))
            {
                throw new NotSupportedException();
            }

            bytesLeft -= entry.Length;
            if (bytesLeft < 0)
            {
                throw new FormatException($"the backup has more than {MaxBytes >> 20} MiB");
            }

            byte[] content = new byte[entry.Length];
            entry.DataStream?.ReadExactly(content);
            var item = new BackupItem(Absolute(entry.Name), new(entry.Mode, entry.UserName, entry.GroupName), null);
            items.Add(entry.EntryType switch
            {
                TarEntryType.Directory => item,
                TarEntryType.RegularFile => item with { Content = content },
                TarEntryType.SymbolicLink when entry.LinkName != "" && !entry.LinkName.Contains('\0') =>
                    item with { Link = entry.LinkName },
                TarEntryType.HardLink when items.Find(i => i.Path == Absolute(entry.LinkName)) is { } first =>
                    first with { Path = item.Path },
                _ => throw new FormatException($"{entry.Name} in the backup is no file, directory or link"),
            });
        }

        return items;

        static string Absolute(string name) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(name, "/"));
    }
}
