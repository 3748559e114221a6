using Buoy.Agents;
using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply.Sharing;

/// <summary>
/// Follows the files that one resource's configuration names. It asks the file system once a second: that also sees
/// a link's new target and a file on another machine's disk. For <see cref="FileWorker"/>'s thread.
/// </summary>
internal sealed class FileSurvey(BalancerSetup setup, FileTools tools)
{
    /// <summary>A balancer that starts lists its files sooner than a check would.</summary>
    private const int FirstCheckMs = 2000;

    /// <summary>The pause after a check, in times its duration: files may change all the time.</summary>
    private const int RestFactor = 4;

    /// <summary>Time for a passive balancer to follow its files, and for the reload after an edit.</summary>
    private const int LastingMs = 1500;

    private List<string> _unloaded = [];
    private long _unloadedSince;
    private FileList? _present, _loaded, _loadedList;
    private FilePoll? _poll;
    private (FileList? Present, FileList? Loaded) _reported;
    private long _notBefore = EventLoop.Now + FirstCheckMs;
    private bool _isValid;
    private (FileList? Of, LocalFiles? Without, string Text) _digest;

    public BalancerSetup Setup => setup;

    /// <summary>The files that have changed since the newest balancer loaded them, if that has lasted.</summary>
    public IReadOnlyList<string> Unloaded => EventLoop.Now - _unloadedSince >= LastingMs ? _unloaded : [];

    /// <summary>No file has another content than the newest balancer has loaded. After a look.</summary>
    public bool IsContentLoaded => _unloaded.Count == 0;

    /// <summary>What follows a node's name in a report of those; null: there are none.</summary>
    public static string? Describe(IReadOnlyList<string> unloaded) =>
        Name(unloaded) is { } files ? $"has not loaded the changes of {files}" : null;

    /// <summary>Names the first of some files, and counts the others. Returns null if there are none.</summary>
    public static string? Name(IReadOnlyList<string> files) => files switch
    {
        [] => null,
        [var only] => only,
        _ => $"{files[0]} and {files.Count - 1} more",
    };

    /// <summary>The balancer loads stored copies, so its list does not describe the disk. After a look.</summary>
    public bool HasStoredCopies { get; private set; }

    /// <summary>Of the shared files that the newest balancer has loaded. Empty: unknown. After a look.</summary>
    public string LoadedDigest(LocalFiles local)
    {
        if (_digest.Of != _loaded || _digest.Without != local)
        {
            _digest = (_loaded, local, $"{_loaded?.Digest(path => !local.Contains(path)):x}");
        }

        return _digest.Text;
    }

    /// <summary>Lines NAME=DIGEST of the variables that the newest balancer has used. After a look.</summary>
    public string LoadedVariables =>
        string.Join('\n', _loaded?.Variables.Select(static v => $"{v.Key}={v.Value}") ?? []);

    /// <returns>A <see cref="FileSet"/> of digests if files have changed, and whether they are not loaded.</returns>
    public (byte[]? Digests, bool IsOutdated) Look()
    {
        if (_loadedList?.IsCurrent != true)
        {
            _loadedList = new FileList();
            _loadedList.Add(setup.LoadedList);
            _loaded = FileList.Read(setup.LoadedList);
        }

        FileSet? changed = null;
        bool hasNewProcess = _reported.Loaded != _loaded;
        if (hasNewProcess || HasStoredCopies)
        {
            HasStoredCopies = setup.HasStoredCopies;
        }

        if (_present is null || _poll!.HasChanged(readsAll: hasNewProcess))
        {
            if (hasNewProcess && !HasStoredCopies && _loaded?.IsCurrent == true
                && _loaded.Paths.Contains(Path.TrimEndingDirectorySeparator(setup.Arguments[1])))
            {
                // The first list may be that of a process with other arguments or variables.
                if (_present is not null)
                {
                    tools.NoteValid(setup, _loaded);
                }

                _present = _loaded;
                _isValid = true;
            }
            else if (EventLoop.Now is var began && began >= _notBefore)
            {
                _notBefore = began + FirstCheckMs;
                (_present, string? problem) = tools.Check(setup);
                _isValid = problem is null;
                _notBefore = EventLoop.Now + (RestFactor * (EventLoop.Now - began));
            }
            else
            {
                return default;
            }

            _poll = new FilePoll(_present, FileInstaller.ConfigurationOf(setup));
            changed = new FileSet([.. _present.Paths.Select(FileItem.Of).Where(static i => i.Kind == FileKind.File)]);
        }

        bool isNews = _reported != (_present, _loaded);
        if (isNews)
        {
            if (_unloaded.Count == 0 || _reported.Loaded != _loaded)
            {
                _unloadedSince = EventLoop.Now;
            }

            _unloaded = _loaded is null ? [] : _present.ChangedSince(_loaded);
        }

        _reported = (_present, _loaded);

        // A process with stored copies never matches the disk, so only a new edit is a reason to start another.
        bool mayBeOutdated = HasStoredCopies ? changed is not null : isNews;
        return (changed?.ToBytes(), mayBeOutdated && _isValid && _loaded is not null && !_present.IsSame(_loaded));
    }
}
