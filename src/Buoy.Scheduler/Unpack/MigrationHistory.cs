using Buoy.Scheduler.Actions;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Unpack;

/// <summary>
/// Interprets recorded migrations (scheduler.md, "Recorded migrations"). The resource may also be active on the node at
/// the other end, be partially migrated, or be left dangling on the source.
/// </summary>
/// <param name="recorded">Returns a node's history entries for a resource, oldest first. The list may be empty.</param>
internal sealed class MigrationHistory(
    Cluster cluster, ActionFactory actions, Func<string, Node, IReadOnlyList<HistoryEntry>> recorded,
    Action<Resource, Node> activate)
{
    /// <summary>
    /// Handles a migrate_to that succeeded on the source. Returns false if it shows that the leaf no longer runs there.
    /// </summary>
    public bool ToSucceeded(History history, HistoryEntry to)
    {
        Resource leaf = history.Resource;
        Node source = history.Node;
        if (NodeOf(to.MigrateTarget) is not { } target)
        {
            return true;
        }

        IReadOnlyList<HistoryEntry> there = recorded(history.Id, target);
        HistoryEntry? from = there.LastOrDefault(e => e.Task == "migrate_from" && e.MigrateSource == source.Name);
        bool newerHere = history.Entries.SkipWhile(e => e != to).Skip(1)
            .Any(static e => e.Task is "start" or "stop" or "migrate_from" or "migrate_to");
        if (newerHere && (from is not null || !target.Online))
        {
            return true;
        }

        if (from is { Status: OpStatus.Done } && from.Rc == from.ExpectedRc)
        {
            leaf.DanglingSources.Add(source);
            return false;
        }

        if (from is { Status: not OpStatus.Pending })
        {
            if (target.Online && !there.SkipWhile(e => e != from).Skip(1).Any(IsState))
            {
                activate(leaf, target);
            }
            else
            {
                leaf.Failed = true;
                leaf.AllowMigrate = false;
            }

            return true;
        }

        if (!target.Online)
        {
            leaf.Failed = true;
            leaf.AllowMigrate = false;
        }
        else if (there.Any(e => ShowsState(e) && IsNewer(e, to)))
        {
            if (!newerHere)
            {
                // The resource never arrived on the target, and another operation has run there since.
                leaf.Failed = true;
                leaf.AllowMigrate = false;
            }
        }
        else if (there.Count > 0)
        {
            activate(leaf, target);
            if (source.Online)
            {
                leaf.PartialSource = source;
                leaf.PartialTarget = target;
            }
        }

        return true;
    }

    /// <summary>Handles a migrate_to that failed on the source.</summary>
    public void ToFailed(History history, HistoryEntry to)
    {
        if (NodeOf(to.MigrateTarget) is not { } target)
        {
            return;
        }

        IReadOnlyList<HistoryEntry> there = recorded(history.Id, target);
        if (there.Count == 0)
        {
            return;
        }

        if (!there.Any(e => ShowsState(e) && IsNewer(e, to)))
        {
            activate(history.Resource, target);
        }
        else if (!history.Entries.SkipWhile(e => e != to).Skip(1).Any(IsState))
        {
            history.Resource.DanglingSources.Add(history.Node);
        }
    }

    /// <summary>Handles a migrate_from that failed on the target.</summary>
    public void FromFailed(History history, HistoryEntry from)
    {
        if (NodeOf(from.MigrateSource) is not { } source)
        {
            return;
        }

        IReadOnlyList<HistoryEntry> there = recorded(history.Id, source);
        HistoryEntry? to = there.LastOrDefault(e => e.Task == "migrate_to" && e.MigrateTarget == history.Node.Name);
        bool newer = to is null
            ? there.Any(e => ShowsState(e) && IsNewer(e, from))
            : there.SkipWhile(e => e != to).Skip(1).Any(IsState);
        // While the migrate_to is pending, the source's own history determines the state there.
        if (there.Count > 0 && !newer && to is not { Status: OpStatus.Pending })
        {
            activate(history.Resource, source);
        }
    }

    /// <summary>
    /// Handles a pending migrate_to. On an unclean source it will never finish, so the resource is stopped on the
    /// target.
    /// </summary>
    public void ToPending(History history, HistoryEntry to)
    {
        if (history.Node.Unclean && NodeOf(to.MigrateTarget) is { } target
            && !history.Entries.Any(e => e.Task == "migrate_to" && e.Status > OpStatus.Done && IsNewer(e, to)))
        {
            actions.Plan(history.Resource, "stop", target, optional: false);
        }
    }

    private Node? NodeOf(string? name) => name is null ? null : cluster.NodeByName(name);

    private static bool IsState(HistoryEntry e) => e.Task is "start" or "stop" or "migrate_from" or "migrate_to";

    /// <summary>Whether the entry shows if the leaf is active on the entry's node.</summary>
    private static bool ShowsState(HistoryEntry e) => IsState(e) || e.Task == "monitor";

    /// <summary>
    /// Compares entries from different nodes by the time of their last change. An entry without a time counts as the
    /// newest.
    /// </summary>
    private static bool IsNewer(HistoryEntry a, HistoryEntry b) => Time(a) > Time(b);

    private static long Time(HistoryEntry e) => e.LastRcChange > 0 ? e.LastRcChange : long.MaxValue;
}
