using System.Text.Json;
using Buoy.Agents;
using Buoy.Control;
using Buoy.Features.Apply.Sharing;
using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply;

/// <summary>
/// Records a revision whenever this node's active balancer has loaded other files, and keeps the files of every node's
/// revisions in this node's store. It asks the balancer's own list what was loaded, so it does not matter who caused
/// it.
/// </summary>
internal sealed class RevisionRecorder(ApplyServices services, string name)
{
    private const int MaxNamedChanges = 5;

    /// <summary>A fetch sends all files through the ring, so frequent reloads must not each cause one.</summary>
    private const int FetchPauseMs = 5000, RetryMs = 60_000, KeyPollMs = 2000;

    /// <summary>
    /// Each poll for a key reads the whole version, so a key that never comes must not cost that for ever.
    /// </summary>
    private static readonly TimeSpan KeyWait = TimeSpan.FromMinutes(5);

    /// <summary>By version: when to try again to store it. For a stored one that is never.</summary>
    private readonly Dictionary<string, long> _storeAt = [];
    private long[] _stamps = [];
    private long _nextFetch;
    private bool _isStoring, _wasStarted;
    private string? _warned;

    /// <summary>The identity of the list of loaded files that was examined last. Only the worker uses it.</summary>
    private FileList? _seen;

    public RevisionList List
    {
        get
        {
            long[] stamps = [.. services.Journal.All(ClusterJournal.Revisions, name).Select(static e => e.Stamp)];
            if (field is null || !stamps.SequenceEqual(_stamps))
            {
                _stamps = stamps;
                field = new(
                    services.Journal.ReadAll(SharingJson.Default.StoredRevisions, ClusterJournal.Revisions, name)
                    .Where(static stored => stored.Format == StoredRevisions.CurrentFormat)
                    .SelectMany(static stored => stored.Revisions));
            }

            return field;
        }
    }

    /// <summary>What this node's balancer serves. Null if the resource is not started here.</summary>
    public Revision? Served { get; private set; }

    /// <summary>The resource is deleted. If it comes back, its files are recorded and stored again.</summary>
    public void Forget()
    {
        _storeAt.Clear();
        _wasStarted = false;
        Served = null;
    }

    /// <summary>Adds revisions, or news of known ones.</summary>
    public void Publish(params ReadOnlySpan<Revision> revisions)
    {
        var list = List.With(revisions);
        if (!list.All.SequenceEqual(List.All))
        {
            var stored = new StoredRevisions(StoredRevisions.CurrentFormat, list.All);
            services.Journal.Put(JsonSerializer.SerializeToUtf8Bytes(stored, SharingJson.Default.StoredRevisions),
                ClusterJournal.Revisions, name, $"{services.Hub.Self}");
        }
    }

    /// <summary>Called once a second, after each start of a balancer, and before a stage.</summary>
    /// <param name="then">Runs when <see cref="Served"/> is up to date.</param>
    public void Observe(BalancerSetup setup, Action? then = null)
    {
        if (services.Context.Installations.IsUnderWay(setup.Resource) || services.Hub.IsCatchingUp)
        {
            then?.Invoke();
            return;
        }

        bool wasStarted = _wasStarted;
        _wasStarted = services.IsStarted(setup);
        if (!_wasStarted)
        {
            Served = null;
            then?.Invoke();
            return;
        }

        var load = new LoadSurvey(services, setup, List, services.Applied(name), services.AppliedStamp(name));
        string how = wasStarted ? RevisionCause.Reload : CauseOfStart();
        services.Worker.Run(() => HasNewList(setup) || !wasStarted ? load.Examine() : [], found =>
        {
            found.ForEach(files => Record(files, files.IsImported ? RevisionCause.Apply : how, null));
            then?.Invoke();
        }, error =>
        {
            Warn($"cannot record what {name} serves: {error}");
            then?.Invoke();
        });
    }

    /// <summary>An apply has ended well on this node, so its version is what the balancer has loaded.</summary>
    public void NoteInstalled(BalancerSetup setup, AppliedFiles applied, FileSet files, Action then)
    {
        _wasStarted = services.IsStarted(setup);
        if (!_wasStarted)
        {
            Served = null;
            then();
            return;
        }

        var load = new LoadSurvey(services, setup, List, null, 0);
        services.Worker.Run(() =>
        {
            _ = HasNewList(setup);
            return load.Describe(files, applied.Version);
        }, found =>
        {
            var run = applied.Run;
            if (run is { Failure: { } failure } && List.Current is { } rejected && rejected.Content == run.Content)
            {
                var probes = failure.FailedUrls.Count > 0 ? ProbeVerdict.Failed : ProbeVerdict.Untested;
                Publish(rejected with { WentBack = rejected.Content != found.Content, Probes = probes });
            }

            string how = run?.Failure is null ? run?.How ?? RevisionCause.Apply : RevisionCause.Rollback;
            Record(found, how, run?.User);
            then();
        }, error =>
        {
            Warn($"cannot record what {name} serves: {error}");
            then();
        });
    }

    /// <summary>Brings one missing version into the store, the newest first. Called once a second.</summary>
    public void StoreNext(BalancerSetup setup)
    {
        var listed = List.All.Select(static revision => revision.Version).OfType<string>().ToList();
        _storeAt.Keys.Except(listed).ToList().ForEach(version => _storeAt.Remove(version));
        string? version = listed.FindLast(v => EventLoop.Now >= _storeAt.GetValueOrDefault(v));
        if (version is null || _isStoring || services.Context.Installations.IsExpectedOrUnderWay(setup.Resource))
        {
            return;
        }

        _isStoring = true;
        var load = new LoadSurvey(services, setup, List, null, 0);
        services.Worker.Run(() => load.Store(version), state =>
        {
            _isStoring = false;
            if (state != StoreState.Missing)
            {
                // On an unencrypted ring the operator copies the keys, perhaps only after the first node's reload.
                bool awaitsKeys = state == StoreState.LacksKeys && List.Current is { } current
                    && version == current.Version && DateTimeOffset.UtcNow - current.At < KeyWait;
                _storeAt[version] = awaitsKeys ? EventLoop.Now + KeyPollMs : long.MaxValue;
                services.Prune();
                StoreNext(setup);
            }
            else if (EventLoop.Now >= _nextFetch)
            {
                Fetch(version, setup);
            }
        }, error =>
        {
            _isStoring = false;
            _storeAt[version] = EventLoop.Now + RetryMs;
            Warn($"cannot keep a revision of {name}: {error}");
        });
    }

    private void Fetch(string version, BalancerSetup setup)
    {
        _isStoring = true;
        services.Exchange.Need(version, problem =>
        {
            _isStoring = false;
            _nextFetch = EventLoop.Now + FetchPauseMs;
            if (problem is null)
            {
                StoreNext(setup);
            }
            else
            {
                _storeAt[version] = EventLoop.Now + RetryMs;
            }
        });
    }

    private string CauseOfStart()
    {
        bool wasElsewhere = List.Current is { Node: not "" } current && current.Node != services.Self;
        return wasElsewhere ? RevisionCause.Failover : RevisionCause.Restart;
    }

    private bool HasNewList(BalancerSetup setup)
    {
        if (_seen?.IsCurrent == true)
        {
            return false;
        }

        _seen = new FileList();
        _seen.Add(setup.LoadedList);
        return true;
    }

    private void Record(LoadedSet files, string how, string? user)
    {
        string node = files.IsImported ? "" : services.Self;
        var at = files.AppliedAt ?? DateTimeOffset.UtcNow;
        var revision = new Revision(services.Journal.NextStamp(), at, node, how, files.Content)
        {
            User = user,
            Version = files.Version,
            Permissions = files.Permissions,
            Loaded = files.Loaded,
            Changed = files.Changed?.Take(MaxNamedChanges).ToList(),
            ChangedCount = files.Changed?.Count ?? 0,
            Bytes = files.Bytes,
        };

        // With all nodes active, one node's reload makes the others load their unchanged files again.
        bool isUnchangedHere = how == RevisionCause.Reload && files.Content == Served?.Content;
        if (!isUnchangedHere)
        {
            Publish(revision);
        }

        // A load may bring a key that this node has lacked so far.
        _storeAt.Remove(files.Version ?? "");
        Served = files.IsImported ? null : revision;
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
