using System.Text.Json.Serialization.Metadata;
using Buoy.Linux.Files;
using Buoy.Replication;

namespace Buoy.Features.Apply.Sharing;

/// <summary>
/// The key-value state that the daemons share. Everything except the digests of files is also stored in one file, and
/// so survives a restart.
/// </summary>
internal sealed class ClusterJournal
{
    /// <summary>The kinds of entries. The kind is the first part of an entry's key.</summary>
    public const string Applied = "applied", Result = "result", History = "history", Digests = "digests";
    public const string Verdict = "verdict", Revisions = "revisions", Renewals = "renewals";

    private readonly ReplicaHub _hub;
    private readonly Journal _journal;

    /// <summary>Entries are read several times a second, and rarely change.</summary>
    private readonly Dictionary<string, (long Stamp, object? Value)> _parsed = [];

    public ClusterJournal(ReplicaHub hub, FileWorker worker, string path, Action<string> warn)
    {
        _hub = hub;
        _journal = hub[ReplicaHub.ClusterScope];
        if (Load(path, _journal) is { } problem)
        {
            warn(problem);
        }

        hub.Received += (_, frame) =>
        {
            if (frame is { Kind: FrameKind.Entry, Scope: ReplicaHub.ClusterScope })
            {
                if (IsStored(frame))
                {
                    Frame[] entries = [.. _journal.Entries.Where(IsStored)];
                    worker.Run(() => Save(path, entries), static _ => { }, e => warn($"cannot write {path}: {e}"));
                }

                Changed?.Invoke(frame.Key.Split(Journal.Separator)[0]);
            }
        };
    }

    /// <summary>Raised when an entry has changed, with the first part of its key.</summary>
    public event Action<string>? Changed;

    private static ReadOnlySpan<byte> Format => "buoy journal 1\n"u8;

    public Frame? Find(params ReadOnlySpan<string> key) => _journal[Journal.KeyOf(key)];

    public IEnumerable<Frame> All(params ReadOnlySpan<string> key) => _journal.Below(Journal.KeyOf(key));

    /// <inheritdoc cref="SharingJson.Read"/>
    public T? Read<T>(JsonTypeInfo<T> type, params ReadOnlySpan<string> key)
        where T : class => Find(key) is { } entry ? Parse(entry, type) : null;

    /// <summary>Reads the entries below a key. Those that cannot be parsed are left out.</summary>
    public List<T> ReadAll<T>(JsonTypeInfo<T> type, params ReadOnlySpan<string> key)
        where T : class => [.. All(key).Select(entry => Parse(entry, type)).OfType<T>()];

    public long NextStamp() => _journal.NextStamp(DateTimeOffset.UtcNow);

    /// <returns>The entry's stamp.</returns>
    public long Put(byte[] body, params ReadOnlySpan<string> key)
    {
        var entry = new Frame(FrameKind.Entry, Journal.KeyOf(key), NextStamp(), body);
        _hub.Publish(entry);
        return entry.Stamp;
    }

    private T? Parse<T>(Frame entry, JsonTypeInfo<T> type)
        where T : class
    {
        if (!_parsed.TryGetValue(entry.Key, out var known) || known.Stamp != entry.Stamp)
        {
            known = (entry.Stamp, SharingJson.Read(entry, type));
            _parsed[entry.Key] = known;
        }

        return (T?)known.Value;
    }

    private static bool IsStored(Frame entry) =>
        !entry.Key.StartsWith(Journal.KeyOf(Digests), StringComparison.Ordinal);

    private static string? Load(string path, Journal into)
    {
        try
        {
            if (!File.Exists(path))
            {
                return null;
            }

            byte[] bytes = File.ReadAllBytes(path);
            if (bytes.AsSpan().StartsWith(Format)
                && new FrameReader().Take(bytes.AsSpan(Format.Length), entry => into.Take(entry)))
            {
                return null;
            }

            return $"{path} is damaged or of a later release; the other nodes have its content";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e.Message;
        }
    }

    private static bool Save(string path, Frame[] entries)
    {
        AtomicFile.Write(path, file =>
        {
            file.Write(Format);
            foreach (var entry in entries)
            {
                file.Write(entry.Header());
                file.Write(entry.Body.Span);
            }
        }, AtomicFile.OwnerOnly, flush: true);
        DirectorySync.Sync(Path.GetDirectoryName(path)!);
        return true;
    }
}
