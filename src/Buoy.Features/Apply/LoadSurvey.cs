using Buoy.Agents;
using Buoy.Control;
using Buoy.Features.Apply.Sharing;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply;

/// <summary>The parts of a <see cref="Revision"/> that come from its files.</summary>
/// <param name="Changed">All files that differ from the current revision, or null if that is not in the store.</param>
internal sealed record LoadedSet(
    string Content, string? Permissions, string? Version, string? Loaded, List<string>? Changed, long Bytes)
{
    /// <summary>For the files of an apply that no node has recorded: the time of that apply.</summary>
    public DateTimeOffset? AppliedAt { get; init; }

    public bool IsImported => AppliedAt is not null;
}

internal enum StoreState
{
    Missing,
    LacksKeys,
    Complete,
}

/// <summary>
/// Finds out which files this node's balancer has loaded, and stores them. It is made on the loop, runs on
/// <see cref="FileWorker"/>'s thread, and throws <see cref="IOException"/>.
/// </summary>
/// <param name="stamp">Of the entry <paramref name="applied"/>.</param>
internal sealed class LoadSurvey(
    ApplyServices services, BalancerSetup setup, RevisionList list, AppliedFiles? applied, long stamp)
{
    private readonly FileStore _store = services.Store;
    private readonly LocalFiles _local = services.LocalFilesOf(setup);
    private readonly bool _withKeys = services.IsRingEncrypted();
    private string? _before = list.Current?.Version;

    /// <summary>
    /// Returns what to record, in order: the versions of an unrecorded apply, and then what is loaded.
    /// </summary>
    public List<LoadedSet> Examine()
    {
        if (FileList.Read(setup.LoadedList) is not { } loaded)
        {
            return [];
        }

        var found = Import();
        string digest = DigestOf(loaded);
        if (list.All.LastOrDefault(r => r.Loaded == digest && r.Version is not null) is { } known)
        {
            found.Add(Known(known));
        }
        else if (setup.HasStoredCopies && applied is not null && _store.Has(applied.Version))
        {
            found.Add(Describe(_store.Open(applied.Version), applied.Version));
        }
        else if (Pack(loaded) is { } files)
        {
            found.Add(Describe(files, _store.Keep(files.ToBytes())));
        }
        else
        {
            found.Add(new($"loaded {digest}", null, null, digest, null, 0));
        }

        return found;
    }

    public LoadedSet Describe(FileSet files, string version)
    {
        var before = _before is not null && _store.Has(_before) ? _store.Outline(_before) : null;
        var changed = files.ChangedSince(before ?? new FileSet([]));
        var paths = changed.ToHashSet();
        long bytes = files.Items.Where(item => paths.Contains(item.Path)).Sum(static item => item.Content?.Length ?? 0);
        string? loaded = FileList.Read(setup.LoadedList) is { } loadedFiles ? DigestOf(loadedFiles) : null;
        bool isKnown = before is not null || (_before is null && list.Current is null);
        _before = version;
        _store.NoteOutline(version, files);
        return new(files.ContentDigest(), files.PermissionsDigest(), version, loaded, isKnown ? changed : null, bytes);
    }

    /// <summary>Stores a version without the ring if it can: a passive node usually has the same files.</summary>
    public StoreState Store(string version)
    {
        if (!_store.Has(version))
        {
            if (FileList.Read(setup.LoadedList) is not { } loaded || Pack(loaded)?.ToBytes() is not { } bytes
                || FileStore.VersionOf(bytes) != version)
            {
                return StoreState.Missing;
            }

            _store.Keep(bytes);
        }

        return _store.Keep(version) ? StoreState.Complete : StoreState.LacksKeys;
    }

    /// <summary>
    /// Returns the last apply and the one before it if no node has recorded them, because none served at the time.
    /// </summary>
    private List<LoadedSet> Import()
    {
        if (applied is null || applied.Run?.IsRecorded == true || stamp < list.Current?.Id)
        {
            return [];
        }

        var at = DateTimeOffset.UnixEpoch.AddTicks(stamp / 100);
        bool knowsPrevious = list.All.Any(revision => revision.Version == applied.Previous);
        string?[] versions = knowsPrevious ? [applied.Version] : [applied.Previous, applied.Version];
        return
        [
            .. from version in versions.OfType<string>()
               where _store.Has(version)
               select Describe(_store.Open(version), version) with { Loaded = null, AppliedAt = at },
        ];
    }

    /// <summary>Files that have served before are recognized even if the disk has been edited since.</summary>
    private LoadedSet Known(Revision known)
    {
        if (known != list.Current && _store.Has(known.Version!))
        {
            return Describe(_store.Open(known.Version!), known.Version!);
        }

        return new(known.Content, known.Permissions, known.Version, known.Loaded, null, known.Bytes);
    }

    private string DigestOf(FileList loaded) => $"{loaded.Digest(path => !_local.Contains(path)):x}";

    /// <summary>
    /// Returns null if the disk no longer has what was loaded, or if that is too large for a version.
    /// </summary>
    private FileSet? Pack(FileList loaded)
    {
        if (setup.HasStoredCopies || !loaded.HasSameContent())
        {
            return null;
        }

        try
        {
            var files = _local.PackShared(loaded.Paths, _withKeys);

            // An edit while they were read would pass for what has served.
            return loaded.HasSameContent() ? files : null;
        }
        catch (IOException)
        {
            return null;
        }
    }
}
