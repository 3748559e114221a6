using Buoy.Linux;

namespace Buoy.Features.Apply;

/// <summary>
/// Keeps the files of every node's revisions in this node's store, so that any node can bring one back.
/// </summary>
internal sealed class RevisionKeeper(ApplyServices services, CommitLog log, string name)
{
    /// <summary>A fetch sends all files through the ring, so frequent reloads must not each cause one.</summary>
    private const int FetchPauseMs = 5000, RetryMs = 60_000;

    /// <summary>By version: when to try again to store it. For a stored one that is never.</summary>
    private readonly Dictionary<string, long> _storeAt = [];
    private long _nextFetch;
    private bool _isStoring;
    private string? _warned;

    /// <summary>The resource is deleted. If it comes back, its files are stored again.</summary>
    public void Forget() => _storeAt.Clear();

    /// <summary>Brings one missing version into the store, the newest first. Called once a second.</summary>
    public void StoreNext()
    {
        var listed = log.Revisions.All.Select(static revision => revision.Version).OfType<string>().ToList();
        _storeAt.Keys.Except(listed).ToList().ForEach(version => _storeAt.Remove(version));
        string? version = listed.FindLast(v => EventLoop.Now >= _storeAt.GetValueOrDefault(v));
        if (version is null || _isStoring)
        {
            return;
        }

        _isStoring = true;
        services.Worker.Run(() => services.Store.Keep(version), isKept =>
        {
            _isStoring = false;
            if (isKept)
            {
                _storeAt[version] = long.MaxValue;
                services.Prune();
                StoreNext();
            }
            else if (EventLoop.Now >= _nextFetch)
            {
                Fetch(version);
            }
        }, error =>
        {
            _isStoring = false;
            _storeAt[version] = EventLoop.Now + RetryMs;
            Warn($"cannot keep a revision of {name}: {error}");
        });
    }

    private void Fetch(string version)
    {
        _isStoring = true;
        services.Exchange.Need(version, problem =>
        {
            _isStoring = false;
            _nextFetch = EventLoop.Now + FetchPauseMs;
            if (problem is null)
            {
                StoreNext();
            }
            else
            {
                _storeAt[version] = EventLoop.Now + RetryMs;
            }
        });
    }

    private void Warn(string text)
    {
        if (text != _warned)
        {
            _warned = text;
            services.Warn(text);
        }
    }
}
