using System.Text.Json;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Linux.Files;
using Buoy.Replication;

namespace Buoy.Features.Apply.Trees;

/// <summary>Why a file on the disk differs from the served one although it is no new edit. Stored as numbers.</summary>
internal enum DiskNoteKind
{
    /// <summary>A commit has changed the file, and could not write it here.</summary>
    Outdated,

    /// <summary>The same, for a commit that has gone back to an earlier revision.</summary>
    Undone,

    /// <summary>It has an old edit, and another node has committed the file since.</summary>
    Overtaken,
}

internal sealed record DiskNote(string Digest, DiskNoteKind Kind);

/// <summary>
/// Remembers the contents on this node's disk that a reload must not take for a change, because it would put an old
/// certificate or an undone edit back. For <see cref="FileWorker"/>'s thread.
/// </summary>
internal sealed class DiskNotes(string directory)
{
    private readonly string _path = Path.Combine(directory, "notes-1.json");

    /// <summary>By path: when the file was written that a commit has last taken or left.</summary>
    private readonly Dictionary<string, DateTimeOffset> _committedAt = [];

    /// <summary>An earlier write may be that of a previous daemon.</summary>
    private readonly DateTimeOffset _knownSince = DateTimeOffset.UtcNow;
    private bool _isUnsaved;

    public IEnumerable<string> Paths => All.Keys;

    private Dictionary<string, DiskNote> All => field ??= Load();

    /// <summary>Returns null if the disk's file, which has that digest, is an edit.</summary>
    public DiskNoteKind? Of(string path, string digest) =>
        All.GetValueOrDefault(path) is { } note && note.Digest == digest ? note.Kind : null;

    public void Set(string path, DiskNote note)
    {
        _isUnsaved |= All.GetValueOrDefault(path) != note;
        All[path] = note;
    }

    public void NoteCommitted(string path) => _committedAt[path] = WrittenAt(path);

    /// <summary>Whether the file was written after that time and its last commit, even with the same content.</summary>
    public bool IsEditedSince(string path, long time)
    {
        var writtenAt = WrittenAt(path);
        bool isUnknown = writtenAt > _committedAt.GetValueOrDefault(path, _knownSince);
        return isUnknown && writtenAt > Journal.TimeOf(time) && writtenAt <= DateTimeOffset.UtcNow;
    }

    public void CopyTo(DiskNotes other)
    {
        foreach (var (path, note) in All)
        {
            other.Set(path, note);
        }

        other.Save();
    }

    public void Remove(string path) => _isUnsaved |= All.Remove(path);

    /// <summary>On a full disk the notes count until the daemon ends, and the next call tries again.</summary>
    public void Save()
    {
        if (!_isUnsaved)
        {
            return;
        }

        try
        {
            AtomicFile.Write(_path,
                file => JsonSerializer.Serialize(file, All, SharingJson.Default.DictionaryStringDiskNote),
                AtomicFile.OwnerOnly, flush: true);
            _isUnsaved = false;
        }
        catch (IOException)
        {
            // The commit must go on, above all if it is a way back.
        }
    }

    /// <summary>Not the change time, because a chmod of an old certificate must not hold its renewal back.</summary>
    private static DateTimeOffset WrittenAt(string path) => File.GetLastWriteTimeUtc(FilePaths.Real(path));

    private Dictionary<string, DiskNote> Load()
    {
        try
        {
            return JsonSerializer.Deserialize(File.ReadAllBytes(_path), SharingJson.Default.DictionaryStringDiskNote)
                ?? [];
        }
        catch (Exception e) when (e is IOException or JsonException)
        {
            return [];
        }
    }
}
