using Buoy.Cib;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Unpack;

/// <summary>Fail counts in node attributes (scheduler.md, "Failures").</summary>
internal sealed class FailCounts(Cluster cluster)
{
    /// <summary>
    /// Returns the fail count and the time of the last failure. An effective count is 0 once failure-timeout has
    /// passed, and for a container it includes the failures of the resources inside.
    /// </summary>
    public (int Count, DateTimeOffset? Last) Get(Resource leaf, Node node, bool effective) =>
        Sum(leaf, node, effective, withContents: effective);

    /// <summary>Like <see cref="Get"/>, but without the failures of resources inside a container.</summary>
    public (int Count, DateTimeOffset? Last) Own(Resource leaf, Node node, bool effective) =>
        Sum(leaf, node, effective, withContents: false);

    private (int Count, DateTimeOffset? Last) Sum(Resource leaf, Node node, bool effective, bool withContents)
    {
        int count = 0;
        DateTimeOffset? last = null;
        if (withContents && leaf.Contents.Count > 0)
        {
            // A resource that fails or is unreachable inside a container counts as a failure of the container.
            foreach (Resource content in leaf.Contents)
            {
                (int more, DateTimeOffset? at) = Get(content, node, effective);
                count = Score.Add(count, more);
                if (at > last || last is null)
                {
                    last = at;
                }
            }
        }

        node.Failures ??= new FailureIndex(node.Transient);
        bool unique = leaf.Unique && (!leaf.IsInClone || leaf.IsLeafOfUnique);
        string name = leaf.HistoryName;
        foreach (FailureAttribute attribute in node.Failures.Of(name))
        {
            if (unique && attribute.Name != name)
            {
                continue;
            }

            if (attribute.IsCount)
            {
                count = Score.Add(count, Score.Parse(attribute.Value) ?? 0);
            }
            else if (Values.Epoch(attribute.Value) is { } at && (last is null || at > last))
            {
                last = at;
            }
        }

        if (effective && last is { } when && leaf.FailureTimeout > 0 && count > 0 && !BlocksExpiry(leaf, node))
        {
            DateTimeOffset end = CibTime.Add(when, leaf.FailureTimeout);
            if (cluster.Now > end)
            {
                count = 0;
            }
            else
            {
                cluster.RecheckAt(CibTime.Add(end, 1));
            }
        }

        return (count, last);
    }

    /// <summary>
    /// A failure of an operation with on-fail=block never expires, unless it is recorded under an instance's number.
    /// </summary>
    public static bool BlocksExpiry(History history, HistoryEntry entry)
    {
        if (entry.Status == OpStatus.Pending || history.Id != history.Resource.XmlId)
        {
            return false;
        }

        OperationTable operations = history.Resource.Operations;
        return operations.Find(entry.Task, entry.IntervalMs) is not null
            && operations.Meta(entry.Task, entry.IntervalMs).GetValueOrDefault("on-fail") == "block";
    }

    private bool BlocksExpiry(Resource leaf, Node node) => cluster.Histories
        .Where(h => h.Resource == leaf && h.Node == node)
        .Any(h => h.Entries.Any(e => e.Rc != e.ExpectedRc && BlocksExpiry(h, e)));
}
