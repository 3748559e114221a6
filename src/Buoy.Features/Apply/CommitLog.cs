using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Replication;

namespace Buoy.Features.Apply;

/// <summary>
/// One resource's entries in the cluster's journal. Each node writes only its own, so a partition loses none.
/// </summary>
internal sealed class CommitLog(ClusterJournal journal, string name, Func<uint, string> nameOf)
{
    private const int MaxDismissed = 100;

    private static readonly string[] KindsOfRevisions = [ClusterJournal.Revisions, ClusterJournal.Commit];

    private long[] _stamps = [];

    public List<Commit> Commits => journal.ReadAll(SharingJson.Default.Commit, ClusterJournal.Commit, name)
        .FindAll(static commit => commit.Format == Commit.CurrentFormat);

    public Commit? Head => Commit.HeadOf(Commits);

    public bool AwaitsVerdict =>
        Head is { Run: not null } head && !Verdicts.Exists(verdict => verdict.Applied == head.Id);

    public List<ApplyVerdict> Verdicts =>
        journal.ReadAll(SharingJson.Default.ApplyVerdict, ClusterJournal.Judged, name);

    public Refusals Refusals => new(journal.ReadAll(SharingJson.Default.StoredRefusals, ClusterJournal.Refused, name)
        .Where(static stored => stored.Format == StoredRefusals.CurrentFormat)
        .SelectMany(static stored => stored.Refusals));

    public List<string> Dismissed =>
        [.. journal.ReadAll(SharingJson.Default.ListString, ClusterJournal.Dismissed, name)
            .SelectMany(static ids => ids)];

    public RevisionList Revisions
    {
        get
        {
            long[] stamps = [.. KindsOfRevisions.SelectMany(kind => journal.All(kind, name), (_, e) => e.Stamp)];
            if (field is null || !stamps.SequenceEqual(_stamps))
            {
                _stamps = stamps;
                field = ReadRevisions();
            }

            return field;
        }
    }

    /// <summary>
    /// The revision that a release without commits has stored as its last, or null. It becomes a commit after the
    /// upgrade. It does not count if its node has only started with the files that it had before it missed a commit.
    /// </summary>
    public Revision? Unadopted
    {
        get
        {
            if (Revisions.Current is not { IsCommitted: false, Version: not null } current)
            {
                return null;
            }

            return IsOutdatedStart(current, Head) ? null : current;
        }
    }

    /// <summary>Returns what the journal alone tells.</summary>
    public ApplyFacts Facts(IEnumerable<uint> online)
    {
        var results = online.Where(node => node == journal.Self || LastResultOf(node) is not null)
            .Select(node => new NodeResult(node, nameOf(node), ResultOf(node)));
        long stamp = journal.NextStamp();
        return new(Commits, Verdicts, [.. results], Revisions)
        {
            Refusals = Refusals,
            Dismissed = Dismissed,
            NextStamp = stamp,
            Time = Journal.TimeOf(stamp),
        };
    }

    /// <summary>Returns the node's last result, on whichever commit. Null if the node takes no part in commits.
    /// </summary>
    public InstallResult? LastResultOf(uint node) =>
        journal.Read(SharingJson.Default.InstallResult, ClusterJournal.Installed, name, $"{node}");

    /// <summary>Returns null while the node has not finished with the head.</summary>
    public InstallResult? ResultOf(uint node) =>
        LastResultOf(node) is { } result && result.Applied == Head?.Id ? result : null;

    public IEnumerable<string> OwnFilesOfAnyNode() =>
        journal.ReadAll(SharingJson.Default.InstallResult, ClusterJournal.Installed, name)
            .SelectMany(static result => result.Own ?? []);

    /// <summary>Adds revisions, or news of known ones.</summary>
    public void Publish(params ReadOnlySpan<Revision> revisions)
    {
        var list = Revisions.With(revisions);
        if (!list.All.SequenceEqual(Revisions.All))
        {
            Put(new(StoredRevisions.CurrentFormat, list.All), SharingJson.Default.StoredRevisions,
                ClusterJournal.Revisions);
        }
    }

    public void Publish(Commit commit)
    {
        // This node's last commit is about to be replaced, and may be the only place of its revisions.
        if (Revisions.All is [_, ..] all)
        {
            Put(new(StoredRevisions.CurrentFormat, all), SharingJson.Default.StoredRevisions, ClusterJournal.Revisions);
        }

        Put(commit, SharingJson.Default.Commit, ClusterJournal.Commit);
    }

    public void Publish(ApplyVerdict verdict) => Put(verdict, SharingJson.Default.ApplyVerdict, ClusterJournal.Judged);

    public void Publish(InstallResult result) =>
        Put(result, SharingJson.Default.InstallResult, ClusterJournal.Installed);

    public void Publish(Refusal refusal)
    {
        var type = SharingJson.Default.StoredRefusals;
        var own = journal.Read(type, ClusterJournal.Refused, name, $"{journal.Self}");
        Put((own ?? new(StoredRefusals.CurrentFormat, [])).With(refusal), type, ClusterJournal.Refused);
    }

    public void Dismiss(IEnumerable<string> conflicts)
    {
        var type = SharingJson.Default.ListString;
        var own = journal.Read(type, ClusterJournal.Dismissed, name, $"{journal.Self}") ?? [];
        Put([.. own.Union(conflicts).TakeLast(MaxDismissed)], type, ClusterJournal.Dismissed);
    }

    private bool IsOutdatedStart(Revision revision, Commit? head) =>
        revision.How is RevisionCause.Restart or RevisionCause.Failover && head?.History.Marks.Count > 0
        && !journal.All(ClusterJournal.Installed, name).Any(entry => nameOf(NodeOf(entry)) == revision.Node);

    private static uint NodeOf(Frame entry) =>
        uint.Parse(entry.Key.Split(Journal.Separator)[2], CultureInfo.InvariantCulture);

    private RevisionList ReadRevisions()
    {
        var stored = journal.ReadAll(SharingJson.Default.StoredRevisions, ClusterJournal.Revisions, name)
            .Where(static copy => copy.Format == StoredRevisions.CurrentFormat)
            .SelectMany(static copy => copy.Revisions);
        var list = new RevisionList(stored.Concat(Commits.SelectMany(static commit => commit.Revisions)));
        if (Head is not { } head || list.Current is not { } last || last.Content == head.Content)
        {
            return list;
        }

        // A node that has started alone has recorded a later revision, which has yielded to the head.
        bool hasYielded = last.IsCommitted || IsOutdatedStart(last, head);
        return hasYielded ? list.With(head.Revisions[0] with { Id = last.Id + 1, Number = 0, IsData = true }) : list;
    }

    private void Put<T>(T value, JsonTypeInfo<T> type, string kind) =>
        journal.Put(JsonSerializer.SerializeToUtf8Bytes(value, type), kind, name, $"{journal.Self}");
}
