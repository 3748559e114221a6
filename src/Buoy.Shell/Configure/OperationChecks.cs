using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler;

namespace Buoy.Shell.Configure;

/// <summary>
/// Finds operations that contradict each other or themselves (Pacemaker Explained, "Operations"). on-fail is checked
/// only for operations that can occur: a node must be online or, for a stop, the resource must be active.
/// </summary>
internal static class OperationChecks
{
    private static readonly HashSet<string> Once = ["start", "stop", "promote", "demote", "migrate_to", "migrate_from"];

    /// <param name="primitive">The resource.</param>
    /// <param name="status">The cluster's current status.</param>
    /// <param name="fencing">Whether fencing is enabled.</param>
    /// <returns>The text of each error.</returns>
    public static IEnumerable<string> Find(XElement primitive, ClusterStatus status, bool fencing)
    {
        string id = primitive.Id ?? "";
        bool online = status.Nodes.Any(n => n.Online);
        var seen = new Dictionary<(string Name, long Interval), string>();
        foreach (XElement op in primitive.Elements("operations").Elements("op"))
        {
            string name = op.NameAttribute ?? "";
            string opId = op.Id ?? "";
            long interval = CibTime.Milliseconds(op.Interval) ?? 0;
            if (interval > 0 && Once.Contains(name))
            {
                yield return $"{opId} is not used: {name} runs once, so expected interval=0";
            }
            else if (interval > 0 && !seen.TryAdd((name, interval), opId))
            {
                yield return $"{opId} is not used: {seen[(name, interval)]} has this interval already";
            }

            bool forbidsDemote = name == "start" || (name == "monitor" && op.Role is not ("Promoted" or "Master"));
            switch ((string?)op.Attribute("on-fail"))
            {
                case "fence" when online && !fencing && name is "start" or "monitor":
                    yield return $"{opId}: on-fail=fence needs stonith-enabled=true; stop applies";
                    break;
                case "demote" when online && forbidsDemote:
                    yield return $"{opId}: on-fail=demote is only for promote, and for a monitor with role=Promoted";
                    break;
                case "stop" when name == "stop" && IsActive(status.Resources, id):
                    yield return $"{opId}: on-fail=stop cannot follow a failed stop; the default applies";
                    break;
            }
        }
    }

    private static bool IsActive(IEnumerable<ResourceStatus> resources, string id) => resources.Any(r =>
        (r.ActiveOn.Count > 0 && (r.Id == id || r.Id.StartsWith(id + ":", StringComparison.Ordinal)))
        || IsActive(r.Children, id));
}
