using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Apply.Trees;
using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply;

/// <summary>
/// Brings one resource on this node to the head: it switches to the head's tree, reloads, and lets the disk follow. The
/// journal holds the decision and each node's result, so a node that crashes or was away goes on by itself. A failure
/// is tried again until the head holds.
/// </summary>
internal sealed class FileRollout(ApplyServices services, IAgentExecutor executor, string name)
{
    private const int FirstRetryMs = 2000, LastRetryMs = 30_000;

    /// <summary>A way back waits no longer for the disk.</summary>
    private const int DiskWaitMs = 3000;

    /// <summary>The results of a reload that went well.</summary>
    private const int Ok = 0, NotRunning = 7;

    private readonly CommitLog _log = services.LogOf(name);
    private readonly ServedTrees _pointers = services.Trees.Pointers;
    private bool _isBusy;
    private long _retryAt, _triedCommit;
    private int _retryMs = FirstRetryMs;

    /// <summary>The run whose files this node has written last, and those files.</summary>
    private (long Run, HashSet<string> Paths) _written = (0, []);

    /// <summary>Whether the coordinator lets this node install the head now.</summary>
    public required Func<bool> MayInstall { get; init; }

    /// <summary>What this node's balancers load, if this daemon has read that.</summary>
    public StoredTree? Served => services.Trees.Known(name, _pointers[name]?.Tree);

    /// <summary>The node has lost the journal's last entries, as on a full disk, and must not go back.</summary>
    public bool IsAhead => _pointers[name]?.Commit > _log.Head?.Id && !HasStartedAlone(_log.Head!);

    private uint Self => services.Hub.Self;

    /// <summary>Why a node does not run the head. Null if it does, or takes no part.</summary>
    public string? ProblemOf(uint node)
    {
        if (_log.Head is null || _log.LastResultOf(node) is null)
        {
            return null;
        }

        return _log.ResultOf(node) switch
        {
            null => "has not loaded the applied files yet",
            { Error: null } => null,
            { IsInstalled: false } result => $"could not install the applied files: {result.Error}",
            var result => $"could not load the applied files: {result.Error}",
        };
    }

    /// <summary>Called at each change of the journal, and once a second.</summary>
    public void Follow(BalancerSetup setup)
    {
        if (_isBusy || services.Hub.IsCatchingUp || _log.Head is not { HasLapsed: false } head)
        {
            return;
        }

        // Not earlier: a node that has lost its journal would overwrite the result that the others have kept.
        if (_log.LastResultOf(Self) is null)
        {
            _log.Publish(new InstallResult(0, false, null));
        }

        if (IsAhead || Holds(head, setup))
        {
            return;
        }

        if ((head.Id == _triedCommit && EventLoop.Now < _retryAt) || !MayInstall())
        {
            return;
        }

        _retryMs = head.Id == _triedCommit ? Math.Min(2 * _retryMs, LastRetryMs) : FirstRetryMs;
        _triedCommit = head.Id;
        _isBusy = true;
        services.Context.Installations.Begin(setup.Resource, FileExchange.TimeoutMs);
        var job = new Job(setup, head, ChoiceFor(head));
        if (Usable(services.Trees.Known(name, StagedName(head)), job) is { } ready)
        {
            Switch(job, ready, isStaged: true);
            return;
        }

        Prepare(job);
    }

    private static bool Fits(StoredTree? tree, BalancerSetup setup) =>
        tree is null || setup.Configuration.All(path => path == "/dev/null" || tree.Files[path] is not null);

    private static StoredTree? Usable(StoredTree? tree, Job job) =>
        tree?.Files.Version == job.Head.Version && Fits(tree, job.Setup) ? tree : null;

    /// <summary>An active node whose parameters name other files records them as a start of its own.</summary>
    private bool Holds(Commit head, BalancerSetup setup) => _pointers[name]?.Commit == head.Id
        && _log.ResultOf(Self) is { Error: null } && (Fits(Served, setup) || services.IsStarted(setup));

    private string? StagedName(Commit head) => head.Trees?.GetValueOrDefault(services.Self);

    private bool HasStartedAlone(Commit head) => _log.Commits.Exists(own => own.Node == Self && own.IsFirst()
        && own.Id == _pointers[name]?.Commit && own.History.Root != head.History.Root);

    private TreeChoice ChoiceFor(Commit head)
    {
        bool isNew = _pointers[name] is null
            && (services.StartsFromDisk || _log.LastResultOf(Self) is not { HasStarted: true });
        bool isAlone = HasStartedAlone(head);
        return new(head)
        {
            Installed = isAlone ? 0 : _pointers[name]?.Commit ?? 0,
            IsFirstStart = (isNew || isAlone) && (services.StartsFromDisk || head.History.Founders.Contains(Self)),
            KeepsFirstFiles = services.StartsFromDisk,
            PerNode = [.. _log.OwnFilesOfAnyNode()],
        };
    }

    private void Prepare(Job job)
    {
        var newBuilder = services.Builder(job.Setup);
        string? staged = StagedName(job.Head);
        void Fail(string error) => End(job, new(job.Head.Id, false, error));
        services.Worker.RunOrGiveUp(() => (newBuilder().Served, Tree: services.Trees.Find(name, staged)), found =>
        {
            if (Usable(found.Tree, job) is { } ready)
            {
                Switch(job, ready, isStaged: true);
                return;
            }

            services.Exchange.Need(job.Head.Version, problem =>
            {
                if (problem is not null)
                {
                    Fail(problem);
                    return;
                }

                services.Worker.RunOrGiveUp(() => job.Choice.Make(newBuilder(), services.Store.Open(job.Head.Version)),
                    made => Switch(job, made, isStaged: false), Fail);
            });
        }, Fail);
    }

    private void Switch(Job job, StoredTree tree, bool isStaged)
    {
        // Another commit may have come while the tree was made.
        if (_log.Head?.Id != job.Head.Id)
        {
            Release(job);
            return;
        }

        var before = Served;
        _pointers[name] = new ServedPointer(job.Head.Id, tree.Name);
        var result = new InstallResult(job.Head.Id, true, null);
        int open = 2;
        void Join(Func<InstallResult, InstallResult> add)
        {
            result = add(result);
            if (--open == 0)
            {
                End(job, result);
            }
        }

        if (NeedsReload(job, before, tree, isStaged))
        {
            Reload(job, Join);
        }
        else
        {
            open--;
        }

        FollowOnDisk(job, before?.Files, tree.Files, Join);
    }

    /// <summary>A reload costs the runtime state, so none is made without a need.</summary>
    private bool NeedsReload(Job job, StoredTree? before, StoredTree tree, bool isStaged)
    {
        var run = job.Head.Run;
        bool isRetry = _log.ResultOf(Self) is { IsInstalled: true, Error: not null };
        if (run is { How: RevisionCause.Runtime, Failure: null } && isStaged && !isRetry)
        {
            return false;
        }

        var state = services.Agent.StateOf(job.Setup.Resource);
        bool isChanged = before is not null && tree.Files.ChangedSince(before.Files).Any();
        if (!state.Listens)
        {
            return isChanged || (before is null && !job.Head.IsStart) || state.StandbyError is not null;
        }

        // A balancer that another program has started has no list.
        bool isLoaded = FileList.Read(job.Setup.LoadedList) is not { } loaded || tree.Files.IsLoadedIn(loaded);
        bool hasKeptOld = run?.Failure is not null && isLoaded && services.IsStarted(job.Setup);
        return !isLoaded || (isChanged && !hasKeptOld);
    }

    private void Reload(Job job, Action<Func<InstallResult, InstallResult>> done)
    {
        services.Context.Installations.NoteChecked(job.Setup.Resource);
        executor.Reload(job.Setup.Resource, refusesDamagedPem: false, all =>
        {
            string? error = all.FirstOrDefault(static r => r.Rc is not (Ok or NotRunning))?.Reason;
            string? standbyError = all.FirstOrDefault(static r => r is { Rc: NotRunning, Reason.Length: > 0 })?.Reason;
            done(result => result with { Error = error ?? result.Error, StandbyError = standbyError });
        });
    }

    private DiskRules RulesFor(Job job)
    {
        var run = job.Head.Run;
        if (run?.Failure is null)
        {
            return RulesFor(job, run);
        }

        // A node that has missed the failed commit may have missed good ones too. An undo or a merge carries no edit.
        bool mayHaveEdit = job.Choice.Installed == job.Head.Parent
            && run.How is RevisionCause.Apply or RevisionCause.Reload or RevisionCause.Runtime;
        if (!mayHaveEdit)
        {
            return RulesFor(job, null);
        }

        return new(job.Head.Id) { Only = _written.Run == run.Id ? _written.Paths : [] };
    }

    private DiskRules RulesFor(Job job, ApplyRun? run)
    {
        // The request's id is from before the disk was read, so a later edit stays.
        long? ofRun = run?.How is RevisionCause.Apply or RevisionCause.Return ? run.Id : null;
        bool isNewNode = _log.LastResultOf(Self) is not { HasStarted: true } && !job.Choice.IsFirstStart
            && job.Head.History.Founders.Count > 0 && !job.Head.History.Founders.Contains(Self);
        long? missed = job.Choice.IsWhole ? job.Head.History.WholeAt : null;
        bool wasReadHere = job.Head.Node == Self && run is
        {
            How: RevisionCause.Apply or RevisionCause.Reload or RevisionCause.Runtime, Unrelated: null, IsLate: false,
        };

        // On a node that was away, a restore or a tool may have written the old file long after the command.
        bool isRecordedNow = run?.How == RevisionCause.Runtime && StagedName(job.Head) is not null
            && job.Choice.Installed == job.Head.Parent;
        return new(job.Head.Id)
        {
            KeepsAfter = isRecordedNow ? run!.Id : null,
            ReadHere = wasReadHere ? run!.Edits?.Select(static edit => edit.Path).ToHashSet() : null,
            ReplacesBefore = isNewNode ? long.MaxValue : ofRun ?? missed,
            HasLostStore = job.Choice is { Installed: 0, IsFirstStart: false }
                && _log.LastResultOf(Self) is { HasStarted: true },
            Began = job.Choice is { Installed: 0, IsFirstStart: true } ? job.Choice.Began : null,
            FirstLoad = job.Choice.FirstLoad,
            Restores = run?.How is RevisionCause.Undo or RevisionCause.Return,
            Lost = [.. job.Head.History.Conflicts.SelectMany(static c => c.Lost).Where(mark => mark.Node == Self)],
            HasRejectedEdit = job.Choice.Installed != job.Head.Parent && job.Head.History.Marks
                .Any(mark => mark.IsTakenBack && mark.Node == Self && mark.Commit == job.Choice.Installed),
        };
    }

    private void FollowOnDisk(
        Job job, FileTree? before, FileTree after, Action<Func<InstallResult, InstallResult>> done)
    {
        var newBuilder = services.Builder(job.Setup);
        var open = services.Installer(job.Setup);
        var rules = RulesFor(job);
        bool isOver = false;
        void Done(Func<InstallResult, InstallResult> add)
        {
            if (!isOver)
            {
                isOver = true;
                done(add);
            }
        }

        if (job.Head.Run?.Failure is not null)
        {
            _ = services.Loop.Schedule(DiskWaitMs, () => services.Worker.Contain(() => Done(static result => result)));
        }

        services.Worker.RunOrGiveUp(() => WriteDisk(newBuilder(), job, before, after, rules, open), written =>
        {
            if (job.Head.Run is { Failure: null } run)
            {
                _written = (run.Id, [.. written.Paths, .. _written.Run == run.Id ? _written.Paths : []]);
            }

            Done(result => result with { Kept = written.Kept, DiskNote = written.Note, Own = written.Own });
        }, error => Done(result => result with { Error = result.Error ?? error }));
    }

    /// <summary>Runs on the worker. Only the pointer must reach the disk; the rest is a service to the operator.
    /// </summary>
    private Written WriteDisk(
        TreeBuilder builder, Job job, FileTree? before, FileTree after, DiskRules rules,
        Func<FileSet, FileInstaller> open)
    {
        var written = new Written([], null, null, [.. builder.Undeclared(after)]);
        job.Setup.Copies.Clear();
        try
        {
            var version = services.Store.Open(job.Head.Version);
            var disk = new DiskFollower(
                builder, before ?? FileTree.Empty, after, version, rules, services.NotesOf(name), open);
            disk.SaveNotes();
            _pointers.Flush(name);
            written = written with { Paths = disk.Written, Note = disk.Unwritable };
            written = written with { Kept = disk.Write() };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException)
        {
            written = written with { Note = $"serves the files, but cannot write them to its disk: {e.Message}" };
        }

        _pointers.Flush(name);
        return written;
    }

    private void End(Job job, InstallResult result)
    {
        var last = _log.LastResultOf(Self);
        result = result with
        {
            // The log, the status and the alerts repeat it.
            Error = result.Error is { } error ? Catalog.BalancerMessages.WithoutQuotedWords(error) : null,
            HasStarted = _pointers[name] is not null || last?.HasStarted == true,
            Own = result.Own ?? last?.Own,
        };
        bool repeats = result.Error is not null && (last?.Applied, last?.Error) == (result.Applied, result.Error);
        if (!repeats && result is { IsInstalled: false })
        {
            services.Warn($"could not install the applied files of {name}: {result.Error}");
        }

        _retryAt = EventLoop.Now + _retryMs;
        services.Context.Installations.End(job.Setup.Resource);
        if (!repeats)
        {
            _log.Publish(result);
        }

        Release(job);
    }

    private void Release(Job job)
    {
        _isBusy = false;
        services.Context.Installations.End(job.Setup.Resource);

        // Another commit may have come meanwhile.
        Follow(job.Setup);
    }

    /// <summary>The installation of one commit on this node.</summary>
    private sealed record Job(BalancerSetup Setup, Commit Head, TreeChoice Choice);

    private sealed record Written(IReadOnlyList<string> Paths, string? Kept, string? Note, IReadOnlyList<string> Own);
}
