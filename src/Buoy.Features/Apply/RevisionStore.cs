using System.Security.Cryptography;
using System.Text.Json;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply;

/// <summary>A piece of a version: some bytes as they are, and then the content with that digest, if any.</summary>
internal sealed record ManifestPart(byte[] Head, string? Content);

/// <param name="Keys">The digests of keys that the version leaves out, because the ring is not encrypted.</param>
internal sealed record VersionManifest(int Format, IReadOnlyList<ManifestPart> Parts, IReadOnlyList<string> Keys);

/// <summary>
/// Keeps versions for a long time, and each file's content only once. A version comes out byte for byte as it went in,
/// so it keeps its name, and any node can fetch it. Only root can enter the directory. It runs on
/// <see cref="FileWorker"/>'s thread, and throws <see cref="IOException"/>.
/// </summary>
internal sealed class RevisionStore(string directory)
{
    private const int Format = 1;
    private const string ManifestEnd = ".json";

    private IReadOnlySet<string> _ofTrees = new HashSet<string>();
    private bool _hasNewContents = true;

    public string Contents => Path.Combine(directory, "contents");

    public bool Has(string version) => File.Exists(ManifestOf(version));

    public void Add(string version, byte[] bytes)
    {
        if (Has(version))
        {
            return;
        }

        CreateDirectories();
        List<ManifestPart> parts = [];
        int end = 0;
        foreach (var (start, length) in FileSet.ContentRanges(bytes))
        {
            parts.Add(new(bytes[end..start], AddContent(bytes.AsMemory(start, length))));
            end = start + length;
        }

        parts.Add(new(bytes[end..], null));
        var manifest = new VersionManifest(Format, parts, AddOwnKeys(FileSet.Read(bytes)));
        AtomicFile.Write(ManifestOf(version),
            file => JsonSerializer.Serialize(file, manifest, SharingJson.Default.VersionManifest),
            AtomicFile.OwnerOnly, flush: true);
    }

    /// <summary>A damaged version is removed, so that it is fetched from another node the next time.</summary>
    public byte[] Load(string version)
    {
        using var bytes = new MemoryStream();
        foreach (var part in ReadManifest(ManifestOf(version))?.Parts ?? [])
        {
            bytes.Write(part.Head);
            bytes.Write(part.Content is null ? [] : FindContent(part.Content));
        }

        byte[] whole = bytes.ToArray();
        if (DigestOf(whole) != version)
        {
            File.Delete(ManifestOf(version));
            throw new IOException($"{ManifestOf(version)} was damaged and is removed; try again");
        }

        return whole;
    }

    /// <summary>Returns null if this node has no sound copy of the content with that digest.</summary>
    public byte[]? FindContent(string digest)
    {
        string path = Path.Combine(Contents, Path.GetFileName(digest));
        if (!File.Exists(path))
        {
            return null;
        }

        byte[] content = File.ReadAllBytes(path);
        if (DigestOf(content) == digest)
        {
            return content;
        }

        File.Delete(path);
        return null;
    }

    /// <summary>Removes all other versions, and the contents that neither these nor the trees have.</summary>
    public void Prune(IReadOnlySet<string?> kept, IReadOnlySet<string> ofTrees)
    {
        string[] files = Directory.Exists(directory) ? Directory.GetFiles(directory) : [];
        var manifests = files.ToLookup(file => kept.Contains(Path.GetFileNameWithoutExtension(file)));
        bool hasLostTree = !ofTrees.IsSupersetOf(_ofTrees);
        _ofTrees = ofTrees;
        if (!Directory.Exists(Contents) || !(manifests[false].Any() || _hasNewContents || hasLostTree))
        {
            return;
        }

        _hasNewContents = false;
        HashSet<string?> used = [.. ofTrees];
        foreach (var manifest in manifests[true].Select(ReadManifest).OfType<VersionManifest>())
        {
            used.UnionWith(manifest.Parts.Select(static part => part.Content).Concat(manifest.Keys));
        }

        var unused = Directory.GetFiles(Contents).Where(file => !used.Contains(Path.GetFileName(file)));
        foreach (string file in unused.Concat(manifests[false]))
        {
            File.Delete(file);
        }
    }

    private static string DigestOf(ReadOnlySpan<byte> bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes));

    private static VersionManifest? ReadManifest(string path)
    {
        try
        {
            var manifest = JsonSerializer.Deserialize(File.ReadAllBytes(path), SharingJson.Default.VersionManifest);
            return manifest?.Format == Format ? manifest : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private bool HasContent(string digest) => File.Exists(Path.Combine(Contents, Path.GetFileName(digest)));

    private string ManifestOf(string version) => Path.Combine(directory, Path.GetFileName(version) + ManifestEnd);

    /// <summary>Keys never cross an unencrypted ring, so each node keeps those from its own disk.</summary>
    private List<string> AddOwnKeys(FileSet set)
    {
        var keys = set.Items.Where(static item => item is { IsSecret: true, Content: null }).ToList();
        foreach (var key in keys.Where(key => !HasContent(key.Digest) && FilePlan.HasContent(key.Path, key)))
        {
            AddContent(File.ReadAllBytes(key.Path));
        }

        return keys.ConvertAll(static key => key.Digest);
    }

    private void CreateDirectories()
    {
        Directory.CreateDirectory(directory, FilePermissions.UserBits);
        Directory.CreateDirectory(Contents, FilePermissions.UserBits);
    }

    /// <returns>Its digest.</returns>
    public string AddContent(ReadOnlyMemory<byte> content)
    {
        FileWorker.NoteProgress();
        string digest = DigestOf(content.Span);
        var file = new FileInfo(Path.Combine(Contents, digest));
        if (!file.Exists || file.Length != content.Length)
        {
            CreateDirectories();
            _hasNewContents = true;

            // A flush for each of thousands of certificates would take minutes. Load verifies the digest.
            AtomicFile.Write(file.FullName, stream => stream.Write(content.Span), AtomicFile.OwnerOnly, flush: false);
        }

        return digest;
    }
}
