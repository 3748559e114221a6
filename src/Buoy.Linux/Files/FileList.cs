using System.Globalization;

namespace Buoy.Linux.Files;

/// <summary>Paths, each with a number that changes when the file or directory there does.</summary>
public sealed class FileList
{
    /// <summary>The prefixes of the stored entries that are not versions.</summary>
    private const char ChecksumPrefix = '#', VariablePrefix = '$', LivePrefix = '!';

    private readonly SortedDictionary<string, ulong> _versions = new(StringComparer.Ordinal);
    private readonly Dictionary<string, ulong> _checksums = [];

    public IReadOnlyCollection<string> Paths => _versions.Keys;

    /// <summary>Gets a copy of each file that is added. Null if nobody needs those.</summary>
    public LoadedCopies? Copies { get; init; }

    /// <summary>
    /// The paths by the names that runtime commands use for them. <see cref="Write"/> does not store these.
    /// </summary>
    public Dictionary<string, string> Names { get; } = [];

    /// <summary>When the files of a <see cref="FileTree"/> have changed. <see cref="Write"/> does not store these.
    /// </summary>
    public Dictionary<string, long> StoredTimes { get; } = [];

    /// <summary>The files that the balancer writes itself. They are not among <see cref="Paths"/>.</summary>
    public HashSet<string> Live { get; } = [];

    /// <summary>The environment variables that were used, with <see cref="DigestOfValue"/>.</summary>
    public Dictionary<string, ulong> Variables { get; } = [];

    /// <summary>
    /// Returns a digest of a variable's value, or 0 if it is not set. The digest is short because the value may be a
    /// password.
    /// </summary>
    public static ulong DigestOfValue(string? value)
    {
        if (value is null)
        {
            return 0;
        }

        return 1 + value.Aggregate(1UL, static (sum, c) => ((sum * 40503) + c) % 1_000_003);
    }

    /// <summary>Whether no file has been changed, created or removed since its path was added.</summary>
    public bool IsCurrent => _versions.All(static v => FileIdentity.VersionOf(v.Key) == v.Value);

    /// <summary>Whether one of the list's paths is unchanged since it was added.</summary>
    public bool IsCurrentAt(string path) => FileIdentity.VersionOf(path) == _versions[path];

    /// <summary>Whether the disk had nothing at one of the list's paths when it was added.</summary>
    public bool WasMissing(string path) => _versions[path] == 0;

    /// <summary>
    /// Reads a list that <see cref="Write"/> has stored. Returns null if the file is missing or unreadable.
    /// </summary>
    public static FileList? Read(string path)
    {
        try
        {
            var list = new FileList();
            foreach (string[] words in File.ReadAllText(path).Split('\0').Select(static line => line.Split(' ', 2)))
            {
                if (words is [[LivePrefix], var live])
                {
                    list.Live.Add(live);
                }
                else if (words is [var number, var file]
                    && ulong.TryParse(number.TrimStart(ChecksumPrefix, VariablePrefix), out ulong value))
                {
                    IDictionary<string, ulong> entries = number[0] switch
                    {
                        ChecksumPrefix => list._checksums,
                        VariablePrefix => list.Variables,
                        _ => list._versions,
                    };
                    entries.TryAdd(file, value);
                }
            }

            return list;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Adds a path. Call it before reading the file, so that a change during the read is noticed.</summary>
    /// <param name="source">The file whose content is read in its place, if there is one.</param>
    public void Add(string path, string? source = null)
    {
        if (!_versions.ContainsKey(path))
        {
            ulong version = FileIdentity.VersionOf(path);
            Copies?.Keep(path);
            ulong checksum = Checksum(source ?? Copies?.Find(path) ?? path);
            _versions[path] = version;
            _checksums[path] = checksum;
        }
    }

    /// <summary>Reads those files that were touched, and returns whether each still has its content.</summary>
    public bool HasSameContent() => Paths.All(path => IsCurrentAt(path)
        || (_checksums.TryGetValue(path, out ulong checksum) && checksum == Checksum(path)));

    public ulong ChecksumOf(string path) => _checksums.GetValueOrDefault(path);

    public void Remove(string path)
    {
        if (_versions.Remove(path))
        {
            _checksums.Remove(path);
        }
    }

    /// <summary>
    /// Returns a digest of the chosen files' contents. Equal contents give the same digest on any node.
    /// </summary>
    public ulong Digest(Func<string, bool> counts) => _checksums.Where(c => c.Value != 0 && counts(c.Key))
        .OrderBy(static c => c.Key, StringComparer.Ordinal)
        .Aggregate(0UL, static (sum, c) => unchecked((sum * 31) + c.Value));

    /// <summary>Returns the files whose content differs, with those that are in both lists first.</summary>
    public List<string> ChangedSince(FileList earlier) =>
    [
        .. Paths.Intersect(earlier.Paths).Union(Paths).Union(earlier.Paths)
            .Where(path => ChecksumOf(path) != earlier.ChecksumOf(path)),
    ];

    public void Write(string path) => AtomicFile.Write(path, string.Concat(_versions.Select(Entry))
        + string.Concat(_checksums.Select(static c => ChecksumPrefix + Entry(c)))
        + string.Concat(Variables.Select(static v => VariablePrefix + Entry(v)))
        + string.Concat(Live.Select(static live => $"{LivePrefix} {live}\0")));

    private static string Entry(KeyValuePair<string, ulong> file) =>
        string.Create(CultureInfo.InvariantCulture, $"{file.Value} {file.Key}\0");

    /// <summary>
    /// Returns a file's FNV-1a hash, or 0 if there is nothing to read. SHA-256 would load OpenSSL into each balancer.
    /// </summary>
    public static ulong Checksum(string path)
    {
        const ulong Basis = 0xcbf29ce484222325, Prime = 0x100000001b3;
        if (FileIdentity.SizeOf(path) is 0 or > InputFile.MaxDataMebibytes << 20 || Directory.Exists(path))
        {
            return 0;
        }

        try
        {
            using var file = File.OpenRead(path);
            Span<byte> buffer = stackalloc byte[16 << 10];
            ulong sum = Basis;
            for (int length = file.Read(buffer); length > 0; length = file.Read(buffer))
            {
                foreach (byte b in buffer[..length])
                {
                    sum = unchecked((sum ^ b) * Prime);
                }
            }

            return sum;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The loader reports it, with the line that names the file.
            return 0;
        }
    }
}
