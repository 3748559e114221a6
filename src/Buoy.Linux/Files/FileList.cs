using System.Globalization;

namespace Buoy.Linux;

/// <summary>Paths, each with a number that changes when the file or directory there does.</summary>
public sealed class FileList
{
    private readonly SortedDictionary<string, ulong> _versions = new(StringComparer.Ordinal);

    public IReadOnlyCollection<string> Paths => _versions.Keys;

    /// <summary>None has been changed, made or removed since it was added.</summary>
    public bool IsCurrent => _versions.All(static v => FileIdentity.VersionOf(v.Key) == v.Value);

    /// <summary>Null: there is none.</summary>
    public static FileList? Read(string path)
    {
        try
        {
            var list = new FileList();
            foreach (string[] words in File.ReadAllText(path).Split('\0').Select(static line => line.Split(' ', 2)))
            {
                _ = words is [var number, var file] && ulong.TryParse(number, out ulong version)
                    && list._versions.TryAdd(file, version);
            }

            return list;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Before the file is read: a change while it is read must show.</summary>
    public void Add(string path) =>
        _ = _versions.ContainsKey(path) || _versions.TryAdd(path, FileIdentity.VersionOf(path));

    public void Remove(string path) => _versions.Remove(path);

    public bool IsSame(FileList? other) => other is not null && _versions.SequenceEqual(other._versions);

    public void Write(string path) => AtomicFile.Write(path, string.Concat(
        _versions.Select(static v => string.Create(CultureInfo.InvariantCulture, $"{v.Value} {v.Key}\0"))));
}
