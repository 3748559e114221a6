using Buoy.Features.Floor;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply.Sharing;

/// <summary>
/// Notices a change in a list of files without reading the state of thousands in each poll. The configuration and the
/// busiest directories are read each time, and so a file that is renamed into one of those shows at once. The other
/// files take turns, and any change shows within ten polls.
/// </summary>
internal sealed class FilePoll
{
    private const int FilesPerPoll = 100, MaxPollsPerRound = 10, MaxDirectories = 20;

    private readonly FileList _files;
    private readonly string[] _paths, _configuration;
    private readonly Dictionary<string, ulong?> _directories;
    private int _next;
    private bool _hasChanged;

    public FilePoll(FileList files, IEnumerable<string> configuration)
    {
        (_files, _paths) = (files, [.. files.Paths]);
        _configuration = [.. _paths.Intersect(configuration)];
        _directories = _paths.CountBy(FilePaths.Parent).OrderByDescending(static d => d.Value).Take(MaxDirectories)
            .ToDictionary(static d => d.Key, static _ => (ulong?)null);
    }

    /// <param name="readsAll">Each file is read now.</param>
    public bool HasChanged(bool readsAll = false)
    {
        _hasChanged = _hasChanged || !AreCurrent(readsAll);
        return _hasChanged;
    }

    private bool AreCurrent(bool readsAll)
    {
        if (_paths.Length <= FilesPerPoll || HasDirectoryChanged() || readsAll)
        {
            return _files.IsCurrent;
        }

        int first = _next, count = Math.Max(FilesPerPoll, (_paths.Length / MaxPollsPerRound) + 1);
        _next = (first + count) % _paths.Length;
        var turn = Enumerable.Range(first, count).Select(i => _paths[i % _paths.Length]);
        return _configuration.Concat(turn).All(_files.IsCurrentAt);
    }

    /// <summary>Since the last call. The first call says so too.</summary>
    private bool HasDirectoryChanged()
    {
        bool hasChanged = false;
        foreach (var (directory, known) in _directories.ToArray())
        {
            ulong version = FileIdentity.VersionOf(directory);
            hasChanged |= version != known;
            _directories[directory] = version;
        }

        return hasChanged;
    }
}
