using System.Globalization;
using Buoy.Features.Witness.Protocol;
using Buoy.Linux.Files;

namespace Buoy.Features.Witness;

/// <summary>A cluster's state as the witness stores it on disk.</summary>
internal sealed record StoredCluster(string Name, byte[] Key, WitnessRecord Record)
{
    /// <summary>The identifier at the start of the cluster's datagrams.</summary>
    public UInt128 Id { get; } = WitnessCodec.IdOf(Key);
}

/// <summary>
/// The witness's state directory. It has one file for each cluster, with lines of a keyword and a value.
/// </summary>
internal sealed class WitnessStore : IDisposable
{
    /// <summary>errno(3) of a file that another process has locked.</summary>
    private const int WouldBlock = 11;

    private const string Extension = ".cluster";
    private readonly string _directory;
    private readonly FileStream _lock;
    private readonly Dictionary<UInt128, StoredCluster> _clusters = [];

    private WitnessStore(string directory, FileStream locked)
    {
        _directory = directory;
        _lock = locked;
        foreach (string file in Directory.GetFiles(directory, "*" + Extension))
        {
            var cluster = Read(file, File.ReadAllLines(file));
            _clusters[cluster.Id] = cluster;
        }
    }

    /// <summary>
    /// Opens and locks the directory. Returns null if another witness uses it. Throws <see cref="IOException"/> if a
    /// file cannot be read.
    /// </summary>
    public static WitnessStore? Open(string directory)
    {
        if (!Directory.Exists(directory))
        {
            Directory.CreateDirectory(
                directory, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        }

        try
        {
            return new WitnessStore(directory, new FileStream(
                Path.Combine(directory, "lock"), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None));
        }
        catch (IOException e) when (e.HResult == WouldBlock)
        {
            return null;
        }
    }

    public string DirectoryPath => _directory;

    public IReadOnlyCollection<StoredCluster> Clusters => _clusters.Values;

    /// <summary>
    /// Adds clusters from lines of the form NAME KEY. Throws an <see cref="IOException"/> that names the first invalid
    /// line.
    /// </summary>
    public void Learn(string file, IReadOnlyList<string> lines)
    {
        for (int i = 0; i < lines.Count; i++)
        {
            string[] words = lines[i].Split(' ', StringSplitOptions.RemoveEmptyEntries);
            if (words.Length == 0 || words[0].StartsWith('#'))
            {
                continue;
            }

            if (words.Length != 2 || KeyOf(words[1]) is not { } key)
            {
                throw new IOException(
                    $"{file}:{i + 1}: expected NAME KEY, as crm cluster witness key prints them");
            }

            var cluster = new StoredCluster(words[0], key, WitnessRecord.Nobody);
            if (!_clusters.ContainsKey(cluster.Id))
            {
                Write(cluster);
                _clusters[cluster.Id] = cluster;
            }
        }
    }

    /// <summary>
    /// Writes a cluster to disk durably. If it throws, the previous contents remain. Only one thread may call it at a
    /// time.
    /// </summary>
    public void Write(StoredCluster cluster)
    {
        string text = string.Create(CultureInfo.InvariantCulture,
            $"name {cluster.Name}\nkey {Convert.ToBase64String(cluster.Key)}\n"
            + $"owner {cluster.Record.Owner}\nlong {(cluster.Record.IsLong ? "yes" : "no")}\n");
        AtomicFile.Write(
            Path.Combine(_directory, $"{cluster.Id:x32}{Extension}"), text, AtomicFile.OwnerOnly, flush: true);
        DirectorySync.Sync(_directory);
    }

    /// <inheritdoc/>
    public void Dispose() => _lock.Dispose();

    private static StoredCluster Read(string file, string[] lines)
    {
        var words = lines.Select(static l => l.Split(' ', 2)).Where(static w => w.Length == 2)
            .ToDictionary(static w => w[0], static w => w[1]);
        if (KeyOf(words.GetValueOrDefault("key", "")) is { } key
            && uint.TryParse(words.GetValueOrDefault("owner"), CultureInfo.InvariantCulture, out uint owner))
        {
            return new StoredCluster(words.GetValueOrDefault("name", ""), key,
                new WitnessRecord(owner, words.GetValueOrDefault("long") == "yes"));
        }

        throw new IOException($"{file}: expected lines with name, key, owner and long; a cluster whose file "
            + "is removed must be added again");
    }

    private static byte[]? KeyOf(string text)
    {
        byte[] key = new byte[WitnessCodec.KeyBytes];
        if (Convert.TryFromBase64String(text, key, out int n) && n == key.Length)
        {
            return key;
        }

        return null;
    }
}
