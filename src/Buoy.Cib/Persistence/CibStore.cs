using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Buoy.Cib.Persistence;

/// <summary>The result of loading the CIB from disk.</summary>
/// <param name="Document">The newest intact CIB, or null if there is none.</param>
/// <param name="Messages">One message for each problem that was found.</param>
public sealed record CibLoad(CibDocument? Document, IReadOnlyList<string> Messages);

/// <summary>
/// The CIB on disk: <c>cib.xml</c> with its digest in <c>cib.xml.sig</c>, and earlier versions as <c>cib-N.raw</c>.
/// These are Pacemaker's names. A file is trusted only if it matches some digest file in the directory, so a torn or
/// altered one is never loaded.
/// </summary>
/// <remarks>
/// A write may be interrupted after any of its steps: (1) the new text and digest go to temporary files, and both are
/// synced; (2) the current pair becomes cib-N; (3) the temporary pair takes its place; (4) the directory is synced. In
/// each case the previous or the new CIB can be loaded, because its digest is in one of the digest files, under
/// whatever name.
/// </remarks>
public sealed class CibStore
{
    /// <summary>The current CIB.</summary>
    public const string FileName = "cib.xml";
    private const string Signature = ".sig";
    private const string Temporary = ".tmp";
    private const string BackupPattern = "cib-*.raw";
    private readonly string _directory;
    private readonly Action<string> _syncDirectory;
    private readonly int _keep;

    /// <param name="directory">
    /// The directory. If it does not exist, it is created with access for its owner only.
    /// </param>
    /// <param name="syncDirectory">Calls fsync on a directory.</param>
    /// <param name="keep">How many older versions are kept.</param>
    public CibStore(string directory, Action<string> syncDirectory, int keep = 10)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(keep, 1);
        _directory = directory;
        _syncDirectory = syncDirectory;
        _keep = keep;
        if (!Directory.Exists(directory) && !OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(directory,
                UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        }
    }

    /// <summary>
    /// Finds the newest intact CIB. Throws <see cref="IOException"/> only if the directory cannot be read.
    /// </summary>
    public CibLoad Load()
    {
        var messages = new List<string>();
        var digests = Directory.GetFiles(_directory, "*" + Signature)
            .Concat(Directory.GetFiles(_directory, "*" + Signature + Temporary))
            .Select(ReadDigest).Where(d => d is not null).ToHashSet();
        string current = Path.Combine(_directory, FileName);
        if (File.Exists(current) && Read(current, digests!, messages) is { } good)
        {
            return new CibLoad(good, messages);
        }

        var backups = Directory.GetFiles(_directory, BackupPattern);
        if (!File.Exists(current) && (backups.Length > 0 || digests.Count > 0))
        {
            messages.Add($"{current} is missing");
        }

        var best = backups.Select(f => (File: f, Document: Read(f, digests!, messages))).Where(c =>
            c.Document is not null)
            .OrderByDescending(c => c.Document!.Version).ThenByDescending(c => Number(c.File)).FirstOrDefault();
        if (best.Document is not null)
        {
            messages.Add($"loading {best.File} instead, version {best.Document.Version}");
        }
        else if (messages.Count > 0)
        {
            messages.Add("no intact CIB is left: starting with an empty one");
        }

        return new CibLoad(best.Document, messages);
    }

    /// <summary>Writes a CIB, and waits until it is on disk. Throws <see cref="IOException"/> if that fails.</summary>
    public void Write(string xml)
    {
        byte[] content = Encoding.UTF8.GetBytes(xml);
        string current = Path.Combine(_directory, FileName);
        string signature = current + Signature;
        WriteSynced(current + Temporary, content);
        WriteSynced(signature + Temporary, Encoding.ASCII.GetBytes(Digest(content) + "\n"));
        if (File.Exists(current))
        {
            string backup = Path.Combine(_directory, string.Create(CultureInfo.InvariantCulture,
                $"cib-{NextNumber()}.raw"));
            File.Move(current, backup, overwrite: true);
            if (File.Exists(signature))
            {
                File.Move(signature, backup + Signature, overwrite: true);
            }
        }

        File.Move(current + Temporary, current, overwrite: true);
        File.Move(signature + Temporary, signature, overwrite: true);
        _syncDirectory(_directory);
        Prune();
    }

    /// <summary>What a digest file holds for this content.</summary>
    public static string Digest(ReadOnlySpan<byte> content) => Convert.ToHexStringLower(SHA256.HashData(content));

    private static string? ReadDigest(string file)
    {
        const int MaxLength = 256;
        try
        {
            if (new FileInfo(file).Length > MaxLength)
            {
                return null;
            }

            return File.ReadAllText(file).Trim();
        }
        catch (IOException)
        {
            // An unreadable digest file validates no CIB.
            return null;
        }
    }

    private static CibDocument? Read(string file, HashSet<string> digests, List<string> messages)
    {
        try
        {
            byte[] content = File.ReadAllBytes(file);
            if (!digests.Contains(Digest(content)))
            {
                messages.Add($"{file} is damaged or was edited: it matches no digest in its directory");
                return null;
            }

            return CibDocument.Parse(Encoding.UTF8.GetString(content));
        }
        catch (Exception e) when (e is IOException or CibException or UnauthorizedAccessException)
        {
            messages.Add($"{file}: {e.Message}");
            return null;
        }
    }

    private static void WriteSynced(string file, byte[] content)
    {
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        using var stream = new FileStream(file, options);
        stream.Write(content);
        stream.Flush(flushToDisk: true);
    }

    private static long Number(string backup)
    {
        if (!long.TryParse(Path.GetFileName(backup)["cib-".Length..^".raw".Length], out long n))
        {
            return -1;
        }

        return n;
    }

    private long NextNumber() =>
        Directory.GetFiles(_directory, BackupPattern).Select(Number).DefaultIfEmpty(-1).Max() + 1;

    private void Prune()
    {
        foreach (string old in Directory.GetFiles(_directory, BackupPattern).OrderByDescending(Number).Skip(_keep))
        {
            File.Delete(old);
            File.Delete(old + Signature);
        }
    }
}
