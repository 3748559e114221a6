using System.Security.Cryptography;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply;

/// <summary>Versions of files on this node's disk, each under its digest. For root only: they may hold keys.</summary>
internal sealed class FileStore(string directory)
{
    /// <summary>A version that nothing names stays so long: an apply may be under way.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMinutes(5);

    private const int MaxCopies = 20;

    private readonly RevisionStore _revisions = new(Path.Combine(directory, "revisions"));
    /// <summary>The directory in which each content lies once, under its digest.</summary>
    public string Contents => _revisions.Contents;

    private string Replaced => Path.Combine(directory, "replaced");

    public static string VersionOf(ReadOnlySpan<byte> bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes));

    public bool Has(string version) => File.Exists(PathOf(version)) || _revisions.Has(version);

    public void CreateDirectory() => Directory.CreateDirectory(directory, FilePermissions.UserBits);

    /// <returns>Its digest.</returns>
    public string AddContent(ReadOnlyMemory<byte> content)
    {
        CreateDirectory();
        return _revisions.AddContent(content);
    }

    /// <summary>Keeps a version as a revision. Returns false if this node does not have it.</summary>
    public bool Keep(string version)
    {
        if (!_revisions.Has(version) && Has(version))
        {
            _revisions.Add(version, Load(version));
        }

        return Has(version);
    }

    /// <summary>Reads a version for this node's own use, with the keys that only this node has kept.</summary>
    public FileSet Open(string version)
    {
        var set = FileSet.Read(Load(version));
        return set with { Items = [.. set.Items.Select(WithKey)] };

        FileItem WithKey(FileItem item) =>
            item is { IsSecret: true, Content: null }
                ? item with { Content = _revisions.FindContent(item.Digest) } : item;
    }

    /// <returns>Its version.</returns>
    public string Save(ReadOnlyMemory<byte> bytes)
    {
        string version = VersionOf(bytes.Span);
        Directory.CreateDirectory(directory, AtomicFile.OwnerOnly | UnixFileMode.UserExecute);
        if (File.Exists(PathOf(version)))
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
        if (!File.Exists(PathOf(version)) && _revisions.Has(version))
        {
            return _revisions.Load(version);
        }

        byte[] bytes = File.ReadAllBytes(PathOf(version));
        if (VersionOf(bytes) != version)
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
        var all = Directory.CreateDirectory(Replaced, FilePermissions.UserBits);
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

    /// <param name="named">The versions that commits and revisions name.</param>
    /// <param name="contents">The contents that trees name.</param>
    public void Prune(IReadOnlySet<string?> named, IReadOnlySet<string> contents)
    {
        foreach (string file in Directory.Exists(directory) ? Directory.GetFiles(directory) : [])
        {
            string version = Path.GetFileName(file);
            bool isOld = DateTime.UtcNow - File.GetLastWriteTimeUtc(file) > Grace;
            bool isNeeded = named.Contains(version) ? !_revisions.Has(version) : !isOld;
            if (!isNeeded)
            {
                File.Delete(file);
            }
        }

        _revisions.Prune(named, contents);
    }

    /// <summary>
    /// Like <see cref="Prune"/>, but removes a deleted balancer's versions at once, and the replaced files that have
    /// its keys. Its other replaced files may be the only copy of an edit, so they stay.
    /// </summary>
    /// <param name="isLast">No balancer is left, so the versions of refused applies need not wait either.</param>
    public void Purge(IReadOnlySet<string?> versions, IReadOnlySet<string?> kept, IReadOnlySet<string> contents,
        bool isLast)
    {
        if (Directory.Exists(Replaced))
        {
            var paths = PathsOf(versions.Except(kept)).Except(PathsOf(kept)).ToList();
            var copies = Directory.GetDirectories(Replaced).SelectMany(root => paths.Select(path => root + path));
            foreach (string copy in copies.Where(c => File.Exists(c) && FileItem.HoldsKeys(File.ReadAllBytes(c))))
            {
                File.Delete(copy);
            }
        }

        foreach (string file in Directory.Exists(directory) ? Directory.GetFiles(directory) : [])
        {
            string version = Path.GetFileName(file);
            if (!kept.Contains(version) && (isLast || versions.Contains(version)))
            {
                File.Delete(file);
            }
        }

        Prune(kept, contents);
    }

    private HashSet<string> PathsOf(IEnumerable<string?> versions)
    {
        HashSet<string> paths = [];
        foreach (string version in versions.OfType<string>().Where(Has))
        {
            try
            {
                paths.UnionWith(Open(version).Items.Select(static item => item.Path));
            }
            catch (IOException)
            {
                // A damaged version must not keep the others on the disk.
            }
        }

        return paths;
    }

    private string PathOf(string version) => version.Length == 64 && version.All(char.IsAsciiHexDigitLower)
        ? Path.Combine(directory, version) : throw new IOException($"the version is '{version}', expected a SHA-256");
}
