using Buoy.Control;

namespace Buoy.Features.Apply.Commits;

/// <summary>Makes the commit that follows the head, with its history and its revisions. It is pure.</summary>
internal sealed class NextCommit(ApplyFacts facts, uint self)
{
    private const int MaxNamedChanges = 5, MaxConflicts = 50;

    private readonly Commit? _head = facts.Head;
    private readonly long _id = facts.NextStamp;

    private CommitHistory History =>
        _head?.History ?? new(_id, new Dictionary<uint, long>(), []) { Founders = facts.Nodes, Conflicts = [] };

    /// <summary>Records what a first start has loaded.</summary>
    public Commit Start(PackedFiles files) =>
        Make(files, History, [NewRevision(files, RevisionCause.Restart, null)]) with { IsStart = true };

    /// <summary>Makes the head of a revision that an earlier release has loaded.</summary>
    public Commit Adopt(Revision revision, string configuration)
    {
        var files = new PackedFiles
        {
            Version = revision.Version, Content = revision.Content, Configuration = configuration,
        };
        var history = History with { Root = _head?.History.Root ?? facts.Revisions.All[0].Id, Founders = [] };
        return Make(files, history, [revision with { IsCommitted = true }]);
    }

    public Commit Change(PackedFiles files, ApplyRun run)
    {
        var before = History.InEffect().ToDictionary(static mark => mark.Path);
        var marks = files.Changes.Select(file => new FileMark(file.Path, file.Digest, _id, self)
        {
            Was = IsEverywhere(before.GetValueOrDefault(file.Path)) ? file.Was : before[file.Path].Was,
            HadQuorum = facts.HasQuorum,
            User = run.User,
        }).ToDictionary(static mark => mark.Path);
        var kept = History.Marks
            .Where(mark => !IsEverywhere(mark) && (mark.IsTakenBack || !marks.ContainsKey(mark.Path)));

        // A conflict ends when its node changes the file again, or when the lost content is committed after all.
        bool IsSettled(FileMark lost) =>
            marks.GetValueOrDefault(lost.Path) is { } mark && (lost.Node == self || lost.Digest == mark.Digest);
        var history = History with
        {
            Marks = [.. kept, .. marks.Values],
            WholeAt = run.How == RevisionCause.Apply ? _id : History.WholeAt,
            Conflicts = [.. facts.Conflicts.Where(conflict => !conflict.Lost.All(IsSettled))],
        };
        return Make(files, history, [NewRevision(files, run.How, run.User)]) with { Run = run };
    }

    public Commit Merge(CommitMerge merge, PackedFiles files, ApplyRun run) =>
        Make(files, merge.History, [NewRevision(files, RevisionCause.Merge, null)], merge.Rival) with { Run = run };

    /// <summary>Repeats the head, so that the probes judge it with this node too.</summary>
    public Commit Again(ApplyRun run)
    {
        var history = History with { Conflicts = [.. facts.Conflicts] };
        return Make(Unchanged(_head!.Version, _head.Content), history, _head.Revisions) with { Run = run };
    }

    /// <inheritdoc cref="Commit.HasLapsed"/>
    public Commit Lapse() =>
        Make(Unchanged(_head!.Version, _head.Content), History, _head.Revisions) with { HasLapsed = true };

    /// <summary>Returns what a later commit needs to make the head's change again.</summary>
    public WayForward WayForward()
    {
        var head = _head!;
        var revision = head.Revisions[0];
        var changes = head.History.InEffect().Where(mark => mark.Commit == head.Id)
            .Select(mark => new ChangedFile(mark.Path, mark.Digest, !revision.IsData) { Was = mark.Was });
        var files = new PackedFiles
        {
            Version = head.Version, Content = head.Content, Permissions = revision.Permissions,
            Configuration = head.Configuration, Changes = [.. changes], Bytes = revision.Bytes,
        };
        return new(files, head.Trees);
    }

    /// <param name="merged">The rival whose merge has failed before it was committed.</param>
    public Commit Back(ApplyRun run, WayBack way, Commit? merged = null)
    {
        var restored = way.History.Marks.ToHashSet();
        var restoredPaths = way.History.InEffect().ToLookup(static mark => mark.Path, static mark => mark.Commit);
        var takenBack = History.InEffect()
            .Where(mark => !restored.Contains(mark) && !restoredPaths[mark.Path].Any(other => other >= mark.Commit))
            .Union(SkippedBy(way)).Select(static mark => mark with { IsTakenBack = true }).ToList();

        // Their commands have ended long ago, so only a conflict can tell the operator.
        var lost = run.IsLate ? FileConflict.Of(takenBack) : [];
        var history = way.History with
        {
            Marks = [.. way.History.Marks, .. takenBack],
            Conflicts = [.. way.History.Conflicts, .. lost],
        };
        var files = Unchanged(way.Version, way.Content);
        var failure = run.Failure!;
        var rejected = facts.Revisions.Current is { } current && current.Content != way.Content ? current : null;
        List<Revision> revisions = [NewRevision(files, RevisionCause.Rollback, run.User)];
        if (rejected is not null)
        {
            revisions[0] = revisions[0] with { Changed = rejected.Changed, ChangedCount = rejected.ChangedCount };
            revisions.Add(rejected with
            {
                WentBack = true,
                Probes = failure.FailedUrls.Count > 0 ? ProbeVerdict.Failed : ProbeVerdict.Untested,
            });
        }

        return Make(files, history, revisions, merged, isWayBack: true) with { Run = run, Trees = way.Trees };
    }

    /// <summary>
    /// A node that was cut off has chosen a way back past a commit that it took for open. Another node may have
    /// acknowledged that commit meanwhile.
    /// </summary>
    private IEnumerable<FileMark> SkippedBy(WayBack way) =>
        from commit in facts.Commits
        where commit != _head && History.Includes(commit.Node, commit.Id)
        where !way.History.Includes(commit.Node, commit.Id)
        from mark in commit.History.InEffect()
        where mark.Commit == commit.Id
        select mark;

    /// <summary>
    /// No partition can need such a mark. The head's own stay one commit longer, because a node that was cut off for a
    /// moment may have taken the head back.
    /// </summary>
    private bool IsEverywhere(FileMark? mark)
    {
        if (mark is null)
        {
            return true;
        }

        return mark.Commit < _head!.Parent && facts.Verdict is not null
            && facts.Nodes.All(id => facts.Online.Any(node => node.Id == id && node.Result is { Error: null }));
    }

    private PackedFiles Unchanged(string version, string content) => new()
    {
        Version = version,
        Content = content,
        Permissions = facts.Revisions.All.LastOrDefault(revision => revision.Version == version)?.Permissions,
    };

    private Commit Make(
        PackedFiles files, CommitHistory history, IReadOnlyList<Revision> revisions, Commit? merged = null,
        bool isWayBack = false)
    {
        var rivals = _head is null ? [] : CommitMerge.RivalsOf(_head, facts.Commits).ToList();

        // Another node may have committed the same files as the head, and have acknowledged them.
        bool IsIncluded(Commit commit) => commit == _head || commit == merged
            || (!rivals.Contains(commit) && !(isWayBack && facts.IsAcknowledged(commit.Id)));
        var seen = facts.Commits.Where(IsIncluded).SelectMany(static commit => commit.History.Seen)
            .Append(new(self, _id)).GroupBy(static node => node.Key, static node => node.Value)
            .ToDictionary(static node => node.Key, static node => node.Max());
        var conflicts = history.Conflicts.Where(conflict => !facts.Dismissed.Contains(conflict.Id()))
            .GroupBy(static conflict => conflict.Commit)
            .Select(static same => new FileConflict(same.Key, [.. same.SelectMany(static c => c.Lost).Distinct()]));
        history = history with { Seen = seen, Conflicts = [.. conflicts.TakeLast(MaxConflicts)] };
        return new(_id, self, files.Version!, files.Content, history)
        {
            Format = Commit.CurrentFormat,
            Parent = _head?.Id ?? 0,
            Configuration = files.Configuration ?? _head?.Configuration,
            Revisions = revisions,
        };
    }

    /// <summary>The list drops one that repeats the revision before it.</summary>
    private Revision NewRevision(PackedFiles files, string how, string? user)
    {
        bool isRoutine = how is RevisionCause.Reload or RevisionCause.Runtime or RevisionCause.Merge;
        bool repeats = files.Content == facts.Revisions.Current?.Content;
        return new(_id, facts.Time, facts.NameOf(self), how, files.Content)
        {
            Number = (facts.Revisions.Current?.Number ?? 0) + 1,
            User = user,
            Version = files.Version,
            Permissions = files.Permissions,
            Changed = [.. files.Changes.Take(MaxNamedChanges).Select(static file => file.Path)],
            ChangedCount = files.Changes.Count,
            Bytes = files.Bytes,
            IsCommitted = true,
            IsData = (isRoutine && !files.Changes.Any(static file => file.IsConfiguration))
                || (repeats && files.Permissions == facts.Revisions.Current?.Permissions),
        };
    }
}
