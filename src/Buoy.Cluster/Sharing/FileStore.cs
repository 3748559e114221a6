using System.Security.Cryptography;
using Buoy.Linux;

namespace Buoy.Cluster.Sharing;

/// <summary>Versions of files on this node's disk, each under its digest. For root only: they may hold keys.</summary>
internal sealed class FileStore(string directory)
{
    /// <summary>A version that nothing names stays so long: an apply may be under way.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMinutes(5);

    private const int MaxCopies = 20;

    /// <summary>Where a version is laid out for a check.</summary>
    public string Staging => Path.Combine(directory, "staging");

    public bool Has(string version) => File.Exists(PathOf(version));

    /// <returns>Its version.</returns>
    public string Save(ReadOnlyMemory<byte> bytes)
    {
        string version = Convert.ToHexStringLower(SHA256.HashData(bytes.Span));
        Directory.CreateDirectory(directory, AtomicFile.OwnerOnly | UnixFileMode.UserExecute);
        if (Has(version))
        {
            File.SetLastWriteTimeUtc(PathOf(version), DateTime.UtcNow);
            return version;
        }

        try
        {
            AtomicFile.Write(PathOf(version), file => file.Write(bytes.Span), AtomicFile.OwnerOnly, flush: true);
        }
        finally
        {
            // A full disk gets its room back.
            File.Delete(PathOf(version) + ".new");
        }

        DirectorySync.Sync(directory);
        return version;
    }

    public byte[] Load(string version)
    {
        byte[] bytes = File.ReadAllBytes(PathOf(version));
        if (Convert.ToHexStringLower(SHA256.HashData(bytes)) != version)
        {
            File.Delete(PathOf(version));
            throw new IOException($"{PathOf(version)} was damaged and is removed; try again");
        }

        return bytes;
    }

    /// <summary>Copies files for the operator, and removes the oldest such copies.</summary>
    /// <returns>The directory below which they have their full paths.</returns>
    public string KeepCopies(IEnumerable<string> files)
    {
        Directory.CreateDirectory(directory, FilePermissions.UserBits);
        var all = Directory.CreateDirectory(Path.Combine(directory, "replaced"), FilePermissions.UserBits);
        foreach (var old in all.GetDirectories().OrderByDescending(static d => d.LastWriteTimeUtc).Skip(MaxCopies - 1))
        {
            old.Delete(recursive: true);
        }

        string root = Path.Combine(all.FullName, $"{DateTime.Now:yyyyMMdd-HHmmss.fff}");
        foreach (string file in files)
        {
            Directory.CreateDirectory(FilePaths.Parent(root + file));
            using var source = File.OpenRead(file);
            AtomicFile.Write(root + file, source.CopyTo, AtomicFile.OwnerOnly, flush: true);
        }

        return root;
    }

    /// <returns>How many were removed.</returns>
    public int Prune(IReadOnlySet<string?> kept)
    {
        string[] unused = Array.FindAll(Directory.Exists(directory) ? Directory.GetFiles(directory) : [],
            file => !kept.Contains(Path.GetFileName(file)) && DateTime.UtcNow - File.GetLastWriteTimeUtc(file) > Grace);
        Array.ForEach(unused, File.Delete);
        return unused.Length;
    }

    private string PathOf(string version) => version.Length == 64 && version.All(char.IsAsciiHexDigitLower)
        ? Path.Combine(directory, version) : throw new IOException($"the version is '{version}', expected a SHA-256");
}
