using Buoy.Balancer.Configuration;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Decides which journal entries are overridden by the files that this process has loaded (design/pair.md, "Files beat
/// older commands"). Comparing times is not enough, because a file that was only copied or touched must not drop any
/// command.
/// </summary>
/// <param name="mark">Publishes an empty entry.</param>
internal sealed class NewerFiles(
    BalancerConfig config, Journal journal, RuntimeDigests digests, Action<string, long> mark)
{
    private const string VersionsKey = Journal.VersionsPart;

    private Source WholeConfiguration => new(Journal.KeyOf(VersionsKey, "configuration"),
        $"{config.Files.Configuration.Checksum:x}", config.Files.Configuration.ChangedAt);

    /// <summary>
    /// Records the version that the changed object has in the files, so that later processes can compare it.
    /// </summary>
    public void Note(Change change)
    {
        if (SourceOf(change) is { } source && !IsHealth(change.Key))
        {
            Record(source);
        }
    }

    /// <summary>
    /// Returns true if the object's file was written after the entry, and the object's definition in it has changed
    /// since.
    /// </summary>
    public bool Supersede(Change change, long stamp)
    {
        if (SourceOf(change) is not { } source)
        {
            return false;
        }

        bool isNewer = source.ChangedAt > stamp;
        Note(change);

        // A version that was already outdated before the command does not count. Its node merely received the files
        // late.
        return isNewer && (Versions(source).Any(v => v.WrittenAt > stamp && v.Version != source.Version)
            || (VersionAt(source, stamp) ?? source.Version) != source.Version);
    }

    private static bool IsHealth(string key) => key.Split(Journal.Separator) is ["server", _, "health", _];

    private IEnumerable<(string Version, long WrittenAt)> Versions(Source source) =>
        from entry in journal.Below(source.Key)
        let words = entry.Key[source.Key.Length..].Split('@', Journal.Separator)
        select (words[0], long.TryParse(words.ElementAtOrDefault(1), out long at) ? at : 0);

    private string? VersionAt(Source source, long time) =>
        Versions(source).Where(v => v.WrittenAt <= time).OrderBy(static v => v.WrittenAt).LastOrDefault().Version;

    private void Record(Source source)
    {
        string key = source.Key + Journal.KeyOf($"{source.Version}@{source.ChangedAt}");
        if (journal[key] is null && (!Versions(source).Any()
            || (VersionAt(source, source.ChangedAt) ?? source.Version) != source.Version))
        {
            // With the earliest stamp since the last reload, a new process gets it before any command.
            mark(key, (journal[""]?.Stamp ?? 0) + 1);
        }
    }

    private Source? SourceOf(Change change) => change.Key.Split(Journal.Separator, 3) switch
    {
        [var kind, var name, _] when kind is "server" or "frontend" => new(Journal.KeyOf(VersionsKey, kind, name),
            $"{digests.DefinitionOf(Journal.KeyOf(kind, name)):x}", config.Files.Configuration.ChangedAt),
        ["list", ['#', ..], _] or ["maxconn" or "rate-limit" or "dynamic-cookie" or "dynamic-cookie-key", ..] =>
            WholeConfiguration,
        ["var", ..] when config.Variables.Count > 0 => WholeConfiguration,
        ["tls-key", ..] when change.Words is [_, _, _, var name, ..] => FileSource(name),
        ["cert", var name, _] => FileSource(config.Certificates.WithoutAlias(name)),
        ["list" or "ca-file" or "crl-file" or "crt-list", var name, _] => FileSource(name),
        _ => null,
    };

    private Source FileSource(string name)
    {
        var (checksum, changedAt) = config.Files.Find(Language.ByteText.ToSystem(name));
        return new(Journal.KeyOf(VersionsKey, "file", name), $"{checksum:x}", changedAt);
    }

    /// <summary>Where an object is defined.</summary>
    /// <param name="Key">
    /// Below this key, the journal has each version that a process has loaded since the first command, with the time of
    /// its file.
    /// </param>
    private sealed record Source(string Key, string Version, long ChangedAt);
}
