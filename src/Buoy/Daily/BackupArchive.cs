using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using Buoy.Linux;

namespace Buoy.Daily;

/// <param name="Content">Null: it is a directory or a link.</param>
internal sealed record BackupItem(string Path, FilePermissions Permissions, byte[]? Content, string? Link = null);

/// <summary>
/// A tar.gz of absolute paths. Format 1 begins with an entry that has its number and the count of the others. Without
/// that entry it is an archive that the manual of 0.6.0 made with tar.
/// </summary>
internal static class BackupArchive
{
    private const string Manifest = "buoy-backup", Format = "1";
    private const long MostBytes = 1L << 30;

    public static void Write(Stream file, IReadOnlyCollection<BackupItem> items)
    {
        using var gzip = new GZipStream(file, CompressionLevel.Optimal, leaveOpen: true);
        using var tar = new TarWriter(gzip);
        var manifest = new BackupItem(Manifest, FilePermissions.Own(AtomicFile.OwnerOnly),
            Encoding.ASCII.GetBytes($"format {Format}\nentries {items.Count}\n"));
        foreach (var (path, permissions, content, link) in items.Prepend(manifest))
        {
            var type = link is not null ? TarEntryType.SymbolicLink
                : content is null ? TarEntryType.Directory : TarEntryType.RegularFile;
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

    /// <summary>Reads all of it, so that damage shows before anything is written.</summary>
    /// <exception cref="FormatException">It says what is wrong.</exception>
    public static List<BackupItem> Read(Stream file)
    {
        List<BackupItem> items;
        try
        {
            using var gzip = new GZipStream(file, CompressionMode.Decompress, leaveOpen: true);
            items = Entries(gzip);

            // The checksum is at the end.
            gzip.CopyTo(Stream.Null);
        }
        catch (Exception e) when (e is InvalidDataException or EndOfStreamException)
        {
            throw new FormatException("the file is damaged or cut off, or is no tar.gz");
        }

        if (items is not [{ Path: $"/{Manifest}", Content: { } manifest }, .. var rest])
        {
            return items;
        }

        return Encoding.ASCII.GetString(manifest).Split() switch
        {
            ["format", Format, "entries", var count, ..] when count == $"{rest.Count}" => rest,
            ["format", not Format and var later, ..] => throw new FormatException(
                $"the backup has format {later}, expected {Format}; install the release that made it"),
            _ => throw new FormatException("the backup lacks some of its entries"),
        };
    }

    private static List<BackupItem> Entries(Stream stream)
    {
        using var tar = new TarReader(stream, leaveOpen: true);
        var (items, room) = (new List<BackupItem>(), MostBytes);
        while (tar.GetNextEntry() is PosixTarEntry entry)
        {
            if ((room -= entry.Length) < 0)
            {
                throw new FormatException($"the backup has more than {MostBytes >> 20} MiB");
            }

            byte[] content = new byte[entry.Length];
            entry.DataStream?.ReadExactly(content);
            var item = new BackupItem(Absolute(entry.Name), new(entry.Mode, entry.UserName, entry.GroupName), null);
            items.Add(entry.EntryType switch
            {
                TarEntryType.Directory => item,
                TarEntryType.RegularFile => item with { Content = content },
                TarEntryType.SymbolicLink => item with { Link = entry.LinkName },
                TarEntryType.HardLink when items.Find(i => i.Path == Absolute(entry.LinkName)) is { } first =>
                    first with { Path = item.Path },
                _ => throw new FormatException($"{entry.Name} in the backup is no file, directory or link"),
            });
        }

        return items;

        static string Absolute(string name) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(name, "/"));
    }
}
