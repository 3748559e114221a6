using System.Text.Json.Serialization.Metadata;
using Buoy.Linux.Files;
using Buoy.Replication;

namespace Buoy.Features.Floor;

/// <summary>
/// The key-value state that the daemons share. Everything except the digests of files is also stored in one file, and
/// so survives a restart.
/// </summary>
internal sealed class ClusterJournal
{
    /// <summary>The kinds of entries. The kind is the first part of an entry's key.</summary>
    public const string Commit = "commit", Installed = "installed", Judged = "judged", Refused = "refused";

    public const string Dismissed = "dismissed", Revisions = "revisions", Renewals = "renewals";
    public const string History = "history", Digests = "digests";

    /// <summary>Only earlier releases write these.</summary>
    public const string Applied = "applied", Result = "result", Verdict = "verdict";

    private readonly ReplicaHub _hub;
    private readonly Journal _journal;
    private readonly Func<DateTimeOffset> _now;
    private readonly List<Action> _awaitingSave = [];
    private readonly Action _save = static () => { };
    private int _saves;

    /// <summary>Entries are read several times a second, and rarely change.</summary>
    private readonly Dictionary<string, (long Stamp, object? Value)> _parsed = [];

    /// <summary>A journal that is only in memory.</summary>
    public ClusterJournal(ReplicaHub hub, Func<DateTimeOffset> now)
    {
        _hub = hub;
        _now = now;
        _journal = hub[ReplicaHub.ClusterScope];
        hub.Received += (_, frame) =>
        {
            if (frame is { Kind: FrameKind.Entry, Scope: ReplicaHub.ClusterScope })
            {
                Received?.Invoke(frame);
                Changed?.Invoke(frame.Key.Split(Journal.Separator)[0]);
            }
        };
    }

    public ClusterJournal(ReplicaHub hub, FileWorker worker, string path, Action<string> warn)
        : this(hub, static () => DateTimeOffset.UtcNow)
    {
        if (Load(path, _journal) is { } problem)
        {
            warn(problem);
        }

        Frame[]? unsaved = null;
        _save = () =>
        {
            // The entries of one commit follow each other closely, and share a write.
            if (Interlocked.Exchange(ref unsaved, [.. _journal.Entries.Where(IsStored)]) is not null)
            {
                return;
            }

            _saves++;
            worker.Run(() => Save(path, Interlocked.Exchange(ref unsaved, null)!), _ => EndSave(null), error =>
            {
                string problem = $"cannot write {path}: {error}";
                if (SaveError is null)
                {
                    warn(problem);
                }

                EndSave(problem);
            });
        };
        Received += frame =>
        {
            if (IsStored(frame))
            {
                _save();
            }
        };
    }

    /// <summary>Raised when an entry has changed, with the first part of its key.</summary>
    public event Action<string>? Changed;

    private event Action<Frame>? Received;

    public uint Self => _hub.Self;

    /// <summary>Why the last write of the file has failed, or null.</summary>
    public string? SaveError { get; private set; }

    private static ReadOnlySpan<byte> Format => "buoy journal 1\n"u8;

    /// <summary>Opens a daemon's file for another process. One that cannot be read counts as empty.</summary>
    public static ClusterJournal ReadOnly(ReplicaHub hub, string path)
    {
        _ = Load(path, hub[ReplicaHub.ClusterScope]);
        return new(hub, static () => DateTimeOffset.UtcNow);
    }

    public Frame? Find(params ReadOnlySpan<string> key) => _journal[Journal.KeyOf(key)];

    public IEnumerable<Frame> All(params ReadOnlySpan<string> key) => _journal.Below(Journal.KeyOf(key));

    /// <inheritdoc cref="FrameJson.Read"/>
    public T? Read<T>(JsonTypeInfo<T> type, params ReadOnlySpan<string> key)
        where T : class => Find(key) is { } entry ? Parse(entry, type) : null;

    /// <summary>Reads the entries below a key. Those that cannot be parsed are left out.</summary>
    public List<T> ReadAll<T>(JsonTypeInfo<T> type, params ReadOnlySpan<string> key)
        where T : class => [.. All(key).Select(entry => Parse(entry, type)).OfType<T>()];

    public long NextStamp() => _journal.NextStamp(_now());

    /// <returns>The entry's stamp.</returns>
    public long Put(byte[] body, params ReadOnlySpan<string> key)
    {
        var entry = new Frame(FrameKind.Entry, Journal.KeyOf(key), NextStamp(), body);
        _hub.Publish(entry);
        return entry.Stamp;
    }

    /// <summary>Calls back when no write of the file is under way, also if the last one has failed.</summary>
    public void AfterSave(Action done)
    {
        if (_saves == 0)
        {
            done();
            return;
        }

        _awaitingSave.Add(done);
    }

    /// <summary>A disk that was full would otherwise keep old entries until the next change.</summary>
    public void RepeatFailedSave()
    {
        if (SaveError is not null && _saves == 0)
        {
            _save();
        }
    }

    private void EndSave(string? error)
    {
        SaveError = error;
        if (--_saves > 0)
        {
            return;
        }

        var awaiting = _awaitingSave.ToList();
        _awaitingSave.Clear();
        awaiting.ForEach(static done => done());
    }

    private T? Parse<T>(Frame entry, JsonTypeInfo<T> type)
        where T : class
    {
        if (!_parsed.TryGetValue(entry.Key, out var known) || known.Stamp != entry.Stamp)
        {
            known = (entry.Stamp, FrameJson.Read(entry, type));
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
